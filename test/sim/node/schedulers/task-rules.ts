import {
  TASK_STATE,
  isTerminal,
  type StateMachine,
  type TaskStateCode,
} from '../../../../lib/consensus/state/index.js';
import type { FrameworkId, TaskId } from '../../../../lib/base/primitives/index.js';
import { OPEN_PHASES, type TaskRecord } from '../../../../lib/platform/schedulers/records.js';
import { check } from '../../violation.js';
import type { CallLog } from './call-log.js';
import type { CountCase } from './counts.js';
import { tasksIn, type CommandEffects, type HeadChange, type SchedulerHistory } from './history.js';
import type { KnownScheduler, TaskChange } from './history.js';

const STATE_NAMES = new Map(Object.entries(TASK_STATE).map(([name, code]) => [code, `TASK_${name}`]));
/** The engine reads the cluster's time by itself, so its reading can be this far ahead of the time in the log. */
const EARLY_MS = 250;
/** A steady leader gives up a lost attempt at most this late. */
const LATE_MS = 2500;

interface CheckedChange extends TaskChange {
  readonly before: NonNullable<TaskChange['before']>;
  readonly expect: (holds: boolean, rule: string, fault: string) => void;
}

/** Checks each change of a task's record against the launches and updates in the log, and against what agents did. */
export class TaskRules {
  /** The log's time since which there has been no fault but those of programs, and no election. */
  steadySinceMs = Infinity;
  private readonly history: SchedulerHistory;
  private readonly log: CallLog;
  private readonly count: CountCase;
  /** False if wall clocks are set in this run, after which no duration can be checked. */
  private readonly hasTrueClocks: boolean;
  /** The next three are by framework id and task id. `ends` has the terminal states that the masters know. */
  private readonly ends = new Map<string, string>();
  private readonly unreachableSinceMs = new Map<string, number>();
  private readonly successesOnAgents = new Set<string>();
  /** The next two are by the scheduler's id and a label, or an attempt's id. */
  private readonly startsLeft = new Map<string, number>();
  private readonly usedAttemptIds = new Set<string>();
  private readonly lastOrders = new Map<KnownScheduler, number>();

  constructor(history: SchedulerHistory, log: CallLog, count: CountCase, hasTrueClocks: boolean) {
    this.history = history;
    this.log = log;
    this.count = count;
    this.hasTrueClocks = hasTrueClocks;
  }

  applied({ revision, events, heads, tasks }: CommandEffects): void {
    const launched: string[] = [];
    for (const event of events) {
      if (event.kind === 'task-launched')
        launched.push(`${event.frameworkId} ${event.taskId} on ${event.agentId}`);
      if (event.kind === 'task-updated') this.updated(`${event.frameworkId} ${event.taskId}`, event.state);
    }
    const recorded = tasks
      .filter(({ task, before }) => task.phase === 'RUNNING' && before?.phase !== 'RUNNING')
      .map(({ task: { record } }) => `${attemptOf(record)} on ${record.agent?.id}`);
    for (const [rule, found, expected, fault] of [
      ['scheduler-launch', launched, recorded, 'launches without their records'],
      ['scheduler-record', recorded, launched, 'records without their launches'],
    ] as const) {
      const alone = found.filter((attempt) => !expected.includes(attempt));
      check(alone.length === 0, rule, () => `${fault} at ${revision}: ${alone.join(', ')}`);
    }
    for (const change of heads) this.headChanged(change);
    for (const change of tasks) this.taskChanged(change, revision);
  }

  /** A task that waits in the snapshot may run again. */
  restored(state: StateMachine): void {
    this.ends.clear();
    this.lastOrders.clear();
    for (const scheduler of this.history.all) {
      for (const { label } of tasksIn(scheduler, 'WAITING', 'RUNNING')) this.allowStarts(scheduler, label);
      for (const { record } of tasksIn(scheduler, 'RUNNING')) {
        const view = state.tasks.peek(record.framework_id as FrameworkId, record.task_id as TaskId)!;
        this.updated(attemptOf(record), view.state, view.stateMs);
      }
    }
  }

  agentStarts(frameworkId: string, label: string): void {
    const { head } = this.history.ofFramework(frameworkId);
    const left = this.startsLeft.get(`${head.id} ${label}`) ?? 0;
    check(left > 0, 'scheduler-attempts', () => `an agent starts ${label} of ${head.name} once too often`);
    this.startsLeft.set(`${head.id} ${label}`, left - 1);
  }

  agentSucceeds(frameworkId: string, taskId: string): void {
    this.successesOnAgents.add(`${frameworkId} ${taskId}`);
  }

