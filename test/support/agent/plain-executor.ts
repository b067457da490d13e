// An executor written as third parties write them: JSON, no library, and no token. Its tasks only have states.
import { randomBytes } from 'node:crypto';
import { appendFileSync } from 'node:fs';
import { request, type ClientRequest } from 'node:http';

interface Id {
  readonly value: string;
}

interface Event {
  readonly type: string;
  readonly launch: { readonly task: { readonly task_id: Id } };
  readonly kill: { readonly task_id: Id };
  readonly acknowledged: { readonly task_id: Id; readonly uuid: string };
  readonly message: { readonly data: string };
}

const RETRY_MS = 50;
const { MESOS_AGENT_ENDPOINT, MESOS_FRAMEWORK_ID, MESOS_EXECUTOR_ID } = process.env;
const unacknowledgedTasks = new Map<string, object>();
const unacknowledgedUpdates = new Map<string, object>();
/** A task that finishes while the agent is down, so that its update has to wait for the next subscription. */
let finishesAlone: Id | undefined;

function post(call: object): ClientRequest {
  const ids = { framework_id: { value: MESOS_FRAMEWORK_ID }, executor_id: { value: MESOS_EXECUTOR_ID } };
  const headers = { 'content-type': 'application/json' };
  return request(`http://${MESOS_AGENT_ENDPOINT}/api/v1/executor`, { method: 'POST', headers })
    .on('error', () => {})
    .on('response', (response) => response.resume())
    .end(JSON.stringify({ ...ids, ...call }));
}

function report(taskId: Id, state: string): void {
  const uuid = randomBytes(16).toString('base64');
  const update = { status: { task_id: taskId, state, source: 'SOURCE_EXECUTOR', uuid } };
  unacknowledgedUpdates.set(uuid, update);
  post({ type: 'UPDATE', update });
}

function handle({ type, launch, kill, acknowledged, message }: Event): void {
  if (type === 'LAUNCH') {
    const { task_id } = launch.task;
    appendFileSync('launches', `${task_id.value}\n`);
    unacknowledgedTasks.set(task_id.value, launch.task);
    if (task_id.value === 'finishes alone') finishesAlone = task_id;
    report(task_id, 'TASK_RUNNING');
  } else if (type === 'ACKNOWLEDGED') {
    unacknowledgedTasks.delete(acknowledged.task_id.value);
    unacknowledgedUpdates.delete(acknowledged.uuid);
  } else if (type === 'KILL') report(kill.task_id, 'TASK_KILLED');
  else if (type === 'MESSAGE') {
    const answer = `${Buffer.from(message.data, 'base64').toString()} from ${process.pid}`;
    post({ type: 'MESSAGE', message: { data: Buffer.from(answer).toString('base64') } });
  } else if (type === 'SHUTDOWN') process.exit(7);
}

function subscribe(): void {
  const unacknowledged = {
    unacknowledged_tasks: [...unacknowledgedTasks.values()],
    unacknowledged_updates: [...unacknowledgedUpdates.values()],
  };
  let unread = Buffer.alloc(0);
  const onData = (chunk: Buffer): void => {
    unread = Buffer.concat([unread, chunk]);
    for (let start = unread.indexOf('\n') + 1; start > 0; start = unread.indexOf('\n') + 1) {
      const end = start + Number(unread.toString('utf8', 0, start));
      if (end > unread.length) return;
      handle(JSON.parse(unread.toString('utf8', start, end)) as Event);
      unread = unread.subarray(end);
    }
  };
  post({ type: 'SUBSCRIBE', subscribe: unacknowledged })
    .on('response', (response) => response.on('data', onData))
    .on('close', () => {
      if (finishesAlone !== undefined) report(finishesAlone, 'TASK_FINISHED');
      finishesAlone = undefined;
      setTimeout(subscribe, RETRY_MS);
    });
}

subscribe();
