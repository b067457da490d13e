// What is stored for a job beside its spec: `#state`, `#successes`, `#run/NUMBER`, `#task/NUMBER/INDEX` and `#version/NUMBER`.
import type { LaunchGrant, LaunchRights } from '../../../protocol/auth/index.js';
import type { Range } from '../../../base/resources/index.js';
import type { Desired } from '../engine/core.js';
import type { Share } from '../volumes/core/share.js';
import { ownerOf, partKey } from '../engine/records.js';
import type { Digests, World } from '../engine/world.js';
import type { DrillScope } from './drill.js';
import type { JobSpec } from '../../../workloads/spec/index.js';

export interface JobState {
  readonly nextRun: number;
  readonly schedule: ScheduleState | null;
  /** Each scheduled time up to this one has a run, or is recorded as missed or skipped. */
  readonly lastSlotMs: number;
  /** For each parent, its name and the `successId` of its last success that this job has acted on. */
  readonly parents: readonly (readonly [name: string, success: string])[];
  /** The `workHash` with which a one-off job was last started, or null. A different hash starts the job again. */
  readonly onceHash: string | null;
  /** The value set by `pause` or `resume`, which overrides the spec's `paused` until both agree. Null if the spec decides. */
  readonly paused: boolean | null;
  readonly successes: number;
  readonly failures: number;
  readonly failuresInRow: number;
  readonly lastSuccessMs: number | null;
  readonly lastFailureMs: number | null;
  // The fields below are optional, since records that an earlier release wrote lack them.
  /** The last span of scheduled times that got no run, and when that was noted. They run after all if the clock goes back. */
  readonly passedOver?: { readonly afterMs: number; readonly untilMs: number; readonly notedMs: number };
  /** Present while the clock is behind `lastSlotMs`, or a skipped time is still to come. `regainedMs` is the next such time. */
  readonly clockBehind?: { readonly regainedMs: number | null } | undefined;
  /** The time of the last restore of the masters' state that this job has dealt with, so that it does so only once. */
  readonly restoredMs?: number;
  /** How many runs have ended. It gives each ended run its `endOrder`. */
  readonly ended?: number;
  readonly retries?: number;
  /** The number and the latest time of the failed runs that children treated as successes, under `startChildrenOnFailure`. */
  readonly softFailures?: { readonly count: number; readonly lastMs: number };
  readonly lastFailure?: TaskAttempt & { readonly run: number };
  /** The pin of the latest run that has one. Later runs inherit it, unless the job has `pull: always`. */
  readonly build?: { readonly run: number; readonly pins: Digests };
  /** Set from a failed pull until the registry next resolves the tag, since the inherited build may have been deleted. */
  readonly asksRegistry?: true | undefined;
}

export interface ScheduleState {
  readonly text: string;
  readonly timeZone: string;
  /** When the schedule was set. An ISO 8601 interval without a start counts from this time. */
  readonly anchorMs: number;
  readonly nextMs: number | null;
  readonly paused: boolean;
}

export const NEW_STATE: JobState = {
  nextRun: 1,
  schedule: null,
  lastSlotMs: 0,
  parents: [],
  onceHash: null,
  paused: null,
  successes: 0,
  failures: 0,
  failuresInRow: 0,
  lastSuccessMs: null,
  lastFailureMs: null,
};

/** A run from which another run descends. For a scheduled time, `name` is the schedule and `run` is that time. */
export type Ancestor = readonly [name: string, createdMs: number, run: number];

export interface Generation {
  /** The run's ancestors, the nearest first. */
  readonly lineage: readonly Ancestor[];
  /** When the run at the top of the lineage was due. If there are several, the latest counts. */
  readonly originMs: number;
}

/** A successful run as the job's children see it. Its lineage begins with that run. */
export interface Success extends Generation {
  /** The job's number of successes and soft failures, including this one. */
  readonly ordinal: number;
}

export type Trigger = 'schedule' | 'parents' | 'once' | 'manual' | 'service';
export type JobRunOutcome = 'succeeded' | 'failed' | 'stopped' | 'missed' | 'skipped';

