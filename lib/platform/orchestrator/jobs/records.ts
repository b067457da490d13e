// What is stored for a job beside its spec: `#state`, `#successes`, `#run/NUMBER`, `#task/NUMBER/INDEX` and `#version/NUMBER`.
import type { LaunchGrant, LaunchRights } from '../../../protocol/auth/index.js';
import type { Range } from '../../../base/resources/index.js';
import type { Desired } from '../engine/core.js';
import type { Share } from '../volumes/core/share.js';
import { ownerOf, partKey } from '../engine/records.js';
import type { World } from '../engine/world.js';
import type { DrillScope } from './drill.js';
import type { JobSpec } from '../../../workloads/spec/index.js';

export interface JobState {
  readonly nextRun: number;
  readonly schedule: ScheduleState | null;
  /** Each slot up to this one has a run, or is recorded as missed or skipped. */
  readonly lastSlotMs: number;
  /** For each parent, its last success that was acted on. */
  readonly parents: readonly (readonly [name: string, success: string])[];
  /** The spec for which a one-off job was last started. */
  readonly onceHash: string | null;
  /** Set by `pause` and `resume`. It overrides the spec's `paused` until the spec says the same. */
  readonly paused: boolean | null;
  readonly successes: number;
  readonly failures: number;
  readonly failuresInRow: number;
  readonly lastSuccessMs: number | null;
  readonly lastFailureMs: number | null;
  // The rest is absent from records that an earlier release wrote.
  /** The last slots that got no run, and the clock's time when that was decided. See `clock-steps.ts`. */
  readonly passedOver?: { readonly afterMs: number; readonly untilMs: number; readonly notedMs: number };
  /** Present while the clock is behind `lastSlotMs`, or while a slot of `passedOver` is to come: that slot. */
  readonly clockBehind?: { readonly regainedMs: number | null } | undefined;
  /** The last `World.restoredMs` that the schedule has allowed for. */
  readonly restoredMs?: number;
  /** How many runs have ended. */
  readonly ended?: number;
  readonly retries?: number;
  /** The failures that children took for successes, under `startChildrenOnFailure`. */
  readonly softFailures?: { readonly count: number; readonly lastMs: number };
  readonly lastFailure?: TaskAttempt & { readonly run: number };
}

