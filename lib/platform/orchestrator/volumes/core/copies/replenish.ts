// Keeps each copy set at its number of copies. A copy is retired only when enough others are current.
import { contains } from '../../../../../base/resources/index.js';
import { scalarsOf } from '../../../engine/amounts.js';
import type { Want, Write } from '../../../engine/core.js';
import { isHeard, takesTasks, type EngineAgent, type World } from '../../../engine/world.js';
import type { Pass } from '../../../services/pass.js';
import { lastMoveOf, releaseWrite, slotOf } from '../../../compat/stored-volumes.js';
import { presentMembers } from './members.js';
import { adjustmentWant, agentTest, candidatesFor, diskWant } from './places.js';
import {
  copyOn,
  isSameHolder,
  liveCopies,
  setWrite,
  switchOf,
  withCopy,
  type CopyRecord,
  type CopySet,
} from './records.js';
import { capacitiesAmong } from './capacity.js';

/** How long a copy may be away before it is replaced. It allows for a reboot, since a new copy needs all the data again. */
const REPLACE_AFTER_MS = 300_000;
/** The longest time between two steps of a copy set. It needs a timer, since a new user of its volumes causes no step. */
export const REVIEW_MS = 5_000;

/** Takes the next step towards the wanted number of copies: returns writes, or else makes at most one request for disk. */
export function replenish(pass: Pass, set: CopySet): Write[] {
  const { world } = pass;
  for (const step of [releaseUnused, noteAbsences, retireSurplus]) {
    const writes = step(pass, set);
    if (writes.length > 0) return writes;
  }
  if (presentMembers(world, set.members).length === 0 || !isHeard(world.agent(set.primary))) return [];
  const wants = [
    newCopyWant(pass, set),
    ...liveCopies(set).map((copy) =>
      takesTasks(world.agent(copy.agentId)) ? adjustmentWant(world, set, copy) : null,
    ),
  ].filter((one) => one !== null);
  // Make one request at a time, in rotation, so that one which fits nowhere does not block the others.
  if (wants.length > 0) pass.wants.push(wants[Math.floor(pass.nowMs / REVIEW_MS) % wants.length]!);
  return [];
}

/**
 * Returns a request for a new copy's disk, or null. It is for a move's target, for a missing copy, or to replace a copy whose agent
 * could not run the volumes' services.
 */
function newCopyWant(pass: Pass, set: CopySet): Want | null {
  const { world } = pass;
  const hasLasted = (sinceMs?: number): boolean =>
    sinceMs !== undefined && pass.hasAged(sinceMs, REPLACE_AFTER_MS);
  // For a host that was shut down, count only the time under this leader, since a whole cluster's hosts return one by one.
  const mayBeBooting = ({ agentId, awayMs }: CopyRecord): boolean =>
    Boolean(world.agent(agentId)?.shutdown) && !pass.hasLasted(awayMs!, REPLACE_AFTER_MS);
  const counted = liveCopies(set).filter(
    (one) =>
      one.awayMs === undefined ||
      !(one.hasFailed || isOutgrown(world, set, one) || (hasLasted(one.awayMs) && !mayBeBooting(one))),
  );
  const useful = counted.filter((one) => !(set.awaitsUsers ? one.crampedMs : hasLasted(one.crampedMs)));
  const to = copyOn(set, switchOf(set)?.to) ? undefined : switchOf(set)?.to;
  if (to === undefined && useful.length >= set.count - 1) return null;
  const holders = [set.primary, ...useful.map(({ agentId }) => agentId)].flatMap(
    (id) => world.agent(id) ?? [],
  );
  const distance = ({ region, zone, hostname }: EngineAgent): number =>
    holders.some((one) => one.region === region && one.zone === zone)
      ? Number(holders.every((one) => one.hostname !== hostname))
      : 2;
  const candidates = candidatesFor(world, set).filter(({ id }) => (to ?? id) === id);
  const isMissing = to !== undefined || counted.length < set.count - 1;
  // Unless the users are down, do not trade a copy in another zone or on another host for a closer one with more capacity.
  const rivals = isMissing ? candidates : counted.flatMap(({ agentId }) => world.agent(agentId) ?? []);
  const least = set.awaitsUsers && !isMissing ? 0 : Math.max(...rivals.map(distance));
  const apart = candidates.flatMap((one) => (distance(one) >= least ? one.id : []));
  const roomy = capacitiesAmong(world, set, apart).map(({ agentId }) => agentId);
  const optionalOn = new Set(isMissing ? candidates.map(({ id }) => id) : roomy);
  const want = optionalOn.size === 0 ? null : diskWant(world, set, undefined);
  const prefer = { agentIds: new Set(roomy.length > 0 ? roomy : apart), strongly: true };
  return want && { ...want, request: { ...want.request, prefer }, optionalOn };
}