  private allowStarts(scheduler: KnownScheduler, label: string): void {
    const key = `${scheduler.head.id} ${label}`;
    this.startsLeft.set(key, (this.startsLeft.get(key) ?? 0) + this.log.planOf(scheduler, label).retries + 1);
  }

  private updated(attempt: string, state: TaskStateCode, atMs: number = this.history.clockMs): void {
    if (state === TASK_STATE.UNREACHABLE) this.unreachableSinceMs.set(attempt, atMs);
    if (isTerminal(state)) this.ends.set(attempt, STATE_NAMES.get(state)!);
  }

  private hasPassed(atMs: number): boolean {
    if (!this.hasTrueClocks) this.count('excused: a duration while clocks jump');
    return !this.hasTrueClocks || this.history.clockMs >= atMs - EARLY_MS;
  }

  private headChanged({ scheduler, before }: HeadChange): void {
    const { head, isGone, tasks } = scheduler;
    const expect = (holds: boolean, rule: string, fault: string): void =>
      check(holds, rule, () => `${head.name} ${fault}`);
    if (before === null) return;
    if (isGone)
      return expect(head.removing && tasks.size === 0, 'scheduler-result', 'loses its head too soon');
    if (head.finished_ms === 0 && before.finished_ms > 0) {
      expect(head.retention_ms === 0, 'scheduler-retention', 'is opened again, and keeps its retention');
      this.count('schedulers opened again');
    }
    if (head.finished_ms > 0 && before.finished_ms === 0) {
      const [open] = tasksIn(scheduler, ...OPEN_PHASES);
      const rule = open?.phase === 'UNCOMMITTED' ? 'scheduler-writes' : 'scheduler-result';
      expect(open === undefined, rule, `finishes while ${open?.label} is ${open?.phase}`);
      this.count('schedulers finished');
    }
    if (!head.removing || before.removing) return;
    if (this.log.find(scheduler, ['remove']).length > 0)
      return this.count(`schedulers removed ${head.finished_ms > 0 ? 'after finish' : 'while unfinished'}`);
    expect(
      this.hasPassed(head.finished_ms + head.retention_ms),
      'scheduler-retention',
      'is removed too soon',
    );
    this.count('schedulers removed after their retention');
  }

  private taskChanged({ scheduler, task, before }: TaskChange, revision: number): void {
    const { phase, record, label } = task;
    const expect = (holds: boolean, rule: string, fault: string): void =>
      check(holds, rule, () => {
        const [from, to] = [before, task].map((one) =>
          JSON.stringify({ phase: one?.phase, ...one?.record, spec: undefined, origin: undefined }),
        );
        return `${label} of ${scheduler.head.name}: ${fault} at ${revision}, from ${from} to ${to}`;
      });
    if (task.deletedAt === revision) {
      const hasEnded = phase !== 'WAITING' && phase !== 'RUNNING';
      const isHeld = phase === 'WAITING' && this.log.isUnwanted(scheduler, label);
      return expect(
        hasEnded || isHeld || scheduler.head.removing,
        'scheduler-result',
        'an open task is deleted',
      );
    }
    if (before !== null && !OPEN_PHASES.includes(before.phase))
      return this.checkExpiry({ scheduler, task, before, expect });
    expect(scheduler.head.finished_ms === 0, 'scheduler-result', 'a task changes after finish');
    expect(phase !== 'EXPIRED', 'scheduler-result', 'a task expires without a result');
    if (before === null) {
      const isOnly = [...scheduler.tasks.values()].every((one) => one === task || one.label !== label);
      expect(isOnly && phase === 'WAITING', 'scheduler-attempts', 'a task is not stored once, as waiting');
      return this.allowStarts(scheduler, label);
    }
    const change = { scheduler, task, before, expect };
    expect(record.cancelled || !before.record.cancelled, 'scheduler-result', 'a cancel is lost');
    if (record.cancelled && !before.record.cancelled)
      this.count(before.phase === 'RUNNING' ? 'cancels of running tasks' : 'cancels of waiting tasks');
    if (phase === 'RUNNING' && before.phase !== 'RUNNING') return this.checkAttempt(change);
    const isSameAttempt =
      record.attempts === before.record.attempts && record.task_id === before.record.task_id;
    expect(isSameAttempt, 'scheduler-attempts', 'the attempt changes without a launch');
    if (phase === before.phase) return;
    if (before.phase === 'RUNNING') this.checkOutcome(change);
    else if (before.phase === 'WAITING')
      expect(record.cancelled && record.outcome?.state === 'TASK_KILLED', 'scheduler-result', 'it never ran');
    else {
      const isSame = task.result?.outcome!.state === before.record.outcome!.state;
      expect(isSame, 'scheduler-result', 'the outcome changes with its commit');
    }
    if (task.result !== null) this.checkResult(change);
  }

