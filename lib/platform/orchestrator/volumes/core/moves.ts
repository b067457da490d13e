// Moves the volumes of a stateful instance or a shared volume. The old files stay valid until one commit points `#slot` to the new.
import type { Pass } from '../../services/pass.js';
import type { Slot } from '../../services/records.js';
import {
  isStaleMove,
  moveKey,
  moveWrite,
  movesOf,
  releaseWrite,
  slotWrite,
} from '../../compat/stored-volumes.js';
import { stepMemberMove } from './copies/member-moves.js';
import { awaitsGroupCopies, groupFault } from './move-groups.js';
import {
  isIrreversible,
  isRestore,
  isUnderWay,
  type Adoption,
  type VolumeMove,
  type MovedVolume,
  type TransferMove,
} from './move-records.js';
import { abandonMove, endedMove, switchedTo, movedVolumesOf, wantTarget, type Mover } from './move-steps.js';
import { holdingOf } from './reservations.js';
import { isResultKept, stepRestore } from './restores.js';

export interface Moves {
  /** The ordinals that have a move under way. A drain leaves the stop of their instances to the move. */
  readonly moving: Set<number>;
  /** The ordinals whose instances must not start, because their move has reached `stopping` or has just ended. */
  readonly held: Set<number>;
  /** Whether a move has finished, and so rewritten a `#slot` record. Nothing else may then write those records in this step. */
  switched: boolean;
}

/** Advances all moves of one service or shared volume. `mover` is null if no spec asks for the volumes any more. */
export function stepMoves(pass: Pass, mover: Mover | null): Moves {
  const moves: Moves = { moving: new Set(), held: new Set(), switched: false };
  const { world, records } = pass;
  let placing: VolumeMove | undefined;
  for (const before of movesOf(world, records)) {
    const key = moveKey({ name: records.name, ordinal: before.ordinal });
    if (!isUnderWay(before)) {
      if (mover === null && !isResultKept(pass, before)) pass.write({ key, value: null });
      continue;
    }
    const slot = records.slots().find(({ reservation }) => reservation === before.from.reservation);
    const move = stepMove(pass, mover, before, slot, placing);
    // Place one move at a time, so that constraints count every other instance both where it is and where it is going.
    if (before.kind !== 'switch' && before.state === 'placing' && move.state === 'placing')
      placing ??= before;
    if (move.state === 'done') moves.switched = true;
    if (JSON.stringify(move) !== JSON.stringify(before)) pass.write(moveWrite(records.name, move));
    moves.moving.add(move.ordinal);
    if (!['placing', 'staging', 'waiting'].includes(move.state)) moves.held.add(move.ordinal);
    if (isUnderWay(move) && mover !== null) pass.notes.push(`${mover.subject(move)} ${describe(move)}`);
  }
  return moves;
}

/** Advances one move. `placing` is an earlier move of the same service that is still looking for an agent. */
function stepMove(
  pass: Pass,
  mover: Mover | null,
  move: VolumeMove,
  slot: Slot | undefined,
  placing: VolumeMove | undefined,
): VolumeMove {
  if (move.kind === 'restore') return stepRestore(pass, mover, move, slot, placing);
  if (move.kind === 'conversion' || move.kind === 'switch') return stepMemberMove(pass, mover, move);
  if (slot === undefined) return abandonMove(pass, move, 'the instance was replaced');
  const fault = faultOf(pass, move, slot, mover);
  if (fault !== null) return abandonMove(pass, move, fault);
  // If the masters' state was restored, the old copy may have been used since this record was written. So go back to `copying`,
  // which compares both copies again.
  if (move.kind === 'transfer' && move.state === 'copied' && isStaleMove(pass.world, pass.records.name, move))
    return { ...move, state: 'copying', message: '' };
  if (move.state === 'copied') return awaitsGroupCopies(pass, move) ? move : switchOver(pass, move, slot);
  if (mover === null) return move;
  if (move.target !== undefined) return advance(pass, mover, move, move.target);
  if (placing !== undefined) return { ...move, message: `waits for instance ${placing.ordinal}` };
  wantTarget(pass, mover, move, slot);
  return { ...move, message: '' };
}

function describe(move: VolumeMove): string {
  const { kind, state, message, target } = move;
  if (kind === 'conversion') return `is being prepared for its number of copies: ${message || state}`;
  if (isRestore(move))
    return `is being restored from a backup: ${move.restore.failure ?? (message || state)}`;
  const what = kind === 'adoption' ? 'is getting its volumes back' : 'is being moved';
  return `${what}${target === undefined ? '' : ` to ${target.host}`}: ${message || state}`;
}

function pathsOf(volumes: readonly MovedVolume[]): string {
  return JSON.stringify(volumes.map(({ path }) => path).sort());
}

function faultOf(pass: Pass, move: TransferMove | Adoption, slot: Slot, mover: Mover | null): string | null {
  const { world } = pass;
  const to = move.to === undefined ? undefined : world.agent(move.to);
  if (to === null) return 'the new agent was removed';
  if (isIrreversible(move)) return null;
  if (move.abort !== undefined) return move.abort;
  if (mover === null) return 'the service was deleted';
  const ofFellow = groupFault(pass, move);
  if (ofFellow !== null) return ofFellow;
  if (mover.needs.role !== slot.role)
    return `the volumes are in the role ${slot.role}, and the service is not`;
  if (to?.status === 'unreachable') return `the agent on ${to.hostname} is unreachable`;
  if (to !== undefined && to.mode !== 'active') return `the agent on ${to.hostname} is ${to.mode}`;
  if (move.kind === 'adoption') return null;
  if (holdingOf(world, slot).all.length === 0) return `the instance has nothing left on ${slot.host}`;
  if (world.agent(slot.agentId)?.status === 'unreachable') return `the agent on ${slot.host} is unreachable`;
  if (move.volumes !== undefined && pathsOf(move.volumes) !== pathsOf(movedVolumesOf(pass, slot)))
    return "the service's volumes were changed meanwhile";
  if (move.state === 'copied' && pathsOf(move.volumes!) !== pathsOf(movedVolumesOf(pass, move.target!)))
    return 'a new volume was destroyed meanwhile';
  const isCopying = move.state === 'copying' || move.state === 'copied';
  return isCopying && mover.isUsed(move) ? 'a task used the volume during the copy' : null;
}

/**
 * Finishes a move: points `#slot` to the new volumes, and releases the old ones. If extended attributes were not verified, the old
 * volumes are kept, and the move's message says so.
 */
function switchOver(pass: Pass, move: TransferMove | Adoption, slot: Slot): VolumeMove {
  const { name } = pass.records;
  const hold = move.kind === 'adoption' || move.xattrsVerified === true ? undefined : 'kept';
  pass.write(slotWrite(name, switchedTo(slot, move.target!)), releaseWrite(name, slot, hold));
  if (hold === undefined) return endedMove(move, 'done', move.message);
  const warning = `release 0.2.0 took part in the copy, which may lack extended attributes and ACLs, so the original stays on ${slot.host}; delete it with \`tepui volumes remove\``;
  return endedMove(move, 'done', move.message === '' ? warning : `${move.message}; ${warning}`);
}

function advance(pass: Pass, mover: Mover, move: TransferMove | Adoption, target: Slot): VolumeMove {
  if (move.state === 'copying') return move;
  // If the target has no resources, the leader that recorded it was lost before reserving them, so place the move again.
  if (holdingOf(pass.world, target).all.length === 0)
    return { ...move, state: 'placing', target: undefined, agentId: undefined };
  return mover.stopUsers(move);
}
