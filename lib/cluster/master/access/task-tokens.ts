// The tokens of tasks whose specs have `api`. A token is valid while its task is live, so ending it takes no commit. The
// state has only its hash.
import { randomBytes } from 'node:crypto';
import { hashSecret, newToken, type ApiIdentity } from '../../../protocol/auth/index.js';
import { ORCHESTRATOR_ID, type TaskId } from '../../../base/primitives/index.js';
import {
  ANY_VERSION,
  isTerminal,
  type RecordView,
  type RecordWrite,
  type StateMachine,
  type TaskView,
} from '../../../consensus/state/index.js';
import { decodeTaskSpec, ownCodec, readTaskLaunch, type api } from '../../../protocol/wire/index.js';

const NAMESPACE = 'task-tokens';
const STORED = ownCodec<api.StoredTaskToken>('tepui.v1.StoredTaskToken');
/**
 * Each start of a task's process gets a new token. Earlier ones stay, because the commit for a question that the agent
 * has since repeated may come after that of the token in use.
 */
const TOKENS_PER_TASK = 4;
/** An id begins with this many digits of the hash of its task's id, so that a task's tokens are found without a scan. */
const TASK_DIGITS = 10;
const DELETIONS_PER_COMMIT = 1_000;

export function storedTaskToken({ store }: StateMachine, id: string): api.StoredTaskToken | null {
  const record = store.get(NAMESPACE, id);
  return record && STORED.decode(record.value);
}

/** Returns the orchestrator's task with this id, unless it has ended. */
export function findLiveTask({ tasks }: StateMachine, taskId: string): TaskView | null {
  const task = tasks.get(ORCHESTRATOR_ID, taskId as TaskId);
  return task === null || isTerminal(task.state) ? null : task;
}

export function apiAccessOf(task: TaskView): api.TaskLaunchApiAccess | undefined {
  return readTaskLaunch(task.frameworkId, decodeTaskSpec(task.spec)).api;
}

/** Returns undefined if the task gets no token. */
export function tokenIdentity(access: api.TaskLaunchApiAccess | undefined): ApiIdentity | undefined {
  return access?.principal === '' ? undefined : access;
}

/** Returns a new token, and the writes that store it and drop the task's oldest ones. */
export function mintTaskToken(
  stateMachine: StateMachine,
  taskId: string,
): { readonly token: string; readonly writes: RecordWrite[] } {
  const prefix = hashSecret(taskId).toString('hex').slice(0, TASK_DIGITS);
  const { token, id, hash } = newToken(prefix + randomBytes(8).toString('hex').slice(TASK_DIGITS));
  const surplus = stateMachine.store
    .list(NAMESPACE, prefix)
    .filter(({ value }) => STORED.decode(value).task_id === taskId)
    .sort((a, b) => b.version - a.version)
    .slice(TOKENS_PER_TASK - 1);
  const value = STORED.encode({ task_id: taskId, sha256: hash });
  return {
    token,
    writes: [{ namespace: NAMESPACE, key: id, expectedVersion: 0, value }, ...surplus.map(deletion)],
  };
}

/** Returns writes that delete the records of tasks that have ended. */
export function endedTokenDeletions(stateMachine: StateMachine): RecordWrite[] {
  return stateMachine.store
    .list(NAMESPACE)
    .filter(({ value }) => findLiveTask(stateMachine, STORED.decode(value).task_id) === null)
    .slice(0, DELETIONS_PER_COMMIT)
    .map(deletion);
}

function deletion({ key }: RecordView): RecordWrite {
  return { namespace: NAMESPACE, key, expectedVersion: ANY_VERSION, value: null };
}
