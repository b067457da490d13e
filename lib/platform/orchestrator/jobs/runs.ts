// Advances the open runs of a job: records what their tasks did, and asks for the next tasks.
import { mergeRanges } from '../../../base/resources/index.js';
import type { Delivery, GangWant, EngineStep, Want, Write } from '../engine/core.js';
import type { World } from '../engine/world.js';
import { endOfDuration, attemptVerdict, withAttempt } from './attempts.js';
import { dependencyObstacle } from './dependencies.js';
import type { JobDraft } from './draft.js';
import { GangAttempt } from './gang/attempt.js';
import { gangWant } from './gang/launch.js';
import { adaptRunToSpec } from './gang/shape.js';
import { isGangRun, type GangRun, type GangMember } from './gang/state.js';
import { JobLauncher } from './launch.js';
import { chooseImage, launchLimit, notePull } from './pins.js';
import { taskKey, tasksOf, type TaskAttempt, type RunRecord, type JobTaskRecord } from './records.js';
import { describeMissedDeadline } from './triggers.js';
import { jobOfRun, keepVersions } from './versions.js';
import { locateShared } from '../volumes/core/lookup.js';

/** These limits keep a step's writes within one command of the record store. The remaining work follows in the next step. */
const TASK_WRITES_PER_STEP = 200;
export const RUNS_PER_STEP = 20;
const WANTS_PER_STEP = 200;

const ABANDONED = 'its deployment no longer waits for it';
const CHANGED_RIGHTS = "the job's user, secrets or volumes have changed during the run; run it again";

export class RunProgress {
  readonly writes: Write[] = [];
  readonly kills: string[] = [];
  readonly wants: Want[] = [];
  readonly gangs: GangWant[] = [];
  readonly deliveries: Delivery[] = [];
  readonly outcomes: NonNullable<EngineStep['outcomes']>[number][] = [];
  readonly alarmsMs: (number | null)[] = [];
  /** Whether the step reached its limits before it had looked at all tasks. */
  partial = false;
  private readonly draft: JobDraft;
  private readonly world: World;

  constructor(draft: JobDraft, world: World) {
    this.draft = draft;
    this.world = world;
  }

  /** Records ended tasks, and closes the runs that are over. Returns the task records of the runs that stay open. */
  settle(): Map<number, JobTaskRecord[]> {
    const tasksByRun = new Map<number, JobTaskRecord[]>();
    for (const run of this.draft.openRuns()) {
      this.partial ||= this.draft.changedRuns >= RUNS_PER_STEP;
      const tasks = isGangRun(run) ? this.settleGang(run) : this.settleArray(run);
      if (tasks !== null) tasksByRun.set(run.number, tasks);
    }
    return tasksByRun;
  }

  /** Records what the tasks of a run without a gang did. Returns the run's task records, or null if the run has been closed. */
  private settleArray(opened: RunRecord): JobTaskRecord[] | null {
    let run = opened;
    const tasks: JobTaskRecord[] = [];
    for (const before of tasksOf(this.world, this.draft.name, run.number)) {
      let after: JobTaskRecord | null = before;
      this.partial ||= this.writes.length >= TASK_WRITES_PER_STEP;
      if (!this.partial) [run, after] = this.follow(run, before);
      if (after !== before) this.writes.push({ key: taskKey(this.draft.name, before), value: after });
      if (after !== null) tasks.push(after);
    }
    if (this.partial || tasks.some(({ taskIds }) => taskIds.length > 0)) return tasks;
    if (tasks.length === 0 && this.close(run)) return null;
    if (tasks.length > 0 && this.isAbandoned(run)) this.draft.stop([run], ABANDONED);
    else adaptRunToSpec(this.draft, run);
    return tasks;
  }

  /** Steps a gang's run. Returns its ranks' records as they were before the step, or null if the run was closed. */
  private settleGang(run: GangRun): JobTaskRecord[] | null {
    const members = tasksOf<GangMember>(this.world, this.draft.name, run.number);
    this.partial ||= this.writes.length >= TASK_WRITES_PER_STEP;
    if (this.partial) return members;
    if (members.length > 0) new GangAttempt(this.draft, this.world, this, run).follow(members);
    else if (this.close(run)) return null;
    else adaptRunToSpec(this.draft, run);
    return members;
  }

