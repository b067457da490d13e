// The tasks and executors that a call is about, so that the masters can authorize it.
import path from 'node:path';
import { TepuiError } from '../../../base/primitives/index.js';
import type { TaskOrExecutor, agent, mesos } from '../../../protocol/wire/index.js';
import type { Container } from '../../tasks/isolation/types.js';
import type { ExecutorRef, TaskRef } from '../../common/types.js';
import type { CallContext } from './context.js';

/** The subject of a call whose target does not exist. Only a caller with access to all tasks learns that it is missing. */
const UNKNOWN: TaskOrExecutor = { frameworkId: '', taskId: '', executorId: '' };

export function taskSubject({ frameworkId, taskId }: TaskRef): TaskOrExecutor {
  return { frameworkId, taskId, executorId: '' };
}

export function executorSubject({ frameworkId, executorId }: ExecutorRef): TaskOrExecutor {
  return { frameworkId, taskId: '', executorId };
}

export function containerSubject({ frameworkId, executorId, task, executor }: Container): TaskOrExecutor {
  if (executor !== undefined) return { frameworkId, taskId: '', executorId };
  return { frameworkId, taskId: task?.task_id.value ?? executorId, executorId: '' };
}

export function isSameSubject(a: TaskOrExecutor, b: TaskOrExecutor): boolean {
  return a.frameworkId === b.frameworkId && a.taskId === b.taskId && a.executorId === b.executorId;
}

export function allSubjects({ model }: CallContext): TaskOrExecutor[] {
  return [
    ...[...model.tasks.values()].map(({ task }) => taskSubject(task)),
    ...[...model.executors.values()].map(({ executor }) => executorSubject(executor)),
  ];
}

/** Returns the task or executor whose sandbox contains the path. `common/names.ts` defines the sandboxes' names. */
export function pathSubject({ locator }: CallContext, given: string): TaskOrExecutor {
  try {
    const { directory } = locator.resolve(given, null).sandbox;
    const frameworkId = decodeURIComponent(path.basename(path.dirname(directory)));
    const [name = '', revision] = path.basename(directory).split('@');
    const id = decodeURIComponent(name);
    return revision === undefined
      ? { ...UNKNOWN, frameworkId, taskId: id }
      : { ...UNKNOWN, frameworkId, executorId: id };
  } catch (error) {
    if (error instanceof TepuiError || error instanceof URIError) return UNKNOWN;
    throw error;
  }
}

/** Returns the task or executor that owns the container `id`, or its parent if it is nested. */
export function parentSubject({ containers, nested }: CallContext, id: mesos.ContainerID): TaskOrExecutor {
  const parent = nested.has(id)
    ? nested.get(id).parent
    : containers.running().find((one) => one.id === (id.parent ?? id).value);
  return parent === undefined ? UNKNOWN : containerSubject(parent);
}

/**
 * Returns the task or executor that a call is about, or null for the whole agent. Like the call's handler, it reads
 * only the field that `type` names.
 */
export function callSubject(context: CallContext, call: agent.Call): TaskOrExecutor | null {
  if (call.type === 'LIST_FILES') return pathSubject(context, call.list_files.path);
  if (call.type === 'READ_FILE') return pathSubject(context, call.read_file.path);
  if (call.type.startsWith('GET_')) return null;
  const parts = call as unknown as Record<string, { readonly container_id?: mesos.ContainerID } | undefined>;
  const id = parts[call.type.toLowerCase()]?.container_id;
  return id === undefined ? UNKNOWN : parentSubject(context, id);
}
