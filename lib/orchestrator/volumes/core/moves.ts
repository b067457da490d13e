// Moves a stateful instance with its volumes. Until the one commit that rewrites its slot, the old copy is the instance's.
import { quantityOf } from '../../../resources/index.js';
import type { mesos } from '../../../wire/index.js';
import type { Want } from '../../engine/core.js';
import type { World } from '../../engine/world.js';
import { advanceShared, awaitsFellowCopies, fellowFault, sharedTargetWants } from './move-groups.js';
import { spaceOnly } from './placing.js';
import { borrowersOf } from './users.js';
import {
  PROTOCOL_OF_COPIES,
  isPastReturn,
  isUnderWay,
  moveKey,
  movesOf,
  type Move,
  type MovedVolume,
} from './move-records.js';
import { isActive, type Member, type Pass } from '../../services/pass.js';
import type { Release, Slot } from '../../services/records.js';
import { holdingOf, reserveWant, volumePath } from './reservations.js';
import type { Rollout } from '../../services/rollout.js';

export interface Moves {
  /** The ordinals that have a move under way. A drain leaves their instances to it. */
  readonly moving: Set<number>;
  /** The ordinals that must not start. */
  readonly held: Set<number>;
  /** A slot was rewritten. Nothing else may write slots in this step. */
  switched: boolean;
}

/** Without a rollout, the service is being deleted. */
export function stepMoves(pass: Pass, rollout: Rollout | null): Moves {
  const moves: Moves = { moving: new Set(), held: new Set(), switched: false };
  const { world, records } = pass;
  let placing: Move | undefined;
  for (const before of movesOf(world, records)) {
    const key = moveKey(records, before.ordinal);
    if (!isUnderWay(before)) {
      if (rollout === null) pass.write({ key, value: null });
      continue;
    }
    const slot = records.slots().find(({ reservation }) => reservation === before.from.reservation);
    const fault = slot === undefined ? 'the instance was replaced' : faultOf(pass, before, slot, rollout);
    let move = before;
    if (slot === undefined || fault !== null) move = giveUp(pass, before, fault!);
    else if (mayBeStale(world, key, before)) move = { ...before, state: 'copying', message: '' };
    else if (before.state === 'copied' && awaitsFellowCopies(pass, before)) move = before;
    else if (before.state === 'copied') {
      move = switchOver(pass, before, slot);
      moves.switched = true;
    } else if (rollout !== null && before.target !== undefined)
      move = advance(rollout, before, before.target);
    else if (rollout !== null) {
      // One at a time, so that constraints count every other instance where it is and where it is going.
      const wants = placing === undefined ? [targetWant(rollout, before, slot)] : [];
      pass.wants.push(
        ...(rollout.spec.shared ? wants.flatMap((want) => sharedTargetWants(pass, before, want)) : wants),
      );
      move = { ...before, message: placing === undefined ? '' : `waits for instance ${placing.ordinal}` };
      placing ??= before;
    }
    if (JSON.stringify(move) !== JSON.stringify(before)) pass.write({ key, value: move });
    moves.moving.add(move.ordinal);
    if (move.state !== 'placing' && move.state !== 'waiting') moves.held.add(move.ordinal);
    if (isUnderWay(move)) pass.notes.push(`instance ${move.ordinal} ${describe(move)}`);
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

function memberOf(pass: Pass, { ordinal }: Move): Member | undefined {
  return pass.members.find(({ instance }) => instance.ordinal === ordinal);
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

function faultOf(pass: Pass, move: Move, slot: Slot, rollout: Rollout | null): string | null {
  const { world } = pass;
  const to = move.to === undefined ? undefined : world.agent(move.to);
  if (to === null) return 'the new agent was removed';
  if (isPastReturn(move)) return null;
  if (move.abort !== undefined) return move.abort;
  if (rollout === null) return 'the service was deleted';
  const ofFellow = fellowFault(pass, move);
  if (ofFellow !== null) return ofFellow;
  if (rollout.spec.role !== slot.role)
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
  if (isCopying && rollout.spec.shared && borrowersOf(world, slot.reservation).length > 0)
    return 'a task used the volume during the copy';
  return isCopying && memberOf(pass, move) !== undefined ? 'the instance ran during the copy' : null;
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

function advance(rollout: Rollout, move: Move, target: Slot): Move {
  const { pass } = rollout;
  if (move.state === 'copying') return move;
  // Its leader was lost before the reservation was made.
  if (holdingOf(pass.world, target).all.length === 0)
    return { ...move, state: 'placing', target: undefined, agentId: undefined };
  if (rollout.spec.shared) return advanceShared(pass, move, target);
  const member = memberOf(pass, move);
  if (member === undefined) return { ...move, state: 'copying', message: '' };
  const isAway = [move.from, target].some(({ agentId }) => pass.world.agent(agentId)?.status !== 'connected');
  if (isActive(member) && isAway)
    return { ...move, state: 'waiting', message: 'waits for both agents to be connected' };
  if (isActive(member) && !mayStop(rollout, member))
    return { ...move, state: 'waiting', message: 'waits for the disruption budget (maxUnavailable)' };
  rollout.stop(member);
  return { ...move, state: 'stopping', message: '' };
}

function mayStop(rollout: Rollout, member: Member): boolean {
  const { pass, count, spec } = rollout;
  const others = pass.members.filter((one) => one !== member && rollout.isAvailable(one));
  return !member.passing || others.length >= count - spec.maxUnavailable;
}

/** Reserves on another agent what the spec needs, with every volume that the instance has. */
function targetWant({ pass, spec }: Rollout, move: Move, slot: Slot): Want {
  const { world, records } = pass;
  // A volume that lacks the space to grow where it is gets its full size.
  const volumes = (move.volumes ?? volumesOf(pass, slot)).map((one) => ({
    ...one,
    size: Math.max(one.size, spec.volumes.find(({ path }) => path === one.path)?.size ?? 0),
  }));
  const want = reserveWant(
    world,
    records,
    {
      ...(spec.shared ? spaceOnly(spec) : spec),
      volumes: volumes.map((one) => ({ ...one, unlimited: false })),
    },
    slot.ordinal,
    null,
  )!;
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
