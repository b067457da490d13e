// Builds the writes that begin a restore. A holder is a stateful instance or a shared volume.
import type { StoredBackup } from '../../../../workloads/restic/index.js';
import type { Write } from '../../engine/core.js';
import { isHeard, type World } from '../../engine/world.js';
import { flatName, type Slot } from '../../services/records.js';
import { NO_AGENT, type RestoreMove } from '../../volumes/core/move-records.js';
import { companionsOf, instancesAmong, liveSpec } from '../../volumes/core/users.js';
import {
  moveWrite,
  sharedVolume,
  slotOf,
  slotWrite,
  volumeOwner,
  volumesOf,
} from '../../compat/stored-volumes.js';
import type { HolderRef } from '../../volumes/volume.js';

export interface RestoredHolder {
  readonly holder: HolderRef;
  readonly isShared: boolean;
  /**
   * All volumes of the instance, or the one shared volume. A volume without a `backup` keeps its files in a restore in place, and
   * is otherwise empty.
   */
  readonly volumes: readonly {
    readonly path: string;
    readonly sizeMb: number;
    readonly backup?: StoredBackup | undefined;
  }[];
}

/** Stateful instances and shared volumes that must be restored on one agent. */
export interface RestoreUnit {
  readonly role: string;
  /** The id of the target agent. By default the placer chooses one. */
  readonly to?: string | undefined;
  readonly holders: readonly RestoredHolder[];
  /** Whether the other units are restored without waiting for this one, which may find no agent for a long time. */
  readonly isLate?: true;
}

export interface VolumeRestoreOptions {
  readonly id: string;
  readonly nowMs: number;
  readonly privileged: boolean;
  readonly retries: boolean;
  readonly demand?: RestoreMove['restore']['demand'];
}

/**
 * Returns the writes that begin a restore. All units get their files together or not at all,
 * except that a late unit follows the others.
 */
export function restoreWrites(
  world: World,
  units: readonly RestoreUnit[],
  options: VolumeRestoreOptions,
): Write[] {
  // Rewrite the volumes' `#slot` record even if it is unchanged, so that this commit conflicts with their removal.
  return plannedMoves(world, units, options).flatMap(({ holder, slot, move }) => [
    slotWrite(holder.name, slot),
    moveWrite(holder.name, move),
  ]);
}

export function plannedMoves(
  world: World,
  units: readonly RestoreUnit[],
  { id, nowMs, privileged, retries, demand }: VolumeRestoreOptions,
): { holder: HolderRef; slot: Slot; move: RestoreMove }[] {
  const all = units.flatMap(({ holders, isLate }) => (isLate ? [] : holders.map(({ holder }) => holder)));
  return units.flatMap(({ role, to, holders, isLate }) => {
    const group = holders.flatMap(({ holder, isShared }) => (isShared ? holder.name : [])).sort();
    return holders.map((restored) => {
      const { holder, isShared, volumes } = restored;
      const slot = slotOf(world, holder) ?? awaitingSlot(restored, role, nowMs);
      const inPlace = isIntactOn(world, holder, to);
      const keepsOld = !isHeard(world.agent(slot.agentId));
      const sources = volumes.flatMap(({ path, backup }) => (backup === undefined ? [] : { path, backup }));
      const move: RestoreMove = {
        kind: 'restore',
        id,
        ordinal: holder.ordinal,
        state: inPlace ? 'staging' : 'placing',
        message: '',
        startedMs: nowMs,
        from: { reservation: slot.reservation, role, agentId: slot.agentId },
        to,
        target: inPlace ? slot : undefined,
        volumes: volumes.map(({ path, sizeMb }) => ({ path, size: sizeMb })),
        group,
        groupInstances: all.filter(({ name }) => !group.includes(name)),
        restore: {
          sources,
          isShared,
          inPlace,
          privileged,
          retries,
          ...(keepsOld && { keepsOld }),
          ...(demand && { demand }),
          ...(isLate && { isLate }),
        },
      };
      return { holder, slot, move };
    });
  });
}

/** Whether all volumes of the holder (a stateful instance or a shared volume) exist on this agent. */
export function isIntactOn(world: World, holder: HolderRef, agentId: string | undefined): boolean {
  const volumes = volumesOf(world, holder);
  return (
    volumes.length > 0 &&
    volumes.every(({ place }) => place !== null && place.id !== null && place.agentId === agentId)
  );
}

/** Returns `holder`, followed by the other shared volumes and stateful instances that must be on one agent with it. */
export function companionHolders(world: World, holder: HolderRef, role: string): HolderRef[] {
  const spec = sharedVolume(world, holder.name) === null ? liveSpec(world, volumeOwner(holder.name)) : null;
  const { volumes, users } = companionsOf(world, spec?.sharedVolumes[0]?.from ?? holder.name, role);
  const others = [
    ...volumes.flatMap((name) => (sharedVolume(world, name)?.role === role ? { name, ordinal: 0 } : [])),
    ...instancesAmong(world, users).map((one) => one.holder),
  ];
  return [
    holder,
    ...others.filter(({ name, ordinal }) => name !== holder.name || ordinal !== holder.ordinal),
  ];
}

function awaitingSlot(
  { holder: { name, ordinal }, isShared, volumes }: RestoredHolder,
  role: string,
  nowMs: number,
): Slot {
  return {
    ordinal,
    reservation: `${flatName(name)}-${ordinal}.${nowMs.toString(16)}`,
    role,
    agentId: NO_AGENT,
    host: '',
    ip: '',
    ports: {},
    volumes: volumes.map(({ path }) => path),
    // Mark a shared volume's slot as shared. Its size limit is filled in later, from its spec.
    ...(isShared && { shared: {} }),
  };
}
