// Checks API calls against a role's disk limit. It refuses only growth, so a role above its limit keeps its copies and failovers.
import { TepuiError, remembered } from '../../../base/primitives/index.js';
import { quotaOf, roleTree } from '../../../cluster/master/index.js';
import {
  quantityOf,
  reservedRole,
  roleAndAncestors,
  type ResourceConversion,
  type Resources,
} from '../../../base/resources/index.js';
import type { StateMachine, RecordWrite } from '../../../consensus/state/index.js';
import type { Write } from '../engine/core.js';
import { ownerOfKey } from '../engine/records.js';
import { withWrites } from '../engine/with-writes.js';
import type { World } from '../engine/world.js';
import type { OrchestratorView } from '../host/view.js';
import { liveSpec } from '../volumes/core/users.js';
import { planDisk } from './disk-plan.js';

/** The record that every call rewrites if it takes more disk under a limit, so that two calls cannot both take what is left. */
const GUARD = { namespace: 'quota-changes', key: 'disk' } as const;

export interface Limit {
  readonly role: string;
  readonly mb: number;
}

/**
 * Throws QUOTA_EXCEEDED if the writes exceed the disk limit of a role that has volumes with copies. If the writes take more disk
 * under any limit, it returns the write of `GUARD` to commit with them.
 */
export function checkDiskOfWrites(
  stateMachine: StateMachine,
  world: World,
  writes: readonly Write[],
): RecordWrite[] {
  let gains = false;
  for (const limit of limitsOver(
    stateMachine,
    writes.flatMap((write) => rolesOfWrite(world, write)),
  )) {
    const [before, after] = [planDisk(world, limit.role), planDisk(withWrites(world, writes), limit.role)];
    const gainMb = after.volumesMb - before.volumesMb + (after.sandboxesMb - before.sandboxesMb);
    gains ||= gainMb > 0;
    // Check only a role with copies. Without copies the allocator counts all of the disk itself, and makes what does not fit wait.
    if (after.hasCopies) checkGain(stateMachine, limit, before.volumesMb - before.reservedMb, gainMb, true);
  }
  const expectedVersion = stateMachine.store.get(GUARD.namespace, GUARD.key)?.version ?? 0;
  return gains ? [{ ...GUARD, expectedVersion, value: Uint8Array.of(1) }] : [];
}

/**
 * Throws QUOTA_EXCEEDED if a reservation made without the allocator exceeds a disk limit,
 * except the limits of roles for which `mayPass` is true.
 */
export function checkDiskOfReservation(
  stateMachine: StateMachine,
  world: World,
  { consumed, converted }: ResourceConversion,
  mayPass: (role: string) => boolean = () => false,
): void {
  for (const limit of limitsOver(
    stateMachine,
    converted.flatMap((one) => reservedRole(one) ?? []),
  )) {
    if (mayPass(limit.role)) continue;
    const heldMb = (all: Resources): number =>
      quantityOf(
        all.filter((one) => roleAndAncestors(reservedRole(one) ?? '*').includes(limit.role)),
        'disk',
      ) / 1000;
    const moreMb = unreservedDiskMb(world, limit.role);
    checkGain(stateMachine, limit, moreMb, heldMb(converted) - heldMb(consumed), moreMb > 0);
  }
}

/** Returns the disk that the limits of the role and its ancestors leave, or Infinity if there is no limit. */
export function diskLeftMb(stateMachine: StateMachine, world: World, role: string): number {
  const left = limitsOver(stateMachine, [role]).map(
    (limit) => limit.mb - consumedMb(stateMachine, limit.role) - unreservedDiskMb(world, limit.role),
  );
  return Math.max(0, Math.min(...left));
}

/** Returns the disk that is promised to a role's volumes but that the allocator does not count. It is 0 for a role without copies. */
export function unreservedDiskMb(world: World, role: string): number {
  const { hasCopies, volumesMb, reservedMb } = planDisk(world, role);
  return hasCopies ? Math.max(0, volumesMb - reservedMb) : 0;
}

const countsOf = remembered<OrchestratorView, { revision: number; byRole: Map<string, number> }>(() => ({
  revision: -1,
  byRole: new Map(),
}));

/** Returns `unreservedDiskMb` from a cache, which lasts until a service or job changes. */
export function cachedUnreservedDiskMb(view: OrchestratorView, role: string): number {
  const counts = countsOf(view);
  if (counts.revision !== view.changedAt()) counts.byRole.clear();
  counts.revision = view.changedAt();
  if (!counts.byRole.has(role)) counts.byRole.set(role, unreservedDiskMb(view.world(), role));
  return counts.byRole.get(role)!;
}

function checkGain(
  stateMachine: StateMachine,
  { role, mb }: Limit,
  unreservedMb: number,
  gainMb: number,
  hasCopies: boolean,
): void {
  // Round to thousandths, as resources are counted, since sums of fractions are not exact.
  const isPositive = (amountMb: number): boolean => Math.round(amountMb * 1000) > 0;
  if (!isPositive(gainMb)) return;
  const usedMb = consumedMb(stateMachine, role) + unreservedMb;
  if (!isPositive(usedMb + gainMb - mb)) return;
  const copies = hasCopies
    ? " With `copies`, each copy counts as a third more than its volumes' size, and as at least 320 MB."
    : '';
  throw new TepuiError(
    'QUOTA_EXCEEDED',
    `this needs ${Math.ceil(gainMb)} MB more disk, and role ${role} uses ${Math.ceil(usedMb)} MB of its quota limit of ${mb} MB.${copies} Ask for less, remove a volume, or raise the limit with \`tepui quota set\``,
  );
}

function consumedMb(stateMachine: StateMachine, role: string): number {
  return quantityOf(roleTree(stateMachine).find((one) => one.role === role)!.consumed, 'disk') / 1000;
}

export function limitsOver(stateMachine: StateMachine, roles: readonly string[]): Limit[] {
  return [...new Set(roles.flatMap(roleAndAncestors))].flatMap((role) => {
    const milli = quotaOf(stateMachine, role)?.limits.get('disk');
    return milli === undefined ? [] : { role, mb: milli / 1000 };
  });
}

/** Returns the roles that a write concerns: the one named in the written record, and that of its service's or job's spec. */
export function rolesOfWrite(world: World, { key, value }: Write): string[] {
  const { role, spec, from } = (value ?? {}) as {
    role?: string;
    spec?: { role: string };
    from?: { role?: string };
  };
  return [role, spec?.role, from?.role, liveSpec(world, ownerOfKey(key))?.role].filter(
    (one) => one !== undefined,
  );
}
