// What shared volumes change for the instances of a service that mounts them.
import { writesSharedVolume, type ServiceSpec } from '../../spec/index.js';
import { splitOwner } from '../engine/records.js';
import type { World } from '../engine/world.js';
import type { Instance } from './records.js';
import type { Rollout } from './rollout.js';
import { isClosed, sharedSlot } from '../volumes/core/lookup.js';
import { borrowersIn, mounts, nameSome, standingSpec } from '../volumes/core/users.js';

/** Stops the instances whose volume is about to be copied, was replaced, or has another limit. */
export function stopDisplaced(rollout: Rollout): void {
  const { pass } = rollout;
  for (const member of pass.members) {
    const { shares = [] } = member.instance;
    const isDisplaced = shares.some(({ from, reservation, writes, limitMb }) => {
      const slot = sharedSlot(pass.world, from);
      const isResized = writes && slot?.shared?.limitMb !== limitMb;
      return slot?.reservation !== reservation || isResized || isClosed(pass.world, from);
    });
    if (isDisplaced) rollout.stop(member);
  }
}

/** Whether it may still write to a volume that its successor would get. Such an instance is never given up. */
export function mayStillWrite(world: World, { shares = [] }: Instance): boolean {
  return shares.some(
    ({ from, reservation, writes }) => writes && sharedSlot(world, from)?.reservation === reservation,
  );
}

/**
 * How many instances of the spec may start. A writer starts only in the place of one that has ended, so a database never
 * runs twice. That includes the instances of a service that has left the volume, which may be this one under its old name.
 */
export function placesForWriters({ pass, count }: Rollout, spec: ServiceSpec): number {
  if (!writesSharedVolume(spec)) return Infinity;
  const { world, records } = pass;
  const writers = pass.members.filter(({ instance }) => mayStillWrite(world, instance));
  const places = count - writers.length - pass.wants.length;
  if (places <= 0) return 0;
  const leavers = borrowersIn(world).flatMap(({ owner, from, writes }) => {
    if (!writes || owner === records.key || splitOwner(owner).kind === 'job' || !mounts(spec, from))
      return [];
    const other = standingSpec(world, owner);
    return other !== null && mounts(other, from) ? [] : owner;
  });
  if (leavers.length === 0) return places;
  pass.watches.push(...leavers);
  pass.notes.push(
    `waiting for ${nameSome(leavers.map((one) => splitOwner(one).name))} to leave a shared volume`,
  );
  return 0;
}
