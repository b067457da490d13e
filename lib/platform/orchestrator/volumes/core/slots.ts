// Decides which slots (the records of volumes' agents and reservations) stay, says what is wrong with one, and frees unused ones.
import { takesTasks, type StoredRecord, type World } from '../../engine/world.js';
import type { Pass } from '../../services/pass.js';
import type { Slot } from '../../services/records.js';
import { lastMoveOf } from '../../compat/stored-volumes.js';
import { parseVolumeName } from '../volume.js';
import { NO_AGENT, isRestoring } from './move-records.js';
import { holdingOf, releaseWant, volumePath } from './reservations.js';
import { borrowersIn } from './users.js';
import { copySetOf, liveCopies } from './copies/records.js';

/** Returns the `#place/ORDINAL` records. Each asks for an ordinal's volumes to be created before its instance starts. */
export function placementRequests({ world, records }: Pass): StoredRecord<{ readonly ordinal: number }>[] {
  return world.parts(records.key, 'place/');
}

export function isKept(pass: Pass, slot: Slot): boolean {
  if (slot.target !== undefined || holdingOf(pass.world, slot).all.length > 0) return true;
  return (
    slot.agentId === NO_AGENT ||
    hasCopies(pass.world, slot) ||
    hasRestore(pass.world, pass.records.name, slot)
  );
}

function hasCopies(world: World, slot: Slot): boolean {
  const set = copySetOf(world, slot);
  return set !== null && liveCopies(set).some(({ agentId }) => world.agent(agentId) !== null);
}

function hasRestore(world: World, name: string, { ordinal }: Pick<Slot, 'ordinal'>): boolean {
  return isRestoring(lastMoveOf(world, { name, ordinal }));
}

/** Returns the service's `#slot` records that stay, and deletes those whose reservation was never made. */
export function keptSlots(pass: Pass): Slot[] {
  return pass.records.slots().filter((slot) => {
    if (isKept(pass, slot)) return true;
    pass.write({ key: pass.records.keyOf('slot', slot.ordinal), value: null });
    return false;
  });
}

/** Returns why the slot's volumes cannot be used in `role`, or null. `name` is what commands call the volumes. */
export function slotFault(world: World, slot: Slot, role: string, name: string): string | null {
  const remedy = `start with empty volumes by \`tepui volumes replace ${name}\``;
  const restore = `run \`tepui backups restore ${name}\``;
  if (world.agent(slot.agentId) === null) {
    if (hasRestore(world, parseVolumeName(name).name, slot))
      return 'waits for its restore; see `tepui backups restores`';
    if (hasCopies(world, slot))
      return `was on ${slot.host}, whose agent was removed; run \`tepui volumes failover ${name} --host-is-off\` to go on with a copy`;
    if (slot.agentId === NO_AGENT) return `was not restored; ${restore} again, or ${remedy}`;
    return `was on ${slot.host}, whose agent was removed; ${restore}, or when that agent is back, run \`tepui volumes adopt ${name}\` to get the data again, or ${remedy}`;
  }
  if (slot.role !== role)
    return `has its volumes in the role ${slot.role}; use that role, or save them with \`tepui volumes export\` and ${remedy}`;
  const { volumes } = holdingOf(world, slot);
  const lost = slot.volumes?.find((path) => !volumes.some((one) => volumePath(one) === path));
  return lost === undefined
    ? null
    : `has lost its volume ${lost}; ${restore}, or ${remedy}, which \`tepui volumes import\` can fill`;
}

/**
 * Releases the reservations that no instance needs. Ordinals from `count` on give up all but their volumes. A `#release` record
 * gives up its volumes too, unless it has a `hold`. Placement still counts the ordinals below `returning`, since their instances
 * will start there again.
 */
export function releaseUnused(pass: Pass, count: number, returning: number = count): void {
  const { world, records } = pass;
  const inUse = new Set(pass.members.map(({ instance }) => instance.reservation));
  const unused = [
    ...records
      .slots()
      .flatMap((slot) =>
        slot.ordinal < count ? [] : { slot, key: records.keyOf('slot', slot.ordinal), all: false },
      ),
    ...records.releases().map((slot) => ({
      slot,
      key: records.keyOf('release', slot.reservation),
      all: slot.hold === undefined,
    })),
  ];
  for (const { owner, from, reservation } of records.releases().length > 0 ? borrowersIn(world) : []) {
    if (from !== records.name) continue;
    inUse.add(reservation);
    pass.watches.push(owner);
  }
  for (const { slot, key, all } of unused) {
    if (!('ordinal' in slot) || slot.ordinal >= returning) pass.uncounted.add(key);
    if (inUse.has(slot.reservation) || ('ordinal' in slot && awaitsAdoption(pass, slot))) continue;
    if ('ordinal' in slot && hasRestore(world, records.name, slot)) continue;
    if ('ordinal' in slot && world.agent(slot.agentId) === null && hasCopies(world, slot)) continue;
    const want = releaseWant(world, slot, all);
    if (holdingOf(world, slot).all.length === 0) pass.write({ key, value: null });
    else if (want !== null && takesTasks(world.agent(slot.agentId))) pass.wants.push(want);
  }
}

/**
 * Whether to keep the `#slot` record of a stopped instance whose agent was removed. Without that record, the instance would silently
 * start again with empty volumes.
 */
function awaitsAdoption(
  { world, records }: Pass,
  { agentId, volumes = [] }: Pick<Slot, 'agentId' | 'volumes'>,
): boolean {
  const desired = records.desired();
  return desired !== null && desired.deleted !== true && volumes.length > 0 && world.agent(agentId) === null;
}
