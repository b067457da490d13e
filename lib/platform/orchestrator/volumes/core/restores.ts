// Steps a restore: a move whose files come from backups. They are downloaded in `staging`, and swapped in during `copying`.
import type { api } from '../../../../protocol/wire/index.js';
import type { Want } from '../../engine/core.js';
import { isHeard, isLost, type World } from '../../engine/world.js';
import type { Pass } from '../../services/pass.js';
import type { Slot } from '../../services/records.js';
import {
  declarationOf,
  isStaleMove,
  lastMoveOf,
  releaseWrite,
  slotWrite,
  volumeOwner,
} from '../../compat/stored-volumes.js';
import { parseVolumeName } from '../volume.js';
import { awaitsGroupCopies, otherGroupHolders, otherGroupMoves } from './move-groups.js';
import { hasReachedSwap, isRestore, isUnderWay, type VolumeMove, type RestoreMove } from './move-records.js';
import { abandonMove, endedMove, sharedMover, switchedTo, wantTarget, type Mover } from './move-steps.js';
import { withCapacityFor } from './placing.js';
import { diskNeeds, holdingOf, type ReservationNeeds } from './reservations.js';
import { liveSpec } from './users.js';

const RESULT_KEPT_MS = 86_400_000;

/**
 * Advances a restore. `mover` is null if no spec asks for the volumes. `placing` is an
 * earlier move of the service that is still looking for an agent.
 */
export function stepRestore(
  pass: Pass,
  mover: Mover | null,
  move: RestoreMove,
  slot: Slot | undefined,
  placing: VolumeMove | undefined,
): VolumeMove {
  const fault = slot === undefined ? 'the volume was replaced or removed' : findFault(pass, mover, move);
  const own = mover ?? moverWithoutSpec(pass, move);
  const next = fault === null ? advance(pass, own, move, slot!, placing) : abandonMove(pass, move, fault);
  if (isUnderWay(next)) return next;
  return { ...next, kind: 'restore', restore: { ...move.restore, failure: undefined, endedMs: pass.nowMs } };
}

/**
 * Returns how to place and stop restored volumes that no spec asks for. Volumes recovered from an archive get an agent that could
 * run their original service, since a similar service is about to use them.
 */
function moverWithoutSpec(pass: Pass, { from, to, restore }: RestoreMove): Mover {
  const mover = sharedMover(pass, diskNeeds(from.role, [], restore.isShared));
  const base = restore.sources.find(({ backup }) => backup.replay !== undefined)?.backup;
  const original = base && liveSpec(pass.world, volumeOwner(parseVolumeName(base.name).name));
  if (original?.kind !== 'service' || original.role !== from.role || restore.isShared || to !== undefined)
    return mover;
  return {
    ...mover,
    choose: (want) =>
      withCapacityFor(pass.world, want, {
        volumes: [],
        users: [{ ...original, ...restore.demand, instances: 1 }],
      }),
  };
}

/**
 * Whether to keep the ended move of a volume without a spec, so that clients and the doctor
 * can read how its restore or failover ended.
 */
export function isResultKept(pass: Pass, move: VolumeMove): boolean {
  const isOfSet = 'set' in move && pass.records.slots().length > 0;
  const sinceMs = isRestore(move) ? move.restore.endedMs : isOfSet ? move.startedMs : undefined;
  if (sinceMs === undefined || pass.records.desired()?.deleted === true) return false;
  return !pass.hasAged(sinceMs, RESULT_KEPT_MS);
}

function findFault(pass: Pass, mover: Mover | null, move: RestoreMove): string | null {
  const { world, records } = pass;
  const { restore } = move;
  if (move.abort !== undefined) return move.abort;
  const agent = move.to === undefined ? undefined : world.agent(move.to);
  if (agent === null) return 'its agent was removed';
  // Give up a restore whose record predates a restore of the masters' state. It may have finished since, and repeating it would
  // replace newer files.
  if (isStaleMove(world, records.name, move) && !(restore.retries && move.state === 'placing'))
    return "the cluster's state was restored or recovered meanwhile; check which files the volumes have";
  const fellows = otherGroupMoves(pass, move);
  const [name, failed] = fellows.find(([, one]) => one === undefined || one.state === 'failed') ?? [];
  const all = [move, ...fellows.map(([, one]) => one)];
  const hasSwapped = all.some((one) => one?.state === 'copied' || one?.state === 'done');
  if (name !== undefined && !hasSwapped)
    return `the restore of ${name} ended: ${failed?.message ?? 'it was deleted'}`;
  // Once the swap has begun, do not give up: some volumes may have their new files, so the others must follow.
  if (hasReachedSwap(move)) return null;
  if (records.desired()?.deleted === true) return `${records.name} was deleted`;
  const isShared = declarationOf(world, records.name) !== null;
  if (mover !== null && (mover.needs.role !== move.from.role || isShared !== restore.isShared))
    return `the name ${records.name} now belongs to something else; choose another with \`tepui backups restore --as\``;
  // Give up on an unreachable agent only once users are stopped. Until then, waiting harms nobody.
  const hasStoppedUsers = all.some((one) => one?.state === 'stopping' || hasReachedSwap(one));
  if (agent?.status === 'unreachable' && hasStoppedUsers && !restore.retries)
    return `the agent on ${agent.hostname} is unreachable; repeat the restore to use another agent`;
  return null;
}

