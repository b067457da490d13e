// Keeps the job's version that an array run (a run of several independent tasks) began with. All its tasks get that version's
// program, so that a result never mixes two versions.
import { isDeepStrictEqual } from 'node:util';
import type { Write } from '../engine/core.js';
import { ownerOf, partKey } from '../engine/records.js';
import { grantedRights } from '../launch/index.js';
import { mountedHolders } from '../volumes/holders.js';
import type { JobDraft } from './draft.js';
import { isGangRun } from './gang/state.js';
import type { DesiredJob, JobRecordSource, JobTaskRecord, RunRecord } from './records.js';
import { workHash } from './triggers.js';

function isArray(run: RunRecord): boolean {
  return run.count > 1 && !isGangRun(run);
}

function versionKey(name: string, version: number): string {
  return partKey(ownerOf('job', name), `version/${version}`);
}

/** Returns the job's version from which the run's first task was made, or undefined until a task has been recorded. */
function startedVersion(run: RunRecord, tasks: readonly JobTaskRecord[]): number | undefined {
  return run.startedVersion ?? tasks[0]?.version;
}

/** Returns the writes that store the job's current version if an open array run needs it, and delete unneeded versions. */
export function keepVersions(
  records: JobRecordSource,
  draft: JobDraft,
  tasksByRun: ReadonlyMap<number, readonly JobTaskRecord[]>,
): Write[] {
  const { name, desired } = draft;
  const runs = draft.openRuns().filter(isArray);
  const used = new Set(
    runs.map((run) => startedVersion(run, tasksByRun.get(run.number) ?? []) ?? desired.version),
  );
  const kept = records.parts<DesiredJob>(ownerOf('job', name), 'version/');
  const unused = kept.filter(({ value }) => !used.has(value.version));
  const isKept = kept.some(
    ({ value }) => value.version === desired.version && value.createdMs === desired.createdMs,
  );
  return [
    ...unused.map(({ key }) => ({ key, value: null })),
    ...(used.has(desired.version) && !isKept
      ? [{ key: versionKey(name, desired.version), value: desired }]
      : []),
  ];
}

/**
 * Returns the job from which the run's next tasks are made. That is the current version, except that an array run keeps the program
 * that it began with. Returns null if that older program has other rights or volumes, since access checks see only the current
 * version.
 */
export function jobOfRun(
  records: JobRecordSource,
  present: DesiredJob,
  run: RunRecord,
  tasks: readonly JobTaskRecord[],
): DesiredJob | null {
  const version = startedVersion(run, tasks) ?? present.version;
  const kept = records.record<DesiredJob>(versionKey(present.spec.name, version))?.value;
  if (!isArray(run) || version === present.version || kept === undefined) return present;
  if (workHash(kept.spec, kept.createdMs) === workHash(present.spec, present.createdMs)) return present;
  const [before, now] = [kept, present].map((job) => [grantedRights(job), mountedHolders(job.spec)]);
  if (!isDeepStrictEqual(before, now)) return null;
  const { cpus, mem, disk, gpus, resources, constraints, priority, retries } = present.spec;
  return {
    ...kept,
    spec: { ...kept.spec, cpus, mem, disk, gpus, resources, constraints, priority, retries },
  };
}
