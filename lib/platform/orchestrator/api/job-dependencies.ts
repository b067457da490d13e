// Checks and authorizes the jobs in a service's `dependsOn`, and retries a deployment that failed because of a dependency.
import { TepuiError } from '../../../base/primitives/index.js';
import { requiredJobs, type ServiceSpec, type Spec } from '../../../workloads/spec/index.js';
import type { Write } from '../engine/core.js';
import { ownerOf, splitOwner } from '../engine/records.js';
import type { World } from '../engine/world.js';
import { runKey, type RunRecord } from '../jobs/records.js';
import { checkApiRights } from '../rights/api-access.js';
import { codeHash, jobsDone } from '../services/prerequisites.js';
import {
  retriedDeployment,
  ServiceRecords,
  isHeld,
  type DesiredService,
  type ServiceStatusRecord,
} from '../services/records.js';
import { hashOf } from './digest.js';
import { liveRecord, type Proposal } from './references.js';
import { mayWrite } from './rights.js';

function jobAfter({ world, given, removed }: Proposal, name: string): Spec | null {
  const owner = ownerOf('job', name);
  return given.get(owner) ?? (removed.includes(owner) ? null : (liveRecord(world, owner)?.spec ?? null));
}

/**
 * Returns a fault for each job in a service's `dependsOn` that is missing or would be deleted. A service that the caller cannot
 * change blocks no deletion.
 */
export function jobDependencyFaults(proposal: Proposal): string[] {
  const { world, access, given, removed } = proposal;
  const gone = new Set(removed);
  const staying = removed.some((owner) => splitOwner(owner).kind === 'job')
    ? world.owners().filter((owner) => !given.has(owner) && !gone.has(owner))
    : [];
  const stored = staying.flatMap((owner) => liveRecord(world, owner)?.spec ?? []);
  return [...given.values(), ...stored].flatMap((spec) =>
    requiredJobs(spec).flatMap((name) => {
      const [owner, at] = [ownerOf('job', name), `service ${spec.name}: dependsOn`];
      if (gone.has(owner) && mayWrite(access, spec))
        return `${at}: it needs job ${name}, which would be deleted; change or delete ${spec.name} too`;
      if (!given.has(ownerOf('service', spec.name)) || jobAfter(proposal, name) !== null) return [];
      return `${at}: there is no job ${name}; apply it first, or together with this one`;
    }),
  );
}

/** Throws PERMISSION_DENIED unless the caller could start the service's jobs by hand. Returns those jobs' identities. */
export function authorizeJobs(proposal: Proposal, spec: ServiceSpec, nowMs: number): DesiredService['jobs'] {
  const jobs = requiredJobs(spec).flatMap((name) => {
    const job = jobAfter(proposal, name);
    if (job === null) return [];
    const { role } = job;
    try {
      proposal.access.check('job.write', { role, name });
      checkApiRights(proposal.access, job);
    } catch (cause) {
      if (!(cause instanceof TepuiError)) throw cause;
      throw new TepuiError(cause.code, `service ${spec.name}: dependsOn: ${cause.message}`, { cause });
    }
    return { name, role, createdMs: liveRecord(proposal.world, ownerOf('job', name))?.createdMs ?? nowMs };
  });
  return jobs.length === 0 ? undefined : jobs;
}

/** Returns the jobs of the service's `dependsOn` that will be started if this spec is applied now. */
export function jobsRunFor(world: World, spec: ServiceSpec): string[] {
  const jobs = requiredJobs(spec);
  if (jobs.length === 0) return [];
  const status = new ServiceRecords(world, spec.name).status();
  const hash = hashOf(spec, 0);
  if (jobsDone({ hash, cause: 'apply' }, status)) return [];
  if (status === null || codeHash(status.deployment.hash) !== hash) return jobs;
  if (!isHeld(status.deployment)) return [];
  const begun = (status.prerequisites?.runs ?? []).filter(
    ({ job, number, state }) =>
      state === 'succeeded' ||
      (state === 'open' && world.record<RunRecord>(runKey(job, number))?.value.startedMs !== null),
  );
  return jobs.filter((name) => !begun.some(({ job }) => job === name));
}

/** Returns the write that retries the current deployment if it failed before it began, and otherwise no write. */
export function retryWrites(records: ServiceRecords, nowMs: number): Write[] {
  const status = records.status();
  if (status?.deployment.unmet !== true || status.deployment.version !== records.desired()?.version)
    return [];
  const { deployment, prerequisites } = status;
  const value: ServiceStatusRecord = {
    ...status,
    deployment: retriedDeployment(deployment, nowMs),
    ...(prerequisites && { prerequisites: { ...prerequisites, version: 0 } }),
  };
  return [{ key: records.statusKey, value }];
}
