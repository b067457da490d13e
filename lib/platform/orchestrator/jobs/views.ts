// Jobs and runs as the API shows them.
import { UNRESTRICTED } from '../../../protocol/auth/index.js';
import type { api } from '../../../protocol/wire/index.js';
import { WAITING_PART, type WaitingRecord } from '../engine/core.js';
import { ownerOf, partKey } from '../engine/records.js';
import type { World } from '../engine/world.js';
import {
  isOneOff,
  waitsForUnreachableTask,
  withoutLaterDefaults,
  type JobSpec,
  type Spec,
} from '../../../workloads/spec/index.js';
import { inherited, pinnedImages } from '../services/pins.js';
import { dependencyObstacle } from './dependencies.js';
import { explainQueued } from './gang/queue-view.js';
import { isGangRun, type GangMember } from './gang/state.js';
import { explainGang, gangStatus, rankTask } from './gang/view.js';
import { parentsOf } from './generations.js';
import {
  runsOf,
  stateOf,
  tasksOf,
  type DesiredJob,
  type JobState,
  type RunRecord,
  type JobTaskRecord,
} from './records.js';
import { endedTask, liveTask } from './task-views.js';
import { workHash } from './triggers.js';

export type JobWorld = Pick<World, 'record' | 'parts' | 'task'>;

const LIVE_TASKS_SHOWN = 1000;

export class JobView {
  /** The job's runs, the oldest first. */
  readonly runs: readonly RunRecord[];
  readonly spec: JobSpec;
  private readonly world: JobWorld;
  private readonly desired: DesiredJob;
  private readonly state: JobState;
  private readonly open: readonly RunRecord[];

  constructor(world: JobWorld, desired: DesiredJob) {
    this.world = world;
    this.desired = desired;
    this.spec = desired.spec;
    this.state = stateOf(world, this.spec.name);
    this.runs = runsOf(world, this.spec.name);
    this.open = this.runs.filter(({ outcome }) => outcome === null);
  }

  /** Returns the job's status. `shown` is the spec as the caller may see it, or false to leave the spec out. */
  status(shown: Spec | false): api.JobStatus {
    const { spec, state, desired } = this;
    const paused = state.paused ?? spec.paused;
    const active = this.open.map((run) => this.run(run, 'none'));
    const last = this.runs.findLast((run) => run.outcome !== null && wasAdmitted(run));
    const nextMs = paused ? null : (state.clockBehind?.regainedMs ?? state.schedule?.nextMs ?? null);
    const [failure, onceRun] = [this.lastFailure(), paused ? null : this.onceRun()];
    return {
      name: spec.name,
      version: desired.version,
      spec_json: shown ? JSON.stringify(withoutLaterDefaults(shown)) : '',
      manager: desired.manager,
      ...(desired.grant !== UNRESTRICTED && { restricted_author: desired.grant.principal }),
      role: spec.role,
      state: this.stateName(active, paused),
      schedule: spec.schedule ?? '',
      time_zone: spec.timeZone,
      parents: spec.parents,
      paused,
      manual: spec.manual,
      next_run_ms: nextMs ?? 0,
      active,
      ...(last === undefined ? {} : { last_run: this.run(last, 'none') }),
      successes: state.successes,
      failures: state.failures,
      failures_in_row: state.failuresInRow,
      last_success_ms: state.lastSuccessMs ?? 0,
      last_failure_ms: state.lastFailureMs ?? 0,
      created_ms: desired.createdMs,
      updated_ms: desired.updatedMs,
      explanation: [
        ...this.explainRuns(active),
        ...this.explainClock(),
        this.explainNext(paused, nextMs) + this.explainBuild(),
      ],
      ...(onceRun !== null && { once_run: onceRun }),
      retries: state.retries ?? 0,
      ...(failure && { last_failure: endedTask(failure) }),
      last_failure_run: failure?.run ?? 0,
      unplaced: this.waitingReasons().reduce((sum, { count }) => sum + count, 0),
    };
  }

