// Decides a copy set's automatic failover, by applying the lease rules of lib/workloads/leases to its record.
import {
  eligibleCopies,
  isNoticeInForce,
  type CopyReport,
  type DeclineReason,
  type LeaderLease,
  type LeasedSet,
} from '../../../../../workloads/leases/index.js';
import { DEFAULT_MAX_LOSS } from '../../../../../workloads/spec/index.js';
import type { api } from '../../../../../protocol/wire/index.js';
import type { Write } from '../../../engine/core.js';
import { isHeard, type World } from '../../../engine/world.js';
import { lastMoveOf, volumeOwner } from '../../../compat/stored-volumes.js';
import { isRestoring } from '../move-records.js';
import { liveSpec } from '../users.js';
import { presentMembers } from './members.js';
import { promotableCopies } from './places.js';
import { copyOn, liveCopies, setWrite, switchOf, type CopySet } from './records.js';
import { bestCopy, shutdownNotice, type Reports } from './reports.js';
import { beginFailover } from './switches.js';

export const WHY_DECLINED: Readonly<Record<DeclineReason, string>> = {
  restored: "the cluster's state was restored, and that agent has not reported since",
  'not-in-sync': 'no copy is known to be within `maxLoss`',
  'no-answer': 'no agent with a current copy answers and can start the tasks',
  'unknown-loss': "the copy's host has rebooted, so the copy's age is not certain",
  'too-much-loss': 'the loss could exceed `maxLoss`',
  'not-sealed': 'its host has shut down with writes that no available copy is known to have',
};

const REBOOT_MS = 300_000;

export interface ReportTime {
  readonly revision: number;
  /** When the leader asked the agents for their reports, on its monotonic clock. */
  readonly monotonicMs: number;
  readonly wallMs: number;
}

/** Returns the data loss that each volume with copies allows in an automatic failover. Null stands for manual failover. */
function allowedLossesMs(world: World, set: CopySet): (number | null)[] {
  return presentMembers(world, set.members)
    .flatMap(({ name }) => {
      const spec = liveSpec(world, volumeOwner(name));
      return spec?.kind === 'service' && spec.role === set.role ? spec.volumes : [];
    })
    .filter(({ copies = 1 }) => copies > 1)
    .map(({ failover, maxLoss }) =>
      failover === 'automatic' ? Math.floor(1000 * (maxLoss ?? DEFAULT_MAX_LOSS)) : null,
    );
}

/**
 * Returns the loss that an automatic failover may cause, or null if failover is manual. The
 * volumes switch together, so the strictest decides.
 */
export function maxLossMs(world: World, set: CopySet): number | null {
  const allowed = allowedLossesMs(world, set);
  return allowed.length > 0 && allowed.every((one) => one !== null) ? Math.min(...allowed) : null;
}

export function leasedSet(world: World, set: CopySet, revision: number): LeasedSet {
  const change = switchOf(set);
  return {
    epoch: set.epoch,
    primary: set.primary,
    copies: liveCopies(set).map(({ agentId }) => agentId),
    maxLossMs: maxLossMs(world, set),
    isFailingOver: change?.kind === 'failover' && change.epoch > set.epoch,
    isShutDown: Boolean(world.agent(set.primary)?.shutdown),
    record: set.lease,
    revision,
    restoredAt: world.historyStart,
  };
}

export function automaticView(world: World, set: CopySet): Pick<api.VolumeCopies, 'automatic'> {
  const leased = leasedSet(world, set, 0);
  if (leased.maxLossMs === null) return {};
  const declined = set.declined === undefined ? '' : WHY_DECLINED[set.declined];
  const ready = eligibleCopies(leased).filter((id) =>
    promotableCopies(world, set).includes(copyOn(set, id)!),
  );
  return { automatic: { max_loss_ms: leased.maxLossMs, ready_agent_ids: ready, declined } };
}

export function describeMixedModes(world: World, set: CopySet): string {
  const isMixed = maxLossMs(world, set) === null && allowedLossesMs(world, set).some((one) => one !== null);
  return isMixed
    ? 'its failover stays manual until all volumes with `copies` that are mounted together have `failover: automatic`'
    : '';
}

