// A restore is a move whose files come from backups. They are downloaded in `staging`, while the users run, and swapped in
// during `copying`.
import { SHARED_VOLUME_SUFFIX } from '../../../wire/index.js';
import { PROTOCOL_OF_BACKUPS } from '../../backups/records.js';
import { isHeard, isLost, type World } from '../../engine/world.js';
import type { Pass } from '../../services/pass.js';
import type { Slot } from '../../services/records.js';
import { declarationOf } from '../stored.js';
import { awaitsFellowCopies, fellowsOf } from './move-groups.js';
import { hasReachedSwap, isUnderWay, moveKey, type Move, type RestoreMove } from './move-records.js';
import { closeShared, giveUp, over, release, wantTarget, type Mover } from './move-steps.js';
import { withRoomFor } from './placing.js';
import { holdingOf, type Needs } from './reservations.js';
import { borrowersOf, companionsOf } from './users.js';

const RESULT_KEPT_MS = 86_400_000;

/** Without a mover, no spec asks for the volumes. `placing`: an earlier move of the service that is looking for an agent. */
export function stepRestore(
  pass: Pass,
  mover: Mover | null,
  move: RestoreMove,
  slot: Slot | undefined,
  placing: Move | undefined,
): Move {
  const fault = slot === undefined ? 'the volume was replaced or removed' : findFault(pass, mover, move);
  const next =
    fault === null
      ? advance(pass, mover ?? keptMover(pass, move), move, slot!, placing)
      : giveUp(pass, move, fault);
  return isUnderWay(next)
    ? next
    : { ...next, restore: { ...move.restore, failure: undefined, endedMs: pass.nowMs } };
}

/** Clients and the doctor must be able to read how the restore or failover of a volume without a spec has ended. */
export function isResultKept(pass: Pass, { restore, copies, startedMs }: Move): boolean {
  const sinceMs = copies !== undefined && pass.records.slots().length > 0 ? startedMs : restore?.endedMs;
  if (sinceMs === undefined || pass.records.desired()?.deleted === true) return false;
  return !pass.hasAged(sinceMs, RESULT_KEPT_MS);
}

function findFault(pass: Pass, mover: Mover | null, move: RestoreMove): string | null {
  const { world, records } = pass;
  const { restore } = move;
  if (move.abort !== undefined) return move.abort;
  const agent = move.to === undefined ? undefined : world.agent(move.to);
  if (agent === null) return 'its agent was removed';
  // It may have ended since that snapshot, and would then replace newer files.
  const isStale = world.record(moveKey(records, move.ordinal))!.version < world.historyStart;
  if (isStale && !(restore.retries && move.state === 'placing'))
    return "the cluster's state was restored or recovered meanwhile; check which files the volumes have";
  const fellows = fellowsOf(pass, move);
  const [name, failed] = fellows.find(([, one]) => one === undefined || one.state === 'failed') ?? [];
  const all = [move, ...fellows.map(([, one]) => one)];
  const hasSwapped = all.some((one) => one?.state === 'copied' || one?.state === 'done');
  if (name !== undefined && !hasSwapped)
    return `the restore of ${name} ended: ${failed?.message ?? 'it was deleted'}`;
  // Some volumes may have their new files, so the others must follow.
  if (hasReachedSwap(move)) return null;
  if (records.desired()?.deleted === true) return `${records.name} was deleted`;
  const isShared = declarationOf(world, records.name) !== null;
  if (mover !== null && (mover.needs.role !== move.from.role || isShared !== restore.isShared))
    return `the name ${records.name} now belongs to something else; choose another with --as`;
  // Until users are stopped, waiting for the agent harms nobody.
  const hasStoppedUsers = all.some((one) => one?.state === 'stopping' || hasReachedSwap(one));
  if (agent?.status === 'unreachable' && hasStoppedUsers && !restore.retries)
    return `the agent on ${agent.hostname} is unreachable; repeat the restore to use another agent`;
  return null;
}