  run(run: RunRecord, tasks: 'none' | 'last' | 'all'): api.JobRun {
    const records = this.recordsOf<GangMember>(run);
    const live = records.filter(({ taskIds }) => taskIds.length > 0);
    const shown =
      tasks === 'none'
        ? []
        : [
            ...run.attempts.map(endedTask),
            ...live
              .slice(0, LIVE_TASKS_SHOWN)
              .flatMap((one) =>
                isGangRun(run) ? rankTask(this.world, run, one) : liveTask(this.world, one),
              ),
          ];
    return {
      job: this.spec.name,
      number: run.number,
      trigger: run.trigger,
      state: run.outcome ?? this.openState(run, live.length),
      due_ms: run.dueMs,
      last_due_ms: run.lastDueMs,
      slots: run.slots ?? 0,
      started_ms: run.startedMs ?? 0,
      ended_ms: run.endedMs ?? 0,
      message: run.message,
      count: run.count,
      running: live.length,
      succeeded: run.succeeded + records.filter(({ ended }) => ended?.outcome === 'succeeded').length,
      failed: run.failed,
      tasks: tasks === 'last' ? shown.slice(-1) : shown,
      retries: run.retries ?? 0,
      service: run.service?.name ?? '',
      service_version: run.service?.version ?? 0,
      pinned_images: pinnedImages(run.pins ?? {}),
      ...(isGangRun(run) && { gang: gangStatus(this.world, run, records, tasks === 'all') }),
    };
  }

  private onceRun(): number | null {
    if (!isOneOff(this.spec)) return null;
    const hash = workHash(this.spec, this.desired.createdMs);
    if (this.desired.leftToService === hash) return null;
    return this.state.onceHash === hash ? (this.runs.findLast(wasAdmitted)?.number ?? null) : 0;
  }

  /**
   * Returns the job's last failed attempt. It also searches the runs, since a leader of an
   * earlier release records failures only there.
   */
  private lastFailure(): JobState['lastFailure'] {
    const { lastFailure } = this.state;
    const run = this.runs.findLast(({ attempts }) => attempts.some(({ outcome }) => outcome === 'failed'));
    if (run === undefined || run.number <= (lastFailure?.run ?? 0)) return lastFailure;
    return { ...run.attempts.findLast(({ outcome }) => outcome === 'failed')!, run: run.number };
  }

  private recordsOf<T extends JobTaskRecord>(run: RunRecord): T[] {
    return run.outcome === null ? tasksOf<T>(this.world, this.spec.name, run.number) : [];
  }

  private openState(run: RunRecord, live: number): string {
    if (run.stop !== null) return 'stopping';
    if (live > 0) return 'running';
    return run !== this.open[0] && this.spec.overlap !== 'allow' && run.startedMs === null
      ? 'queued'
      : 'waiting';
  }

  private stateName(active: readonly api.JobRun[], paused: boolean): string {
    if (this.desired.deleted === true) return 'deleting';
    if (active.length > 0) return active.some(({ running }) => running > 0) ? 'running' : 'waiting';
    if (paused) return 'paused';
    if (this.spec.schedule !== undefined)
      return this.state.schedule?.nextMs === null ? 'finished' : 'scheduled';
    if (isOneOff(this.spec))
      return this.state.onceHash === null || this.runs.length === 0 ? 'waiting' : 'finished';
    return 'idle';
  }

  private waitingRecord(): WaitingRecord | undefined {
    return this.world.record<WaitingRecord>(partKey(ownerOf('job', this.spec.name), WAITING_PART))?.value;
  }

  private waitingReasons(): WaitingRecord['reasons'] {
    return this.waitingRecord()?.reasons ?? [];
  }

