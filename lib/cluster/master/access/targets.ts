// Describes frameworks, tasks and executors as the targets that the rules of policies match against.
import {
  checkIfVisible,
  countsAsRoot,
  type Access,
  type Action,
  type Target,
} from '../../../protocol/auth/index.js';
import {
  ORCHESTRATOR_ID,
  TepuiError,
  type AgentId,
  type FrameworkId,
  type TaskId,
} from '../../../base/primitives/index.js';
import { currentState, type Replica } from '../../../consensus/replica/index.js';
import type { ExecutorView, FrameworkView, StateMachine, TaskView } from '../../../consensus/state/index.js';
import {
  decodeTaskSpec,
  findAuthorizedLaunch,
  mesosCodecs,
  readTaskLaunch,
  type mesos,
} from '../../../protocol/wire/index.js';
import { checkInRoles } from './framework-roles.js';
import { rightsOf, runsInImage, type ProcessInfo, type ProcessRights } from './launch-rights.js';
import { tokenIdentity } from './task-tokens.js';

/**
 * Returns the policy target for a framework. Its roles include those that the framework has left but in which it still
 * holds resources.
 */
export function frameworkTarget(
  stateMachine: StateMachine,
  framework: FrameworkView,
): Target & { readonly role: string[] } {
  const { frameworkId, name, principal, roles } = framework;
  const held = stateMachine.frameworks.allocated(frameworkId).map(({ role }) => role);
  return {
    id: frameworkId,
    frameworkId,
    framework: name,
    owner: principal,
    role: [...new Set([...roles, ...held])],
  };
}

/**
 * Returns whether the caller may see the framework. Teams share frameworks such as Marathon, so access to one of its
 * roles is enough. Changing a framework requires access to all of its roles.
 */
export function seesFramework(access: Access, stateMachine: StateMachine, framework: FrameworkView): boolean {
  if (access.allowsAll('framework.read')) return true;
  const target = frameworkTarget(stateMachine, framework);
  if (target.role.length === 0) return access.allows('framework.read', target);
  return target.role.some((role) => access.allows('framework.read', { ...target, role }));
}

export function taskTarget(stateMachine: StateMachine, task: TaskView): Target {
  return processTarget(
    stateMachine,
    task,
    task.taskId,
    () => decodeTaskSpec(task.spec) ?? {},
    (frameworkUser) =>
      findAuthorizedLaunch(task.spec) ?? rightsOf(decodeTaskSpec(task.spec) ?? {}, frameworkUser),
  );
}

export function executorTarget(stateMachine: StateMachine, executor: ExecutorView): Target {
  const info = (): ProcessInfo =>
    executor.spec.length === 0 ? {} : mesosCodecs.executorInfo.decode(executor.spec);
  return processTarget(stateMachine, executor, executor.executorId, info, (frameworkUser) => {
    const rights = rightsOf(info(), frameworkUser);
    // The default executor of a pod runs as the agent's user, regardless of the framework's user.
    if (isPod(executor)) return { ...rights, user: '' };
    const launch = findAuthorizedLaunch(executor.spec);
    return launch?.imageOnly || launch?.uidOwner !== undefined ? launch : rights;
  });
}

function isPod({ spec }: ExecutorView): boolean {
  return spec.length > 0 && mesosCodecs.executorInfo.decode(spec).type === 'DEFAULT';
}

export function seesTask(access: Access, stateMachine: StateMachine, task: TaskView): boolean {
  return access.allowsAll('task.read') || access.allows('task.read', taskTarget(stateMachine, task));
}

/**
 * Returns a predicate that says whether the caller may see an executor. It caches tasks, so use it for one listing
 * only. A pod's executor has no user of its own, and its usage is listed with that of its tasks, so it is visible to a
 * caller who may see all of those tasks.
 */
