// Authorizes the calls of schedulers. The master that received a call checks it, before it forwards anything to the
// leader.
import {
  ADMINS,
  NOBODY,
  SELF,
  checkLaunch,
  intersectGrants,
  grantAllows,
  takesOwnerUid,
  userFault,
  type Access,
} from '../../../protocol/auth/index.js';
import { DEFAULT_USER_LABEL, TepuiError, type FrameworkId } from '../../../base/primitives/index.js';
import {
  isHosted,
  type AcceptOperation,
  type AcceptTask,
  type FrameworkFacts,
  type FrameworkView,
  type StateMachine,
} from '../../../consensus/state/index.js';
import {
  IMAGE_ONLY_LAUNCH,
  mesosCodecs,
  secretNamesOf,
  withAuthorizedLaunch,
  type AuthorizedLaunch,
  type Delegated,
  type mesos,
} from '../../../protocol/wire/index.js';
import { checkNamedPrincipal } from '../access/conversions.js';
import { checkInRoles } from '../access/framework-roles.js';
import { rightsOf, runsInImage, staysInImage } from '../access/launch-rights.js';
import { frameworkTarget, seesFramework, unknownFramework } from '../access/targets.js';
import { otherTeamsRoles } from '../access/team-roles.js';
import { frameworkInfoOf } from '../mesos/index.js';
import type { ContentCheck } from './authorize-content.js';
import type { AcceptStep } from './step.js';

/** Returns whether the caller may act for every framework, so that a framework's owner does not affect any check. */
export function actsForAll(access: Access): boolean {
  return access.allowsAll('principal.impersonate') && access.allowsAll('framework.call');
}

/**
 * Fills in the principal of a FrameworkInfo that names none. An existing framework keeps its stored principal.
 * Otherwise, as in Mesos, the framework gets the caller's principal.
 */
export function withPrincipal(
  stateMachine: StateMachine,
  access: Access,
  frameworkId: FrameworkId,
  info: mesos.FrameworkInfo,
): mesos.FrameworkInfo {
  const { name } = access.principal;
  if (name === '' || (info.principal ?? '') !== '') return info;
  return { ...info, principal: stateMachine.frameworks.get(frameworkId)?.principal || name };
}

/**
 * Checks that the caller may make calls for this framework. This runs for every call, including launches. For speed, it
 * checks only the subscribed roles, and not those in which the framework merely still holds resources.
 */
export function checkOwnFramework(
  stateMachine: StateMachine,
  access: Access,
  frameworkId: FrameworkId,
): void {
  const framework = stateMachine.frameworks.get(frameworkId);
  if (framework === null) {
    if (actsForAll(access)) return;
    throw unknownFramework(frameworkId);
  }
  const { name, principal, roles } = framework;
  const target = { frameworkId, framework: name, owner: principal, role: roles };
  const isVisible = (): boolean => seesFramework(access, stateMachine, framework);
  if (!checkInRoles(access, 'framework.call', framework, target, isVisible))
    throw unknownFramework(frameworkId);
  checkNamedPrincipal(access, framework.principal);
  checkNotHosted(framework);
}

/** A client's acknowledgement or launch would make a hosted framework's queue lose or repeat a task. */
function checkNotHosted(framework: FrameworkView): void {
  if (!isHosted(framework)) return;
  const message = `the masters run framework ${framework.frameworkId} for the scheduler ${framework.name}; use a Scheduler of this release, or \`tepui schedulers\``;
  throw new TepuiError('UNSUPPORTED', message);
}

/**
 * Authorizes a SUBSCRIBE or UPDATE_FRAMEWORK. The caller must be allowed to act for the framework both as it is
 * requested and as it is currently stored.
 */
export function checkFacts(stateMachine: StateMachine, access: Access, facts: FrameworkFacts): void {
  const { frameworkId, name, principal, roles, user } = facts;
  checkNamedPrincipal(access, principal);
  access.check('framework.call', {
    frameworkId,
    framework: name,
    owner: principal,
    role: roles,
    teamRoles: otherTeamsRoles(stateMachine, access, roles),
    requested: true,
  });
  const before = stateMachine.frameworks.get(frameworkId);
  if (before === null) return;
  const target = frameworkTarget(stateMachine, before);
  // An unknown id would create a framework, so the caller learns that this one is taken.
  checkInRoles(access, 'framework.call', before, target, () => true);
  // A framework that subscribed before `auth` was configured may have no principal. The first caller that is allowed
  // its roles can take it over.
  checkNamedPrincipal(access, before.principal);
  checkNotHosted(before);
  // Changing the user needs the right to launch as the new user, because launched tasks that have not reached their
  // agent yet would start as that user.
  if (before.user === user) return;
  const info = facts.spec.length === 0 ? null : mesosCodecs.frameworkInfo.decode(facts.spec);
  const named = namedUser(access, { roles: target.role, user }, info);
  const uidOwner = takesOwnerUid(named, false) ? SELF : undefined;
  checkLaunch(access, {
    role: target.role,
    user: named,
    uidOwner,
    privileged: false,
    imageOnly: false,
    secrets: [],
  });
}

/** Returns the user of a framework's tasks. A client library's default counts only if the caller may use it. */
function namedUser(
  access: Access,
  { roles, user }: Pick<FrameworkFacts, 'roles' | 'user'>,
  info: mesos.FrameworkInfo | null,
): string {
  const isDefault = info?.labels?.labels?.some(({ key }) => key === DEFAULT_USER_LABEL) === true;
  return isDefault && !access.allows('task.launch', { role: roles, user }) ? NOBODY : user;
}