  private checkAttempt({ scheduler, task: { record, label }, before, expect }: CheckedChange): void {
    const { head } = scheduler;
    const { attempts } = record;
    const { retries } = this.log.planOf(scheduler, label);
    const { maxRunning } = this.log.graphOf(scheduler).settings;
    const running = tasksIn(scheduler, 'RUNNING').length;
    const attemptId = `${head.id} ${record.task_id}`;
    expect(before.phase === 'WAITING' && !record.cancelled, 'scheduler-attempts', 'an attempt is not due');
    expect(attempts === before.record.attempts + 1, 'scheduler-attempts', 'attempts are miscounted');
    expect(attempts <= retries + 1, 'scheduler-attempts', `over ${retries} retries`);
    expect(!this.usedAttemptIds.has(attemptId), 'scheduler-attempts', "an attempt's id is used twice");
    expect(maxRunning === 0 || running <= maxRunning, 'scheduler-limit', `${running} of ${maxRunning} run`);
    expect(
      !this.log.isUnwanted(scheduler, label),
      'scheduler-held',
      'only an earlier replica has asked for it',
    );
    const isResumed = this.history.restoredAt === 0 || head.history_start > 0;
    expect(isResumed, 'scheduler-restore', 'it is launched before a program has started again');
    this.usedAttemptIds.add(attemptId);
    this.count(attempts === 1 ? 'attempts launched' : 'retries launched');
    if (running === maxRunning) this.count('launches that reach maxRunning');
    if (this.log.runs.every(({ exitedAt }) => exitedAt < Infinity)) this.count('launches without a program');
  }

  private checkOutcome(change: CheckedChange): void {
    const { scheduler, task, expect } = change;
    const { outcome, attempts, cancelled } = task.record;
    const { retries } = this.log.planOf(scheduler, task.label);
    const attempt = attemptOf(task.record);
    const end = this.ends.get(attempt);
    const expected = end ?? (this.unreachableSinceMs.has(attempt) ? 'TASK_LOST' : 'a running attempt');
    expect(outcome?.state === expected, 'scheduler-result', `the masters have ${expected}`);
    const succeeded = end === 'TASK_FINISHED';
    expect(!succeeded || this.successesOnAgents.has(attempt), 'scheduler-result', 'no agent saw a success');
    const runsAgain = !succeeded && !cancelled && attempts <= retries;
    expect(runsAgain === (task.phase === 'WAITING'), 'scheduler-attempts', `wrong for ${retries} retries`);
    if (end === undefined) this.checkLoss(change, this.unreachableSinceMs.get(attempt)!);
  }

  private checkLoss({ scheduler, expect }: CheckedChange, unreachableMs: number): void {
    const { clockMs } = this.history;
    const { lostAfterMs } = this.log.graphOf(scheduler).settings;
    const dueMs = unreachableMs + lostAfterMs;
    const fault = `it is given up after ${clockMs - unreachableMs} ms, not ${lostAfterMs}`;
    expect(this.hasPassed(dueMs), 'scheduler-lost', fault);
    expect(clockMs <= Math.max(dueMs, this.steadySinceMs) + LATE_MS, 'scheduler-lost', fault);
    this.count('attempts given up as lost');
    if (unreachableMs < this.steadySinceMs && this.steadySinceMs < dueMs)
      this.count('losses timed across an election');
  }

  private checkResult({ scheduler, task: { phase, record }, expect }: CheckedChange): void {
    const succeeded = record.outcome!.state === 'TASK_FINISHED';
    expect(succeeded === (phase === 'SUCCEEDED'), 'scheduler-result', 'the phase contradicts the outcome');
    const isTaken = tasksIn(scheduler, 'SUCCEEDED', 'FAILED', 'EXPIRED').some(
      (other) => other.record !== record && other.record.order === record.order,
    );
    const isLater = record.order > (this.lastOrders.get(scheduler) ?? 0);
    expect(isLater && !isTaken, 'scheduler-order', 'the order is not that of the commits');
    this.lastOrders.set(scheduler, record.order);
    this.count('results stored');
  }

  private checkExpiry({ scheduler, task: { phase, record }, before, expect }: CheckedChange): void {
    const { taskRetentionMs } = this.log.graphOf(scheduler).settings;
    expect(phase === 'EXPIRED' && before.phase !== 'EXPIRED', 'scheduler-result', 'a result changes');
    expect(record.order === before.record.order, 'scheduler-order', 'a tombstone has another order');
    const isDue = taskRetentionMs > 0 && this.hasPassed(before.record.ended_ms + taskRetentionMs);
    expect(isDue, 'scheduler-retention', 'a result expires too soon');
    this.count('results expired');
  }
}

function attemptOf(record: TaskRecord): string {
  return `${record.framework_id} ${record.task_id}`;
}
