// A change of a set gives its members a move each. The members' own steps take those as far as `copying`, which means that
// their users have stopped. The set's step does the rest.
import type { Want, Write } from '../../engine/core.js';
import { ownerOfKey } from '../../engine/records.js';
import type { World } from '../../engine/world.js';
import type { Pass } from '../../services/pass.js';
import { ServiceRecords, type Slot } from '../../services/records.js';
import { followedMove } from '../../volumes/core/move-groups.js';
import { isUnderWay, moveKey, type Move } from '../../volumes/core/move-records.js';
import { closeShared, over, type Mover } from '../../volumes/core/move-steps.js';
import { holdingOf, reserveWant } from '../../volumes/core/reservations.js';
import { lastMoveOf, sharedVolume } from '../../volumes/stored.js';
import type { Holder } from '../../volumes/volume.js';
import { claimedMembers, setKey, type CopySet, type SetMember } from './records.js';

export function moveWrite(world: World, { name, ordinal }: Holder, value: Move | null): Write {
  return { key: moveKey(new ServiceRecords(world, name), ordinal), value };
}

export function slotWrite(world: World, { name, ordinal }: Holder, value: Slot): Write {
  return { key: new ServiceRecords(world, name).keyOf('slot', ordinal), value };
}

export function isMoving(world: World, holder: Holder): boolean {
  const move = lastMoveOf(world, holder);
  return move !== undefined && isUnderWay(move);
}

/** The moves for the set's change. */
export function beginMoves(
  world: World,
  set: CopySet,
  members: readonly SetMember[],
  details: (member: SetMember) => Pick<Move, 'state' | 'startedMs' | 'to' | 'target' | 'previous'>,
): Write[] {
  const { id, kind } = set.change!;
  const group = members.flatMap(({ name }) => sharedVolume(world, name)?.name ?? []);
  const groupInstances = members.flatMap(({ name, ordinal }) =>
    group.includes(name) ? [] : { name, ordinal },
  );
  return members.map((member) =>
    moveWrite(world, member, {
      id,
      ordinal: member.ordinal,
      message: '',
      from: { reservation: member.reservation, role: set.role, agentId: set.primary },
      copies: { set: setKey(set), kind },
      ...(group.length > 0 && { group, groupInstances }),
      ...details(member),
    }),
  );
}

export function movesIn(world: World, set: CopySet): { member: SetMember; move: Move }[] {
  return claimedMembers(set).flatMap((member) => {
    const move = lastMoveOf(world, member);
    return move !== undefined && move.id === set.change?.id && isUnderWay(move) ? { member, move } : [];
  });
}

export function haveUsersStopped(world: World, set: CopySet): boolean {
  return movesIn(world, set).every(({ move }) => move.state === 'copying');
}

/** Without a mover, no spec asks for the volumes. */
export function stepMemberMove(pass: Pass, mover: Mover | null, move: Move): Move {
  const key = move.copies!.set;
  pass.watches.push(ownerOfKey(key));
  const set = pass.world.record<CopySet>(key)?.value;
  if (set?.change?.id !== move.id) return over(move, 'failed', 'a failover took its place');
  if (move.state === 'copying' || move.state === 'copied' || move.target === undefined) return move;
  if (move.state === 'placing') return makeRoom(pass, mover, move, move.target);
  if (mover !== null) return mover.stopUsers(move);
  const isUsed = pass.members.some(({ instance }) => instance.reservation === move.from.reservation);
  return isUsed ? move : closeShared(pass, move);
}

/** A copy reserves only disk. So that no user stops in vain, a planned move first asks for the rest. */
function makeRoom(pass: Pass, mover: Mover | null, move: Move, target: Slot): Move {
  const { world, records } = pass;
  const first = followedMove(pass, move);
  if (first !== move && first?.state === 'placing') return move;
  const placed: Move = { ...move, state: 'waiting', message: '' };
  if (mover === null) return placed;
  const write = (slot: Slot): Write[] => [
    { key: moveKey(records, move.ordinal), value: { ...placed, target: slot } },
  ];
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
  else if (first === move) pass.wants.push(roomCheck(world, mover, target, write(target)));
  else return placed;
  return move;
}

/** It is granted if the users of a shared volume fit on the agent, and takes nothing. */
function roomCheck(world: World, mover: Mover, target: Slot, writes: readonly Write[]): Want {
  const want = mover.choose({
    request: { role: target.role, agentId: target.agentId, cpus: 0, memMb: 0 },
    reserved: holdingOf(world, target).all,
    grant: () => ({ writes, operations: [] }),
  });
  return { ...want, request: { ...want.request, scalars: { ...want.request.scalars, disk: 0 } } };
}
