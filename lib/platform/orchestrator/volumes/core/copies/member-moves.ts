// Tracks each member's part in a change of a copy set. A member (a stateful instance or a shared volume) gets a move record, and
// its own step advances that until its tasks have stopped (`copying`). The set's step does the rest.
import type { Want, Write } from '../../../engine/core.js';
import { ownerOfKey } from '../../../engine/records.js';
import type { World } from '../../../engine/world.js';
import type { Pass } from '../../../services/pass.js';
import type { Slot } from '../../../services/records.js';
import { lastMoveOf, moveWrite, sharedVolume } from '../../../compat/stored-volumes.js';
import type { HolderRef } from '../../volume.js';
import { leadingMove } from '../move-groups.js';
import {
  isUnderWay,
  type ConversionMove,
  type VolumeMove,
  type VolumeOperation,
  type SwitchMove,
} from '../move-records.js';
import { stopSharedUsers, endedMove, type Mover } from '../move-steps.js';
import { holdingOf, reserveWant, operationsWant } from '../reservations.js';
import { claimedMembers, setKey, setWrite, switchOf, type CopySet, type SetMember } from './records.js';

export function isMoving(world: World, holder: HolderRef): boolean {
  return isUnderWay(lastMoveOf(world, holder));
}

/** Returns the writes that store a copy set with its new `change`, and give each of `members` a move record for that change. */
export function beginChange(
  world: World,
  set: CopySet,
  members: readonly SetMember[],
  details: (member: SetMember) => Pick<VolumeOperation, 'state' | 'startedMs' | 'to' | 'target'>,
): Write[] {
  const { id, kind } = set.change!;
  const group = members.flatMap(({ name }) => sharedVolume(world, name)?.name ?? []);
  const groupInstances = members.flatMap(({ name, ordinal }) =>
    group.includes(name) ? [] : { name, ordinal },
  );
  const moves = members.map((member) =>
    moveWrite(member.name, {
      id,
      ordinal: member.ordinal,
      message: '',
      from: { reservation: member.reservation, role: set.role, agentId: set.primary },
      set: setKey(set),
      ...(kind === 'conversion'
        ? { kind, previous: lastMoveOf(world, member) }
        : { kind: 'switch', cause: kind }),
      ...(group.length > 0 && { group, groupInstances }),
      ...details(member),
    }),
  );
  return [setWrite(set), ...moves];
}

export function movesIn(world: World, set: CopySet): { member: SetMember; move: VolumeMove }[] {
  return claimedMembers(set).flatMap((member) => {
    const move = lastMoveOf(world, member);
    return move !== undefined && move.id === set.change?.id && isUnderWay(move) ? { member, move } : [];
  });
}

export function haveUsersStopped(world: World, set: CopySet): boolean {
  return movesIn(world, set).every(({ move }) => move.state === 'copying');
}

/** Advances a member's move in a copy set's change until its tasks have stopped. `mover` is null if the volumes have no spec. */
export function stepMemberMove(
  pass: Pass,
  mover: Mover | null,
  move: ConversionMove | SwitchMove,
): VolumeMove {
  pass.watches.push(ownerOfKey(move.set));
  const set = pass.world.record<CopySet>(move.set)?.value;
  if (set?.change?.id !== move.id) return endedMove(move, 'failed', 'a failover took its place');
  if (move.state === 'copying' || move.state === 'copied' || move.target === undefined) return move;
  // Skip the check of capacity for a move that follows a failover: the users are down already, and other replicas may have to leave
  // the target first.
  if (move.state === 'placing' && switchOf(set)?.seeksRoom) return { ...move, state: 'waiting', message: '' };
  if (move.state === 'placing') return makeSpace(pass, mover, move, move.target);
  if (mover !== null) return mover.stopUsers(move);
  const isUsed = pass.members.some(({ instance }) => instance.reservation === move.from.reservation);
  return isUsed ? move : stopSharedUsers(pass, move);
}

/** Reserves or checks the users' CPUs and memory on the target before they stop, so that none stops in vain. */
function makeSpace(pass: Pass, mover: Mover | null, move: VolumeMove, target: Slot): VolumeMove {
  const { world, records } = pass;
  const first = leadingMove(pass, move);
  if (first !== move && first?.state === 'placing') return move;
  const placed: VolumeMove = { ...move, state: 'waiting', message: '' };
  if (mover === null) return placed;
  const write = (slot: Slot): Write[] => [moveWrite(records.name, { ...placed, target: slot })];
  const want = reserveWant(world, records, { ...mover.needs, volumes: [] }, move.ordinal, target);
  pass.uncounted.add(records.keyOf('slot', move.ordinal));
  if (want !== null)
    pass.wants.push({
      ...want,
      request: { ...want.request, constraints: mover.needs.request([]).constraints ?? [] },
      grant(grant) {
        const { writes, operations } = want.grant(grant);
        return { writes: write(writes[0]!.value as Slot), operations };
      },
    });
  else if (first === move) pass.wants.push(capacityCheck(world, mover, move, target, write(target)));
  else return placed;
  return move;
}

/** Returns a request that reserves nothing, and succeeds only if a shared volume's services and jobs fit on the target's agent. */
function capacityCheck(
  world: World,
  mover: Mover,
  move: VolumeMove,
  target: Slot,
  writes: readonly Write[],
): Want {
  const held = operationsWant(target, holdingOf(world, target).all, []);
  const want = mover.choose({ ...held, grant: () => ({ writes, operations: [] }) }, move);
  return { ...want, request: { ...want.request, scalars: { ...want.request.scalars, disk: 0 } } };
}