export interface ScheduleState {
  readonly text: string;
  readonly timeZone: string;
  /** When the schedule was set. */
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

/** One run of a job, or one slot of a schedule, from which another run descends. */
export type Ancestor = readonly [name: string, createdMs: number, run: number];

export interface Generation {
  /** The nearest ancestor first. */
  readonly lineage: readonly Ancestor[];
  /** When the run at the top of the lineage was due; of several, the latest. */
  readonly originMs: number;
}

/** Its lineage begins with the run that succeeded. */
export interface Success extends Generation {
  /** The job's count of successes and soft failures with this one. */
  readonly ordinal: number;
}

export type Trigger = 'schedule' | 'parents' | 'once' | 'manual' | 'service';
export type JobRunOutcome = 'succeeded' | 'failed' | 'stopped' | 'missed' | 'skipped';

export interface RunRecord {
  readonly number: number;
  readonly trigger: Trigger;
  /** The slot, or when it was asked for. */
  readonly dueMs: number;
  /** Consecutive slots that did not run for one reason share a record: the last of them, and how many they are. */
  readonly lastDueMs: number;
  /** Null if they were too many to count. */
  readonly slots: number | null;
  /** The number of its tasks. */
  readonly count: number;
  /** Appended to the command. */
  readonly arguments: string;
  /** Of a restricted caller who gave `arguments`, and the version of the job that they were authorized for. */
  readonly grant?: LaunchGrant & { readonly version: number };
  /** The deployment that started it. */
  readonly service?: {
    readonly name: string;
    readonly version: number;
    /** When that version was applied, and the job's `workHash` at the time of the run. */
    readonly appliedMs?: number;
    readonly work?: string;
  };
  /** The job's version, and the time, when the run was opened. Absent from records that an earlier release wrote. */
  readonly version?: number;
  readonly openedMs?: number;
  /** The job's version from which the first task was made. See `versions.ts`. */
  readonly startedVersion?: number | undefined;
  /** `JobState.ended` with this run. Unlike `endedMs`, it orders runs whatever the clock did. */
  readonly endOrder?: number;
  readonly retries?: number;
  /** Only while the run is open. Absent from records that an earlier release wrote. */
  readonly generation?: Generation | undefined;
  readonly gang?: GangState | undefined;
  readonly startedMs: number | null;
  readonly endedMs: number | null;
  /** Null while the run is open. */
  readonly outcome: JobRunOutcome | null;
  readonly message: string;
  /** Why it is being stopped. */
  readonly stop: string | null;
  /** The indexes that need no further attempt. */
  readonly finished: readonly Range[];
  readonly succeeded: number;
  readonly failed: number;
  /** The latest that have ended, failures kept longest. */
  readonly attempts: readonly TaskAttempt[];
}

export interface TaskAttempt {
  readonly taskId: string;
  readonly index: number;
  /** 1, 2, 3, … */
  readonly attempt: number;
  readonly agentId: string;
  readonly hostname: string;
  readonly startedMs: number;
  readonly endedMs: number;
  readonly outcome: 'succeeded' | 'failed' | 'stopped';
  readonly message: string;
  /** See `JobTask.exit_status`. */
  readonly exitStatus?: number;
  /** See `JobTask.reason`. */
  readonly reason?: string;
}

/** One index of an open run, from its first launch until it needs no further attempt. */
export interface JobTaskRecord {
  readonly run: number;
  readonly index: number;
  readonly failures: number;
  /** The job's version from which the task was made. Release 0.5.0 did not record it. */
  readonly version?: number;
  /** The current attempt. Empty while the next one waits. */
  readonly taskIds: readonly string[];
  readonly agentId: string;
  readonly hostname: string;
  /** When the current attempt was launched, or when the next one may be. */
  readonly atMs: number;
  /** While the next attempt waits: when the last one was seen to fail. */
  readonly failedMs?: number;
  /** When the task was first seen unreachable. Absent again once it returns. */
  readonly lostMs?: number | undefined;
  /** The masters have known the task. If they cease to, it is lost, and must not be taken for one that never started. */
  readonly launched: boolean;
  readonly timedOut: boolean;
  readonly shares?: readonly Share[];
  /** With `shares`: what the task was launched with, since a job keeps no earlier versions. Release 0.3.0 did not record it. */
  readonly uses?: readonly LaunchRights[];
  /** Why no task could be made from the spec. */
  readonly fault?: string;
  /** Absent for a task that may not be preempted. */
  readonly priority?: number;
  /** See `RecordClaim`. */
  readonly givesWay?: true;
}

interface GangPhase {
  /** 1, 2, 3, … */
  readonly attempt: number;
  readonly sinceMs: number;
}

/** It has no tasks, unless a grant has just recorded them. */
interface GangIdle extends GangPhase {
  readonly phase: 'queued' | 'ended';
  /** Before it asks for resources. */
  readonly delaySeconds: number;
  /** Why the last attempt was stopped, and its tasks. */
  readonly message: string;
  readonly ranks: readonly TaskAttempt[];
}

/** Tasks are released only while the stored phase is `running`. */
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
      /** The message of that rank's task. */
      readonly why: string;
      /** The agent that the failure counts against. */
      readonly agentId?: string | undefined;
    }
  /** An interruption is nobody's failure, and uses no retry. */
  | { readonly kind: 'interruption' | 'completion' | 'request'; readonly message: string };

/** A job as it was when the author of another spec was allowed to refer to it. */
export interface JobIdentity {
  readonly role: string;
  readonly createdMs: number;
}

export interface DesiredJob extends Desired<JobSpec> {
  /** In the order of `spec.parents`. Absent from records that an earlier release wrote. */
  readonly parents?: readonly JobIdentity[];
  /** The hash of a one-off job's work if a service was applied with it: the deployment then starts it in its turn. */
  readonly leftToService?: string | undefined;
  /** Only the leader sets it, for the job of a backup's drill. */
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

/** The parent of this name, unless another team has taken the name since the job was applied. */
export function followedParent(records: JobRecordSource, job: DesiredJob, name: string): DesiredJob | null {
  const parent = desiredOf(records, name);
  const known = job.parents?.[job.spec.parents.indexOf(name)];
  if (parent === null || known === undefined) return parent;
  return isSameJob(known, parent) ? parent : null;
}

/** False if another team has taken the name. */
export function isSameJob({ role, createdMs }: JobIdentity, job: DesiredJob): boolean {
  return role === job.spec.role || createdMs === job.createdMs;
}

export function stateOf(records: JobRecordSource, name: string): JobState {
  return records.record<JobState>(stateKey(name))?.value ?? NEW_STATE;
}

/** The newest first. */
export function successesOf(records: JobRecordSource, name: string): readonly Success[] {
  return records.record<{ readonly items: readonly Success[] }>(successesKey(name))?.value.items ?? [];
}

/** The oldest first. */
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