function isOutgrown(world: World, set: CopySet, copy: CopyRecord): boolean {
  const [want, space] = [diskWant(world, set, copy), world.capacities?.of(copy.agentId)];
  if (want === null || !space || !takesTasks(world.agent(copy.agentId))) return false;
  return !contains(space.unused, scalarsOf(want.request));
}

function releaseUnused({ world }: Pass, set: CopySet): Write[] {
  const members = presentMembers(world, set.members);
  const copies = set.copies
    .filter(({ end, agentId }) => end !== 'dropped' && world.agent(agentId) !== null)
    .map((copy) => {
      // Keep all reservations of a copy that is not current, since a former primary may still have files in them.
      if (copy.isCurrent !== true || members.length === 0) return copy;
      return {
        ...copy,
        places: copy.places.filter((place) => set.members.some((one) => isSameHolder(one, place))),
      };
    });
  const kept = new Set(copies.flatMap(({ places }) => places));
  const unused = set.copies.flatMap(({ places }) => places).filter((place) => !kept.has(place));
  if (unused.length === 0 && copies.length === set.copies.length) return [];
  const held = set.copies.flatMap(({ places, keepsFiles }) => (keepsFiles === true ? places : []));
  return [
    setWrite({ ...set, copies }),
    ...unused.map((one) => releaseWrite(one.name, one, held.includes(one) ? 'abandoned' : undefined)),
  ];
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
      return [
        setWrite(withCopy(set, copy.agentId, { awayMs: isAway ? nowMs : undefined, hasFailed: undefined })),
      ];
    if (!takesTasks(agent) || !world.capacities?.of(copy.agentId) || !isHeard(world.agent(set.primary)))
      continue;
    const isCramped = capacitiesAmong(world, set, [copy.agentId]).length === 0;
    if (isCramped !== (copy.crampedMs !== undefined))
      return [setWrite(withCopy(set, copy.agentId, { crampedMs: isCramped ? nowMs : undefined }))];
  }
  return [];
}

function retireSurplus({ world }: Pass, set: CopySet): Write[] {
  const wanted = presentMembers(world, set.members).length === 0 ? 0 : set.count - 1;
  if (set.change !== undefined || (wanted > 0 && !isHeard(world.agent(set.primary)))) return [];
  const rank = (one: CopyRecord): number => 2 * Number(one.crampedMs !== undefined) + Number(!one.isCurrent);
  const present = liveCopies(set).filter(({ awayMs }) => awayMs === undefined);
  const kept = present.sort((a, b) => rank(a) - rank(b)).slice(0, wanted);
  if (kept.filter(({ isCurrent }) => isCurrent).length < wanted) return [];
  const surplus = liveCopies(set).find((one) => !kept.includes(one));
  if (surplus === undefined) return [];
  const keepsFiles = wanted === 0 ? keptFiles(world, set, surplus) : undefined;
  return [setWrite(withCopy(set, surplus.agentId, { end: 'retired', keepsFiles }))];
}

/**
 * Returns the `keepsFiles` for a copy whose set has no volumes left. The files are deleted only if the primary answers and the
 * volumes have left the set. Otherwise they may be the only data, so they go to the trash, or are kept if a backup was restored
 * elsewhere.
 */
function keptFiles(world: World, set: CopySet, { places }: CopyRecord): CopyRecord['keepsFiles'] {
  if (isHeard(world.agent(set.primary))) return set.members.length === 0 ? undefined : 'in-trash';
  const isRestored = places.some(
    (one) =>
      lastMoveOf(world, one)?.kind === 'restore' &&
      (slotOf(world, one)?.agentId ?? set.primary) !== set.primary,
  );
  return isRestored || 'in-trash';
}
