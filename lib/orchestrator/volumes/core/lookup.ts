// Where the shared volumes of a spec are, and whether a task may start with them now.
import { volumeId } from '../../../resources/index.js';
import type { Spec } from '../../../spec/index.js';
import type { api } from '../../../wire/index.js';
import { ownerOf, type Owner } from '../../engine/records.js';
import { takesTasks, type World } from '../../engine/world.js';
import { whyUnusable } from '../../services/absent.js';
import { movesOf, type Move } from './move-records.js';
import { ServiceRecords, type Slot } from '../../services/records.js';
import { holdingOf, volumePath } from './reservations.js';
import type { Share } from './share.js';

export interface Located {
  readonly agentId: string;
  /** For the task's record. */
  readonly shares: readonly Share[];
  /** For the task's `Identity`. */
  readonly shared: readonly api.TaskLaunchSharedVolume[];
  readonly used: readonly string[];
}

export interface Unavailable {
  readonly obstacle: string;
  /** It ends without anybody's help. */
  readonly isBrief?: true;
}

/** The slot of a shared volume, also if its service was deleted. */
export function sharedSlot(world: World, name: string): Slot | null {
  const records = new ServiceRecords(world, name);
  const slot = world.record<Slot>(records.keyOf('slot', 0))?.value;
  return slot?.shared === undefined ? null : slot;
}

export function lastMove(world: World, name: string): Move | undefined {
  return movesOf(world, new ServiceRecords(world, name)).find(({ ordinal }) => ordinal === 0);
}

/** Whether its users must stay away, because it is about to be copied. */
export function isClosed(world: World, name: string): boolean {
  return ['stopping', 'copying', 'copied'].includes(lastMove(world, name)?.state ?? '');
}

export function volumeOwners(uses: readonly { readonly from: string }[]): Owner[] {
  return uses.map(({ from }) => ownerOf('service', from));
}

/** Null for a spec without shared volumes. */
export function locateShared(world: World, spec: Spec): Located | Unavailable | null {
  const found: (Spec['sharedVolumes'][number] & { slot: Slot; id: string })[] = [];
  for (const use of spec.sharedVolumes) {
    const place = locateOne(world, use.from, spec.role);
    if ('obstacle' in place) return place;
    found.push({ ...use, ...place });
  }
  const [first] = found;
  if (first === undefined) return null;
  const { agentId, host } = first.slot;
  const apart = found.find(({ slot }) => slot.agentId !== agentId);
  if (apart !== undefined) return { obstacle: describeSplit(first.from, apart.from, agentId) };
  const agent = world.agent(agentId)!;
  if (!takesTasks(agent))
    return { obstacle: `the volume ${first.from} waits for its agent on ${host}, ${whyUnusable(agent)}` };
  return {
    agentId,
    shares: found.map(({ from, readOnly, slot: { reservation, shared } }) => ({
      from,
      reservation,
      writes: !readOnly,
      limitMb: shared?.limitMb,
    })),
    shared: found.map(({ id, path, readOnly, slot }) => ({
      id,
      path,
      read_only: readOnly,
      ...(slot.shared?.limitMb !== undefined && { limit_mb: slot.shared.limitMb }),
    })),
    used: found.flatMap(({ path, slot }) => (slot.used === undefined ? [] : path)),
  };
}

export function describeSplit(first: string, other: string, agentId: string): string {
  return `the volumes ${first} and ${other} are on different agents; run \`tepui services move ${other} 0 --to ${agentId}\``;
}

function locateOne(world: World, name: string, role: string): { slot: Slot; id: string } | Unavailable {
  const slot = sharedSlot(world, name);
  const desired = new ServiceRecords(world, name).desired();
  const isStanding = desired !== null && desired.deleted !== true;
  // The role is checked at each launch, since another team may have taken the name.
  if ((slot ?? desired?.spec)?.role !== role || (isStanding ? !desired.spec.shared : slot === null))
    return { obstacle: `there is no shared volume ${name} in the role ${role}; apply it` };
  if (slot === null)
    return {
      obstacle: `waiting for the volume ${name} to be placed; see \`tepui explain ${name}\``,
      isBrief: true,
    };
  if (isClosed(world, name)) return { obstacle: `waiting for the volume ${name} to be moved`, isBrief: true };
  const volume = holdingOf(world, slot).volumes.find((one) => volumePath(one) === slot.volumes?.[0]);
  if (volume !== undefined) return { slot, id: volumeId(volume)! };
  return { obstacle: `the volume ${name} is no longer on ${slot.host}; see \`tepui explain ${name}\`` };
}