  /** Requests resources for the open runs' next tasks. Unless overlap is allowed, only the oldest open run may start. */
  ask(tasksByRun: ReadonlyMap<number, readonly JobTaskRecord[]>): void {
    const { spec, nowMs } = this.draft;
    const sharing = locateShared(this.world, spec);
    const launcher = new JobLauncher(this.world, this.draft.desired, this.draft.state, sharing);
    for (const [position, run] of this.draft.openRuns().entries()) {
      const tasks = tasksByRun.get(run.number) ?? [];
      if (tasks.length === 0) this.alarmsMs.push(this.deadlineOf(run));
      if (run.stop !== null || (position > 0 && spec.overlap !== 'allow' && run.startedMs === null)) continue;
      if (sharing !== null && 'isBrief' in sharing) continue;
      if (tasks.length === 0 && run.startedMs === null && dependencyObstacle(this.world, spec) !== null)
        continue;
      if (isGangRun(run) && tasks.length === 0 && !this.partial) this.askForGang(launcher, run);
      if (isGangRun(run) || spec.gang !== undefined) continue;
      const idle = tasks.filter(({ taskIds }) => taskIds.length === 0);
      const live = tasks.length - idle.length;
      const capacity = Math.min((spec.parallelism ?? run.count) - live, WANTS_PER_STEP - this.wants.length);
      this.alarmsMs.push(...idle.map((one) => this.retryAtMs(one)).filter((atMs) => atMs > nowMs));
      const ready = [...idle.filter((one) => this.retryAtMs(one) <= nowMs), ...untried(run, tasks, capacity)];
      if (capacity > 0 && ready.length > 0) this.askForTasks(launcher, run, tasks, ready.slice(0, capacity));
    }
    this.writes.push(...keepVersions(this.world, this.draft, tasksByRun));
  }

  private askForTasks(
    present: JobLauncher,
    run: RunRecord,
    tasks: readonly JobTaskRecord[],
    next: readonly Pick<JobTaskRecord, 'index' | 'failures'>[],
  ): void {
    const { world, draft } = this;
    const job = jobOfRun(world, present.job, run, tasks);
    if (job === null) {
      if (draft.changedRuns < RUNS_PER_STEP) draft.stop([run], CHANGED_RIGHTS);
      return;
    }
    const launcher =
      job === present.job ? present : new JobLauncher(world, job, draft.state, locateShared(world, job.spec));
    const limit = launchLimit(world, run, tasks, chooseImage(job.spec, draft.state, run));
    for (const { index, failures } of next.slice(0, limit))
      this.wants.push(launcher.want(run, index, failures));
  }

  private askForGang(launcher: JobLauncher, run: GangRun): void {
    const { spec, nowMs } = this.draft;
    if (run.gang.phase !== 'queued' || spec.gang === undefined) return;
    const { sinceMs, delaySeconds } = run.gang;
    const atMs = delaySeconds === 0 ? nowMs : endOfDuration(this.world, sinceMs, delaySeconds * 1000, nowMs);
    if (atMs > nowMs) this.alarmsMs.push(atMs);
    else this.gangs.push(gangWant(launcher, run, spec.gang));
  }

  private retryAtMs({ atMs, failedMs }: JobTaskRecord): number {
    return failedMs === undefined
      ? atMs
      : endOfDuration(this.world, failedMs, atMs - failedMs, this.draft.nowMs);
  }

  private follow(run: RunRecord, record: JobTaskRecord): [RunRecord, JobTaskRecord | null] {
    const { draft } = this;
    const [id] = record.taskIds;
    if (id === undefined) return [run, run.stop === null ? record : null];
    const task = this.world.task(id);
    const verdict = attemptVerdict(this.world, record, draft.spec, run, draft.nowMs);
    if (verdict.kind === 'never-launched')
      return [
        run,
        record.failures === 0 || run.stop !== null ? null : { ...record, taskIds: [], failedMs: record.atMs },
      ];
    let started =
      run.startedMs === null
        ? draft.update(run.number, { startedMs: record.atMs, startedVersion: record.version })
        : run;
    // If no other task can need the digest, store it with the task's end, which saves a commit.
    const isSoleTask = run.count === 1 && draft.spec.retries === 0 && draft.openRuns().length === 1;
    if (verdict.kind === 'ended' || !isSoleTask) started = notePull(draft, this.world, started, record);
    if (verdict.kind === 'ended') {
      if (verdict.agentOk !== null) this.outcomes.push({ agentId: record.agentId, ok: verdict.agentOk });
      return this.end(started, record, verdict.attempt);
    }
    const { timedOut, lostMs, wakeAtMs } = verdict;
    this.alarmsMs.push(wakeAtMs);
    if ((timedOut || run.stop !== null) && !task!.killRequested) this.kills.push(id);
    const same = record.launched && record.timedOut === timedOut && record.lostMs === lostMs;
    return [started, same ? record : { ...record, launched: true, timedOut, lostMs }];
  }

