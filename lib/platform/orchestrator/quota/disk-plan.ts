// How much disk the records promise to a role, whether or not it is reserved yet.
import { MEGABYTE } from '../../../base/primitives/index.js';
import { quantityOf, roleAndAncestors } from '../../../base/resources/index.js';
import { kindOf, type Spec } from '../../../workloads/spec/index.js';
import { copyHeadroomBytes, copySpaceBytes } from '../../../protocol/wire/index.js';
import { splitOwner } from '../engine/records.js';
import type { World } from '../engine/world.js';
import { copiesIn, demandOf } from '../launch/index.js';
import { ServiceRecords, type Slot } from '../services/records.js';
import { claimingSet, placeOf } from '../volumes/core/copies/records.js';
import { isUnderWay } from '../volumes/core/move-records.js';
import { holdingOf } from '../volumes/core/reservations.js';
import { liveSpec } from '../volumes/core/users.js';
import { lastMoveOf, volumesOf } from '../compat/stored-volumes.js';
import { instanceVolumeName, type HolderRef } from '../volumes/volume.js';

export interface DiskPlan {
  /** The disk for all volumes at their full size. Volumes with copies count with their whole file system on each agent. */
  readonly volumesMb: number;
  /** The part of `volumesMb` that the allocator counts already. */
  readonly reservedMb: number;
  /** The sizes of the volumes, without their copies. */
  readonly sizesMb: number;
  /** The `disk` of every instance, and of one task of each job. */
  readonly sandboxesMb: number;
  readonly hasCopies: boolean;
}

interface Space {
  readonly sizeMb: number;
  readonly reservedMb: number;
  readonly copies: number;
  readonly isUnlimited: boolean;
}

const NO_SPACE: Space = { sizeMb: 0, reservedMb: 0, copies: 1, isUnlimited: false };

/** Returns the disk promised to the role and the roles below it. It scans every service and job. */
export function planDisk(world: World, role: string): DiskPlan {
  const isCounted = (one: { readonly role: string }): boolean => roleAndAncestors(one.role).includes(role);
  const groups = new Groups();
  let sandboxesMb = 0;
  for (const owner of world.owners()) {
    const { kind, name } = splitOwner(owner);
    const state = liveSpec(world, owner);
    const spec = state !== null && isCounted(state) ? state : null;
    const count = spec === null ? 0 : mostTasks(world, spec);
    const mounted =
      spec?.sharedVolumes.map(({ from }) => instanceVolumeName({ name: from, ordinal: 0 })) ?? [];
    if (mounted.length > 1) groups.join(mounted, NO_SPACE);
    if (spec !== null) sandboxesMb += (count * quantityOf(demandOf(spec), 'disk')) / 1000;
    if (kind !== 'service') continue;
    const slots = new Map<number, Slot | null>();
    if (spec?.kind === 'service' && spec.volumes.length > 0) {
      for (let ordinal = 0; ordinal < count; ordinal++) slots.set(ordinal, null);
      for (const { value } of world.parts<{ ordinal: number }>(owner, 'place/'))
        slots.set(value.ordinal, null);
    }
    for (const slot of new ServiceRecords(world, name).slots().filter(isCounted))
      slots.set(slot.ordinal, slot);
    for (const [ordinal, slot] of slots) {
      const keys = [instanceVolumeName({ name, ordinal }), ...mounted, claimingSet(world, slot)?.id ?? []];
      groups.join(keys.flat(), holderSpace(world, { name, ordinal }, spec, slot));
    }
  }
  const spaces = [...groups.spaces.values()];
  return {
    volumesMb: spaces.reduce((sum, one) => sum + onAllAgentsMb(one), 0),
    reservedMb: spaces.reduce((sum, one) => sum + one.reservedMb, 0),
    sizesMb: spaces.reduce((sum, one) => sum + one.sizeMb, 0),
    sandboxesMb,
    hasCopies: spaces.some(({ copies }) => copies > 1),
  };
}

/** Returns the most tasks that a spec may have. A stopped service counts too, so that it can always start again. */
function mostTasks(world: World, spec: Spec): number {
  if (spec.kind === 'job' || kindOf(spec) === 'volume') return 1;
  return spec.instances === 'per-agent'
    ? world.agents().length
    : Math.max(spec.instances, spec.autoscale?.max ?? 0);
}

function holderSpace(world: World, holder: HolderRef, spec: Spec | null, slot: Slot | null): Space {
  const declared = spec?.kind === 'service' ? spec.volumes : [];
  const present = slot === null ? [] : volumesOf(world, holder);
  const move = lastMoveOf(world, holder);
  const arriving = (move?.kind === 'restore' && isUnderWay(move) && move.volumes) || [];
  const sizes = new Map(present.map(({ path, sizeMb }) => [path, sizeMb]));
  for (const { path, size } of [...declared, ...arriving])
    sizes.set(path, Math.max(size, sizes.get(path) ?? 0));
  const set = claimingSet(world, slot);
  const reserved = [slot, ...(set?.copies.map((copy) => placeOf(copy, holder)) ?? [])].flatMap((place) =>
    place && world.agent(place.agentId)?.status !== 'unreachable' ? holdingOf(world, place).volumes : [],
  );
  return {
    sizeMb: [...sizes.values()].reduce((sum, size) => sum + size, 0),
    reservedMb: quantityOf(reserved, 'disk') / 1000,
    copies: Math.max(copiesIn(spec), set?.count ?? 1),
    isUnlimited:
      declared.some(({ unlimited }) => unlimited) || present.some(({ limitMb }) => limitMb === undefined),
  };
}

function onAllAgentsMb({ sizeMb, copies, isUnlimited }: Space): number {
  if (copies === 1) return sizeMb;
  return (copies * copySpaceBytes(sizeMb * MEGABYTE, copyHeadroomBytes(isUnlimited))) / MEGABYTE;
}

/**
 * Groups, by union-find, the volumes that are mounted together or are in one copy set. Each
 * group shares a file system and a number of copies.
 */
class Groups {
  /** The space of each group, by the key of its root. */
  readonly spaces: Map<string, Space> = new Map();
  private readonly parents: Map<string, string> = new Map();

  join(keys: readonly string[], added: Space): void {
    const roots = [...new Set(keys.map((key) => this.root(key)))];
    const parts = [added, ...roots.flatMap((key) => this.spaces.get(key) ?? [])];
    const root = roots.pop()!;
    for (const key of roots) this.spaces.delete(key);
    for (const key of [...roots, ...keys]) if (key !== root) this.parents.set(key, root);
    this.spaces.set(root, {
      sizeMb: parts.reduce((sum, one) => sum + one.sizeMb, 0),
      reservedMb: parts.reduce((sum, one) => sum + one.reservedMb, 0),
      copies: Math.max(...parts.map(({ copies }) => copies)),
      isUnlimited: parts.some(({ isUnlimited }) => isUnlimited),
    });
  }

  private root(key: string): string {
    let root = key;
    while (this.parents.has(root)) root = this.parents.get(root)!;
    return root;
  }
}
