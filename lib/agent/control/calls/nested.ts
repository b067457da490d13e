import { TepuiError } from '../../../base/primitives/index.js';
import type { agent, mesos } from '../../../protocol/wire/index.js';
import type { NestedContainer } from '../../tasks/nested/containers.js';
import type { CallContext, CallScope } from './context.js';
import { containerSubject } from './subjects.js';

type Named = { readonly container_id: mesos.ContainerID };

const HIGHEST_SIGNAL = 64;

export function launch(
  call: agent.CallLaunchContainer,
  context: CallContext,
  { task }: CallScope,
  session = false,
): null {
  let id = call.container_id;
  if (task !== null && id.parent === undefined) {
    const parent = context.locator.container(task);
    if (task.terminal || parent === undefined || parent.pid === null)
      throw new TepuiError('UNKNOWN_CONTAINER', `task ${task.task_id} is not running`);
    id = { value: id.value, parent: { value: parent.id } };
  }
  context.nested.launch({ ...call, container_id: id }, session);
  return null;
}

/**
 * Finds the nested container that a call names. Its parent may have ended, so the parent is matched by task or executor
 * id. A pod's task does not get the containers of the pod's executor, since the other tasks may run as other users.
 */
export function find(
  { container_id: id }: Named,
  { nested }: CallContext,
  { task }: CallScope,
): NestedContainer {
  if (task === null || id.parent !== undefined) return nested.get(id);
  const isOfTask = ({ parent }: NestedContainer): boolean => {
    const { frameworkId, taskId, executorId } = containerSubject(parent);
    if (frameworkId !== task.framework_id || parent.executor?.type === 'DEFAULT') return false;
    return parent.executor === undefined ? taskId === task.task_id : executorId === task.executor_id;
  };
  const found = nested.all().findLast((one) => one.id.value === id.value && isOfTask(one));
  if (found !== undefined) return found;
  throw new TepuiError(
    'UNKNOWN_CONTAINER',
    `task ${task.task_id} has no nested container ${id.value}: it was removed, its task has ended, or the agent restarted`,
  );
}

export async function wait(
  call: Named,
  context: CallContext,
  scope: CallScope,
): Promise<agent.ResponseWaitContainer> {
  const status = await find(call, context, scope).process.wait(scope.signal);
  if (status === null) throw new TepuiError('DEADLINE', 'the container is still running: wait again');
  return { exit_status: status, state: status === 0 ? 'TASK_FINISHED' : 'TASK_FAILED' };
}

export function kill(call: agent.CallKillContainer, context: CallContext, scope: CallScope): null {
  const { signal } = call;
  if (signal !== undefined && (signal < 1 || signal > HIGHEST_SIGNAL))
    throw new TepuiError('INVALID_ARGUMENT', `'signal' must be 1 to ${HIGHEST_SIGNAL}, not ${signal}`);
  find(call, context, scope).process.kill(signal);
  return null;
}

export function remove(call: Named, context: CallContext, scope: CallScope): null {
  const container = find(call, context, scope);
  if (container.process.waitStatus === null)
    throw new TepuiError('INVALID_ARGUMENT', 'the container is still running: kill it first');
  context.nested.destroy(container);
  return null;
}
