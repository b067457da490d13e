// Keeps volumes that are mounted together in one group, so that they move together or not at all.
import type { World } from '../../engine/world.js';
import type { Pass } from '../../services/pass.js';
import type { Slot } from '../../services/records.js';
import { lastMoveOf, sharedVolume, volumeOwner } from '../../compat/stored-volumes.js';
import type { HolderRef } from '../volume.js';
import { isRestore, type VolumeMove } from './move-records.js';
import { companionsOf, instancesAmong, liveSpec } from './users.js';

type Group = Pick<VolumeMove, 'group' | 'groupInstances'>;

/** Returns the shared volumes and stateful instances that must leave the agent together with this volume or instance of `name`. */
export function groupOf(world: World, name: string, { role, agentId }: Slot): Group {
  const first = sharedVolume(world, name)?.name ?? liveSpec(world, volumeOwner(name))?.sharedVolumes[0]?.from;
  if (first === undefined) return {};
  const { volumes, users } = companionsOf(world, first, role);
  const group = volumes.filter((one) => sharedVolume(world, one)?.place?.agentId === agentId).sort();
  const groupInstances = instancesAmong(world, users).flatMap(({ holder, slot }) =>
    slot.agentId === agentId ? holder : [],
  );
  if (group.length > 0 && groupInstances.length > 0) return { group, groupInstances };
  return group.length > 1 ? { group } : {};
}

/** Returns the other shared volumes and stateful instances that move together with this move of `name`. */
export function otherGroupHolders(
  name: string,
  { ordinal, group = [], groupInstances = [] }: VolumeMove,
): HolderRef[] {
  const all = [...group.map((one) => ({ name: one, ordinal: 0 })), ...groupInstances];
  return all.filter((one) => one.name !== name || one.ordinal !== ordinal);
}

/** Returns and watches the moves of the other volumes in the group of `own`. A deleted or replaced move is undefined. */
export function otherGroupMoves(pass: Pass, own: VolumeMove): [name: string, move: VolumeMove | undefined][] {
  return otherGroupHolders(pass.records.name, own).map((holder) => {
    if (holder.name !== pass.records.name) pass.watches.push(volumeOwner(holder.name));
    const move = lastMoveOf(pass.world, holder);
    return [holder.name, move?.id === own.id ? move : undefined];
  });
}

export function groupFault(pass: Pass, move: VolumeMove): string | null {
  const fellows = otherGroupMoves(pass, move);
  if (fellows.some(([, one]) => one?.state === 'done')) return null;
  const [name, failed] = fellows.find(([, one]) => one === undefined || one.state === 'failed') ?? [];
  return name === undefined ? null : `the move of ${name} ended: ${failed?.message ?? 'it was deleted'}`;
}

export function awaitsGroupCopies(pass: Pass, move: VolumeMove): boolean {
  return otherGroupMoves(pass, move).some(
    ([, one]) => one !== undefined && !['copied', 'done', 'failed'].includes(one.state),
  );
}

/** Returns the move of the group that chooses the agent, which may be `move` itself. */
export function leadingMove(pass: Pass, move: VolumeMove): VolumeMove | undefined {
  const [first = pass.records.name] = move.group ?? [];
  return first === pass.records.name ? move : otherGroupMoves(pass, move)[0]?.[1];
}

/** Returns why the volumes' users should not be stopped yet, or null. They keep running until the copying could begin. */
export function whyNotStop(pass: Pass, move: VolumeMove): string | null {
  const ends = move.kind === 'adoption' || isRestore(move) ? [move.target!] : [move.from, move.target!];
  if (ends.some(({ agentId }) => pass.world.agent(agentId)?.status !== 'connected'))
    return 'waits for both agents to be connected';
  const [unplaced] = otherGroupMoves(pass, move).find(([, one]) => one?.state === 'placing') ?? [];
  return unplaced === undefined ? null : `waits for space for ${unplaced}`;
}