function advance(
  pass: Pass,
  mover: Mover,
  move: RestoreMove,
  slot: Slot,
  placing: VolumeMove | undefined,
): VolumeMove {
  const { world } = pass;
  const { state, target, restore } = move;
  if (target === undefined) {
    const hasReturned =
      isHeard(world.agent(slot.agentId)) && holdingOf(world, slot).volumes.length === move.volumes?.length;
    if (restore.isLate && hasReturned)
      return {
        ...move,
        state: 'staging',
        message: '',
        to: slot.agentId,
        target: slot,
        restore: { ...restore, inPlace: true, keepsOld: false },
      };
    if (placing !== undefined) return { ...move, message: `waits for instance ${placing.ordinal}` };
    wantPlace(pass, mover, move, slot);
    return { ...move, message: '' };
  }
  // If the target has no resources, the leader that recorded it was lost before reserving them, so place the restore again.
  if (!restore.inPlace && holdingOf(world, target).all.length === 0)
    return { ...move, state: 'placing', target: undefined, agentId: undefined };
  if (state === 'staging' || state === 'copying') return move;
  if (state === 'copied') return awaitsGroupCopies(pass, move) ? move : finish(pass, move, slot);
  const [behind] =
    otherGroupMoves(pass, move).find(([, one]) => one !== undefined && lacksFiles(world, one)) ?? [];
  if (state === 'waiting' && lacksFiles(world, move)) return { ...move, message: 'waits for its agent' };
  if (state === 'waiting' && behind !== undefined)
    return { ...move, message: `waits for the files of ${behind}` };
  // Do not wait for tasks on a lost host. They have only the old copy, and are killed when the host returns.
  if (state === 'stopping' && !restore.inPlace && isLost(world.agent(slot.agentId)))
    return { ...move, state: 'copying', message: '' };
  return mover.stopUsers(move);
}

/** Whether the restore's files may be missing from the target. A silent agent may have restarted and lost its downloads. */
function lacksFiles(world: World, { state, target }: VolumeMove): boolean {
  if (state === 'waiting') return !isHeard(world.agent(target!.agentId));
  return state === 'placing' || state === 'staging';
}

function wantPlace(pass: Pass, mover: Mover, move: RestoreMove, slot: Slot): void {
  // On the same agent, reserve only disk. The old reservation has the instance's ports, CPUs
  // and memory, which it gets again after the switch.
  const isSameAgent = move.to === slot.agentId;
  const needs: ReservationNeeds = {
    ...mover.needs,
    ...(isSameAgent && { demand: [], ports: [] }),
  };
  wantTarget(pass, { ...mover, needs, ...(isSameAgent && { choose: (want: Want) => want }) }, move, slot);
}

function finish(pass: Pass, move: RestoreMove, slot: Slot): VolumeMove {
  const { sources, inPlace, keepsOld = !isHeard(pass.world.agent(slot.agentId)) } = move.restore;
  const restored = sources.map(({ path }) => path);
  const used = [...new Set([...(inPlace ? (slot.used ?? []) : []), ...restored])];
  const volumes = [...new Set([...(slot.volumes ?? []), ...restored])];
  const value: Slot = {
    ...(inPlace ? slot : switchedTo(slot, move.target!)),
    volumes,
    ...(move.restore.isShared && volumes.length > 0 && { shared: slot.shared ?? { limitMb: undefined } }),
    used: used.length === 0 ? undefined : used,
  };
  pass.write(slotWrite(pass.records.name, value));
  if (!inPlace) pass.write(releaseWrite(pass.records.name, slot, keepsOld ? 'kept' : undefined));
  return endedMove(move, 'done', move.message);
}

/**
 * Whether this restore may swap in its files now. Its users must have stopped. So must those of the other volumes in its group,
 * unless one of those volumes has been swapped already.
 */
export function maySwap(world: World, name: string, move: RestoreMove): boolean {
  const fellows = otherGroupHolders(name, move)
    .map((holder) => lastMoveOf(world, holder))
    .map((one) => (one?.id === move.id ? one : undefined));
  const isReady =
    fellows.every(hasReachedSwap) ||
    fellows.some((one) => one?.state === 'copied' || (move.restore.isLate && one?.state === 'done'));
  return move.state === 'copying' && isReady;
}

export function afterDownloads(move: RestoreMove, replies: readonly api.TransferReply[]): RestoreMove {
  const isStaged = replies.every(({ done }) => done);
  const copiedBytes = replies.reduce((sum, { offset }) => sum + offset, 0);
  const totalBytes = replies.reduce((sum, one) => sum + (one.total_bytes ?? 0), 0);
  const failure = isStaged || copiedBytes > 0 ? undefined : move.restore.failure;
  const next = { ...move, copiedBytes, restore: { ...move.restore, totalBytes, failure } };
  if (move.state !== 'staging' && move.state !== 'waiting') return next;
  return isStaged ? { ...next, state: 'waiting' } : { ...next, state: 'staging', message: '' };
}
