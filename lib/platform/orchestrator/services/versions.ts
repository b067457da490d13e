import type { Write } from '../engine/core.js';
import { withGuardedRoutes } from './kept-routes.js';
import type { DesiredService, ServiceRecords, VersionRecord } from './records.js';
import { goodVersions, verdictsOf } from './verdicts.js';

const VERSIONS_KEPT = 20;
const COUNTS_KEPT = 20;

export type NewVersion = Pick<
  VersionRecord,
  | 'spec'
  | 'grant'
  | 'mayGainPrivileges'
  | 'requiresVolumes'
  | 'installation'
  | 'adminsUser'
  | 'hash'
  | 'restart'
  | 'cause'
> &
  Partial<Pick<DesiredService, 'manager' | 'rollback' | 'jobs' | 'readable'>>;

/** The writes that make a spec the service's current version. The first is that of the main record. */
export function versionWrites(records: ServiceRecords, next: NewVersion, nowMs: number): Write[] {
  const before = records.desired();
  const {
    spec,
    grant,
    hash,
    restart,
    cause,
    rollback,
    jobs = before?.jobs,
    readable = before?.readable,
  } = next;
  const desired: DesiredService = {
    spec,
    grant,
    ...(next.mayGainPrivileges && { mayGainPrivileges: true }),
    ...(next.requiresVolumes && { requiresVolumes: true }),
    ...(next.installation !== undefined && { installation: next.installation }),
    ...(next.adminsUser && { adminsUser: true }),
    hash,
    restart,
    cause,
    version: (before?.version ?? 0) + 1,
    versionMs: nowMs,
    updatedMs: nowMs,
    manager: next.manager ?? before?.manager ?? '',
    createdMs: before?.createdMs ?? nowMs,
    ...(before?.promoted === true && before.hash === hash && { promoted: true }),
    ...((cause === 'apply' || before?.mayRebalance) && { mayRebalance: true }),
    ...(((cause === 'apply' && spec.volumes.length > 0) || before?.limitsDumps) && { limitsDumps: true }),
    ...(before?.stopped && before.deleted !== true && { stopped: before.stopped }),
    ...(before?.maintenance && before.deleted !== true && { maintenance: true }),
    ...(before?.virtualNumber !== undefined && { virtualNumber: before.virtualNumber }),
    ...(before?.subsetNumbers && { subsetNumbers: before.subsetNumbers }),
    ...(before?.servicePorts && before.deleted !== true && { servicePorts: before.servicePorts }),
    ...(before?.claimOrder && { claimOrder: before.claimOrder }),
    ...(rollback && { rollback }),
    ...(jobs && { jobs }),
    ...(readable && { readable }),
  };
  const status = records.status();
  const verdicts = verdictsOf(records, status);
  const needed = new Set([
    status?.stable?.version,
    goodVersions(records, status).find(({ hash: good }) => verdicts[good] === 'proven')?.version,
    ...records.slots().map(({ target }) => target?.version),
  ]);
  const expired = records
    .versions()
    .slice(VERSIONS_KEPT - 1)
    .filter((one) => !needed.has(one.version));
  return [
    { key: records.key, value: desired },
    ...(before === null ? [] : [{ key: records.keyOf('version', before.version), value: archived(before) }]),
    ...expired.map((one) => ({ key: records.keyOf('version', one.version), value: null })),
  ];
}

function archived({
  spec,
  grant,
  hash,
  restart,
  cause,
  version,
  versionMs,
  firstInstances,
  mayGainPrivileges,
  requiresVolumes,
  installation,
  adminsUser,
}: VersionRecord): VersionRecord {
  const scaled = firstInstances !== undefined && { firstInstances };
  return {
    spec,
    grant,
    hash,
    restart,
    cause,
    version,
    versionMs,
    ...scaled,
    ...(mayGainPrivileges && { mayGainPrivileges }),
    ...(requiresVolumes && { requiresVolumes }),
    ...(installation !== undefined && { installation }),
    ...(adminsUser && { adminsUser }),
  };
}

/** Returns an earlier version as the next version. It keeps the current number of instances, unless either is `per-agent`. */
export function revertedTo(
  {
    spec: earlier,
    grant,
    mayGainPrivileges,
    requiresVolumes,
    installation,
    adminsUser,
    hash,
    restart,
  }: VersionRecord,
  current: DesiredService,
): Omit<NewVersion, 'cause'> {
  // If the hash is the same, restore the earlier routes as they were, since they may be the very change to undo.
  const spec = hash === current.hash ? earlier : withGuardedRoutes(earlier, current.spec);
  const bothCounted = typeof spec.instances === 'number' && typeof current.spec.instances === 'number';
  return {
    spec: bothCounted ? { ...spec, instances: current.spec.instances } : spec,
    grant,
    mayGainPrivileges,
    requiresVolumes,
    installation,
    adminsUser,
    hash,
    restart,
  };
}

/** Returns the main record with `spec`, which differs only in the number of instances. The version number stays the same. */
export function rescaled(
  desired: DesiredService,
  spec: VersionRecord['spec'],
  nowMs: number,
  isConditional = false,
): DesiredService {
  const scaledFrom = isConditional
    ? []
    : [...(desired.scaledFrom ?? []), desired.spec.instances].slice(-COUNTS_KEPT);
  const instancesBefore = desired.spec.instances;
  const firstInstances = desired.firstInstances ?? instancesBefore;
  return {
    ...desired,
    spec,
    updatedMs: nowMs,
    scaledFrom,
    instancesBefore,
    firstInstances,
    after: undefined,
  };
}

/** Returns the id of the service's latest change: the stored `changeId`, or else one made of the name and the version. */
export function changeIdOf({ changeId, spec, version }: DesiredService): string {
  return changeId ?? `${spec.name.replaceAll('/', '_')}.${version}`;
}

export const CANCELLED = 'it was cancelled';

/** Whether the deployment of the service's latest change was cancelled. */
export function isCancelled(desired: DesiredService): boolean {
  return desired.cancelled === changeIdOf(desired);
}
