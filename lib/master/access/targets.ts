// The targets of frameworks and tasks, as policies see them.
import type { Access, Action, Target } from '../../auth/index.js';
import { TepuiError, type FrameworkId, type TaskId } from '../../base/index.js';
import { currentState, type Replica } from '../../replica/index.js';
import type { ExecutorView, FrameworkView, Machine, TaskView } from '../../state/index.js';
import { mesosCodecs } from '../../wire/index.js';
import { isPrivileged, userOf, type Process } from './launch-rights.js';

/** With the roles that it has left but still holds resources in. */
export function frameworkTarget(
  machine: Machine,
  framework: FrameworkView,
): Target & { readonly role: string[] } {
  const { frameworkId, name, principal, roles } = framework;
  const held = machine.frameworks.allocated(frameworkId).map(({ role }) => role);
  return {
    id: frameworkId,
    frameworkId,
    framework: name,
    owner: principal,
    role: [...new Set([...roles, ...held])],
  };
}

/** Teams share frameworks such as Marathon, so one of its roles is enough to see it. To change it, a caller needs all. */
export function seesFramework(access: Access, machine: Machine, framework: FrameworkView): boolean {
  if (access.allowsAll('framework.read')) return true;
  const target = frameworkTarget(machine, framework);
  if (target.role.length === 0) return access.allows('framework.read', target);
  return target.role.some((role) => access.allows('framework.read', { ...target, role }));
}

export function taskTarget(machine: Machine, task: TaskView): Target {
  return processTarget(machine, task, task.taskId, () => mesosCodecs.taskInfo.decode(task.spec));
}

export function executorTarget(machine: Machine, executor: ExecutorView): Target {
  return processTarget(machine, executor, executor.executorId, () =>
    mesosCodecs.executorInfo.decode(executor.spec),
  );
}

export function seesTask(access: Access, machine: Machine, task: TaskView): boolean {
  return access.allowsAll('task.read') || access.allows('task.read', taskTarget(machine, task));
}

/** Rejects with UNKNOWN_TASK if the caller is restricted and there is no such task. */
export async function checkTask(
  replica: Replica,
  access: Access,
  action: Action,
  { frameworkId, taskId }: { readonly frameworkId: string; readonly taskId: string },
): Promise<void> {
  const find = ({ tasks }: Machine): TaskView | null =>
    tasks.get(frameworkId as FrameworkId, taskId as TaskId);
  const task = find(replica.machine) ?? (access.allowsAll(action) ? null : find(await currentState(replica)));
  if (task !== null) return access.check(action, taskTarget(replica.machine, task));
  if (!access.allowsAll(action))
    throw new TepuiError('UNKNOWN_TASK', `framework ${frameworkId} has no task ${taskId}`);
  access.check(action, { id: taskId, frameworkId });
}

/** `machine` must be current. Throws UNKNOWN_FRAMEWORK if the caller is restricted and there is no such framework. */
export function checkFramework(machine: Machine, access: Access, action: Action, frameworkId: string): void {
  const framework = machine.frameworks.get(frameworkId as FrameworkId);
  if (framework !== null) return access.check(action, frameworkTarget(machine, framework));
  if (!access.allowsAll(action))
    throw new TepuiError('UNKNOWN_FRAMEWORK', `framework ${frameworkId} is not known`);
  access.check(action, { id: frameworkId, frameworkId });
}

/** Few rules look at the user, so the spec is decoded only when one does. */
function processTarget(
  machine: Machine,
  { frameworkId, role, spec }: TaskView | ExecutorView,
  id: string,
  decode: () => Process,
): Target {
  const framework = machine.frameworks.get(frameworkId);
  let process: Process | undefined;
  const info = (): Process => (process ??= spec.length === 0 ? {} : decode());
  return {
    id,
    role,
    frameworkId,
    framework: framework?.name ?? '',
    owner: framework?.principal ?? '',
    get user() {
      return userOf(info(), framework?.user ?? '');
    },
    get privileged() {
      return isPrivileged(info());
    },
  };
}
