// Takes jobs over HTTP. The masters keep the queue and the results, so a replica has no state, and any replica answers
// for any job. A client that gets no answer repeats its request: a job's id runs only once.
//
//   curl -X PUT --data 'three short words' http://ADDRESS/jobs/first
//   curl http://ADDRESS/jobs/first
import { createServer } from 'node:http';
import { Scheduler, connectionFromEnv } from 'tepui';

const MAX_INPUT_BYTES = 16_384;
const STATUS_OF = { INVALID_ARGUMENT: 400, UNKNOWN_TASK: 404, TASK_FAILED: 422 };

// The key `api` of the spec sets the variables that this reads.
const scheduler = await Scheduler.connect({ ...connectionFromEnv(), name: 'job-service', maxRunning: 4 });

async function answer(request) {
  if (request.url === '/health') return [200, 'ok'];
  const id = /^\/jobs\/([\w-]+)$/.exec(request.url)?.[1];
  if (id === undefined) return [404, 'use /jobs/ID'];
  // This waits until the job has ended.
  if (request.method === 'GET') return [200, (await scheduler.result(id)).value?.text().trim() ?? ''];
  if (request.method !== 'PUT') return [405, 'use PUT or GET'];
  if (!(Number(request.headers['content-length']) <= MAX_INPUT_BYTES))
    return [413, `send at most ${MAX_INPUT_BYTES} bytes, with a Content-Length`];
  const input = Buffer.concat(await request.toArray()).toString();
  await scheduler.submit({
    id,
    command: `printf %s "$INPUT" | { ${process.env.JOB_COMMAND}; } > "$TEPUI_RESULT"`,
    env: { INPUT: input },
    cpus: 0.1,
    memMb: 32,
  });
  return [202, 'accepted'];
}

const server = createServer((request, response) => {
  void answer(request)
    .catch((error) => [STATUS_OF[error.code] ?? 503, error.message])
    .then(([status, text]) => response.writeHead(status, { 'content-type': 'text/plain' }).end(`${text}\n`));
});
server.listen(process.env.PORT_HTTP, process.env.TEPUI_HOST_IP);

// The jobs go on without this replica. After an error, the agent starts the program again.
process.on('SIGTERM', () => void scheduler.close());
const error = await scheduler.whenEnded();
if (error !== null) console.error(error.message);
process.exit(error === null ? 0 : 1);
