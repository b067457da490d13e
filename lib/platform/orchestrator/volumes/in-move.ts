// Finds a volume's part in a move, such as source or target, and refuses the calls that would harm the move.
import { TepuiError } from '../../../base/primitives/index.js';
import { volumeId, type Resources } from '../../../base/resources/index.js';
import type { World } from '../engine/world.js';
import { setsUnder } from './core/copies/records.js';
import { isUnderWay } from './core/move-records.js';
import { reservationLabel } from './core/reservations.js';
import { borrowersIn } from './core/users.js';
import { allServiceRecords, type KnownVolume } from './inventory.js';
import { movesOf } from '../compat/stored-volumes.js';

/**
 * The part that a reservation has in a move: its `source` or `target`, the target of a move that was given up (`abandoned`),
 * volumes left behind with files (`kept`), or the disk of a replica (`copy`).
 */
type Part = 'source' | 'target' | 'abandoned' | 'kept' | 'copy';

/** Returns, by label, the part of each reservation that is in a move, was left by one, or belongs to a copy. */
export function partsInMoves(world: World): Map<string | undefined, Part> {
  const parts = new Map<string | undefined, Part>();
  for (const records of allServiceRecords(world)) {
    for (const { reservation, hold } of records.releases())
      if (hold !== undefined) parts.set(reservation, hold);
    for (const { from, target } of movesOf(world, records).filter(isUnderWay)) {
      // Set `source` last, since the target of a restore in place is also its source.
      if (target !== undefined) parts.set(target.reservation, 'target');
      parts.set(from.reservation, 'source');
    }
    for (const { copies } of setsUnder(world, records.key))
      for (const { reservation } of copies.flatMap(({ places }) => places)) parts.set(reservation, 'copy');
  }
  return parts;
}

/** Throws VOLUME_IN_USE for a move's source or target, for the disk of a copy, and for a shared volume that a task mounts. */
export function checkMayDestroy(world: World, volumes: Resources): void {
  const parts = partsInMoves(world);
  const borrowers = borrowersIn(world);
  for (const volume of volumes) {
    if (borrowers.some(({ reservation }) => reservation === reservationLabel(volume)))
      throw new TepuiError(
        'VOLUME_IN_USE',
        `tasks share the volume ${volumeId(volume)}; stop their services first`,
      );
    const part = parts.get(reservationLabel(volume));
    if (part === 'copy') throw onlyCopy(volumeId(volume)!);
    if (part === 'source' || part === 'target')
      throw new TepuiError(
        'VOLUME_IN_USE',
        `volume ${volumeId(volume)} is being moved; wait for that, or stop it with \`tepui volumes move --cancel\``,
      );
  }
}

function onlyCopy(id: string): TepuiError {
  return new TepuiError(
    'VOLUME_IN_USE',
    `volume ${id} reserves the disk of a copy; use the original, or lower its \`copies\``,
  );
}

export function checkNotCopy(world: World, { name, reservation }: KnownVolume): void {
  if (partsInMoves(world).get(reservation) === 'copy') throw onlyCopy(name.id);
}

/** Throws VOLUME_IN_USE for the target of a move, which is empty until its copy is whole. */
export function checkMayExport(world: World, { name, reservation }: KnownVolume): void {
  if (partsInMoves(world).get(reservation) === 'target')
    throw new TepuiError(
      'VOLUME_IN_USE',
      `volume ${name.id} is the unfinished copy of a volume that is being moved`,
    );
}
