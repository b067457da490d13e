// Moves the volumes of one holder. Until the one commit that rewrites its slot, the old copy counts.
import { quantityOf } from '../../../resources/index.js';
import type { mesos } from '../../../wire/index.js';
import type { Want } from '../../engine/core.js';
import type { World } from '../../engine/world.js';
import { awaitsFellowCopies, fellowFault, followedMove } from './move-groups.js';
import {
  PROTOCOL_OF_COPIES,
  isPastReturn,
  isUnderWay,
  moveKey,
  movesOf,
  type Move,
  type MovedVolume,
} from './move-records.js';
import type { Pass } from '../../services/pass.js';
import type { Release, Slot } from '../../services/records.js';
import { holdingOf, reserveWant, volumePath, type Needs } from './reservations.js';

/** What differs between the move of a shared volume and that of a stateful instance. */
export interface Mover {
  readonly needs: Needs;
  /** What notes call it. */
  subject(move: Move): string;
  /** Completes the want that chooses the new agent. */
  choose(want: Want): Want;
  /** Whether a task may have the old copy. */
  isUsed(move: Move): boolean;
  /** Takes a move that has its new reservation through `waiting` and `stopping` to `copying`. */
  stopUsers(move: Move): Move;
}

export interface Moves {
  /** The ordinals that have a move under way. A drain leaves their instances to it. */
  readonly moving: Set<number>;
  /** The ordinals that must not start. */
  readonly held: Set<number>;
  /** A slot was rewritten. Nothing else may write slots in this step. */
  switched: boolean;
}

/** Without a mover, the service or volume is being deleted. */
export function stepMoves(pass: Pass, mover: Mover | null): Moves {
  const moves: Moves = { moving: new Set(), held: new Set(), switched: false };
  const { world, records } = pass;
  let placing: Move | undefined;
  for (const before of movesOf(world, records)) {
    const key = moveKey(records, before.ordinal);
    if (!isUnderWay(before)) {
      if (mover === null) pass.write({ key, value: null });
      continue;
    }
    const slot = records.slots().find(({ reservation }) => reservation === before.from.reservation);
    const fault = slot === undefined ? 'the instance was replaced' : faultOf(pass, before, slot, mover);
    let move = before;
    if (slot === undefined || fault !== null) move = giveUp(pass, before, fault!);
    else if (mayBeStale(world, key, before)) move = { ...before, state: 'copying', message: '' };
    else if (before.state === 'copied' && awaitsFellowCopies(pass, before)) move = before;
    else if (before.state === 'copied') {
      move = switchOver(pass, before, slot);
      moves.switched = true;
    } else if (mover !== null && before.target !== undefined)
      move = advance(pass, mover, before, before.target);
    else if (mover !== null) {
      // One at a time, so that constraints count every other instance where it is and where it is going.
      if (placing === undefined) wantTarget(pass, mover, before, slot);
      move = { ...before, message: placing === undefined ? '' : `waits for instance ${placing.ordinal}` };
      placing ??= before;
    }
    if (JSON.stringify(move) !== JSON.stringify(before)) pass.write({ key, value: move });
    moves.moving.add(move.ordinal);
    if (move.state !== 'placing' && move.state !== 'waiting') moves.held.add(move.ordinal);
    if (isUnderWay(move) && mover !== null) pass.notes.push(`${mover.subject(move)} ${describe(move)}`);
  }
  return moves;
}

/** After the snapshot, the move may have been given up and the old copy used again. So the copier compares the two. */
function mayBeStale(world: World, key: string, { state, adoption }: Move): boolean {
  return state === 'copied' && adoption !== true && world.record(key)!.version < world.historyStart;
}

function describe({ adoption, state, message, target }: Move): string {
  const what = adoption === true ? 'is getting its volumes back' : 'is being moved';
  return `${what}${target === undefined ? '' : ` to ${target.host}`}: ${message || state}`;
}

function volumesOf({ world }: Pass, place: Release): MovedVolume[] {
  return holdingOf(world, place).volumes.map((one) => ({
    path: volumePath(one)!,
    size: quantityOf([one], 'disk') / 1000,
  }));
}

function pathsOf(volumes: readonly MovedVolume[]): string {
  return JSON.stringify(volumes.map(({ path }) => path).sort());
}