  private end(
    run: RunRecord,
    record: JobTaskRecord,
    attempt: TaskAttempt,
  ): [RunRecord, JobTaskRecord | null] {
    const { draft } = this;
    const attempts = withAttempt(run.attempts, attempt);
    // The task's host shut down, or its image has another source, so repeat the task without using a retry.
    if (attempt.outcome === 'stopped' && run.stop === null)
      return [
        draft.update(run.number, { attempts }),
        { ...record, taskIds: [], atMs: draft.nowMs, failedMs: draft.nowMs },
      ];
    if (attempt.outcome === 'failed') draft.set({ lastFailure: { ...attempt, run: run.number } });
    if (attempt.outcome === 'failed' && record.failures < draft.spec.retries && run.stop === null) {
      const atMs = draft.nowMs + draft.spec.retryDelay * 1000;
      draft.set({ retries: (draft.state.retries ?? 0) + 1 });
      return [
        draft.update(run.number, { attempts, retries: (run.retries ?? 0) + 1 }),
        { ...record, failures: record.failures + 1, taskIds: [], atMs, failedMs: draft.nowMs },
      ];
    }
    const change = {
      attempts,
      finished: mergeRanges([...run.finished, { begin: record.index, end: record.index }]),
      succeeded: run.succeeded + Number(attempt.outcome === 'succeeded'),
      failed: run.failed + Number(attempt.outcome === 'failed'),
    };
    return [draft.update(run.number, change), null];
  }

  /** Closes a run that has no tasks and will get no more. Returns whether it did. */
  private close(run: RunRecord): boolean {
    const { draft } = this;
    const { number, count, succeeded, failed } = run;
    const obstacle = run.startedMs === null ? dependencyObstacle(this.world, draft.spec) : null;
    if (succeeded === count) draft.close(number, 'succeeded', '');
    else if (succeeded + failed === count) draft.close(number, 'failed', failureOf(run));
    else if (run.stop !== null) draft.close(number, 'stopped', run.stop);
    else if (this.isAbandoned(run)) draft.close(number, 'stopped', ABANDONED);
    else if (obstacle?.fails === true) draft.close(number, 'failed', obstacle.message);
    else if (draft.nowMs >= (this.deadlineOf(run) ?? Infinity))
      draft.close(number, 'missed', describeMissedDeadline(draft.spec));
    else return false;
    return true;
  }

  /** Whether a run that a deployment started is no longer needed: no task has succeeded, and the deployment no longer waits for it. */
  private isAbandoned(run: RunRecord): boolean {
    return run.service !== undefined && run.succeeded === 0 && !this.draft.isAwaited(run);
  }

  private deadlineOf({ trigger, startedMs, dueMs, openedMs = dueMs }: RunRecord): number | null {
    const { spec, nowMs } = this.draft;
    return spec.missed === 'skip' && trigger === 'schedule' && startedMs === null
      ? endOfDuration(this.world, openedMs, dueMs + spec.startDeadline * 1000 + 1 - openedMs, nowMs)
      : null;
  }
}

function failureOf({ count, failed, attempts }: RunRecord): string {
  const last = attempts.findLast(({ outcome }) => outcome === 'failed')?.message ?? '';
  return count === 1 ? last : `${failed} of ${count} tasks failed; the last failure: ${last}`;
}

/** Returns up to `limit` of the run's task indexes that have had no attempt, the lowest first. */
function untried(
  run: RunRecord,
  tasks: readonly JobTaskRecord[],
  limit: number,
): { index: number; failures: number }[] {
  const taken = mergeRanges([...run.finished, ...tasks.map(({ index }) => ({ begin: index, end: index }))]);
  const found: { index: number; failures: number }[] = [];
  let index = 0;
  for (const { begin, end } of [...taken, { begin: run.count, end: run.count }]) {
    for (; index < begin && found.length < limit; index++) found.push({ index, failures: 0 });
    index = end + 1;
  }
  return found;
}
