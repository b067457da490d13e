// Switches a copy set to a new primary, in a planned move or a failover. It stops the users, sends the last writes, fences the
// copy, changes the primary in one commit, and promotes the copy. While the primary is silent, a failover skips the first two
// steps.
import type { Write } from '../../../engine/core.js';
import { isHeard, isLost, takesTasks, type World } from '../../../engine/world.js';
import { whyUnusable } from '../../../services/absent.js';
import type { Pass } from '../../../services/pass.js';
import { agentName } from '../../../services/problems.js';
import { lastMoveOf, moveWrite, releaseWrite, slotOf, slotWrite } from '../../../compat/stored-volumes.js';
import { endedMove, switchedTo } from '../move-steps.js';
import { beginChange, haveUsersStopped, movesIn } from './member-moves.js';
import { memberAt, presentMembers } from './members.js';
import { agentTest, hasPlaces, promotableCopies, toPlace } from './places.js';
import {
  copyOn,
  isConfirmed,
  liveCopies,
  placeOf,
  setWrite,
  switchOf,
  type CopyRecord,
  type CopySet,
  type Switch,
} from './records.js';

const PRIMARIES_KEPT = 8;
const PLACING_MS = 60_000;
/** The shorter wait for capacity on the target in a shutdown, when the host needs its remaining time for the last snapshot. */
const SHUTDOWN_PLACING_MS = 5_000;
const FLUSH_MS = 120_000;
export const MOVE_RETRY_MS = 120_000;
/** What a failover adds to the epoch after a restore of the masters' state, to exceed every epoch that the restore has erased. */
const EPOCH_LEAP = 1_000_000;

/** The parameters of a new switch. For a failover, `snapshot` is the oldest that may be promoted, as the user accepted its loss. */
export interface SwitchOrder extends Pick<Switch, 'id' | 'to' | 'snapshot' | 'awaitsLease' | 'seeksRoom'> {
  readonly nowMs: number;
}

/**
 * Returns the writes that begin a planned move of a copy set. No other change or move of its volumes may be under way. If the agent
 * `to` has no copy, it gets one first.
 */
export function beginMove(world: World, before: CopySet, { nowMs, ...order }: SwitchOrder): Write[] {
  const change: Switch = {
    ...order,
    kind: 'move',
    phase: 'filling',
    sinceMs: nowMs,
    epoch: before.epoch + 1,
  };
  const details = { state: 'placing', startedMs: nowMs, to: order.to } as const;
  return beginChange(world, { ...before, change }, presentMembers(world, before.members), () => details);
}

/**
 * Returns the writes that begin a failover, which replaces any other change. `to` must have a
 * copy. Without `awaitsLease`, the caller must make sure that a silent primary no longer writes.
 */
export function beginFailover(world: World, before: CopySet, { nowMs, ...order }: SwitchOrder): Write[] {
  const highest = Math.max(before.epoch, switchOf(before)?.epoch ?? 0, order.snapshot?.epoch ?? 0);
  const epoch = highest + (isConfirmed(world, before) ? 1 : EPOCH_LEAP);
  const change: Switch = { ...order, kind: 'failover', phase: 'stopping', sinceMs: nowMs, epoch };
  const set = { ...before, change, declined: undefined, history: world.historyStart };
  return beginChange(world, set, presentMembers(world, set.members), (member) => {
    const target = placeOf(copyOn(set, order.to), member);
    return { state: 'stopping', startedMs: nowMs, to: order.to, target };
  });
}

