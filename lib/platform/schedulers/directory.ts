// Finds the scheduler that a caller names, and checks the caller's permissions on it.
import { TepuiError, type FrameworkId } from '../../base/primitives/index.js';
import { teamsOf } from '../../cluster/master/index.js';
import type { StateMachine } from '../../consensus/state/index.js';
import {
  NOBODY,
  schedulerPathOf,
  teamSchedulerPathOf,
  type Access,
  type Action,
  type Target,
} from '../../protocol/auth/index.js';
import type { api } from '../../protocol/wire/index.js';
import { readZnodeScheduler } from './compat/stored.js';
import { headById, headKey, headsNamed, readHead, readTask, type SchedulerHead } from './records.js';
import { checkSchedulerName } from './spec.js';

type Owned = Pick<SchedulerHead, 'name' | 'principal' | 'team' | 'framework_id' | 'settings'>;

/**
 * Returns the object that access policies check for a scheduler, which they treat as its framework. Each member of the
 * scheduler's team counts as the owner.
 */
export function schedulerTarget(
  access: Access,
  { name, principal, team, framework_id: id, settings }: Owned,
): Target {
  const owner = teamsOf(access).includes(team) ? access.principal.name : principal;
  return { id, frameworkId: id, framework: name, owner, role: settings.roles };
}

/**
 * Returns the object that access policies check for a scheduler's sandboxes. A team's sandboxes count as those of the
 * team's Unix user, since a policy rule with `users` needs a user to match.
 */
export function sandboxTarget(access: Access, head: Owned): Target {
  return { ...schedulerTarget(access, head), ...(head.team !== '' && { user: NOBODY, uidOwner: head.team }) };
}

export function seesScheduler(access: Access, head: Owned): boolean {
  const target = schedulerTarget(access, head);
  return (['framework.read', 'framework.call', 'framework.teardown'] as const).some((action) =>
    access.allows(action, target),
  );
}

/** Returns whether the caller may see the commands, values, errors and files of the scheduler's tasks. */
export function seesContent(access: Access, head: Owned): boolean {
  const target = schedulerTarget(access, head);
  return access.allows('framework.call', target) || access.allows('sandbox.read', target);
}

export function checkScheduler(access: Access, action: Action, head: Owned): void {
  access.check(action, schedulerTarget(access, head));
}

export function headAt(state: StateMachine, name: string, path: string): SchedulerHead | null {
  return readHead(state, headKey(name, path));
}

/** Returns the team for which the caller creates a scheduler with these roles, or '' if it has none. */
export function creatingTeam(access: Access, roles: readonly string[]): string {
  const owner = access.uidOwnerIn(roles) ?? '';
  return teamsOf(access).includes(owner) ? owner : '';
}

/**
 * Returns the scheduler that the caller names, or null. A bare name finds only the caller's or its teams' schedulers, since
 * a stranger's could read what the caller submits. `team` is preferred among the caller's teams.
 */
export function findScheduler(
  state: StateMachine,
  access: Access,
  { name, principal, id }: api.SchedulerName,
  team: string = '',
): SchedulerHead | null {
  if (id !== '') {
    const head = headById(state, id);
    return head !== null && (seesScheduler(access, head) || isOwn(access, head)) ? head : null;
  }
  checkSchedulerName(name);
  if (principal !== undefined)
    return (
      headsNamed(state, name).find(
        (head) => head.principal === principal && (seesScheduler(access, head) || isOwn(access, head)),
      ) ?? null
    );
  const ownPath = schedulerPathOf(access.principal.name, name);
  const own = headAt(state, name, ownPath);
  if (own !== null || readZnodeScheduler(state.tree, ownPath) !== null) return own;
  const teams = teamsOf(access).toSorted((a, b) => Number(b === team) - Number(a === team));
  for (const one of teams) {
    const head = headAt(state, name, teamSchedulerPathOf(one, name));
    if (head !== null) return head;
  }
  return teams.length === 0
    ? null
    : (headsNamed(state, name).find((head) => teams.includes(head.team)) ?? null);
}

/** Whether the scheduler is the caller's or its team's. The caller can then find it, whatever its policies cover. */
function isOwn(access: Access, { principal, team }: Owned): boolean {
  return team === '' ? principal === access.principal.name : teamsOf(access).includes(team);
}

/** Returns the scheduler that the caller names. Throws unless it exists and the caller may see it. */
export function requireScheduler(
  state: StateMachine,
  access: Access,
  named: api.SchedulerName,
): SchedulerHead {
  const head = findScheduler(state, access, named);
  if (head === null) throw missingScheduler(state, access, named);
  if (!seesScheduler(access, head)) checkScheduler(access, 'framework.read', head);
  return head;
}

/** Returns the error for a scheduler that `findScheduler` has not found. */
export function missingScheduler(state: StateMachine, access: Access, named: api.SchedulerName): TepuiError {
  const { name, id, principal = access.principal.name } = named;
  if (id !== '')
    return new TepuiError('UNKNOWN_SCHEDULER', `there is no scheduler with the id ${id.slice(0, 64)}`);
  const maySeeOld = principal === access.principal.name || access.allowsAll('framework.read');
  if (maySeeOld && readZnodeScheduler(state.tree, schedulerPathOf(principal, name)) !== null) {
    const message = `scheduler ${name} keeps its tasks as in release 0.5.0; start its program with this release once, so that the masters adopt it`;
    return new TepuiError('UNSUPPORTED', message);
  }
  const others = named.principal === undefined ? visiblePrincipalsOfName(state, access, name) : [];
  const hint = others.length === 0 ? '' : `; to use that of ${others.join(' or ')}, name the principal`;
  const owner = principal === '' ? 'without credentials' : `by ${principal}`;
  return new TepuiError('UNKNOWN_SCHEDULER', `no scheduler ${name} was started ${owner}${hint}`);
}

/** Returns the quoted principals of up to five schedulers of this name that the caller may see. */
export function visiblePrincipalsOfName(state: StateMachine, access: Access, name: string): string[] {
  const visible = headsNamed(state, name).filter((head) => seesScheduler(access, head));
  return visible.slice(0, 5).map(({ principal }) => JSON.stringify(principal));
}

export interface FoundAttempt {
  readonly frameworkId: FrameworkId;
  readonly taskId: string;
  readonly agentId: string;
}

/** Returns the latest attempt of a scheduler's task. Throws unless there is one, and the caller may read its sandbox. */
export function findAttempt(
  state: StateMachine,
  access: Access,
  named: api.SchedulerName,
  id: string,
): FoundAttempt {
  const head = requireScheduler(state, access, named);
  access.check('sandbox.read', sandboxTarget(access, head));
  const attempt = latestAttempt(state, head, id);
  if (attempt !== null) return attempt;
  const lack = readTask(state, head.id, id) === null ? 'no task' : 'no attempt of task';
  throw new TepuiError('UNKNOWN_TASK', `scheduler ${head.name} has ${lack} ${JSON.stringify(id)}`);
}

export function latestAttempt(state: StateMachine, head: SchedulerHead, id: string): FoundAttempt | null {
  const {
    framework_id: frameworkId = '',
    task_id: taskId = '',
    agent,
  } = readTask(state, head.id, id)?.record ?? {};
  if (frameworkId === '' || agent === undefined) return null;
  return { frameworkId: frameworkId as FrameworkId, taskId, agentId: agent.id };
}