function advance(pass: Pass, mover: Mover, move: RestoreMove, slot: Slot, placing: Move | undefined): Move {
  const { world } = pass;
  const { state, target, restore } = move;
  if (target === undefined) {
    if (placing !== undefined) return { ...move, message: `waits for instance ${placing.ordinal}` };
    wantPlace(pass, mover, move, slot);
    return { ...move, message: '' };
  }
  // Its leader was lost before the reservation was made.
  if (!restore.inPlace && holdingOf(world, target).all.length === 0)
    return { ...move, state: 'placing', target: undefined, agentId: undefined };
  if (state === 'staging' || state === 'copying') return move;
  if (state === 'copied') return awaitsFellowCopies(pass, move) ? move : finish(pass, move, slot);
  const [behind] = fellowsOf(pass, move).find(([, one]) => one !== undefined && lacksFiles(world, one)) ?? [];
  if (state === 'waiting' && lacksFiles(world, move)) return { ...move, message: 'waits for its agent' };
  if (state === 'waiting' && behind !== undefined)
    return { ...move, message: `waits for the files of ${behind}` };
  // Tasks on a lost host have only the old copy. They are killed when it returns.
  if (state === 'stopping' && !restore.inPlace && isLost(world.agent(slot.agentId)))
    return { ...move, state: 'copying', message: '' };
  return mover.stopUsers(move);
}

/** An agent that restarts loses its downloads. */
function lacksFiles(world: World, { state, target }: Move): boolean {
  if (state === 'waiting') return !isHeard(world.agent(target!.agentId));
  return state === 'placing' || state === 'staging';
}

function wantPlace(pass: Pass, mover: Mover, move: Move, slot: Slot): void {
  // There the instance's old reservation has its ports, CPUs and memory, which it gets again after the switch.
  const isSameAgent = move.to === slot.agentId;
  const needs: Needs = {
    ...mover.needs,
    ...(isSameAgent && { demand: [], ports: [] }),
    request: (ports) => ({
      ...mover.needs.request(ports),
      needs: { protocol: PROTOCOL_OF_BACKUPS, key: 'backup' },
    }),
  };
  wantTarget(
    pass,
    { ...mover, needs, choose: (want) => (isSameAgent ? want : mover.choose(want)) },
    move,
    slot,
  );
}

function finish(pass: Pass, move: RestoreMove, slot: Slot): Move {
  const { sources, inPlace } = move.restore;
  const { reservation, agentId, host, ip, ports } = inPlace ? slot : move.target!;
  const restored = sources.map(({ path }) => path);
  const used = [...new Set([...(inPlace ? (slot.used ?? []) : []), ...restored])];
  const volumes = [...new Set([...(slot.volumes ?? []), ...restored])];
  const value: Slot = {
    ...slot,
    reservation,
    agentId,
    host,
    ip,
    ports,
    volumes,
    ...(move.restore.isShared && volumes.length > 0 && { shared: slot.shared ?? { limitMb: undefined } }),
    used: used.length === 0 ? undefined : used,
  };
  pass.write({ key: pass.records.keyOf('slot', slot.ordinal), value });
  if (!inPlace) release(pass, slot);
  return over(move, 'done', move.message);
}

/** For volumes that no spec asks for. A shared one may have users all the same. */
function keptMover(pass: Pass, { from, restore }: RestoreMove): Mover {
  const { world, records } = pass;
  const { role, reservation } = from;
  return {
    needs: {
      role,
      demand: [],
      ports: [],
      volumes: [],
      ...(restore.isShared && { idSuffix: SHARED_VOLUME_SUFFIX }),
      request: () => ({ role, cpus: 0, memMb: 0 }),
    },
    subject: () => records.name,
    choose: (want) => withRoomFor(world, want, companionsOf(world, records.name, role)),
    isUsed: () => borrowersOf(world, reservation).length > 0,
    stopUsers: (move) => closeShared(pass, move),
  };
}
