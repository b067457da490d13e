// Lists the work, such as copying files, that volumes' records need from the leader's driver, and says how a failure changes a move.
import { takesTasks, type World } from '../../engine/world.js';
import { ServiceRecords, type ReleaseRecord } from '../../services/records.js';
import { isStaleMove, movesOf } from '../../compat/stored-volumes.js';
import { dueCalls, type DueCall } from './copies/calls.js';
import { setsUnder, type CopySet } from './copies/records.js';
import {
  hasReachedSwap,
  type Adoption,
  type FillingMove,
  type VolumeMove,
  type RestoreMove,
  type TransferMove,
} from './move-records.js';
import { holdingOf } from './reservations.js';
import { borrowersIn } from './users.js';

export type VolumeWork =
  | { readonly kind: 'transfer'; readonly move: TransferMove | Adoption }
  | { readonly kind: 'restore'; readonly move: RestoreMove }
  /**
   * `inspect` looks for files in the target of a move that was given up. `discard` releases a reservation on an agent that takes no
   * tasks, where the engine cannot do so.
   */
  | { readonly kind: 'inspect' | 'discard'; readonly release: ReleaseRecord }
  | { readonly kind: 'call'; readonly set: CopySet; readonly call: DueCall };

/** Returns the work that the leader must do for a service's or volume's records, each item under a stable key. */
export function dueWork(world: World, name: string): Map<string, VolumeWork> {
  const records = new ServiceRecords(world, name);
  const due = new Map<string, VolumeWork>();
  for (const move of movesOf(world, records).filter((one) => needsFiles(world, name, one)))
    if (move.kind === 'restore') due.set(`restore ${move.target!.reservation}`, { kind: 'restore', move });
    else due.set(move.target!.reservation, { kind: 'transfer', move });
  for (const release of records.releases()) {
    const { agentId, reservation, hold } = release;
    if (world.agent(agentId)?.status !== 'connected' || hold === 'kept') continue;
    if (hold === 'abandoned') due.set(reservation, { kind: 'inspect', release });
    else if (takesTasks(world.agent(agentId)) || holdingOf(world, release).all.length === 0) continue;
    else if ([...records.instances(), ...borrowersIn(world)].every((one) => one.reservation !== reservation))
      due.set(reservation, { kind: 'discard', release });
  }
  for (const set of setsUnder(world, records.key))
    for (const call of dueCalls(world, set))
      due.set(`${set.id} ${JSON.stringify(call)}`, { kind: 'call', set, call });
  return due;
}

export function needsFiles(world: World, name: string, move: VolumeMove): move is FillingMove {
  if ('set' in move || move.abort !== undefined) return false;
  if (move.kind !== 'restore') return move.state === 'copying';
  const hasTarget = ['staging', 'waiting', 'stopping', 'copying'].includes(move.state);
  return hasTarget && !isStaleMove(world, name, move);
}

/**
 * Returns the move after a failed attempt. A transfer is given up, and an adoption is retried. A restore is retried if the fault is
 * temporary, if it has `retries`, or once its swap has begun.
 */
export function afterFailure(move: FillingMove, failure: string, isPassing: boolean = false): VolumeMove {
  if (move.kind === 'adoption') return { ...move, message: failure };
  if (move.kind === 'restore' && (isPassing || move.restore.retries || hasReachedSwap(move)))
    return { ...move, restore: { ...move.restore, failure } };
  return { ...move, abort: failure };
}
