// Decides which volumes belong in a copy set, and how a set affects the launches of the tasks that use them.
import { volumeId } from '../../../../../base/resources/index.js';
import type { Spec } from '../../../../../workloads/spec/index.js';
import type { api } from '../../../../../protocol/wire/index.js';
import { whyNoCopies, type World } from '../../../engine/world.js';
import type { Instance, Slot } from '../../../services/records.js';
import { holdingOf, volumePath } from '../reservations.js';
import { companionsOf, instancesAmong, liveSpec } from '../users.js';
import { volumesUnder, sharedVolume, slotOf, volumeOwner } from '../../../compat/stored-volumes.js';
import { instanceVolumeName, type HolderRef } from '../../volume.js';
import {
  liveCopies,
  claimedMembers,
  claimingSet,
  copySetOf,
  isSameHolder,
  type CopySet,
  type SetMember,
} from './records.js';
import { copiesIn } from '../../../launch/index.js';

/** Returns the number of copies that the service or shared volume `name` asks for, or null if it has no stateful spec in the role. */
export function askedCopies(world: World, name: string, role: string): number | null {
  const spec = liveSpec(world, volumeOwner(name));
  return spec?.kind === 'service' && spec.stateful && spec.role === role ? copiesIn(spec) : null;
}

/** Returns the stateful instances and shared volumes that must be on one agent with `holder`, itself first, and all their specs. */
export function mountGroup(
  world: World,
  holder: HolderRef,
  role: string,
): { holders: HolderRef[]; specs: Spec[] } {
  const ownSpec = (name: string): Spec[] =>
    [liveSpec(world, volumeOwner(name)) ?? []].flat().filter((one) => one.role === role);
  const first = sharedVolume(world, holder.name)?.name ?? ownSpec(holder.name)[0]?.sharedVolumes[0]?.from;
  if (first === undefined) return { holders: [holder], specs: ownSpec(holder.name) };
  const { volumes, users } = companionsOf(world, first, role);
  const others = [
    ...volumes.map((name) => ({ name, ordinal: 0 })),
    ...instancesAmong(world, users).map((one) => one.holder),
  ];
  return {
    holders: [holder, ...others.filter((one) => !isSameHolder(one, holder))],
    specs: [...volumes.flatMap(ownSpec), ...users],
  };
}

export function specsOf(world: World, set: CopySet): Spec[] {
  return [...new Set(set.members.flatMap((one) => mountGroup(world, one, set.role).specs))];
}

export function memberAt(world: World, { name, ordinal }: HolderRef, slot: Slot): SetMember {
  const volumes = holdingOf(world, slot).volumes.map((one) => ({
    path: volumePath(one)!,
    id: volumeId(one)!,
  }));
  return {
    name,
    ordinal,
    reservation: slot.reservation,
    volumes: volumes.sort((a, b) => (a.path < b.path ? -1 : 1)),
  };
}

/** Returns a copy set's instances and shared volumes, without those that were removed, replaced, or restored on another agent. */
export function presentMembers(world: World, members: readonly SetMember[]): SetMember[] {
  return members.filter((one) => slotOf(world, one)?.reservation === one.reservation);
}

/** Returns the names by which agents know the members' directories. */
export function directoryNames(members: readonly SetMember[]): string[] {
  return members.flatMap((member) => member.volumes.map(({ path }) => instanceVolumeName(member, path)));
}

/**
 * Returns the stateful instances and shared volumes that a copy set should have, and its number of copies. A member stays while it,
 * or a volume mounted with it, asks for copies. If two sets come to be mounted together, the one with the higher id gives up its
 * members to the other.
 */
export function wantedMembers(
  world: World,
  set: CopySet,
  seeds: readonly HolderRef[] = presentMembers(world, claimedMembers(set)),
): { members: SetMember[]; count: number } {
  const members = new Map<string, SetMember>();
  let count = 1;
  for (const seed of seeds) {
    if (members.has(instanceVolumeName(seed))) continue;
    const group = mountGroup(world, seed, set.role).holders.flatMap((holder) => {
      const slot = slotOf(world, holder);
      if (slot?.agentId !== set.primary || slot.role !== set.role || holdingOf(world, slot).all.length === 0)
        return [];
      const setId = claimingSet(world, slot)?.id;
      const asked = askedCopies(world, holder.name, set.role) ?? (setId === set.id ? set.count : 1);
      return { member: memberAt(world, holder, slot), setId: setId ?? set.id, asked };
    });
    const asked = Math.max(1, ...group.map((one) => one.asked));
    if (asked === 1 || group.some(({ setId }) => setId < set.id)) continue;
    count = Math.max(count, asked);
    for (const { member, setId } of group)
      if (setId === set.id) members.set(instanceVolumeName(member), member);
  }
  const sorted = [...members.keys()].sort().map((key) => members.get(key)!);
  return { members: directoryNames(sorted).length === 0 ? [] : sorted, count };
}

/** Whether the slot's volumes are about to be converted for copies, so that a task which started now would have to stop again. */
export function awaitsSet(world: World, name: string, slot: Slot): boolean {
  if ((askedCopies(world, name, slot.role) ?? 1) === 1 || claimingSet(world, slot) !== null) return false;
  return whyNoCopies(world.agent(slot.agentId)) === null && holdingOf(world, slot).volumes.length > 0;
}

/** Returns the id and epoch of each copy set of these slots, for the launch of a task that mounts their volumes. */
export function launchEpochs(world: World, slots: readonly (Slot | null)[]): api.TaskLaunchCopySetEpoch[] {
  const sets = new Set(slots.flatMap((slot) => copySetOf(world, slot) ?? []));
  return [...sets].map(({ id, epoch }) => ({ id, epoch }));
}

export function sharedSlots(world: World, uses: readonly { readonly from: string }[]): (Slot | null)[] {
  return uses.map(({ from }) => slotOf(world, { name: from, ordinal: 0 }));
}

/** Whether the instance is on an agent other than its volumes' primary, as after a failover. */
export function isLeftBehind(
  world: World,
  name: string,
  { ordinal, shares = [], agentId }: Instance,
): boolean {
  const own = ordinal === undefined ? null : slotOf(world, { name, ordinal });
  return [own, ...sharedSlots(world, shares)].some((slot) => {
    const set = copySetOf(world, slot);
    return set !== null && set.epoch > 1 && set.primary !== agentId;
  });
}

/** Returns the name of a volume that the spec uses on this agent and that has a copy elsewhere, or null. */
export function copiedVolumeOf(world: World, { name, sharedVolumes }: Spec, agentId: string): string | null {
  const found = volumesUnder(world, sharedVolumes[0]?.from ?? name).find(({ holder }) => {
    const set = copySetOf(world, slotOf(world, holder));
    return set?.primary === agentId && liveCopies(set).length > 0;
  });
  return found?.name ?? null;
}
