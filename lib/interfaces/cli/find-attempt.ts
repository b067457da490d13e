import { TepuiError, type AgentId, type FrameworkId, type TaskId } from '../../base/primitives/index.js';
import type { Operator, TaskSummary } from '../../client/index.js';
import { relayService } from '../../protocol/wire/index.js';
import type { TaskFlags } from './find-task.js';

/** What it takes to read a task's output and files. */
export type ReadableTask = Pick<TaskSummary, 'frameworkId' | 'id' | 'name' | 'agentId' | 'state' | 'message'>;

const UNLISTED: readonly string[] = ['UNKNOWN_TASK', 'UNKNOWN_FRAMEWORK'];
/** A caller without any policy gets PERMISSION_DENIED. */
const NO_ATTEMPT: readonly string[] = ['UNKNOWN_TASK', 'PERMISSION_DENIED'];

/**
 * Handles the failure to find a task in the masters' list, which has only each framework's latest tasks. The attempt of a
 * scheduler's task is still known from the scheduler's records.
 */
export async function findUnlistedAttempt(
  operator: Operator,
  id: string,
  { framework = '' }: TaskFlags,
  failure: unknown,
): Promise<ReadableTask> {
  if (!(failure instanceof TepuiError && UNLISTED.includes(failure.code) && /\.\d+$/.test(id))) throw failure;
  const reply = await operator
    .invoke(relayService.methods.readLogs, { task_id: id, framework, limit_bytes: 1 })
    .catch((error: TepuiError) => {
      if (NO_ATTEMPT.includes(error.code)) throw failure;
      // With this code, `tepui logs` goes on to search the history's stores.
      if (error.code === 'NO_FILE') throw new TepuiError('UNKNOWN_TASK', error.message);
      throw error;
    });
  const state = reply.ended ? 'TASK_GONE' : 'TASK_RUNNING';
  const ids = {
    frameworkId: reply.framework_id as FrameworkId,
    id: id as TaskId,
    agentId: reply.agent_id as AgentId,
  };
  return { ...ids, name: id, state, message: '' };
}
