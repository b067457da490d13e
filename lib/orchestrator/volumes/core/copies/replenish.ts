// Keeps the number of a set's copies. A copy is retired only when enough others are current.
import type { Write } from '../../../engine/core.js';
import { isHeard, takesTasks } from '../../../engine/world.js';
import type { Pass } from '../../../services/pass.js';
import { releaseWrite } from '../../stored.js';
import { presentMembers } from './members.js';
import { adjustmentWant, agentTest, diskWant, newCopyWant } from './places.js';
import {
  copyOn,
  isSameHolder,
  liveCopies,
  setWrite,
  switchOf,
  withCopy,
  type Copy,
  type CopySet,
} from './records.js';

/** Enough for a reboot, since a new copy needs all the data again. */
const REPLACE_AFTER_MS = 300_000;
/** A set is stepped at least this often, since nothing announces a new user of its volumes. */
export const REVIEW_MS = 5_000;

/** It has at most one want that writes the set's record. */
export function replenish(pass: Pass, set: CopySet): Write[] {
  const { world } = pass;
  for (const step of [releaseUnused, noteAbsences, retireSurplus]) {
    const writes = step(pass, set);
    if (writes.length > 0) return writes;
  }
  if (presentMembers(world, set.members).length === 0 || !isHeard(world.agent(set.primary))) return [];
  const to = switchOf(set)?.to;
  const counted = liveCopies(set).filter(
    ({ awayMs }) => awayMs === undefined || !pass.hasAged(awayMs, REPLACE_AFTER_MS),
  );
  const lacksTarget = to !== undefined && copyOn(set, to) === undefined;
  const wants = [
    lacksTarget || counted.length < set.count - 1
      ? newCopyWant(world, set, lacksTarget ? to : undefined)
      : null,
    ...liveCopies(set).map((copy) =>
      takesTasks(world.agent(copy.agentId)) ? adjustmentWant(world, set, copy) : null,
    ),
  ].filter((one) => one !== null);
  // They take turns, so that one which fits nowhere does not block the others.
  if (wants.length > 0) pass.wants.push(wants[Math.floor(pass.nowMs / REVIEW_MS) % wants.length]!);
  return [];
}

function releaseUnused({ world }: Pass, set: CopySet): Write[] {
  const members = presentMembers(world, set.members);
  const copies = set.copies
    .filter(({ end, agentId }) => end !== 'dropped' && world.agent(agentId) !== null)
    .map((copy) => {
      // A former primary may still have files in its volumes, until it has caught up or dropped the set.
      if (copy.isCurrent !== true || members.length === 0) return copy;
      return {
        ...copy,
        places: copy.places.filter((place) => members.some((one) => isSameHolder(one, place))),
      };
    });
  const kept = new Set(copies.flatMap(({ places }) => places));
  const unused = set.copies.flatMap(({ places }) => places).filter((place) => !kept.has(place));
  if (unused.length === 0 && copies.length === set.copies.length) return [];
  return [setWrite({ ...set, copies }), ...unused.map((place) => releaseWrite(place.name, place))];
}

function noteAbsences({ world, nowMs }: Pass, set: CopySet): Write[] {
  const suits = agentTest(world, set);
  for (const copy of liveCopies(set)) {
    const agent = world.agent(copy.agentId);
    const isAway =
      !isHeard(agent) ||
      copy.isFaulty === true ||
      agent?.mode === 'draining' ||
      agent?.fault !== undefined ||
      suits(copy.agentId) !== null ||
      diskWant(world, set, copy) !== null;
    if (isAway !== (copy.awayMs !== undefined))
      return [setWrite(withCopy(set, copy.agentId, { awayMs: isAway ? nowMs : undefined }))];
  }
  return [];
}

function retireSurplus({ world }: Pass, set: CopySet): Write[] {
  const wanted = presentMembers(world, set.members).length === 0 ? 0 : set.count - 1;
  if (set.change !== undefined || (wanted > 0 && !isHeard(world.agent(set.primary)))) return [];
  const isSound = ({ isCurrent, awayMs }: Copy): boolean => isCurrent === true && awayMs === undefined;
  const kept = liveCopies(set).filter(isSound).slice(0, wanted);
  const surplus = kept.length < wanted ? undefined : liveCopies(set).find((one) => !kept.includes(one));
  return surplus === undefined ? [] : [setWrite(withCopy(set, surplus.agentId, { end: 'retired' }))];
}
