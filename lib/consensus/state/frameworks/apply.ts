import { isSupersededConnection } from '../agents/apply.js';
import type { StreamIdentity } from '../agents/types.js';
import {
  countFault,
  firstFault,
  idFault,
  isSortedSet,
  lengthFault,
  mesosIdFault,
  textFault,
} from '../checks.js';
import type { CommandResult } from '../results.js';
import type { State } from '../state.js';
import {
  succeeded,
  effectResult,
  refuseWith,
  type Refusal,
  type CommandContext,
} from '../command-context.js';
import { isHosted } from './hosted.js';
import { FAILED_OVER, instanceToStore, isReplaced } from './instances.js';
import { isOrchestrator, termFault } from './orchestrator.js';
import type {
  FrameworkDisconnect,
  FrameworkFacts,
  FrameworkFailoverRemaining,
  FrameworkRevive,
  FrameworkSubscribe,
  FrameworkSuppress,
  FrameworkTeardown,
  FrameworkUpdate,
  FrameworkView,
} from './types.js';
import { refusal } from '../refusals/refusal.js';

const CAPABILITY_MASK = 0xffff_ffff;

/**
 * Checks the number of roles. Call this before any other check of the roles, because a request can hold so many that
 * one scan would stall every master.
 */
function rolesCountFault(
  { limits }: CommandContext,
  ...lists: readonly (readonly string[])[]
): Refusal | null {
  const longest = Math.max(...lists.map((roles) => roles.length));
  return countFault('roles', longest, limits.rolesPerFramework);
}

function rolesFault(facts: FrameworkFacts, version: number): Refusal | null {
  const { roles, suppressed } = facts;
  if (roles.length === 0 && version === 1) return refusal('noRole');
  if (!isSortedSet(roles) || !isSortedSet(suppressed)) return refusal('unsortedRoles');
  const foreign = suppressed.find((role) => !roles.includes(role));
  if (foreign !== undefined) return refusal('foreignSuppressedRole', foreign);
  return roles.includes('') ? refusal('emptyRole') : null;
}

function factsFault(context: CommandContext, facts: FrameworkFacts, version: number): Refusal | null {
  const many = rolesCountFault(context, facts.roles, facts.suppressed);
  if (many !== null) return many;
  const { limits } = context;
  const texts = [facts.name, facts.user, facts.principal, ...facts.roles];
  return firstFault(
    version === 1
      ? idFault('oldFrameworkId', facts.frameworkId, limits)
      : mesosIdFault('frameworkId', facts.frameworkId, limits),
    ...texts.map((text) => textFault('frameworkText', text, limits.messageBytes)),
    lengthFault('frameworkSpec', facts.spec.length, limits.specBytes),
    lengthFault('constraints', facts.constraints?.length ?? 0, limits.specBytes),
    countFault('capabilities', facts.capabilities, CAPABILITY_MASK),
    rolesFault(facts, version),
  );
}

function factsOf(facts: FrameworkFacts): FrameworkFacts {
  const { frameworkId, name, user, principal, roles, suppressed, failoverTimeoutMs, capabilities, spec } =
    facts;
  const { constraints } = facts;
  return {
    frameworkId,
    name,
    user,
    principal,
    roles,
    suppressed,
    failoverTimeoutMs,
    capabilities,
    spec,
    ...(constraints && { constraints }),
  };
}

function identityFault(before: FrameworkView, facts: FrameworkFacts): Refusal | null {
  const field = (['principal', 'user'] as const).find((name) => before[name] !== facts[name]);
  if (field === undefined) return null;
  return refusal('identityChanged', field, before[field], facts[field]);
}

function connectionOf(framework: FrameworkView | null): StreamIdentity | null {
  return framework?.status.kind === 'connected' ? framework.status.connection : null;
}

function isRemoved(framework: FrameworkView): boolean {
  return framework.status.kind === 'tearing-down' || framework.status.kind === 'completed';
}

