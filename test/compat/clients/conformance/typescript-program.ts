// The program of clients/conformance/README.md, on the SDK.
import { createInterface } from 'node:readline';
import {
  Scheduler,
  Tree,
  connectionFromEnv,
  type FileReference,
  type Grant,
  type ListedTaskState,
  type RunSpec,
  type TaskResult,
  type TepuiError,
} from '../../../../lib/client/index.js';

const sessionTimeoutMs = 3000;
const RESOURCES = { cpus: 0.1, memMb: 32 };

const reply = (id: number, fields: object | void): void => console.log(JSON.stringify({ id, ...fields }));

/** Runs the requests of standard input concurrently, until it ends. */
async function serve(run: (request: never) => Promise<object | void>): Promise<void> {
  for await (const line of createInterface({ input: process.stdin })) {
    const request = JSON.parse(line) as { id: number };
    run(request as never).then(
      (fields) => reply(request.id, fields),
      ({ code, certainty, message }: TepuiError) => {
        console.error(message);
        reply(request.id, { error: code, unknown: certainty === 'unknown' });
      },
    );
  }
}

/** Returns the result of a failed task, and throws any other error. */
function failedResult(error: TepuiError): TaskResult {
  if (error.code !== 'TASK_FAILED') throw error;
  return error.fields as unknown as TaskResult;
}

async function items(name: string, count: number, command: string): Promise<void> {
  const scheduler = await Scheduler.start({ ...connectionFromEnv(), name, user: 'nobody', sessionTimeoutMs });
  console.log('active');
  const runs = Array.from({ length: count }, async (_, i) => {
    const id = `item-${i}`;
    const { state } = await scheduler
      .run({ id, command, ...RESOURCES, env: { ITEM: id } })
      .catch(failedResult);
    console.log(`done ${id} ${state}`);
  });
  await Promise.all(runs);
  await scheduler.finish();
  console.log('finished');
}

interface TreeRequest {
  readonly id: number;
  readonly op: string;
  readonly path: string;
  readonly data: string;
  readonly grant: number;
  readonly version?: number;
  readonly count: number;
  readonly limit: number;
  readonly timeoutMs?: number;
  readonly shared?: boolean;
  readonly sequential?: boolean;
  readonly ephemeral?: boolean;
  readonly parents?: boolean;
}

function dataByPath(znodes: readonly { path: string; text(): string }[]): object {
  return Object.fromEntries(znodes.map((one) => [one.path, one.text()]));
}

async function serveTree(): Promise<void> {
  const callTimeoutMs = Number(process.env['CONFORMANCE_CALL_TIMEOUT_MS'] ?? 30_000);
  const tree = new Tree({ ...connectionFromEnv(), sessionTimeoutMs, callTimeoutMs });
  const grants = new Map<number, Grant>();
  const registrations = new Map<number, { release(): Promise<void> }>();
  const released = new Set<number>();

  function granted(id: number, grant: Grant): object {
    grants.set(id, grant);
    grant.signal.addEventListener('abort', () => released.has(id) || reply(id, { lost: true }));
    return { token: grant.token };
  }

  async function watch(id: number, path: string): Promise<void> {
    const onStale = (): void => reply(id, { stale: true });
    const onCurrent = (): void => reply(id, { stale: false });
    for await (const update of tree.watch(path, { recursive: true, onStale, onCurrent })) {
      const { index } = update;
      if (update.type === 'state') reply(id, { index, state: dataByPath(update.znodes) });
      else
        reply(id, {
          index,
          changes: update.changes.map((one) => [one.path, one.type === 'deleted' ? null : one.text()]),
        });
    }
  }

  async function run({
    id,
    op,
    path,
    data,
    grant,
    version,
    count,
    limit,
    timeoutMs,
    shared,
    ...options
  }: TreeRequest): Promise<object | void> {
    switch (op) {
      case 'create':
        return { path: (await tree.create(path, data, options)).path };
      case 'get':
        return tree.get(path).then((znode) => ({ data: znode.text(), version: znode.stat.version }));
      case 'set':
        return { version: (await tree.set(path, data, version)).stat.version };
      case 'delete':
        return void (await tree.delete(path));
      case 'put':
        return { version: (await tree.put(path, data)).stat.version };
      case 'delete-all':
        return void (await tree.deleteAll(path));
      case 'transaction':
        return void (await tree.transaction(Array.from({ length: count }, () => ({ op: 'check', path }))));
      case 'subtree':
        return { znodes: dataByPath((await tree.readSubtree(path)).znodes) };
      case 'register':
        return void registrations.set(id, await tree.register(path, data));
      case 'children':
        return { children: (await tree.children(path)).children };
      case 'lock':
        return granted(id, await tree.lock(path, { timeoutMs, shared }));
      case 'semaphore':
        return granted(id, await tree.semaphore(path, limit, { timeoutMs }));
      case 'campaign':
        return granted(id, await tree.campaign(path, data));
      case 'release':
        released.add(grant);
        return (grants.get(grant) ?? registrations.get(grant)!).release();
      case 'fenced-set':
        return void (await tree.transaction([grants.get(grant)!.fence, { op: 'set', path, data }]));
      case 'leader':
        return { data: (await tree.leader(path))?.text() ?? null };
      default:
        return watch(id, path);
    }
  }

  await serve(run);
  for (const id of grants.keys()) released.add(id);
  await tree.close();
}