  private explainRuns(active: readonly api.JobRun[]): string[] {
    const lines = this.waitingReasons().map(
      ({ reason, count }) =>
        `${count === 1 ? 'A task waits' : `${count} tasks wait`} for an agent: ${reason}.`,
    );
    lines.push(...(this.waitingRecord()?.gangs ?? []).flatMap(explainQueued));
    const unstarted = active.find(({ state, started_ms }) => state === 'waiting' && started_ms === 0);
    const obstacle = unstarted && dependencyObstacle(this.world, this.spec);
    if (obstacle?.fails === false) lines.push(`Run ${unstarted!.number} waits for ${obstacle.message}.`);
    const queued = active.filter(({ state }) => state === 'queued').length;
    if (queued > 0)
      lines.push(
        `${queued === 1 ? 'A run waits' : `${queued} runs wait`} for run ${active[0]!.number} to end.`,
      );
    for (const run of this.open) {
      const tasks = this.recordsOf<GangMember>(run);
      const lost = tasks.find(
        ({ taskIds: [id] }) => id !== undefined && this.world.task(id)?.state === 'TASK_UNREACHABLE',
      );
      const then = waitsForUnreachableTask(this.spec)
        ? 'Its task may still write to a network share. Power the host off and remove the agent, or change lostAfter.'
        : `After ${this.spec.lostAfter} s of that (lostAfter), the attempt counts as failed.`;
      if (lost !== undefined)
        lines.push(
          `Run ${run.number} waits for the agent on ${lost.hostname}, which is unreachable. ${then}`,
        );
      const pulling = tasks
        .flatMap(({ taskIds }) => taskIds.map((id) => this.world.task(id)))
        .find((task) => task?.pullSteps !== undefined);
      if (pulling) lines.push(`Run ${run.number} waits for a download (${pulling.message}).`);
      const isInQueue = this.waitingRecord()?.gangs?.some((entry) => entry.run === run.number) === true;
      if (isGangRun(run)) lines.push(...explainGang(this.world, run, tasks, isInQueue));
      const retry = tasks.find(({ taskIds }) => taskIds.length === 0);
      if (retry === undefined || isGangRun(run)) continue;
      const why = run.attempts.findLast(({ index }) => index === retry.index)?.message ?? 'a failure';
      lines.push(`Run ${run.number} retries a task from ${timeOf(retry.atMs)} on, after: ${why}.`);
    }
    return lines;
  }

  private explainClock(): string[] {
    const { clockBehind, lastSlotMs } = this.state;
    if (clockBehind === undefined) return [];
    return [
      `The leader's clock has gone back, and the schedule had reached ${timeOf(Math.max(lastSlotMs, this.state.passedOver?.untilMs ?? 0))}. Times that have run do not run again; those that were missed run when they come.`,
    ];
  }

  private explainBuild(): string {
    const [image] = pinnedImages(inherited(this.spec, this.state.build?.pins ?? {}));
    return image === undefined ? '' : ` Its runs keep the build ${image} until you set \`pull: always\`.`;
  }

  private explainNext(paused: boolean, nextMs: number | null): string {
    const { spec, state } = this;
    if (paused) return 'It is paused.';
    if (nextMs !== null) return `The next run is due at ${timeOf(nextMs)}.`;
    if (spec.schedule !== undefined)
      return state.schedule === null
        ? 'The leader has not read its schedule yet.'
        : 'Its schedule has no further time.';
    if (spec.parents.length === 0)
      return spec.manual
        ? 'It runs only when it is started by hand.'
        : 'It runs once, and again when its task changes.';
    const awaited = parentsOf(this.world, this.desired, state).filter(({ fresh }) => fresh.length === 0);
    const gone = awaited.find(({ desired }) => desired === null);
    if (gone !== undefined)
      return `Its parent ${gone.name} was removed, so it runs only by hand. Change its parents, or apply it again once that job is back.`;
    if (awaited.length > 0)
      return `The next run waits for a success of ${awaited.map(({ name }) => name).join(', ')}.`;
    return 'The next run waits until all of its parents have succeeded for the same run of the jobs above them. A run by hand joins the newest generation.';
  }
}

/** Whether the record is a real run, as opposed to an entry for scheduled times that were missed or skipped. */
export function wasAdmitted({ outcome }: RunRecord): boolean {
  return outcome !== 'missed' && outcome !== 'skipped';
}

function timeOf(ms: number): string {
  return new Date(ms).toISOString().replace(/\.\d+/, '');
}
