// With `restart.keepFiles`, an instance takes over its predecessor's files if it has the same spec and the same agent.
import { remembered } from '../../../base/primitives/index.js';
import type { Want } from '../engine/core.js';
import { isActive, type Pass, type ServiceMember } from './pass.js';
import type { DesiredService, Instance, KeptFiles, ServiceStatusRecord, VersionRecord } from './records.js';
import type { Rollout } from './rollout.js';

/** Whether two hashes are of the same spec. The part after the dot only counts restarts. */
function isSameSpec(a: string, b: string | undefined): boolean {
  return a.split('.')[0] === b?.split('.')[0];
}

/** Returns the status with `keptFiles` updated: the files of ended instances, less those that are outdated or were taken over. */
export function withKeptFiles(
  pass: Pass,
  { spec, hash, stopped }: DesiredService,
  status: ServiceStatusRecord,
): ServiceStatusRecord {
  if (!spec.restart.keepFiles && status.keptFiles === undefined) return status;
  const present = new Set(pass.members);
  const left = pass.found.flatMap((member) => (present.has(member) ? [] : filesLeftBy(member)));
  const taken = new Set(pass.found.map(({ instance }) => instance.filesId));
  const waiting = [...left, ...(status.keptFiles ?? []).filter(({ filesId }) => !taken.has(filesId))];
  const running = pass.members.filter((one) => isActive(one) && one.phase !== 'unreachable');
  const places = spec.instances === 'per-agent' || stopped ? Infinity : status.count;
  // Also keep the files of the last deployed version, which a rollback would need.
  const hashes = isSameSpec(hash, status.stable?.hash) ? [hash] : [hash, status.stable?.hash];
  const keptFiles = hashes.flatMap((one) => {
    const instances = running.map(({ instance }) => instance).filter((it) => isSameSpec(it.hash, one));
    const occupied = new Set(spec.instances === 'per-agent' ? instances.map(({ agentId }) => agentId) : []);
    return waiting
      .filter((it) => isSameSpec(it.hash, one) && !occupied.has(it.agentId) && pass.world.agent(it.agentId))
      .slice(0, Math.max(0, places - instances.length));
  });
  return { ...status, keptFiles: keptFiles.length === 0 ? undefined : keptFiles };
}

/** Returns the files that an ended instance leaves to its successor. None if it exceeded its disk limit, as that would recur. */
function filesLeftBy({
  instance: { filesId, agentId, hash, ordinal, readyMs },
  tasks,
}: ServiceMember): KeptFiles[] {
  if (filesId === undefined || tasks.some(({ reason }) => reason === 'REASON_CONTAINER_LIMITATION_DISK'))
    return [];
  return [
    { filesId, agentId, hash, wasReady: readyMs !== undefined, ...(ordinal !== undefined && { ordinal }) },
  ];
}

/** The kept files that no launch of this step has taken yet. */
const untakenFiles = remembered((rollout: Rollout): Set<KeptFiles> => new Set(rollout.status.keptFiles));

/**
 * Returns the `filesId` of a new instance, taking over a predecessor's files if there are
 * any. Undefined if the spec keeps no files.
 */
export function takeFiles(
  rollout: Rollout,
  { spec, hash }: VersionRecord,
  { id, agentId, ordinal }: Pick<Instance, 'id' | 'agentId'> & { readonly ordinal: number | undefined },
): string | undefined {
  if (!spec.restart.keepFiles || spec.image === undefined) return undefined;
  const untaken = untakenFiles(rollout);
  const kept = [...untaken].find(
    (one) => one.agentId === agentId && one.ordinal === ordinal && isSameSpec(one.hash, hash),
  );
  if (kept !== undefined) untaken.delete(kept);
  return kept?.filesId ?? id;
}

/**
 * Makes the requests prefer the agents that have kept files, one request for each set of files. If the last instance with those
 * files became ready, the request also ignores that agent's recent failures.
 */
export function nearKeptFiles({ status }: Rollout, { hash }: VersionRecord, wants: readonly Want[]): Want[] {
  const kept = (status.keptFiles ?? []).filter((one) => isSameSpec(one.hash, hash));
  return wants.map((want, i) => {
    if (kept[i] === undefined) return want;
    const prefer = { agentIds: new Set([kept[i].agentId]), strongly: true };
    return { ...want, ignoresFailures: kept[i].wasReady, request: { ...want.request, prefer } };
  });
}

/** Whether the instance stops before its successor starts, so that a restart keeps its files. */
export function handsOverFiles({ spec, desired }: Rollout, { instance }: ServiceMember): boolean {
  const isRestarted = instance.hash !== desired.hash && isSameSpec(instance.hash, desired.hash);
  return isRestarted && instance.filesId !== undefined && spec.update.stopFirst;
}