export function executorFilter(
  access: Access,
  stateMachine: StateMachine,
): (executor: ExecutorView) => boolean {
  const byAgent = new Map<AgentId, TaskView[]>();
  const tasksOf = ({ agentId, frameworkId, executorId }: ExecutorView): TaskView[] => {
    const onAgent = byAgent.get(agentId) ?? stateMachine.tasks.ofAgent(agentId);
    byAgent.set(agentId, onAgent);
    return onAgent.filter((task) => task.executorId === executorId && task.frameworkId === frameworkId);
  };
  return (executor) => {
    if (access.allowsAll('task.read')) return true;
    const tasks = isPod(executor) ? tasksOf(executor) : [];
    if (tasks.length === 0) return access.allows('task.read', executorTarget(stateMachine, executor));
    return tasks.every((task) => seesTask(access, stateMachine, task));
  };
}

/** Returns whether the caller may see the variables and files of an executor. Without one, it asks about all. */
export function seesCommandValues(access: Access, target: Target = {}): boolean {
  return access.allows('env.read', target) || access.allows('sandbox.read', target);
}

/**
 * Returns whether the caller may exec into the task if the task runs as root. The agent needs this answer, because only
 * the agent knows whether the task's user name is an alias for root.
 */
export function mayExecAsRoot(access: Pick<Access, 'allows'>, task: Target): boolean {
  return countsAsRoot(task.user ?? '') || access.allows('task.exec', { ...task, user: 'root' });
}

/**
 * Checks that the caller may perform the action on the task. Rejects with UNKNOWN_TASK if the caller may not see the
 * task, or if it does not exist and the caller may not perform the action on all tasks.
 */
export async function checkTask(
  replica: Replica,
  access: Access,
  action: Action,
  { frameworkId, taskId }: { readonly frameworkId: string; readonly taskId: string },
): Promise<void> {
  const find = ({ tasks }: StateMachine): TaskView | null =>
    tasks.get(frameworkId as FrameworkId, taskId as TaskId);
  const task =
    find(replica.stateMachine) ?? (access.allowsAll(action) ? null : find(await currentState(replica)));
  if (task === null && access.allowsAll(action)) return access.check(action, { id: taskId, frameworkId });
  if (task === null || !checkIfVisible(access, action, taskTarget(replica.stateMachine, task)))
    throw new TepuiError('UNKNOWN_TASK', `framework ${frameworkId} has no task ${taskId}`);
}

/**
 * Checks that the caller may perform the action on the framework. Throws UNKNOWN_FRAMEWORK as `checkTask`
 * rejects with UNKNOWN_TASK. `stateMachine` must have caught up with the leader.
 */
export function checkFramework(
  stateMachine: StateMachine,
  access: Access,
  action: Action,
  frameworkId: string,
): void {
  const framework = stateMachine.frameworks.get(frameworkId as FrameworkId);
  if (framework === null && access.allowsAll(action))
    return access.check(action, { id: frameworkId, frameworkId });
  const isAllowed =
    framework !== null &&
    checkInRoles(access, action, framework, frameworkTarget(stateMachine, framework), () =>
      seesFramework(access, stateMachine, framework),
    );
  if (!isAllowed) throw unknownFramework(frameworkId);
}

export function unknownFramework(frameworkId: string): TepuiError {
  return new TepuiError('UNKNOWN_FRAMEWORK', `framework ${frameworkId} is not known`);
}

/**
 * Builds the policy target for a task or executor. Few rules look at the user or at privileges, so getters decode the
 * spec only on demand.
 */
function processTarget(
  stateMachine: StateMachine,
  { frameworkId, role }: TaskView | ExecutorView,
  id: string,
  info: () => ProcessInfo,
  read: (frameworkUser: string) => ProcessRights,
): Target {
  const framework = stateMachine.frameworks.get(frameworkId);
  let known: ProcessRights | undefined;
  const rights = (): ProcessRights => (known ??= read(framework?.user ?? ''));
  return {
    id,
    role,
    frameworkId,
    framework: framework?.name ?? '',
    owner: framework?.principal ?? '',
    get user() {
      return rights().user;
    },
    get uidOwner() {
      return rights().uidOwner;
    },
    get inImage() {
      return runsInImage(info());
    },
    get privileged() {
      return rights().privileged;
    },
    get api() {
      return frameworkId === ORCHESTRATOR_ID
        ? tokenIdentity(readTaskLaunch(frameworkId, info() as mesos.TaskInfo).api)
        : undefined;
    },
    get imageOnly() {
      return rights().imageOnly === true;
    },
  };
}
