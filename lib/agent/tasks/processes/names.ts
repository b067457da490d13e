import type { TaskId } from '../../../base/primitives/index.js';
import { refOf, taskKey, type RunRef, type TaskRef, type TaskToRun } from '../../common/types.js';

/**
 * The task supervisor knows a process by a framework id and one opaque string, and starts each such name once. Ids
 * contain no NUL, so the names below never collide.
 */

/** Returns a task's process name. A task that release 0.1.0 recorded has no launch revision, and keeps its plain id. */
export function taskProcess(task: TaskToRun): TaskRef {
  if (task.launchRevision === undefined) return refOf(task);
  return { frameworkId: task.frameworkId, taskId: `${task.taskId}\0${task.launchRevision}` as TaskId };
}

export function executorProcess({ frameworkId, executorId, revision }: RunRef): TaskRef {
  return { frameworkId, taskId: `\0${executorId}\0${revision}` as TaskId };
}

/** Returns the `taskKey` of the task that a process name belongs to, by dropping the launch revision. */
export function keyWithoutRevision(name: TaskRef): string {
  return taskKey(taskOfProcess(name));
}

/** Returns the task of a process name. For an executor's process, the task id is empty. */
export function taskOfProcess({ frameworkId, taskId }: TaskRef): TaskRef {
  return { frameworkId, taskId: taskId.split('\0')[0] as TaskId };
}