export interface RunRecord {
  readonly number: number;
  readonly trigger: Trigger;
  /** The time for which the run was scheduled, or when it was requested. */
  readonly dueMs: number;
  /** The last scheduled time that this record covers. Consecutive times that did not run for the same reason share a record. */
  readonly lastDueMs: number;
  /** How many scheduled times the record covers, or null if they were too many to count. */
  readonly slots: number | null;
  /** The number of the run's tasks. */
  readonly count: number;
  /** The text that is appended to the command. */
  readonly arguments: string;
  /** What a restricted caller who gave `arguments` may launch, and the version of the job that they were authorized for. */
  readonly grant?: LaunchGrant & { readonly version: number };
  /** The service and version whose deployment started the run. Absent for runs with another trigger. */
  readonly service?: {
    readonly name: string;
    readonly version: number;
    /** When that version was applied. `work` is the job's `workHash` at the time of the run. */
    readonly appliedMs?: number;
    readonly work?: string;
  };
  /** The job's version when the run was opened, which was at `openedMs`. Both are absent from an earlier release's records. */
  readonly version?: number;
  readonly openedMs?: number;
  /** The job's version from which the run's first task was made. The run's later tasks get the program of that version too. */
  readonly startedVersion?: number | undefined;
  /** The value of `JobState.ended` after this run ended. Unlike `endedMs`, it orders runs whatever the clock did. */
  readonly endOrder?: number;
  readonly retries?: number;
  /** The run's ancestors, kept only while the run is open. Absent from records that an earlier release wrote. */
  readonly generation?: Generation | undefined;
  readonly gang?: GangState | undefined;
  /** The digest that all tasks of the run get for the image's tag, once an agent has reported it. */
  readonly pins?: Digests;
  /** Set once the run's first source of the image has failed. `earlier` is the inherited digest, or else an agent's cache. */
  readonly fallsBackTo?: 'registry' | 'earlier';
  readonly startedMs: number | null;
  readonly endedMs: number | null;
  /** How the run ended, or null while it is open. */
  readonly outcome: JobRunOutcome | null;
  readonly message: string;
  /** Why the run is being stopped, or null. */
  readonly stop: string | null;
  /** The task indexes that need no further attempt, as ranges. */
  readonly finished: readonly Range[];
  readonly succeeded: number;
  readonly failed: number;
  /** The latest attempts that have ended. Failures are dropped last. */
  readonly attempts: readonly TaskAttempt[];
}

export interface TaskAttempt {
  readonly taskId: string;
  readonly index: number;
  /** The number of the attempt at this index, counted from 1. */
  readonly attempt: number;
  readonly agentId: string;
  readonly hostname: string;
  readonly startedMs: number;
  readonly endedMs: number;
  readonly outcome: 'succeeded' | 'failed' | 'stopped';
  readonly message: string;
  /** The exit status of a failed task, as a shell reports it: 128 plus the number for a signal. */
  readonly exitStatus?: number;
  /** The Mesos reason in a failed task's last status update. */
  readonly reason?: string;
}

/** How a task gets the image that its spec names by a tag. With `cache`, the agent asks the registry only if it lacks the tag. */
export interface TaskImage {
  readonly tag: string;
  readonly source: 'pin' | 'registry' | 'cache';
  /** Only with the source `pin`. */
  readonly digest?: string;
  /** Whether the task is repeated with another source, without using a retry, if its pull fails. */
  readonly hasFallback?: true;
}

/** The record of one task index of an open run, from its first launch until it needs no further attempt. */
export interface JobTaskRecord {
  readonly run: number;
  readonly index: number;
  readonly failures: number;
  /** The job's version from which the task was made. Release 0.5.0 did not record it. */
  readonly version?: number;
  /** The task of the current attempt. Empty while the next attempt waits. */
  readonly taskIds: readonly string[];
  readonly agentId: string;
  readonly hostname: string;
  /** When the current attempt was launched, or when the next one may be. */
  readonly atMs: number;
  /** While the next attempt waits: when the last one was seen to fail. */
  readonly failedMs?: number;
  /** When the task was first seen unreachable. Absent again once it returns. */
  readonly lostMs?: number | undefined;
  /** Whether the task has appeared in the masters' state, so that a missing task counts as lost and not as never launched. */
  readonly launched: boolean;
  readonly timedOut: boolean;
  /** Absent if the spec names no tag, and in records that release 0.6.0 wrote. */
  readonly image?: TaskImage | undefined;
  readonly shares?: readonly Share[];
  /** Only with `shares`: the rights that the task was launched with, for later access checks. Release 0.3.0 did not record them. */
  readonly uses?: readonly LaunchRights[];
  /** Set if no task could be made from the spec, to the error message. The attempt then fails. */
  readonly fault?: string;
  /** The priority for preemption. Absent for a task that may not be preempted. */
  readonly priority?: number;
  /** Whether any task that needs the resources may kill this one. It is set for the tasks of backup drills. */
  readonly givesWay?: true;
}

interface GangPhase {
  /** The number of the gang's attempt, counted from 1. */
  readonly attempt: number;
  readonly sinceMs: number;
}