function faultOf(pass: Pass, move: Move, slot: Slot, mover: Mover | null): string | null {
  const { world } = pass;
  const to = move.to === undefined ? undefined : world.agent(move.to);
  if (to === null) return 'the new agent was removed';
  if (isPastReturn(move)) return null;
  if (move.abort !== undefined) return move.abort;
  if (mover === null) return 'the service was deleted';
  const ofFellow = fellowFault(pass, move);
  if (ofFellow !== null) return ofFellow;
  if (mover.needs.role !== slot.role)
    return `the volumes are in the role ${slot.role}, and the service is not`;
  if (to?.status === 'unreachable') return `the agent on ${to.hostname} is unreachable`;
  if (to !== undefined && to.mode !== 'active') return `the agent on ${to.hostname} is ${to.mode}`;
  if ((to?.protocol ?? PROTOCOL_OF_COPIES) < PROTOCOL_OF_COPIES)
    return `upgrade the agent on ${to?.hostname}, or name another`;
  if (move.adoption === true) return null;
  if (holdingOf(world, slot).all.length === 0) return `the instance has nothing left on ${slot.host}`;
  if (world.agent(slot.agentId)?.status === 'unreachable') return `the agent on ${slot.host} is unreachable`;
  if (move.volumes !== undefined && pathsOf(move.volumes) !== pathsOf(volumesOf(pass, slot)))
    return "the service's volumes were changed meanwhile";
  if (move.state === 'copied' && pathsOf(move.volumes!) !== pathsOf(volumesOf(pass, move.target!)))
    return 'a new volume was destroyed meanwhile';
  const isCopying = move.state === 'copying' || move.state === 'copied';
  return isCopying && mover.isUsed(move) ? 'a task used the volume during the copy' : null;
}

function release(pass: Pass, { reservation, role, agentId }: Slot, hold?: Release['hold']): void {
  const value: Release = { reservation, role, agentId, ...(hold && { hold }) };
  pass.write({ key: pass.records.keyOf('release', reservation), value });
}

function over(move: Move, state: 'done' | 'failed', message: string): Move {
  return { ...move, state, message, target: undefined, agentId: undefined, volumes: undefined };
}

function giveUp(pass: Pass, move: Move, why: string): Move {
  if (move.target !== undefined) release(pass, move.target, 'abandoned');
  return over(move, 'failed', why);
}

/** The slot, the release of the old copy and the move are committed together, and not if a cancellation came first. */
function switchOver(pass: Pass, move: Move, slot: Slot): Move {
  const { reservation, agentId, host, ip, ports } = move.target!;
  pass.write({
    key: pass.records.keyOf('slot', slot.ordinal),
    value: { ...slot, reservation, agentId, host, ip, ports },
  });
  if (move.adoption === true || move.xattrsVerified === true) {
    release(pass, slot);
    return over(move, 'done', move.message);
  }
  release(pass, slot, 'kept');
  const warning = `release 0.2.0 took part in the copy, which may lack extended attributes and ACLs, so the original stays on ${slot.host}; delete it with \`tepui volumes remove\``;
  return over(move, 'done', move.message === '' ? warning : `${move.message}; ${warning}`);
}

function advance(pass: Pass, mover: Mover, move: Move, target: Slot): Move {
  if (move.state === 'copying') return move;
  // Its leader was lost before the reservation was made.
  if (holdingOf(pass.world, target).all.length === 0)
    return { ...move, state: 'placing', target: undefined, agentId: undefined };
  return mover.stopUsers(move);
}

/** In a group, the first volume chooses the agent and the others wait for that. */
function wantTarget(pass: Pass, mover: Mover, move: Move, slot: Slot): void {
  const want = targetWant(pass, mover.needs, move, slot);
  const first = followedMove(pass, move);
  if (first === move) pass.wants.push(move.adoption === true ? want : mover.choose(want));
  else if (first?.target !== undefined)
    pass.wants.push({ ...want, request: { ...want.request, agentId: first.target.agentId } });
}

/** Reserves on another agent what is needed, with every volume that the slot has. */
function targetWant(pass: Pass, needs: Needs, move: Move, slot: Slot): Want {
  const { world, records } = pass;
  // A volume that lacks the space to grow where it is gets its full size.
  const volumes = (move.volumes ?? volumesOf(pass, slot)).map((one) => ({
    ...one,
    size: Math.max(one.size, needs.volumes.find(({ path }) => path === one.path)?.size ?? 0),
  }));
  const want = reserveWant(world, records, { ...needs, volumes }, slot.ordinal, null)!;
  pass.uncounted.add(records.keyOf('slot', slot.ordinal));
  return {
    ...want,
    request: { ...want.request, agentId: move.to, exceptAgentId: move.adoption ? undefined : slot.agentId },
    grant(grant) {
      const { writes, operations } = want.grant(grant);
      const target = writes[0]!.value as Slot;
      const { agentId } = target;
      const value: Move = { ...move, state: 'waiting', message: '', to: agentId, agentId, target, volumes };
      return {
        writes: [{ key: moveKey(records, slot.ordinal), value }],
        operations: operations.map((operation) => withOrphanIds(operation, volumes)),
      };
    },
  };
}

function withOrphanIds(operation: mesos.OfferOperation, moved: readonly MovedVolume[]): mesos.OfferOperation {
  if (operation.create === undefined) return operation;
  const volumes = operation.create.volumes?.map((volume) => {
    const { disk } = volume;
    const id = moved.find(({ path }) => path === disk?.volume?.container_path)?.orphan;
    return id === undefined
      ? volume
      : { ...volume, disk: { ...disk, persistence: { ...disk?.persistence, id } } };
  });
  return { ...operation, create: { volumes: volumes ?? [] } };
}
