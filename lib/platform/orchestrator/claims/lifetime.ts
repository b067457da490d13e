// Decides how long a service keeps a route, port or name: while a version that claims it runs, or can return by a rollback.
import { CLUSTER_NETWORK } from '../../../protocol/wire/index.js';
import type { ServiceRecords, ServiceStatusRecord, VersionRecord } from '../services/records.js';
import { goodVersions, rollbackCandidates, verdictsOf } from '../services/verdicts.js';
import { claimsOf } from './claim.js';

/** Returns the versions of a service that hold claims, the newest first. */
export function claimingVersions(records: ServiceRecords): VersionRecord[] {
  const [versions, status, instances] = [records.versions(), records.status(), records.instances()];
  if (records.desired()?.deleted === true && instances.length === 0) return [];
  const floor = releasedBelow(records, status);
  const fallbacks = goodVersions(records, status).filter(({ version }) => version >= floor);
  const targets = records.slots().flatMap(({ target }) => target ?? []);
  const hashes = new Set([...instances, ...targets, ...fallbacks].map(({ hash }) => hash));
  // Take the newest version of each hash, since routes change without a restart and instances follow the newest.
  const newest = [...hashes].map((hash) => versions.find((one) => one.hash === hash));
  // While instances remain in the cluster network, also keep the newest version in that network, since its aliases still resolve.
  if (instances.some((one) => one.clusterNetwork))
    newest.push(versions.find(({ spec }) => spec.network === CLUSTER_NETWORK));
  // Also keep every version from the status's deployment on, since the leader may be starting instances that are not recorded yet.
  const lastSeen = status?.deployment.version ?? 0;
  return versions.filter(
    (one) => one.version >= lastSeen || one.version === status?.stable?.version || newest.includes(one),
  );
}

/** Returns the version for an automatic rollback, or undefined. It never brings back a claim that the service has given up. */
export function rollbackTarget(
  records: ServiceRecords,
  status: ServiceStatusRecord,
): VersionRecord | undefined {
  const claiming = claimingVersions(records);
  const idsOf = ({ spec }: VersionRecord): string[] =>
    [...claimsOf(spec, records.desired()?.servicePorts)].flatMap(({ kind, id }) =>
      kind === 'port-name' ? [] : id,
    );
  let held: Set<string> | undefined;
  return rollbackCandidates(records, status).find(
    (one) =>
      claiming.includes(one) || idsOf(one).every((id) => (held ??= new Set(claiming.flatMap(idsOf))).has(id)),
  );
}

/**
 * Returns `next` with `releasedBelow` raised if needed, so that released claims stay released even if a proven version later fails.
 */
export function withReleasedClaims(records: ServiceRecords, next: ServiceStatusRecord): ServiceStatusRecord {
  const before = records.status();
  if (before === null || (before.verdicts === next.verdicts && before.stable === next.stable)) return next;
  const floor = releasedBelow(records, before);
  return releasedBelow(records, next) < floor ? { ...next, releasedBelow: floor } : next;
}

/** Returns the version below which claims are released: the newest that ran well for `update.watchFor`, or 0 if none has. */
function releasedBelow(records: ServiceRecords, status: ServiceStatusRecord | null): number {
  const verdicts = verdictsOf(records, status);
  const proven = goodVersions(records, status).find(({ hash }) => verdicts[hash] === 'proven');
  return Math.max(status?.releasedBelow ?? 0, proven?.version ?? 0);
}
