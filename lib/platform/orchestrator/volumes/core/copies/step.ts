// Steps copy sets: groups of volumes that are replicated together. A set is stepped together with the service or volume under which
// it is stored.
import type { EngineStep, Write } from '../../../engine/core.js';
import { ownerOf } from '../../../engine/records.js';
import type { World } from '../../../engine/world.js';
import { copiesIn } from '../../../launch/index.js';
import { Pass } from '../../../services/pass.js';
import { volumeOwner } from '../../../compat/stored-volumes.js';
import { liveSpec } from '../users.js';
import { createSet, followSpecs, stepConversion } from './conversions.js';
import { leaveDrainedAgent } from './drains.js';
import { awaitsSet, mountGroup, presentMembers } from './members.js';
import { claimedMembers, isConfirmed, setKey, setsUnder, type CopySet } from './records.js';
import { REVIEW_MS, replenish } from './replenish.js';
import { findCapacityForUsers } from './capacity.js';
import { stepSwitch } from './switches.js';

/**
 * Adds the work on the copy sets stored under `name` to `own`, the step of that service or shared volume. Both write `#slot` and
 * `#move` records, so the sets are skipped if `own` has writes. Those writes cause another step.
 */
export function withCopySets(name: string, world: World, nowMs: number, own: EngineStep): EngineStep {
  if (own.writes?.length) return own;
  const sets = setsUnder(world, volumeOwner(name));
  if (sets.length === 0 && copiesIn(liveSpec(world, volumeOwner(name))) === 1) return own;
  const pass = new Pass(name, world, nowMs);
  const writes = firstWrites([
    ...sets.map((set) => () => stepSet(pass, set)),
    ...pass.records.slots().map((slot) => () => (awaitsSet(world, name, slot) ? createSet(pass, slot) : [])),
  ]);
  return {
    ...own,
    writes,
    readsCapacities: true,
    wants: writes.length > 0 ? [] : [...(own.wants ?? []), ...pass.wants],
    watches: [...(own.watches ?? []), ...pass.watches, 'agents'],
    wakeAtMs: Math.min(own.wakeAtMs ?? Infinity, pass.finish().wakeAtMs ?? Infinity, nowMs + REVIEW_MS),
  };
}

function firstWrites(steps: readonly (() => Write[])[]): Write[] {
  for (const step of steps) {
    const writes = step();
    if (writes.length > 0) return writes;
  }
  return [];
}

function stepSet(pass: Pass, set: CopySet): Write[] {
  const { world } = pass;
  const { change } = set;
  const members = claimedMembers(set);
  for (const member of members)
    pass.watches.push(
      volumeOwner(member.name),
      ...mountGroup(world, member, set.role).specs.map(({ kind, name }) => ownerOf(kind, name)),
    );
  if (change?.kind === 'conversion') return stepConversion(pass, set, change);
  if (change !== undefined)
    return firstWrites([
      () => stepSwitch(pass, set, change),
      () => (change.phase === 'filling' ? replenish(pass, set) : []),
    ]);
  if (members.length + set.copies.length === 0) return [{ key: setKey(set), value: null }];
  if (!isConfirmed(world, set) && presentMembers(world, set.members).length > 0) return [];
  return firstWrites(
    [followSpecs, leaveDrainedAgent, findCapacityForUsers, replenish].map((step) => () => step(pass, set)),
  );
}
