// Stops, limits and holds back the instances of a service according to the state of the shared volumes that they mount.
import { writesSharedVolume, type ServiceSpec } from '../../../workloads/spec/index.js';
import { splitOwner } from '../engine/records.js';
import type { World } from '../engine/world.js';
import type { Instance } from './records.js';
import type { Rollout } from './rollout.js';
import { describeAwaitedImport, locateShared, type LocatedVolumes } from '../volumes/core/lookup.js';
import { awaitsImport, sharedVolume, slotOf, volumeOwner } from '../compat/stored-volumes.js';
import { isClosed } from '../volumes/volume.js';
import type { Pass } from './pass.js';
import type { Obstacle } from './prerequisites.js';
import { borrowersIn, mounts, nameSome, liveSpec } from '../volumes/core/users.js';

/** Stops the instances whose shared volume is about to be moved or restored, was replaced, or has a new limit for its writers. */
export function stopDisplaced(rollout: Rollout): void {
  const { pass } = rollout;
  for (const member of pass.members) {
    const { shares = [] } = member.instance;
    const isDisplaced = shares.some(({ from, reservation, writes, limitMb }) => {
      const volume = sharedVolume(pass.world, from);
      if (volume?.place?.reservation !== reservation) return true;
      return (writes && volume.limitMb !== limitMb) || isClosed(volume);
    });
    if (isDisplaced) rollout.stop(member);
  }
}

/** Whether the instance may still write to a shared volume that its successor would get. Its record must then be kept. */
export function mayStillWrite(world: World, { shares = [] }: Instance): boolean {
  return shares.some(
    ({ from, reservation, writes }) =>
      writes && slotOf(world, { name: from, ordinal: 0 })?.reservation === reservation,
  );
}

/** Returns the shared volumes for an instance that is about to be launched, or null if it has none. Throws if they are not ready. */
export function volumesForLaunch({ pass, count }: Rollout, spec: ServiceSpec): LocatedVolumes | null {
  const located = locateShared(pass.world, spec);
  if (located === null) return null;
  if ('obstacle' in located) throw new Error(`cannot launch: ${located.obstacle}`);
  // Give the only instance a lock on each volume that it writes to. The agent then keeps it from running twice, even if the masters
  // have forgotten its predecessor.
  const shared = located.shared.map((use) =>
    use.read_only || count > 1 ? use : { ...use, lock: spec.name },
  );
  return { ...located, shared };
}

/** Returns how many instances may start. With a writable shared volume, one starts only after its predecessor has ended. */
export function placesForWriters({ pass, count }: Rollout, spec: ServiceSpec): number {
  if (!writesSharedVolume(spec)) return Infinity;
  const writers = pass.members.filter(({ instance }) => mayStillWrite(pass.world, instance));
  const places = count - writers.length - pass.wants.length;
  return places <= 0 || awaitsFormerWriters(pass, spec) ? 0 : places;
}

/**
 * Whether a service that no longer mounts one of the spec's volumes still has writers on it,
 * such as this service under its old name. Adds a note if so.
 */
export function awaitsFormerWriters(pass: Pass, spec: ServiceSpec): boolean {
  if (!writesSharedVolume(spec)) return false;
  const { world, records } = pass;
  const leavers = borrowersIn(world).flatMap(({ owner, from, writes }) => {
    if (!writes || owner === records.key || splitOwner(owner).kind === 'job' || !mounts(spec, from))
      return [];
    const other = liveSpec(world, owner);
    return other !== null && mounts(other, from) ? [] : owner;
  });
  if (leavers.length === 0) return false;
  pass.watches.push(...leavers);
  pass.notes.push(
    `waiting for ${nameSome(leavers.map((one) => splitOwner(one).name))} to leave a shared volume`,
  );
  return true;
}

/** Returns an obstacle while a shared volume awaits an import, so that a long import does not use up the deployment's deadline. */
export function awaitImports(pass: Pass, spec: ServiceSpec): Obstacle | null {
  const unfilled = spec.sharedVolumes.find(({ from }) => awaitsImport(pass.world, from));
  if (unfilled === undefined) return null;
  pass.watches.push(volumeOwner(unfilled.from));
  return { message: describeAwaitedImport(unfilled.from), fails: false };
}
