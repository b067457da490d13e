// What the move of a shared volume does in place of stopping an instance. Companions move together, or not at all.
import type { Want } from '../../engine/core.js';
import { ownerOf, splitOwner } from '../../engine/records.js';
import type { Move } from './move-records.js';
import type { Pass } from '../../services/pass.js';
import type { Slot } from '../../services/records.js';
import { lastMove } from './lookup.js';
import { withRoomFor } from './placing.js';
import { borrowersOf, companionsOf, nameSome } from './users.js';

/** The moves of the rest of its group. One that is undefined was given up and forgotten. */
function fellowsOf(pass: Pass, { group = [], id }: Move): [name: string, move: Move | undefined][] {
  const others = group.filter((name) => name !== pass.records.name);
  pass.watches.push(...others.map((name) => ownerOf('service', name)));
  return others.map((name) => {
    const move = lastMove(pass.world, name);
    return [name, move?.id === id ? move : undefined];
  });
}

export function fellowFault(pass: Pass, move: Move): string | null {
  const fellows = fellowsOf(pass, move);
  if (fellows.some(([, one]) => one?.state === 'done')) return null;
  const [name, failed] = fellows.find(([, one]) => one === undefined || one.state === 'failed') ?? [];
  return name === undefined ? null : `the move of ${name} ended: ${failed?.message ?? 'it was deleted'}`;
}

export function awaitsFellowCopies(pass: Pass, move: Move): boolean {
  return fellowsOf(pass, move).some(
    ([, one]) => one !== undefined && !['copied', 'done', 'failed'].includes(one.state),
  );
}

/** None while it waits for the first of its group to choose the agent. */
export function sharedTargetWants(pass: Pass, move: Move, want: Want): Want[] {
  const { world, records } = pass;
  const [first = records.name] = move.group ?? [];
  if (move.adoption === true) return [want];
  if (first === records.name) return [withRoomFor(world, want, companionsOf(world, first, move.from.role))];
  const agentId = fellowsOf(pass, move)[0]?.[1]?.target?.agentId;
  return agentId === undefined ? [] : [{ ...want, request: { ...want.request, agentId } }];
}

/** The users see `stopping` for a whole step before the copy begins, so none that was just being launched is missed. */
export function advanceShared(pass: Pass, move: Move, target: Slot): Move {
  const { world } = pass;
  if (move.state === 'waiting') {
    const ends = move.adoption === true ? [target] : [move.from, target];
    if (ends.some(({ agentId }) => world.agent(agentId)?.status !== 'connected'))
      return { ...move, message: 'waits for both agents to be connected' };
    const [unplaced] = fellowsOf(pass, move).find(([, one]) => one?.state === 'placing') ?? [];
    return unplaced === undefined
      ? { ...move, state: 'stopping', message: '' }
      : { ...move, message: `waits for space for ${unplaced}` };
  }
  const owners = borrowersOf(world, move.from.reservation).map(({ owner }) => owner);
  pass.watches.push(...owners);
  if (owners.length === 0) return { ...move, state: 'copying', message: '' };
  return {
    ...move,
    message: `waits for the tasks of ${nameSome(owners.map((one) => splitOwner(one).name))} to end`,
  };
}