interface SchedulerRequest {
  readonly id: number;
  readonly op: string;
  readonly name: string;
  readonly maxRunning?: number;
  readonly run?: string;
  readonly spec: RunSpec;
  readonly specs: readonly RunSpec[];
  readonly withLaunch?: string;
  readonly withResult?: string;
  readonly task: string;
  readonly state?: ListedTaskState;
  readonly path: string;
  readonly data: string;
  readonly file: FileReference;
}

async function resultFields(result: Promise<TaskResult>): Promise<object> {
  const { id, state, attempts, exitCode, cancelled, value, stderr, outputs } =
    await result.catch(failedResult);
  return { task: id, state, attempts, exitCode, cancelled, value: value?.text() ?? null, stderr, outputs };
}

async function serveScheduler(): Promise<void> {
  let scheduler!: Scheduler;
  await serve(async (request: SchedulerRequest): Promise<object | void> => {
    const { op, name, maxRunning, run, withLaunch, withResult, task, path, data } = request;
    const spec = { ...request.spec, ...RESOURCES };
    switch (op) {
      case 'start':
      case 'connect':
        scheduler = await Scheduler[op]({
          ...connectionFromEnv(),
          name,
          user: 'nobody',
          sessionTimeoutMs,
          ...(maxRunning && { maxRunning }),
          ...(run && { run }),
        });
        return { dataPath: scheduler.dataPath, finished: scheduler.isFinished };
      case 'run':
        return resultFields(
          scheduler.run(spec, {
            ...(withLaunch && { withLaunch: [{ op: 'create', path: withLaunch, data: 'launched' }] }),
            ...(withResult && {
              withResult: ({ state }) => [{ op: 'create', path: withResult, data: state }],
            }),
          }),
        );
      case 'submit':
        return { task: await scheduler.submit(spec) };
      case 'result':
        return resultFields(scheduler.result(task));
      case 'race':
        return {
          task: (await Promise.race(request.specs.map((one) => scheduler.run({ ...one, ...RESOURCES })))).id,
        };
      case 'tasks': {
        const tasks: string[] = [];
        for await (const { id } of scheduler.tasks(request.state && { state: request.state })) tasks.push(id);
        return { tasks };
      }
      case 'cancel':
      case 'forget':
        return scheduler[op](task);
      case 'finish':
      case 'remove':
        return scheduler[op]();
      case 'put':
        return void (await scheduler.tree.put(path, data));
      case 'counts':
        return scheduler.counts;
      case 'upload':
        return { file: await scheduler.upload(path) };
      case 'download':
        return scheduler.download(request.file, path);
      case 'logs':
        return { text: (await scheduler.logs(task)).stdout };
      default:
        return { code: (await scheduler.whenEnded())?.code ?? null };
    }
  });
  await scheduler.close();
}

const [mode, name, count, command] = process.argv.slice(2);
if (mode === 'items') await items(name!, Number(count), command!);
else await (mode === 'tree' ? serveTree() : serveScheduler());
