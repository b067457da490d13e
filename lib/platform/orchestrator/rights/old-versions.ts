// Marks a service's earlier version as "exposed" when a principal who could not launch it changes its volumes or secrets, and
// refuses to deploy such a version again.
import { mayLaunch, type Access } from '../../../protocol/auth/index.js';
import { TepuiError } from '../../../base/primitives/index.js';
import { usesSecret, type Spec } from '../../../workloads/spec/index.js';
import type { Write } from '../engine/core.js';
import { splitOwner } from '../engine/records.js';
import type { World } from '../engine/world.js';
import { grantedRights } from '../launch/index.js';
import { exposedTo } from '../services/exposure.js';
import { ServiceRecords, type VersionRecord } from '../services/records.js';
import { mountedHolders } from '../volumes/holders.js';
import type { VolumeHolder } from './reach.js';

/** How many principals a version's `exposedTo` keeps. Two are enough, since at least one of them differs from any caller. */
const KEPT = 2;

/**
 * Returns the writes that mark earlier versions as exposed, because the caller gets to write to volumes that they mount. Where
 * `planned` has a write with the same key, the returned write replaces it.
 */
export function volumeExposureWrites(
  world: World,
  access: Access,
  holders: readonly VolumeHolder[],
  planned: readonly Write[] = [],
): Write[] {
  const ids = new Set(holders.map(({ role, name }) => `${role} ${name}`));
  const isReached = (spec: Spec): boolean =>
    mountedHolders(spec).some((name) => ids.has(`${spec.role} ${name}`));
  return ids.size === 0 ? [] : exposureWrites(world, access, isReached, planned);
}

export function secretExposureWrites(world: World, access: Access, secret: string): Write[] {
  return exposureWrites(world, access, (spec) => usesSecret(spec, secret), []);
}

function exposureWrites(
  world: World,
  access: Access,
  isReached: (spec: Spec) => boolean,
  planned: readonly Write[],
): Write[] {
  const principal = access.principal.name;
  const pending = new Map(planned.map(({ key, value }) => [key, value as VersionRecord | null]));
  return world.owners().flatMap((owner) => {
    const { kind, name } = splitOwner(owner);
    if (kind !== 'service') return [];
    const records = new ServiceRecords(world, name);
    return records.versions().flatMap((one) => {
      if (!isReached(one.spec) || mayLaunch(access, grantedRights(one))) return [];
      // The current version has a `#version` record only if this call archives it, so look among the planned writes first.
      const key = records.keyOf('version', one.version);
      const value = pending.has(key) ? pending.get(key) : world.record<VersionRecord>(key)?.value;
      if (!value || value.exposedTo?.includes(principal)) return [];
      return { key, value: { ...value, exposedTo: [...(value.exposedTo ?? []), principal].slice(-KEPT) } };
    });
  });
}

/** Throws if a principal other than the caller may have tampered with the version's volumes or secrets. */
export function checkNotExposed(access: Access, records: ServiceRecords, target: VersionRecord): void {
  const others = exposedTo(records.versions(), target).filter((one) => one !== access.principal.name);
  if (others.length === 0) return;
  const { name } = records;
  throw new TepuiError(
    'PERMISSION_DENIED',
    `service ${name}: ${others.map((one) => JSON.stringify(one)).join(' and ')} may have changed the volumes or secrets of version ${target.version} since it was deployed, and could not launch that version. Check or restore them. Then run \`tepui services show ${name} --at ${target.version} > old.yaml\` and \`tepui apply -f old.yaml\``,
  );
}
