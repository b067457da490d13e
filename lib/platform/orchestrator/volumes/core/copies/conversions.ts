// Converts volumes into members of a copy set, or back, while the services that use them are stopped.
import { createHash } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import type { Write } from '../../../engine/core.js';
import { splitOwner } from '../../../engine/records.js';
import { isHeard, type World } from '../../../engine/world.js';
import type { Pass } from '../../../services/pass.js';
import type { Slot } from '../../../services/records.js';
import {
  awaitsImport,
  moveKey,
  moveWrite,
  slotOf,
  slotWrite,
  volumeOwner,
} from '../../../compat/stored-volumes.js';
import { borrowersIn } from '../users.js';
import { beginChange, haveUsersStopped, isMoving, movesIn } from './member-moves.js';
import { mountGroup, presentMembers, wantedMembers } from './members.js';
import {
  claimedMembers,
  claimingSet,
  setKey,
  setWrite,
  type CopySetConversion,
  type CopySet,
  type SetMember,
} from './records.js';

/** The wait before a failed conversion is retried. It is long because each attempt restarts the users. */
const RETRY_MS = 3_600_000;

/**
 * Returns the writes that create a copy set for a slot's volumes. Returns none if they are mounted together with a volume that has
 * a set, since they then join that set.
 */
export function createSet(pass: Pass, slot: Slot): Write[] {
  const { world, records, nowMs } = pass;
  const { role, ordinal, reservation, agentId: primary } = slot;
  const holder = { name: records.name, ordinal };
  const { holders } = mountGroup(world, holder, role);
  pass.watches.push(...holders.map(({ name }) => volumeOwner(name)));
  if (holders.some((one) => claimingSet(world, slotOf(world, one))?.primary === primary)) return [];
  const { version } = world.record(records.keyOf('slot', ordinal))!;
  const id = createHash('sha256').update(`${reservation} ${version}`).digest('hex').slice(0, 16);
  const set: CopySet = {
    id,
    home: records.name,
    role,
    count: 1,
    epoch: 1,
    primary,
    members: [],
    copies: [],
    history: world.historyStart,
  };
  const { members, count } = wantedMembers(world, set, [holder]);
  return members.length === 0 ? [] : beginConversion(world, { ...set, count }, members, nowMs);
}

/** Returns the writes that adapt a copy set's volumes and number of copies to the specs. The set must have no change under way. */
export function followSpecs(pass: Pass, set: CopySet): Write[] {
  const { world, nowMs } = pass;
  const { failure } = set;
  if (world.agent(set.primary) === null) {
    const isGivenUp = presentMembers(world, set.members).length === 0 && claimedMembers(set).length > 0;
    return isGivenUp ? [setWrite({ ...set, members: [], failure: undefined })] : [];
  }
  const { members, count } = wantedMembers(world, set);
  if (failure?.members !== undefined) {
    const waits = isDeepStrictEqual(members, failure.members) && !pass.hasAged(failure.atMs, RETRY_MS);
    return waits ? [] : [setWrite({ ...set, failure: undefined })];
  }
  if (count > 1 && count !== set.count) return [setWrite({ ...set, count })];
  return isDeepStrictEqual(members, set.members) ? [] : beginConversion(world, set, members, nowMs);
}

function beginConversion(
  world: World,
  before: CopySet,
  members: readonly SetMember[],
  nowMs: number,
): Write[] {
  const id = `${before.id}-${world.record(setKey(before))?.version ?? 0}`;
  const set: CopySet = {
    ...before,
    failure: undefined,
    change: { kind: 'conversion', id, phase: 'stopping', members },
  };
  const all = presentMembers(world, claimedMembers(set));
  const isBusy = all.some((one) => isMoving(world, one) || awaitsImport(world, one.name));
  if (isBusy || !isHeard(world.agent(set.primary))) return [];
  const changed = all.filter(
    (one) => !isDeepStrictEqual(volumesIn(members, one), volumesIn(set.members, one)),
  );
  // Wait for the jobs that use these volumes. Jobs are not stopped, so the services would be down until they end.
  const jobs = borrowersIn(world).filter(({ owner }) => splitOwner(owner).kind === 'job');
  if (jobs.some(({ reservation }) => changed.some((one) => one.reservation === reservation))) return [];
  return [
    ...all.map((one) => slotWrite(one.name, { ...slotOf(world, one)!, copySet: setKey(set) })),
    ...beginChange(world, set, changed, (one) => ({
      state: 'waiting',
      startedMs: nowMs,
      to: set.primary,
      target: slotOf(world, one)!,
    })),
  ];
}

function volumesIn(members: readonly SetMember[], { reservation }: SetMember): SetMember['volumes'] {
  return members.find((one) => one.reservation === reservation)?.volumes ?? [];
}

export function stepConversion({ world }: Pass, set: CopySet, change: CopySetConversion): Write[] {
  const end = (next: CopySet): Write[] => [
    setWrite({ ...next, change: undefined }),
    ...movesIn(world, set).map(({ member, move }) =>
      move.kind === 'conversion' && move.previous
        ? moveWrite(member.name, move.previous)
        : { key: moveKey(member), value: null },
    ),
  ];
  if (change.phase === 'done')
    return end({
      ...set,
      members: change.members,
      copies: set.copies.map((one) => ({ ...one, isCurrent: false })),
    });
  const primary = world.agent(set.primary);
  // Allow giving up the conversion on a silent primary before the converting begins, or once all volumes are gone, since nothing
  // then depends on its outcome.
  const mayEnd = change.phase === 'stopping' || presentMembers(world, claimedMembers(set)).length === 0;
  if (primary === null || (mayEnd && !isHeard(primary))) return end(set);
  if (change.phase === 'converting' || !haveUsersStopped(world, set)) return [];
  return [setWrite({ ...set, change: { ...change, phase: 'converting' } })];
}