/** Whether an automatic failover may be due, is waiting or was declined, so that the agents' reports are worth asking for. */
export function isLeaseInDoubt(world: World, set: CopySet, lease: LeaderLease, nowMs: number): boolean {
  if (set.declined !== undefined || switchOf(set)?.awaitsLease === true) return true;
  return !lease.isOutstanding(nowMs) && maxLossMs(world, set) !== null;
}

/**
 * Returns the writes that begin, continue or abort an automatic failover, or record why none begins. The reports must be newer than
 * the set's record.
 */
export function failoverWrites(
  world: World,
  set: CopySet,
  lease: LeaderLease,
  reports: Reports,
  now: ReportTime,
): Write[] {
  const stored = leasedSet(world, set, now.revision);
  // Check all reports for a notice of shutdown, since perhaps only a copy that cannot take over has received it.
  const isAnnounced = [...reports.values()].some((one) => isNoticeInForce(stored, shutdownNotice(one)));
  const leased = { ...stored, isShutDown: stored.isShutDown || isAnnounced };
  const usable = usableCopies(world, set, reports);
  const change = switchOf(set);
  if (change?.kind === 'failover') {
    if (
      change.phase !== 'fenced' ||
      !change.awaitsLease ||
      change.abort !== undefined ||
      !reports.has(change.to!)
    )
      return [];
    const fenced = usable.find(({ agentId }) => agentId === change.to);
    const step = fenced
      ? lease.considerPromotion(leased, fenced, now.monotonicMs)
      : ({ kind: 'decline', reason: 'no-answer' } as const);
    if (step.kind === 'wait') return [];
    const outcome = step.kind === 'proceed' ? { awaitsLease: false } : { abort: WHY_DECLINED[step.reason] };
    return [setWrite({ ...set, change: { ...change, ...outcome } })];
  }
  if (set.members.some((one) => isRestoring(lastMoveOf(world, one)))) return [];
  let step = lease.considerFailover(leased, usable, now.monotonicMs);
  if (step.kind === 'proceed' && leased.isShutDown) {
    const roomy = usable.filter(({ agentId }) => copyOn(set, agentId)!.crampedMs === undefined);
    const better = lease.considerFailover(leased, roomy, now.monotonicMs);
    if (better.kind === 'proceed') step = better;
    // If the users fit beside no copy, wait for the host to reboot, since after a failover the set would have to move back.
    else if (mayBeRebooting(world, set, now.wallMs)) step = { kind: 'wait' };
  }
  if (step.kind === 'proceed') {
    const order = {
      id: `automatic-${set.id}-${now.wallMs}`,
      to: step.to,
      nowMs: now.wallMs,
      awaitsLease: true,
    };
    return beginFailover(world, set, order);
  }
  const isSilent = leased.maxLossMs !== null && !isHeard(world.agent(set.primary));
  // While the lease is outstanding, keep the stored reason. A new leader knows nothing new until its assumed lease has run out.
  if (isSilent && lease.isOutstanding(now.monotonicMs)) return [];
  const declined = isSilent && step.kind === 'decline' ? step.reason : undefined;
  return declined === set.declined ? [] : [setWrite({ ...set, declined })];
}

function mayBeRebooting(world: World, set: CopySet, nowMs: number): boolean {
  return Math.abs(nowMs - (world.agent(set.primary)?.shutdown?.sinceMs ?? -Infinity)) < REBOOT_MS;
}

function usableCopies(world: World, set: CopySet, reports: Reports): CopyReport[] {
  return [...reports].flatMap(([agentId, status]) => {
    if (status?.grant === undefined || bestCopy(world, set, reports, agentId) === undefined) return [];
    const { epoch, primary: isPrimary, grant } = status;
    return {
      agentId,
      epoch,
      isPrimary,
      silenceMs: grant.silence_ms,
      lagMs: grant.lag_ms,
      notice: shutdownNotice(status),
    };
  });
}