export function stepSwitch(pass: Pass, set: CopySet, change: Switch): Write[] {
  const { world, nowMs } = pass;
  const moves = movesIn(world, set);
  if (change.phase === 'done')
    return [
      setWrite({ ...set, change: undefined, failure: undefined }),
      ...moves.map(({ member, move }) => moveWrite(member.name, endedMove(move, 'done', ''))),
    ];
  if (change.phase === 'promoting')
    return world.agent(set.primary) === null
      ? callOff(pass, set, change, 'the new agent was removed')
      : noteInMoves(world, set, change.fault ?? '');
  const fault = findFault(pass, set, change);
  if (fault !== null) return callOff(pass, set, change, fault);
  const enter = (phase: Switch['phase']): Write[] => [
    setWrite({ ...set, change: { ...change, phase, sinceMs: nowMs } }),
  ];
  const skipsPrimary = change.kind === 'failover' && !isHeard(world.agent(set.primary));
  switch (change.phase) {
    case 'filling':
      return awaitCopy(pass, set, change);
    case 'stopping':
      if (skipsPrimary) return enter('fencing');
      return haveUsersStopped(world, set) ? enter('flushing') : [];
    case 'flushing':
      if (!skipsPrimary && !pass.hasLasted(change.sinceMs, FLUSH_MS)) return [];
      return change.kind === 'failover'
        ? enter('fencing')
        : callOff(pass, set, change, `the last writes were not copied within ${FLUSH_MS / 1000} s`);
    case 'fencing':
      return [];
    case 'fenced':
      return change.awaitsLease === true ? [] : commitSwitch(world, withFailover(pass, set, change), change);
  }
}

function withFailover({ world, nowMs: atMs }: Pass, set: CopySet, change: Switch): CopySet {
  const { kind, id, to, awaitsLease, sinceMs } = change;
  // Add the time since the fence, since the old primary may have gone on writing until its lease ran out.
  const lossMs = change.lossMs && Math.ceil(change.lossMs + Math.max(0, world.ageMs(sinceMs, atMs)));
  const last = { id, atMs, from: set.primary, to: to!, isAutomatic: awaitsLease !== undefined, lossMs };
  return kind === 'failover' ? { ...set, lastFailover: last, awaitsUsers: true } : set;
}

function findFault(pass: Pass, set: CopySet, { kind, phase, to, abort, sinceMs }: Switch): string | null {
  const { world } = pass;
  if (!isConfirmed(world, set)) return "the cluster's state was restored or recovered meanwhile";
  const moves = movesIn(world, set).map(({ move }) => move);
  const given = abort ?? moves.find((move) => move.abort !== undefined)?.abort;
  if (given !== undefined) return given;
  const present = presentMembers(world, set.members).length;
  if (present === 0 || present < moves.length) return 'a volume was replaced or removed';
  if (kind === 'move' && !mayBeFenced(phase) && isLost(world.agent(set.primary)))
    return `agent ${agentName(world, set.primary)} is unreachable`;
  if (to === undefined) {
    const suits = agentTest(world, set);
    const isFilling = liveCopies(set).some(
      ({ agentId }) => takesTasks(world.agent(agentId)) && suits(agentId) === null,
    );
    return !isFilling && pass.hasLasted(sinceMs, PLACING_MS)
      ? 'no active agent has a copy; name one with --to'
      : null;
  }
  const target = world.agent(to);
  if (target === null) return 'the new agent was removed';
  const name = agentName(world, to);
  if (isLost(target) || (kind === 'move' && target.mode !== 'active'))
    return `it cannot go to agent ${name}, ${whyUnusable(target)}`;
  if (!hasPlaces(world, set, copyOn(set, to)) && (phase !== 'filling' || pass.hasLasted(sinceMs, PLACING_MS)))
    return `agent ${name} lacks the disk space for a copy`;
  const lacksCapacity = phase === 'stopping' && moves.some(({ state }) => state === 'placing');
  const timeoutMs = world.agent(set.primary)?.shutdown ? SHUTDOWN_PLACING_MS : PLACING_MS;
  return lacksCapacity && pass.hasLasted(sinceMs, timeoutMs) ? `its users do not fit on agent ${name}` : null;
}

function mayBeFenced(phase: Switch['phase']): boolean {
  return phase === 'fencing' || phase === 'fenced';
}

/**
 * Returns the writes that give up a switch. If a copy may have been fenced, the set keeps its primary but takes the switch's epoch,
 * since a fenced copy refuses lower epochs.
 */
