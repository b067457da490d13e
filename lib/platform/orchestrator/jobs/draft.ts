import type { Write } from '../engine/core.js';
import type { JobSpec } from '../../../workloads/spec/index.js';
import { awaitsRun } from '../services/prerequisites.js';
import { newGang } from './gang/state.js';
import { currentGeneration, passedRuns, withSuccess } from './generations.js';
import {
  runKey,
  runsOf,
  stateKey,
  stateOf,
  successesKey,
  successesOf,
  type DesiredJob,
  type Generation,
  type JobState,
  type JobRunOutcome,
  type JobRecordSource,
  type RunRecord,
  type Success,
  type Trigger,
} from './records.js';

/** The most runs of one job that may be open at once. */
export const MAX_OPEN_RUNS = 100;
const PRUNED_PER_STEP = 100;

/** A job's state and runs while one step or call changes them. Its writes are committed together or not at all. */
export class JobDraft {
  readonly name: string;
  readonly desired: DesiredJob;
  readonly spec: JobSpec;
  readonly nowMs: number;
  private readonly records: JobRecordSource;
  private current: JobState;
  /** The new value of `#successes`, or null unless a run has succeeded in this draft. */
  private successes: readonly Success[] | null = null;
  private readonly stored: JobState;
  private readonly runs: Map<number, RunRecord>;
  private readonly changed: Set<number> = new Set();

  constructor(records: JobRecordSource, desired: DesiredJob, nowMs: number) {
    this.name = desired.spec.name;
    this.desired = desired;
    this.spec = desired.spec;
    this.nowMs = nowMs;
    this.records = records;
    this.stored = this.current = stateOf(records, this.name);
    this.runs = new Map(runsOf(records, this.name).map((run) => [run.number, run]));
  }

  get state(): JobState {
    return this.current;
  }

  get isPaused(): boolean {
    return this.current.paused ?? this.spec.paused;
  }

  get changedRuns(): number {
    return this.changed.size;
  }

  /** Returns the runs that have not ended, the oldest first. */
  openRuns(): RunRecord[] {
    return [...this.runs.values()].filter(({ outcome }) => outcome === null);
  }

  set(change: Partial<JobState>): void {
    this.current = { ...this.current, ...change };
  }

  update(number: number, change: Partial<RunRecord>): RunRecord {
    const run = { ...this.runs.get(number)!, ...change };
    this.runs.set(number, run);
    this.changed.add(number);
    return run;
  }

  open(
    trigger: Trigger,
    dueMs: number,
    generation: Generation = currentGeneration(this.records, this.desired, this.current.schedule, dueMs),
  ): RunRecord {
    const number = this.current.nextRun;
    this.set({ nextRun: number + 1 });
    return this.update(number, {
      number,
      trigger,
      dueMs,
      lastDueMs: dueMs,
      slots: 1,
      count: this.spec.count,
      arguments: '',
      version: this.desired.version,
      openedMs: this.nowMs,
      generation,
      ...(this.spec.gang && { gang: newGang(this.nowMs) }),
      startedMs: null,
      endedMs: null,
      outcome: null,
      message: '',
      stop: null,
      finished: [],
      succeeded: 0,
      failed: 0,
      attempts: [],
    });
  }

  close(number: number, outcome: JobRunOutcome, message: string): RunRecord {
    const { successes, failures, failuresInRow, softFailures } = this.current;
    const isSoft = outcome === 'failed' && this.spec.startChildrenOnFailure;
    if (outcome === 'succeeded' || isSoft) {
      const kept = this.successes ?? successesOf(this.records, this.name);
      const ordinal = passedRuns(this.current).count + 1;
      this.successes = withSuccess(kept, this.desired, this.runs.get(number)!, ordinal);
    }
    if (isSoft) this.set({ softFailures: { count: (softFailures?.count ?? 0) + 1, lastMs: this.nowMs } });
    if (outcome === 'succeeded')
      this.set({ successes: successes + 1, failuresInRow: 0, lastSuccessMs: this.nowMs });
    if (outcome === 'failed')
      this.set({ failures: failures + 1, failuresInRow: failuresInRow + 1, lastFailureMs: this.nowMs });
    const endOrder = (this.current.ended ?? 0) + 1;
    this.set({ ended: endOrder });
    return this.update(number, {
      outcome,
      message,
      endedMs: this.nowMs,
      endOrder,
      finished: [],
      generation: undefined,
    });
  }

  /** Records times at which the job was due and does not run. Repeats are merged, so that they do not fill the history. */
  forgo(
    trigger: Trigger,
    outcome: 'missed' | 'skipped',
    message: string,
    { dueMs, lastDueMs, slots }: Pick<RunRecord, 'dueMs' | 'lastDueMs' | 'slots'>,
  ): void {
    const last = this.runs.get(this.current.nextRun - 1);
    if (last?.outcome === outcome && last.message === message && last.trigger === trigger) {
      const sum = last.slots === null || slots === null ? null : last.slots + slots;
      this.update(last.number, { lastDueMs, slots: sum, endedMs: this.nowMs });
      return;
    }
    const { number } = this.open(trigger, dueMs, { lineage: [], originMs: dueMs });
    this.update(number, { lastDueMs, slots });
    this.close(number, outcome, message);
  }

  /** Marks the runs as stopping. Returns the numbers of those that were not stopping already. */
  stop(runs: readonly RunRecord[], why: string): number[] {
    return runs
      .filter(({ stop }) => stop === null)
      .map(({ number }) => this.update(number, { stop: why }).number);
  }

  /** Whether a deployment waits for the result of this run. */
  isAwaited({ service, number }: RunRecord): boolean {
    return service !== undefined && awaitsRun(this.records, service.name, this.name, number);
  }

  prune(): void {
    const closed = [...this.runs.values()].filter(({ outcome }) => outcome !== null);
    const surplus = Math.min(closed.length - this.spec.history, PRUNED_PER_STEP);
    if (surplus <= 0) return;
    closed.sort((a, b) => (a.endOrder ?? 0) - (b.endOrder ?? 0) || a.endedMs! - b.endedMs!);
    for (const { number } of closed.slice(0, surplus).filter((run) => !this.isAwaited(run))) {
      this.runs.delete(number);
      this.changed.add(number);
    }
  }

  /** Returns the draft's writes. Every change also writes `#state`, so that a step and an API call cannot both commit from one state. */
  writes(): Write[] {
    if (this.changed.size === 0 && JSON.stringify(this.current) === JSON.stringify(this.stored)) return [];
    return [
      { key: stateKey(this.name), value: this.current },
      ...(this.successes === null
        ? []
        : [{ key: successesKey(this.name), value: { items: this.successes } }]),
      ...[...this.changed].map((number) => ({
        key: runKey(this.name, number),
        value: this.runs.get(number) ?? null,
      })),
    ];
  }
}
