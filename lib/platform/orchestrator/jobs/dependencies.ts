// What a run waits for before its first task: the services and jobs of the job's `dependsOn`.
import { JOB_PREFIX, isOneOff, type JobSpec } from '../../../workloads/spec/index.js';
import { ownerOf, type Owner } from '../engine/records.js';
import type { Obstacle } from '../services/prerequisites.js';
import { ServiceRecords, isDeploymentOf } from '../services/records.js';
import { desiredOf, runsOf, stateOf, type JobRecordSource } from './records.js';
import { workHash } from './triggers.js';
import type { World } from '../engine/world.js';
import { hasStartedFor } from '../services/started.js';

export function dependenciesOf({ dependsOn = [] }: JobSpec): Owner[] {
  return dependsOn.map((entry) =>
    entry.startsWith(JOB_PREFIX) ? ownerOf('job', entry.slice(JOB_PREFIX.length)) : ownerOf('service', entry),
  );
}

/** Returns why a run may not start, or null. It leaves out a failed dependency's own error, which may be another team's. */
export function dependencyObstacle(
  world: JobRecordSource & Pick<World, 'task'>,
  spec: JobSpec,
): Obstacle | null {
  const pending: string[] = [];
  for (const entry of spec.dependsOn ?? []) {
    if (hasStartedFor(world, spec, entry)) continue;
    const state = entry.startsWith(JOB_PREFIX)
      ? jobState(world, entry.slice(JOB_PREFIX.length))
      : serviceState(world, entry);
    if (state === 'pending') pending.push(entry);
    else if (state !== 'done') return { message: `its dependency ${entry} ${state}`, fails: true };
  }
  return pending.length === 0 ? null : { message: pending.join(', '), fails: false };
}

type State = 'done' | 'pending' | 'was removed' | 'is stopped' | 'failed';

function serviceState(world: JobRecordSource, name: string): State {
  const records = new ServiceRecords(world, name);
  const [desired, status] = [records.desired(), records.status()];
  if (desired === null || desired.deleted === true) return 'was removed';
  if (desired.stopped !== undefined) return 'is stopped';
  const state = isDeploymentOf(status?.deployment, desired) ? status?.deployment.state : undefined;
  return state === 'complete' ? 'done' : state === 'failed' ? 'failed' : 'pending';
}

function jobState(world: JobRecordSource, name: string): State {
  const job = desiredOf(world, name);
  if (job === null || job.deleted === true) return 'was removed';
  const runs = runsOf(world, name).filter(({ outcome }) => outcome !== 'missed' && outcome !== 'skipped');
  const last = runs.at(-1);
  if (last === undefined || runs.some(({ outcome }) => outcome === null)) return 'pending';
  if (isOneOff(job.spec)) {
    // Report a one-off job as pending if its last run was for an earlier spec, and the next run is yet to be opened.
    const work = workHash(job.spec, job.createdMs);
    const isStarted =
      job.leftToService === work
        ? last.version === job.version || runs.some((run) => run.service?.work === work)
        : stateOf(world, name).onceHash === work;
    if (!isStarted) return 'pending';
  }
  return last.outcome === 'succeeded' ? 'done' : 'failed';
}