function callOff({ world, nowMs }: Pass, set: CopySet, change: Switch, message: string): Write[] {
  const takesEpoch = isConfirmed(world, set) && (mayBeFenced(change.phase) || change.epoch > set.epoch + 1);
  const primary = world.agent(set.primary);
  const failure = {
    message,
    atMs: nowMs,
    to: change.to,
    ...(primary?.shutdown ? { inShutdown: true } : { inDrain: primary?.mode === 'draining' }),
  };
  // Mark the set as unconfirmed again if this failover began after a restore, since it only assumed which agent was the primary.
  const doubt = change.epoch - set.epoch >= EPOCH_LEAP && { epoch: set.epoch, history: -1 };
  return [
    setWrite({ ...set, epoch: takesEpoch ? change.epoch : set.epoch, ...doubt, change: undefined, failure }),
    ...movesIn(world, set).map(({ member, move }) =>
      moveWrite(member.name, endedMove(move, 'failed', message)),
    ),
  ];
}

/**
 * Returns the agents with a current copy that a planned move could go to. The target of the last failed switch, and agents without
 * capacity for the users, come last.
 */
export function readyCopies(world: World, set: CopySet): string[] {
  const rank = (one: CopyRecord): number =>
    Number(one.agentId === set.failure?.to) + Number(one.crampedMs !== undefined);
  const current = promotableCopies(world, set).filter(({ isCurrent }) => isCurrent);
  return current.sort((a, b) => rank(a) - rank(b)).map(({ agentId }) => agentId);
}

function awaitCopy({ world, nowMs }: Pass, set: CopySet, change: Switch): Write[] {
  const to = change.to ?? readyCopies(world, set)[0];
  const copy = copyOn(set, to);
  if (copy?.isCurrent !== true || !hasPlaces(world, set, copy))
    return noteInMoves(world, set, 'waits for a current copy, while its users run');
  return [
    setWrite({ ...set, change: { ...change, to, phase: 'stopping', sinceMs: nowMs } }),
    ...movesIn(world, set).map(({ member, move }) =>
      moveWrite(member.name, { ...move, to, message: '', target: placeOf(copy, member) }),
    ),
  ];
}

function noteInMoves(world: World, set: CopySet, message: string): Write[] {
  return movesIn(world, set).flatMap(({ member, move }) =>
    move.message === message ? [] : moveWrite(member.name, { ...move, message }),
  );
}

/** Returns the writes that make the copy the primary. The copy and the old primary swap roles, and each keeps its reservations. */
export function commitSwitch(world: World, set: CopySet, change: Switch): Write[] {
  const copy = copyOn(set, change.to)!;
  const exchanges = presentMembers(world, set.members).map((member) => {
    const [before, move] = [slotOf(world, member)!, lastMoveOf(world, member)];
    const target = (move?.id === change.id ? move.target : undefined) ?? placeOf(copy, member)!;
    return { member, before, after: switchedTo(before, target) };
  });
  const primary = world.agent(set.primary);
  const mayReboot = Boolean(primary?.shutdown) || change.lossMs === 0;
  const hasFailed = change.kind === 'failover' && !isHeard(primary) && !mayReboot;
  const former: CopyRecord = {
    ...(hasFailed && { hasFailed, awayMs: change.sinceMs }),
    agentId: set.primary,
    places: exchanges.map(({ member, before }) => toPlace(member, before)),
  };
  const unused = copy.places.filter(
    (place) => !exchanges.some(({ after }) => after.reservation === place.reservation),
  );
  return [
    setWrite({
      ...set,
      epoch: change.epoch,
      primary: copy.agentId,
      ...(change.kind === 'failover' && {
        failedPrimaries: [...(set.failedPrimaries ?? []), set.primary].slice(-PRIMARIES_KEPT),
      }),
      members: exchanges.map(({ member, after }) => {
        const moved = memberAt(world, member, after);
        return {
          ...moved,
          volumes: moved.volumes.filter(({ path }) => member.volumes.some((one) => one.path === path)),
        };
      }),
      copies: set.copies.map((one) => (one === copy ? former : { ...one, isCurrent: false })),
      change: { ...change, phase: 'promoting' },
    }),
    ...exchanges.map(({ member, after }) => slotWrite(member.name, after)),
    ...movesIn(world, set).map(({ member, move }) =>
      moveWrite(member.name, { ...move, state: 'copied', message: '' }),
    ),
    ...unused.map((place) => releaseWrite(place.name, place)),
  ];
}
