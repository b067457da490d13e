// Where the shared volumes of a spec are, and whether a task may start with them now.
import type { Spec } from '../../../../workloads/spec/index.js';
import type { api } from '../../../../protocol/wire/index.js';
import type { Owner } from '../../engine/records.js';
import { takesTasks, type World } from '../../engine/world.js';
import { whyUnusable } from '../../services/absent.js';
import { slotOf, awaitsImport, sharedVolume, volumeOwner } from '../../compat/stored-volumes.js';
import { isBeingRestored, isClosed, type VolumeLocation, type WorkloadVolume } from '../volume.js';
import type { Share } from './share.js';
import { awaitsSet, launchEpochs, sharedSlots } from './copies/members.js';
import { isConverting } from './move-records.js';

export interface LocatedVolumes {
  readonly agentId: string;
  /** The volumes, in the form for the task's record. */
  readonly shares: readonly Share[];
  /** The volumes, in the form for the task's `LaunchIdentity`. */
  readonly shared: readonly api.TaskLaunchSharedVolume[];
  readonly used: readonly string[];
  readonly copySets: readonly api.TaskLaunchCopySetEpoch[];
}

export interface VolumeObstacle {
  readonly obstacle: string;
  /** Whether the obstacle is expected to end, so that a job waits without an error. */
  readonly isBrief?: true;
}

interface Ready {
  readonly volume: WorkloadVolume;
  readonly place: VolumeLocation;
  readonly id: string;
}

export function volumeOwners(uses: readonly { readonly from: string }[]): Owner[] {
  return uses.map(({ from }) => volumeOwner(from));
}

/** Returns where the spec's shared volumes are, or why a task cannot have them now. Null for a spec without shared volumes. */
export function locateShared(world: World, spec: Spec): LocatedVolumes | VolumeObstacle | null {
  const found: (Spec['sharedVolumes'][number] & Ready)[] = [];
  for (const use of spec.sharedVolumes) {
    const one = locateOne(world, use.from, spec.role);
    if ('obstacle' in one) return one;
    found.push({ ...use, ...one });
  }
  const [first] = found;
  if (first === undefined) return null;
  const { agentId, host } = first.place;
  const apart = found.find(({ place }) => place.agentId !== agentId);
  if (apart !== undefined) return { obstacle: describeSplit(first.from, apart.from, agentId) };
  const agent = world.agent(agentId)!;
  if (!takesTasks(agent))
    return { obstacle: `the volume ${first.from} waits for its agent on ${host}, ${whyUnusable(agent)}` };
  return {
    agentId,
    shares: found.map(({ from, readOnly, volume: { limitMb }, place: { reservation } }) => ({
      from,
      reservation,
      writes: !readOnly,
      limitMb,
    })),
    shared: found.map(({ id, path, readOnly, volume: { limitMb } }) => ({
      id,
      path,
      read_only: readOnly,
      ...(limitMb !== undefined && { limit_mb: limitMb }),
    })),
    copySets: launchEpochs(world, sharedSlots(world, found)),
    used: found.flatMap(({ path, volume }) => (volume.wasUsed ? path : [])),
  };
}

export function describeSplit(first: string, other: string, agentId: string): string {
  return `the volumes ${first} and ${other} are on different agents; run \`tepui volumes move ${other} --to ${agentId}\``;
}

export function describeAwaitedImport(name: string): string {
  return `waiting for the volume ${name} to be filled by \`tepui apply\` or \`tepui volumes import\``;
}

function locateOne(world: World, name: string, role: string): Ready | VolumeObstacle {
  const volume = sharedVolume(world, name);
  // Check the role at each launch, since another team may have taken the name.
  if (volume?.role !== role)
    return { obstacle: `there is no shared volume ${name} in the role ${role}; apply it` };
  const { place } = volume;
  const see = `see \`tepui volumes show ${name}\``;
  if (place === null)
    return { obstacle: `waiting for the volume ${name} to be placed; ${see}`, isBrief: true };
  if (awaitsImport(world, name)) return { obstacle: describeAwaitedImport(name), isBrief: true };
  if (isBeingRestored(volume) && (isClosed(volume) || place.id === null))
    return { obstacle: `waiting for the volume ${name} to be restored`, isBrief: true };
  if (isConverting(volume.lastMove) || awaitsSet(world, name, slotOf(world, volume.holder)!))
    return { obstacle: `waiting for the copies of the volume ${name} to be changed`, isBrief: true };
  if (isClosed(volume)) return { obstacle: `waiting for the volume ${name} to be moved`, isBrief: true };
  if (place.id === null) return { obstacle: `the volume ${name} is no longer on ${place.host}; ${see}` };
  return { volume, place, id: place.id };
}