/**
 * Throws unless the caller may launch the step's tasks. Returns the operation, in which each task's spec records the rights
 * that were authorized.
 */
export function authorizeStep(
  access: Access,
  framework: FrameworkView | null,
  step: AcceptStep,
  operation: AcceptOperation,
  uids: Pick<Launcher, 'uidOf' | 'hasAdminsUser'>,
  content: ContentCheck,
): AcceptOperation {
  if (step.kind === 'operation' || operation.type === 'convert') return operation;
  const infos =
    step.kind === 'task'
      ? [step.info]
      : (step.group.task_group.tasks ?? []).map((task) => ({ ...task, executor: step.group.executor }));
  const user = framework === null ? '' : namedUser(access, framework, frameworkInfoOf(framework));
  const launcher = { access, roles: framework?.roles ?? [], user, ...uids, content };
  const tasks = operation.tasks.map((task, i) =>
    authorizeLaunch(launcher, infos[i]!, task, step.kind !== 'task'),
  );
  return { type: operation.type, tasks };
}

/** Who launches a task, and in which roles. `user` is for the tasks that name none. */
interface Launcher {
  readonly access: Access;
  readonly roles: readonly string[];
  readonly user: string;
  readonly uidOf: (owner: string) => number;
  /** Whether `nobody` can stand for the admins' uid in this task. Default: no. */
  readonly hasAdminsUser?: (task: Pick<AcceptTask, 'agentId' | 'executor'>) => boolean;
  readonly content: ContentCheck;
}

/** Throws unless the caller may launch the task. Returns the task, whose spec records the rights that were authorized. */
export function authorizeLaunch(
  launcher: Launcher,
  info: Delegated<mesos.TaskInfo>,
  task: AcceptTask,
  inPod: boolean,
): AcceptTask {
  const asNamed = authorizeTask(launcher, info);
  // A pod's executor runs as the agent's user, so it does not bind the user of its tasks.
  const isOfAdmins =
    namesAdminsUser(launcher, info, asNamed) &&
    launcher.hasAdminsUser?.(inPod ? { ...task, executor: null } : task) === true;
  const rights = isOfAdmins ? { ...asNamed, uidOwner: ADMINS } : asNamed;
  launcher.content.checkVolumes(launcher.roles, task);
  const launch: AuthorizedLaunch = info.launch?.work === undefined ? rights : { ...rights, scheduled: true };
  const { uidOwner } = launch;
  const complete = uidOwner === undefined ? launch : { ...launch, uid: launcher.uidOf(uidOwner) };
  const uploadTeam = launcher.content.checkStoredUpload(info);
  return recordLaunch(task, uploadTeam === undefined ? complete : { ...complete, uploadTeam }, inPod);
}

/** Whether a caller who may be root names `nobody` under enforced policies. The orchestrator decides that for its own tasks. */
function namesAdminsUser(
  { access, roles }: Launcher,
  info: Delegated<mesos.TaskInfo>,
  { user, uidOwner, grant }: AuthorizedLaunch,
): boolean {
  if (user !== NOBODY || uidOwner !== undefined || !grant.root || info.grant !== undefined) return false;
  return !runsInImage(info) && access.uidOwnerIn(roles) !== undefined;
}

function recordLaunch(task: AcceptTask, launch: AuthorizedLaunch, inPod: boolean): AcceptTask {
  const spec = withAuthorizedLaunch(task.spec, launch);
  if (launch.imageOnly !== true && launch.uid === undefined) return { ...task, spec };
  // Record the rights in the executor's spec too. A task can only join an executor with an identical spec, so it cannot
  // join one that was launched with more rights, or under another uid.
  const executor =
    task.executor === null || inPod
      ? task.executor
      : { ...task.executor, spec: withAuthorizedLaunch(task.executor.spec, launch) };
  return { ...task, spec, executor };
}

/**
 * Checks that the caller may launch the task, and returns the authorized rights. Only the leader knows an offer's role,
 * so the launch must be allowed in every role of the framework.
 */
function authorizeTask(
  { access, roles, user: frameworkUser, content }: Launcher,
  task: Delegated<mesos.TaskInfo>,
): AuthorizedLaunch {
  const { user, privileged } = rightsOf(task, frameworkUser);
  const fault = userFault(user);
  if (fault !== null) throw new TepuiError('INVALID_ARGUMENT', `user: ${fault}`);
  const imageOnly = staysInImage(task);
  const takesUid = takesOwnerUid(user, runsInImage(task));
  const rights = {
    role: roles,
    user,
    uidOwner: takesUid ? SELF : undefined,
    privileged,
    imageOnly,
    secrets: secretNamesOf(task),
  };
  const own = checkLaunch(access, rights);
  content.check(task, rights);
  // Only the built-in framework launches on behalf of others, and passes their rights in `task.grant`. For any other
  // framework, the caller's own rights apply.
  const grant = task.grant === undefined ? own : intersectGrants(own, task.grant);
  const uidOwner = takesUid ? grant.uidOwner : undefined;
  if (!grantAllows(grant, { user, uidOwner, privileged, imageOnly }))
    throw new TepuiError(
      'PERMISSION_DENIED',
      'the principal that applied the spec may not run tasks as this user or with privileges',
    );
  if (uidOwner !== undefined) return { user: NOBODY, uidOwner, privileged, grant };
  return grant.imageUsers?.includes(user) === true ? IMAGE_ONLY_LAUNCH : { user, privileged, grant };
}
