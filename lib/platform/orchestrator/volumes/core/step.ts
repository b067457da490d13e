// One step of a shared volume: it places, grows, moves and releases the volume.
import { quantityOf } from '../../../../base/resources/index.js';
import { ownerOf } from '../../engine/records.js';
import { takesTasks } from '../../engine/world.js';
import type { Pass } from '../../services/pass.js';
import type { Slot } from '../../services/records.js';
import {
  declarationOf,
  readySlot,
  slotOf,
  slotWrite,
  volumeOwner,
  type Declaration,
} from '../../compat/stored-volumes.js';
import { sharedMover } from './move-steps.js';
import { stepMoves } from './moves.js';
import { withCapacityFor } from './placing.js';
import { growthWant, holdingOf, reserveWant, volumePath } from './reservations.js';
import { keptSlots, releaseUnused, slotFault } from './slots.js';
import { borrowersOf, companionsOf, instancesAmong, mounts, sharersIn } from './users.js';

/** `waits` if the volume is held up by something other than a lack of space on an agent, such as a move. Otherwise `proceeds`. */
type Progress = 'waits' | 'proceeds';

export function stepVolume(pass: Pass, volume: Declaration): Progress {
  const { moving } = stepMoves(pass, sharedMover(pass, volume.needs));
  const progress = moving.size > 0 ? 'waits' : provide(pass, volume);
  releaseUnused(pass, 1);
  return progress;
}

function provide(pass: Pass, volume: Declaration): Progress {
  const { world, records } = pass;
  pass.uncounted.add(records.keyOf('slot', 0));
  const slot = keptSlots(pass).find(({ ordinal }) => ordinal === 0);
  if (slot === undefined) return place(pass, volume);
  const fault = slotFault(world, slot, volume.role, volume.name);
  if (fault !== null) return wait(pass, `${volume.name} ${fault}`);
  const want = reserveWant(world, records, volume.needs, 0, slot) ?? growthWant(world, volume.needs, slot);
  if (want === null) publish(pass, volume, slot);
  else if (takesTasks(world.agent(slot.agentId))) pass.wants.push(want);
  else return wait(pass, `waits for its agent on ${slot.host}`);
  return 'proceeds';
}

function wait(pass: Pass, note: string): Progress {
  pass.notes.push(note);
  return 'waits';
}

/**
 * Requests the reservation for a new volume. It goes to the agent of a volume or stateful instance that it is mounted with. If none
 * is placed yet, the first volume by name chooses the agent for all.
 */
function place(pass: Pass, volume: Declaration): Progress {
  const { world, records } = pass;
  const companions = companionsOf(world, volume.name, volume.role);
  const others = companions.volumes.slice(1);
  pass.watches.push(
    ...others.map(volumeOwner),
    ...companions.users.map(({ kind, name }) => ownerOf(kind, name)),
  );
  const want = reserveWant(world, records, volume.needs, 0, null)!;
  const placed = [
    ...others.flatMap((name) => slotOf(world, { name, ordinal: 0 }) ?? []),
    ...instancesAmong(world, companions.users).map(({ slot }) => slot),
  ].find(({ role }) => role === volume.role);
  const first = others.find((name) => name < volume.name && declarationOf(world, name)?.role === volume.role);
  if (placed !== undefined)
    pass.wants.push({ ...want, request: { ...want.request, agentId: placed.agentId } });
  else if (first === undefined) pass.wants.push(withCapacityFor(world, want, companions));
  else return wait(pass, `waiting for the volume ${first} to be placed; see \`tepui volumes show ${first}\``);
  return 'proceeds';
}

/** Records in `#slot` what tasks need to mount the volume: its path, its size limit, and whether it was used before. */
function publish(pass: Pass, { name, path, unlimited }: Declaration, slot: Slot): void {
  const held = holdingOf(pass.world, slot).volumes.filter((one) => volumePath(one) === path);
  const value = readySlot(pass.records, slot, {
    path,
    wasUsed: slot.used?.includes(path) === true || hasRun(pass, name, slot),
    limitMb: unlimited ? undefined : quantityOf(held, 'disk') / 1000,
  });
  if (JSON.stringify(value) !== JSON.stringify(slot)) pass.write(slotWrite(name, value));
}

function hasRun(pass: Pass, volumeName: string, { reservation }: Slot): boolean {
  const { world } = pass;
  const users = sharersIn(world).filter((one) => mounts(one, volumeName));
  pass.watches.push(...users.map(({ kind, name }) => ownerOf(kind, name)));
  return borrowersOf(world, reservation)
    .flatMap(({ taskIds }) => taskIds)
    .some((id) => ['TASK_RUNNING', 'TASK_FINISHED'].includes(world.task(id)?.state ?? ''));
}
