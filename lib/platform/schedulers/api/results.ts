// Reads the tasks that a program has asked for, with their values.
import { MAX_RESULT_BYTES, TepuiError } from '../../../base/primitives/index.js';
import { apiRefusal, retryAdviceOf, type api } from '../../../protocol/wire/index.js';
import type { SchedulerHead, StoredTask } from '../records.js';
import { taskInfo, unknownTaskInfo, type InfoOptions } from '../task-info.js';
import type { ApiContext } from './ports.js';

/** Estimates the bytes that the task takes in a reply, with its value and standard error. */
export function infoBytes(task: StoredTask | null): number {
  const { value_file: value, stderr_file: stderr } = task?.record.produced ?? {};
  return Math.min(task?.bytes ?? 0, 32 * 1024) + (value?.size ?? 0) + 2 * (stderr?.size ?? 0);
}

/** Describes a task with its value. `task` is null for an unknown id. Rejects only with an error that may be retried. */
export async function readResult(
  { readFile }: ApiContext,
  head: SchedulerHead,
  id: string,
  task: StoredTask | null,
  options: InfoOptions,
): Promise<api.ScheduledTaskInfo> {
  if (task === null) return unknownTaskInfo(head, id);
  const { produced } = task.record;
  const file = options.seesContent ? (produced?.value_file ?? produced?.stderr_file) : undefined;
  const describe = (products: api.TaskProducts | undefined): api.ScheduledTaskInfo =>
    taskInfo(task, { ...options, products });
  if (file === undefined || file.size > MAX_RESULT_BYTES) return describe(produced);
  const isValue = file === produced!.value_file;
  try {
    return describe({ ...produced!, [isValue ? 'value' : 'stderr']: await readFile(file) });
  } catch (error) {
    if (!(error instanceof TepuiError) || (isValue && retryAdviceOf(error.code) !== 'NEVER')) throw error;
    if (!isValue) return describe(produced);
    const message = `the value of task ${JSON.stringify(id)} cannot be read: ${error.message}; forget the task to run it again`;
    return { ...describe(produced), error: apiRefusal(new TepuiError(error.code, message)) };
  }
}