/** A gang that waits in the queue or has ended. It has no tasks, except from its placement until the job's next step. */
interface GangIdle extends GangPhase {
  readonly phase: 'queued' | 'ended';
  /** How long after `sinceMs` the gang may ask for resources. */
  readonly delaySeconds: number;
  /** Why the last attempt was stopped. `ranks` has that attempt's tasks. */
  readonly message: string;
  readonly ranks: readonly TaskAttempt[];
}

/** A gang whose ranks have tasks. Their commands are started only once the phase `running` is stored. */
export interface GangPlaced extends GangPhase {
  readonly phase: 'preparing' | 'running';
}

export interface GangStopping extends GangPhase {
  readonly phase: 'stopping';
  readonly cause: GangCause;
  /** Whether a command may have started. */
  readonly wasReleased: boolean;
}

export type GangState = GangIdle | GangPlaced | GangStopping;

/** Why an attempt is stopped. It is committed before the first kill, and never replaced. */
export type GangCause =
  | {
      readonly kind: 'failure';
      readonly message: string;
      readonly rank: number;
      /** The failure message of the failed rank's task. */
      readonly why: string;
      /** The agent that the failure counts against. */
      readonly agentId?: string | undefined;
    }
  /** Causes that use no retry: an `interruption` from outside, the gang's `completion`, or a `request` to stop the run. */
  | { readonly kind: 'interruption' | 'completion' | 'request'; readonly message: string };

/** The role and creation time that a job had when the author of another spec was allowed to refer to it. */
export interface JobIdentity {
  readonly role: string;
  readonly createdMs: number;
}

export interface DesiredJob extends Desired<JobSpec> {
  /** The identity of each parent, in the order of `spec.parents`. Absent from records that an earlier release wrote. */
  readonly parents?: readonly JobIdentity[];
  /**
   * Set, to the job's `workHash`, if a one-off job was applied together with a service that depends on it. That service's
   * deployment then starts the job, which does not start by itself.
   */
  readonly leftToService?: string | undefined;
  /** Set for the job of a backup's drill. Only the leader sets it. */
  readonly drill?: DrillScope;
}

export type JobRecordSource = Pick<World, 'record' | 'parts'>;

export function stateKey(name: string): string {
  return partKey(ownerOf('job', name), 'state');
}

export function successesKey(name: string): string {
  return partKey(ownerOf('job', name), 'successes');
}

export function runKey(name: string, number: number): string {
  return partKey(ownerOf('job', name), `run/${number}`);
}

export function taskKey(name: string, { run, index }: Pick<JobTaskRecord, 'run' | 'index'>): string {
  return partKey(ownerOf('job', name), `task/${run}/${index}`);
}

export function desiredOf(records: JobRecordSource, name: string): DesiredJob | null {
  return records.record<DesiredJob>(ownerOf('job', name))?.value ?? null;
}

/** Returns the job's parent of this name, or null if it is gone or another team has taken the name since the job was applied. */
export function followedParent(records: JobRecordSource, job: DesiredJob, name: string): DesiredJob | null {
  const parent = desiredOf(records, name);
  const known = job.parents?.[job.spec.parents.indexOf(name)];
  if (parent === null || known === undefined) return parent;
  return isSameJob(known, parent) ? parent : null;
}

/** Whether `job` is the job that the identity was noted for: it has the same role, or has not been created anew since. */
export function isSameJob({ role, createdMs }: JobIdentity, job: DesiredJob): boolean {
  return role === job.spec.role || createdMs === job.createdMs;
}

export function stateOf(records: JobRecordSource, name: string): JobState {
  return records.record<JobState>(stateKey(name))?.value ?? NEW_STATE;
}

/** Returns a job's stored successes, the newest first. */
export function successesOf(records: JobRecordSource, name: string): readonly Success[] {
  return records.record<{ readonly items: readonly Success[] }>(successesKey(name))?.value.items ?? [];
}

/** Returns a job's runs, the oldest first. */
export function runsOf(records: JobRecordSource, name: string): RunRecord[] {
  const runs = records.parts<RunRecord>(ownerOf('job', name), 'run/').map(({ value }) => value);
  return runs.sort((a, b) => a.number - b.number);
}

export function tasksOf<T extends JobTaskRecord = JobTaskRecord>(
  records: JobRecordSource,
  name: string,
  run: number,
): T[] {
  const tasks = records.parts<T>(ownerOf('job', name), `task/${run}/`).map(({ value }) => value);
  return tasks.sort((a, b) => a.index - b.index);
}
