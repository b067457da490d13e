// Reads from the agents' reports which copies of a copy set are current, and after a restore of the masters' state, which is
// primary.
import { isSealed, type ShutdownNotice } from '../../../../../workloads/leases/index.js';
import type { api } from '../../../../../protocol/wire/index.js';
import type { Write } from '../../../engine/core.js';
import type { World } from '../../../engine/world.js';
import { directoryNames, presentMembers } from './members.js';
import { hasPlaces, promotableCopies } from './places.js';
import {
  copyOn,
  isConfirmed,
  liveCopies,
  setWrite,
  switchOf,
  type CopySet,
  type SnapshotId,
} from './records.js';
import { commitSwitch } from './switches.js';

/** A copy whose snapshot is older than this counts as lagging. */
export const LAG_MS = 60_000;

/** A copy set's status on each agent that has answered, by agent id. The status is null if the agent does not have the set. */
export type Reports = ReadonlyMap<string, api.CopySetStatus | null>;

export function compareSnapshots(a: SnapshotId, b: SnapshotId): number {
  return a.epoch - b.epoch || a.sequence - b.sequence;
}

export function shutdownNotice(status: api.CopySetStatus | null | undefined): ShutdownNotice | undefined {
  return status?.shutdown && { version: status.shutdown.version, isSealed: status.shutdown.sealed };
}

export function isSealedCopy(
  world: World,
  set: CopySet,
  status: api.CopySetStatus | null | undefined,
): boolean {
  const recorded = { epoch: set.epoch, record: set.lease, restoredAt: world.historyStart };
  return status?.snapshot?.epoch === set.epoch && isSealed(recorded, shutdownNotice(status));
}

/** Returns a copy's snapshot if it has all of the set's volumes. The final snapshot of a primary that shut down has the age 0. */
export function usableSnapshot(
  world: World,
  set: CopySet,
  status: api.CopySetStatus | null | undefined,
): api.CopySnapshot | undefined {
  if (!status || status.primary) return undefined;
  const isWhole = directoryNames(presentMembers(world, set.members)).every((name) =>
    status.members.includes(name),
  );
  if (!isWhole) return undefined;
  return isSealedCopy(world, set, status)
    ? { ...status.snapshot!, age_ms: 0, age_is_estimate: false }
    : status.snapshot;
}

/** Returns the newest copy that has all volumes and could become the primary. With `to`, only that agent's copy is considered. */
export function bestCopy(
  world: World,
  set: CopySet,
  reports: Reports,
  to?: string,
): { agentId: string; snapshot: api.CopySnapshot } | undefined {
  return promotableCopies(world, set)
    .flatMap(({ agentId }) => {
      const snapshot = usableSnapshot(world, set, reports.get(agentId));
      return snapshot && (to ?? agentId) === agentId ? { agentId, snapshot } : [];
    })
    .sort((a, b) => compareSnapshots(b.snapshot, a.snapshot))[0];
}

/**
 * Returns the agents to ask about a copy set: its primary and those with a copy. After a restore of the masters' state the primary
 * is in doubt, so until it is confirmed this returns every agent that has reported a `copyHost`.
 */
export function reportingAgents(world: World, set: CopySet): string[] {
  if (isConfirmed(world, set)) return [set.primary, ...liveCopies(set).map(({ agentId }) => agentId)];
  return world.agents().flatMap(({ id, copyHost }) => (copyHost === undefined ? [] : id));
}

/**
 * Returns the writes that follow from the agents' reports: they mark copies as current or faulty, or confirm the primary after a
 * restore. The set must not have changed since the agents were asked.
 */
export function afterReports(world: World, set: CopySet, reports: Reports, nowMs: number): Write[] {
  if (!isConfirmed(world, set)) return confirm(world, set, reports, nowMs);
  const copies = set.copies.map((copy) => {
    if (!reports.has(copy.agentId) && copy.awayMs === undefined) return copy;
    const status = reports.get(copy.agentId);
    const ageMs = usableSnapshot(world, set, status)?.age_ms ?? Infinity;
    const isCurrent = status?.epoch === set.epoch && status.snapshot?.epoch === set.epoch && ageMs < LAG_MS;
    const isFaulty = !isCurrent && Boolean(status?.fault);
    const isSame = isCurrent === (copy.isCurrent ?? false) && isFaulty === (copy.isFaulty ?? false);
    return isSame ? copy : { ...copy, isCurrent, isFaulty };
  });
  return copies.every((one, i) => one === set.copies[i]) ? [] : [setWrite({ ...set, copies })];
}

/**
 * Returns the writes that take a copy set's primary and epoch from the agents' reports, after a restore of the masters' state. It
 * never lowers the epoch, and writes nothing while the reports leave a doubt.
 */
function confirm(world: World, set: CopySet, reports: Reports, nowMs: number): Write[] {
  const change = switchOf(set);
  // Wait until the copy set's next step has given up a switch that is not promoting yet.
  if (change !== undefined && change.phase !== 'promoting') return [];
  const known = [...reports].flatMap(([agentId, status]) => (status === null ? [] : { agentId, ...status }));
  const epoch = Math.max(set.epoch, ...known.map((one) => one.epoch));
  const [primary] = known
    .filter((one) => one.primary && one.epoch >= set.epoch)
    .sort((a, b) => b.epoch - a.epoch);
  const holders = [set.primary, ...liveCopies(set).map(({ agentId }) => agentId)];
  const silent = holders.filter((id) => !reports.has(id) && world.agent(id) !== null);
  const copies = set.copies.map((one) => ({ ...one, isCurrent: false }));
  const confirmed: CopySet = { ...set, epoch, copies, history: world.historyStart };
  if (primary !== undefined && primary.agentId !== set.primary) {
    const to = primary.agentId;
    const copy = copyOn(set, to);
    if (
      primary.epoch < epoch ||
      copy === undefined ||
      !hasPlaces(world, set, copy) ||
      silent.some((id) => id !== set.primary)
    )
      return [];
    return commitSwitch(world, confirmed, {
      kind: 'failover',
      id: `${set.id}-${epoch}`,
      phase: 'fenced',
      sinceMs: nowMs,
      to,
      epoch,
    });
  }
  if (silent.length > 0) return [];
  // Confirm the primary unless a snapshot has a higher epoch. An agent's higher epoch alone only shows a switch that fenced it and
  // never finished.
  if (primary !== undefined)
    return known.some(({ snapshot }) => (snapshot?.epoch ?? 0) > primary.epoch) ? [] : [setWrite(confirmed)];
  if (epoch > set.epoch) return [];
  const wasDissolved = known.length === 0 && reports.has(set.primary) && set.change === undefined;
  return [setWrite(wasDissolved ? { ...confirmed, members: [] } : confirmed)];
}
