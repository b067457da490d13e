// Runs the jobs of a service's `dependsOn`, one after another. One commit both creates a run and notes it in the service's status,
// so no leader creates it twice.
import { errorStreamFlag } from '../../../workloads/display/index.js';
import { requiredJobs } from '../../../workloads/spec/index.js';
import { WAITING_PART, type WaitingRecord } from '../engine/core.js';
import { ownerOf, partKey } from '../engine/records.js';
import { JobDraft, MAX_OPEN_RUNS } from '../jobs/draft.js';
import {
  desiredOf,
  isSameJob,
  runKey,
  runsOf,
  tasksOf,
  type DesiredJob,
  type RunRecord,
} from '../jobs/records.js';
import { workHash } from '../jobs/triggers.js';
import type { Pass } from './pass.js';
import type { Obstacle } from './prerequisites.js';
import type { DesiredService, Prerequisites, RequiredRun } from './records.js';

const REASON_REFRESH_MS = 2_000;
const RETRY = 'apply the service again to retry';

/** Advances the service's jobs. Returns the obstacle, which is null once all jobs have succeeded, and the updated prerequisites. */
export function runJobs(
  pass: Pass,
  service: DesiredService,
  prerequisites: Prerequisites,
): [Obstacle | null, Prerequisites] {
  const runs = new Map(prerequisites.runs.map((run) => [run.job, run]));
  let obstacle: Obstacle | null = null;
  for (const name of requiredJobs(service.spec)) {
    if (runs.get(name)?.state === 'succeeded') continue;
    pass.watches.push(ownerOf('job', name));
    const [hindrance, run] = advanceJob(pass, service, name, runs.get(name));
    if (run !== undefined) runs.set(name, hindrance?.fails === true ? { ...run, state: 'failed' } : run);
    obstacle = hindrance;
    if (obstacle !== null) break;
  }
  return [obstacle, { ...prerequisites, runs: [...runs.values()] }];
}

function failure(message: string): Obstacle {
  return { message, fails: true };
}

function advanceJob(
  pass: Pass,
  service: DesiredService,
  name: string,
  before: RequiredRun | undefined,
): [Obstacle | null, RequiredRun | undefined] {
  const job = desiredOf(pass.world, name);
  const allowed = service.jobs?.find((one) => one.name === name);
  if (job === null || job.deleted === true)
    return [failure(`job ${name} was removed; apply both again, or take it out of dependsOn`), before];
  if (allowed === undefined || !isSameJob(allowed, job))
    return [failure(`job ${name} is not the job that the service was applied with; ${RETRY}`), before];
  const { createdMs } = job;
  const earlier = before?.createdMs === createdMs ? before : undefined;
  // Whether the run was opened by another service and stopped before it began, because that service's deployment moved on. This
  // service then needs a new run.
  const isWithdrawn = ({ number }: RequiredRun): boolean => {
    const run = pass.world.record<RunRecord>(runKey(name, number))?.value;
    return (
      run?.outcome === 'stopped' &&
      run.startedMs === null &&
      (run.service?.name ?? service.spec.name) !== service.spec.name
    );
  };
  if (earlier?.state === 'open' && !isWithdrawn(earlier)) return followRun(pass, service, earlier);
  const noted = (number: number): RequiredRun => ({ job: name, createdMs, number, state: 'open' });
  const repair = (earlier && repairOf(pass, job, earlier.number)) ?? sharedRun(pass, job, service);
  if (repair !== undefined) return followRun(pass, service, noted(repair.number));
  const draft = new JobDraft(pass.world, job, pass.nowMs);
  if (draft.openRuns().length >= MAX_OPEN_RUNS)
    return [failure(`job ${name} has ${MAX_OPEN_RUNS} runs that have not ended; ${RETRY}`), before];
  const { number } = draft.open('service', pass.nowMs);
  const { version, updatedMs: appliedMs } = service;
  const work = workHash(job.spec, createdMs);
  draft.update(number, { service: { name: service.spec.name, version, appliedMs, work } });
  pass.write(...draft.writes());
  return [{ message: `waiting for run ${number} of job ${name}`, fails: false }, noted(number)];
}

/** Returns the job's run that another service of the same apply has opened. The services of one apply have the same `updatedMs`. */
function sharedRun(
  { world }: Pass,
  { spec, version }: DesiredJob,
  { updatedMs }: DesiredService,
): RunRecord | undefined {
  if (spec.oncePerService) return undefined;
  return runsOf(world, spec.name).findLast(
    (run) =>
      run.service?.appliedMs === updatedMs &&
      run.version === version &&
      run.stop === null &&
      (run.outcome ?? 'succeeded') === 'succeeded',
  );
}

/**
 * Returns the job's latest manual or one-off run, if it began after the run `failed` and has not failed or been stopped. A retried
 * deployment uses that run instead of starting another.
 */
function repairOf({ world }: Pass, { spec, version }: DesiredJob, failed: number): RunRecord | undefined {
  const run = runsOf(world, spec.name).findLast(({ trigger }) => trigger === 'manual' || trigger === 'once');
  const counts = run !== undefined && run.number > failed && run.version === version && run.stop === null;
  return counts && run.outcome !== 'failed' ? run : undefined;
}

function followRun(pass: Pass, { spec }: DesiredService, noted: RequiredRun): [Obstacle | null, RequiredRun] {
  const { world, nowMs } = pass;
  const { job, number } = noted;
  const title = `run ${number} of job ${job}`;
  const run = world.record<RunRecord>(runKey(job, number))?.value;
  if (run === undefined) return [failure(`${title} is no longer in its history; ${RETRY}`), noted];
  if (run.outcome === 'succeeded') return [null, { ...noted, state: 'succeeded' }];
  if (run.outcome !== null) {
    const ending = run.outcome === 'failed' ? 'failed' : 'was stopped';
    const flag = errorStreamFlag(desiredOf(world, job)?.spec);
    const logs = run.attempts.length > 0 ? `see \`tepui jobs logs ${job} ${number}${flag}\`, and ` : '';
    return [failure(`${title} ${ending}: ${run.message}; ${logs}${RETRY}`), noted];
  }
  const waiting = world.record<WaitingRecord>(partKey(ownerOf('job', job), WAITING_PART))?.value.reasons[0];
  const isLive = tasksOf(world, job, number).some(({ taskIds }) => taskIds.length > 0);
  const message = `waiting for ${title}`;
  // Wait without a deadline for a job that is working, since its own `timeLimit` and `retries` bound it.
  if (isLive || (run.startedMs !== null && waiting === undefined))
    return [
      { message, fails: false },
      { ...noted, idleMs: undefined },
    ];
  const { idleMs = nowMs } = noted;
  const { deadline } = spec.update;
  const why = waiting?.reason ?? `see \`tepui jobs explain ${job}\``;
  if (deadline > 0 && pass.hasAged(idleMs, deadline * 1000))
    return [failure(`${title} could not start a task for ${deadline} s: ${why}; ${RETRY}`), noted];
  // Ask for another step to refresh the reason, since a change of `#waiting` causes none.
  pass.hasAged(nowMs, REASON_REFRESH_MS);
  return [
    { message: waiting ? `${message}: ${why}` : message, fails: false },
    { ...noted, idleMs },
  ];
}
