// An executor whose tasks start and finish at once, so that only the masters and the agent are measured.
import { randomUUID } from 'node:crypto';
import { post, subscribe } from './mesos-http.js';

interface ExecutorEvent {
  readonly type: string;
  readonly launch?: { readonly task: { readonly name: string; readonly task_id: object } };
}

const { env } = process;
// Several Mesos agents can share a process and its port, so the path names the agent.
const prefix = process.argv[2] === 'mesos' ? `/${env['MESOS_SLAVE_PID']!.split('@')[0]}` : '';
const url = `http://${env['MESOS_AGENT_ENDPOINT']}${prefix}/api/v1/executor`;
const ids = {
  framework_id: { value: env['MESOS_FRAMEWORK_ID'] },
  executor_id: { value: env['MESOS_EXECUTOR_ID'] },
};
const token = env['MESOS_EXECUTOR_AUTHENTICATION_TOKEN'];
const headers = token === undefined ? {} : { authorization: `Bearer ${token}` };

function report(taskId: object, state: string): Promise<void> {
  const uuid = Buffer.from(randomUUID().replaceAll('-', ''), 'hex').toString('base64');
  const status = { task_id: taskId, state, source: 'SOURCE_EXECUTOR', executor_id: ids.executor_id, uuid };
  return post(url, { ...ids, type: 'UPDATE', update: { status } }, headers);
}

async function handle({ type, launch }: ExecutorEvent): Promise<void> {
  if (type === 'SHUTDOWN') process.exit(0);
  if (launch === undefined) return;
  await report(launch.task.task_id, 'TASK_RUNNING');
  if (launch.task.name !== 'lasting') await report(launch.task.task_id, 'TASK_FINISHED');
}

const call = { ...ids, type: 'SUBSCRIBE', subscribe: {} };
const stream = await subscribe(url, call, headers, (event) => void handle(event as ExecutorEvent));
stream.on('close', () => process.exit(1));