export function applySubscribe(
  state: State,
  context: CommandContext,
  command: FrameworkSubscribe,
): CommandResult {
  const term = command.commandVersion === 2 ? (command.term ?? 0) : 0;
  const fault =
    factsFault(context, command, command.commandVersion ?? 1) ??
    termFault(state, context, command.frameworkId, term);
  if (fault !== null) return refuseWith(context, fault);
  const { frameworkId, connection } = command;
  const streamId = command.commandVersion === undefined ? '' : command.streamId;
  const before = state.frameworks.get(frameworkId);
  // Check this before the removal. A replaced scheduler that was told of a removal might start again as a new framework.
  if (command.commandVersion === 3 && isReplaced(before, command.instance))
    return refuseWith(context, FAILED_OVER);
  if (before !== null && isRemoved(before)) {
    return refuseWith(context, refusal('frameworkRemoved', frameworkId));
  }
  if (isHosted(before) && term === 0) return refuseWith(context, refusal('builtInId', frameworkId));
  const present = connectionOf(before);
  if (isSupersededConnection(present, connection)) {
    return refuseWith(context, refusal('subscribedAgain', frameworkId));
  }
  if (before !== null && (streamId !== '' || before.streamId !== '')) {
    // A framework without a principal may get one, so that it can still subscribe after authentication is turned on.
    const other = identityFault({ ...before, principal: before.principal || command.principal }, command);
    if (other !== null) return refuseWith(context, other);
  }
  const { revision, nowMs } = context;
  const subscription = (before?.subscription ?? 0) + 1;
  const times = { registeredMs: before?.registeredMs ?? nowMs, reregisteredMs: nowMs };
  state.frameworks.put({
    ...factsOf(command),
    streamId,
    status: { kind: 'connected', connection },
    subscription,
    ...(command.commandVersion === 3 && { instance: instanceToStore(command.instance, revision) }),
    ...times,
    revision,
  });
  const same = present?.member === connection.member && present.stream === connection.stream;
  const previous = same ? null : present;
  const again = before !== null;
  const detail = { connection, subscription, previous, again };
  context.events.push({ kind: 'framework-subscribed', revision, frameworkId, ...detail });
  if (again) context.events.push({ kind: 'framework-offers-invalid', revision, frameworkId });
  return succeeded(context, { kind: 'framework', frameworkId, subscription });
}

export function applyUpdate(state: State, context: CommandContext, command: FrameworkUpdate): CommandResult {
  const { frameworkId } = command;
  const before = state.frameworks.get(frameworkId);
  if (before === null) return refuseWith(context, refusal('unknownFramework', frameworkId));
  if (isRemoved(before)) return refuseWith(context, refusal('frameworkRemoved', frameworkId));
  const fault = factsFault(context, command, 2) ?? identityFault(before, command);
  if (fault !== null) return refuseWith(context, fault);
  const { revision } = context;
  const { constraints: _replaced, ...kept } = before;
  state.frameworks.put({ ...kept, ...factsOf(command), revision });
  const removedRoles = before.roles.filter((role) => !command.roles.includes(role));
  const wasOffered = (role: string): boolean =>
    before.roles.includes(role) && !before.suppressed.includes(role);
  const roles = command.roles.filter((role) => !command.suppressed.includes(role) && !wasOffered(role));
  context.events.push({ kind: 'framework-updated', revision, frameworkId, removedRoles });
  context.events.push({ kind: 'framework-roles-changed', revision, frameworkId, change: 'revived', roles });
  return effectResult(context, true);
}

export function applyDisconnect(
  state: State,
  context: CommandContext,
  command: FrameworkDisconnect,
): CommandResult {
  const framework = state.frameworks.get(command.frameworkId);
  if (framework?.status.kind !== 'connected' || framework.subscription !== command.subscription) {
    return effectResult(context, false);
  }
  const { revision } = context;
  const { frameworkId, failoverTimeoutMs } = framework;
  const remainingMs = Math.max(failoverTimeoutMs, command.commandVersion === 2 ? command.graceMs : 0);
  const status = { kind: 'disconnected', sinceMs: context.nowMs, remainingMs } as const;
  state.frameworks.put({ ...framework, status, revision });
  context.events.push({ kind: 'framework-disconnected', revision, frameworkId });
  context.events.push({ kind: 'framework-offers-invalid', revision, frameworkId });
  return effectResult(context, true);
}

