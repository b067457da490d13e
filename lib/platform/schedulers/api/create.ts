// Creates a scheduler: its main record (head) and its znodes.
import { TepuiError, randomHex, type Random } from '../../../base/primitives/index.js';
import { otherTeamsRoles } from '../../../cluster/master/index.js';
import { historyStart, type PlainCommand, type StateMachine } from '../../../consensus/state/index.js';
import { schedulerPathOf, teamSchedulerPathOf, type Access } from '../../../protocol/auth/index.js';
import type { api } from '../../../protocol/wire/index.js';
import { SCHEDULERS_PER_OWNER, readZnodeScheduler } from '../compat/stored.js';
import { creatingTeam, headAt, schedulerTarget } from '../directory.js';
import { ID_RANDOM_BYTES, headById, headKey, headWrite, newHead, type SchedulerHead } from '../records.js';
import { masterTransaction, createZnodeOp, withZnodes } from '../znodes.js';

/** Returns the main record (head) for a new scheduler. Throws unless the caller may run a framework with its settings. */
export function freshHead(
  state: StateMachine,
  random: Random,
  access: Access,
  { name, path, settings }: Pick<SchedulerHead, 'name' | 'path' | 'settings'>,
): SchedulerHead {
  const head = newHead({
    id: headKey(name, path) + randomHex(random, ID_RANDOM_BYTES),
    name,
    principal: access.principal.name,
    team: creatingTeam(access, settings.roles),
    path,
    czxid: state.revision,
    settings,
    framework_id: randomHex(random, 16),
    history_start: historyStart(state),
    salt: randomHex(random, 16),
  });
  checkSettingsAllowed(state, access, head);
  return head;
}

export function checkSettingsAllowed(state: StateMachine, access: Access, head: SchedulerHead): void {
  const held = headById(state, head.id)?.settings.roles ?? [];
  const added = head.settings.roles.filter((role) => !held.includes(role));
  const teamRoles = otherTeamsRoles(state, access, added);
  try {
    access.check('framework.call', { ...schedulerTarget(access, head), teamRoles, requested: true });
  } catch (error) {
    if (!(error instanceof TepuiError) || head.settings.roles.join() !== '*') throw error;
    const hint = 'if your policy allows only some roles, name one with the option roles, or with --role';
    throw new TepuiError(error.code, `${error.message}; ${hint}`, { fields: error.fields, cause: error });
  }
}

/** Returns the command that creates the caller's scheduler. It is refused if another call creates that scheduler first. */
export function planCreation(
  state: StateMachine,
  random: Random,
  access: Access,
  name: string,
  settings: api.SchedulerSettings,
): PlainCommand {
  const principal = access.principal.name;
  const team = creatingTeam(access, settings.roles);
  const path = team === '' ? schedulerPathOf(principal, name) : teamSchedulerPathOf(team, name);
  const head = freshHead(state, random, access, { name, path, settings });
  checkNewScheduler(state, principal, name, path);
  // The znode may exist already: a standby replica that joins the election just after a removal recreates the missing
  // parents.
  const container = state.tree.exists(path);
  const data = `${path}/data`;
  const transaction = masterTransaction([
    container === null
      ? createZnodeOp(path)
      : { op: 'set', path, data: new Uint8Array(0), version: container.version },
    ...(state.tree.exists(data) === null ? [createZnodeOp(data)] : []),
  ]);
  return withZnodes(transaction, {
    kind: 'records-write',
    term: 0,
    writes: [headWrite(state, head.id, head)],
  });
}

/** Throws if no scheduler can be created at this path: its owner has too many, or the znode or the name is in use. */
export function checkNewScheduler(state: StateMachine, principal: string, name: string, path: string): void {
  const { tree } = state;
  if ((tree.exists(path.slice(0, path.lastIndexOf('/')))?.numChildren ?? 0) >= SCHEDULERS_PER_OWNER) {
    const message = `a team or principal may have ${SCHEDULERS_PER_OWNER} schedulers; remove finished ones, or give finish a retention`;
    throw new TepuiError('TOO_LARGE', message);
  }
  if ((tree.exists(path)?.dataLength ?? 0) > 0) {
    const message = `the znode ${path} holds something other than a scheduler; delete it, or use another name`;
    throw new TepuiError('NODE_EXISTS', message);
  }
  // Refuse a name that a scheduler without credentials has. Otherwise its program would repeat all its work under a new
  // scheduler once authentication is turned on.
  const anonymousPath = schedulerPathOf('', name);
  const anonymous = headAt(state, name, anonymousPath) ?? readZnodeScheduler(tree, anonymousPath)?.head;
  if (principal !== '' && anonymous?.removing === false) {
    const message = `scheduler ${name} was started without credentials, and ${principal} would run its tasks again; let it finish and remove it, or use another name`;
    throw new TepuiError('NODE_EXISTS', message);
  }
}