export function applyFailoverRemaining(
  state: State,
  context: CommandContext,
  command: FrameworkFailoverRemaining,
): CommandResult {
  const { frameworkId, subscription, remainingMs } = command;
  const framework = state.frameworks.get(frameworkId);
  if (framework?.status.kind !== 'disconnected' || framework.subscription !== subscription) {
    return effectResult(context, false);
  }
  if (remainingMs >= framework.status.remainingMs) return effectResult(context, false);
  const { revision } = context;
  state.frameworks.put({ ...framework, status: { ...framework.status, remainingMs }, revision });
  return effectResult(context, true);
}

export function applyTeardown(
  state: State,
  context: CommandContext,
  command: FrameworkTeardown,
): CommandResult {
  const { frameworkId, cause } = command;
  const framework = state.frameworks.get(frameworkId);
  if (framework === null) return refuseWith(context, refusal('unknownFramework', frameworkId));
  if (isRemoved(framework)) return effectResult(context, false);
  if (isOrchestrator(state, frameworkId)) return refuseWith(context, refusal('builtInTeardown', frameworkId));
  const waited = framework.status.kind === 'disconnected' && framework.subscription === command.subscription;
  if (cause === 'failover-timeout' && !waited) return effectResult(context, false);
  const { revision } = context;
  const previous = connectionOf(framework);
  state.frameworks.put({ ...framework, status: { kind: 'tearing-down', sinceMs: context.nowMs }, revision });
  for (const feedback of state.feedbacks.ofFramework(frameworkId)) state.feedbacks.remove(feedback);
  context.events.push({ kind: 'framework-tearing-down', revision, frameworkId, previous, cause });
  context.events.push({ kind: 'framework-offers-invalid', revision, frameworkId });
  if (state.tasks.lists.countOfFramework(frameworkId, 'active') === 0)
    completeFramework(state, context, frameworkId);
  else context.events.push({ kind: 'sweep-began', revision, sweep: 'framework-teardown', id: frameworkId });
  return effectResult(context, true);
}

/**
 * Finishes a framework's teardown. Tasks that are still being killed may outlive the framework, and their status
 * updates are no longer queued.
 */
export function completeFramework(
  state: State,
  context: CommandContext,
  frameworkId: FrameworkView['frameworkId'],
): void {
  const framework = state.frameworks.get(frameworkId);
  if (framework?.status.kind !== 'tearing-down') return;
  const { revision } = context;
  state.frameworks.put({ ...framework, status: { kind: 'completed', sinceMs: context.nowMs }, revision });
  context.events.push({ kind: 'framework-completed', revision, frameworkId });
  if (state.frameworks.completedCount <= context.limits.completedFrameworks) return;
  const oldest = state.frameworks.oldestCompleted((id) => state.tasks.lists.countUnfinished(id) === 0);
  if (oldest === null) return;
  state.tasks.forgetHistory(oldest.frameworkId);
  state.frameworks.forgetCompleted(oldest.frameworkId);
}

export function applySuppress(
  state: State,
  context: CommandContext,
  command: FrameworkSuppress | FrameworkRevive,
): CommandResult {
  const framework = state.frameworks.get(command.frameworkId);
  if (framework === null) {
    return refuseWith(context, refusal('unknownFramework', command.frameworkId));
  }
  if (isRemoved(framework)) {
    return refuseWith(context, refusal('frameworkRemoved', command.frameworkId));
  }
  const many = rolesCountFault(context, command.roles);
  if (many !== null) return refuseWith(context, many);
  const foreign = command.roles.find((role) => !framework.roles.includes(role));
  if (foreign !== undefined) {
    return refuseWith(context, refusal('foreignRole', foreign));
  }
  const named = command.roles.length === 0 ? framework.roles : [...new Set(command.roles)].sort();
  const suppressing = command.kind === 'framework-suppress';
  const wanted = framework.roles.filter((role) =>
    named.includes(role) ? suppressing : framework.suppressed.includes(role),
  );
  const { revision } = context;
  const changed = wanted.length !== framework.suppressed.length;
  if (changed) state.frameworks.put({ ...framework, suppressed: wanted, revision });
  const change = suppressing ? 'suppressed' : 'revived';
  const { frameworkId } = framework;
  context.events.push({ kind: 'framework-roles-changed', revision, frameworkId, change, roles: named });
  return effectResult(context, changed);
}
