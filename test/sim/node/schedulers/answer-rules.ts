import { isDeepStrictEqual } from 'node:util';
import { TepuiError } from '../../../../lib/base/primitives/index.js';
import type { TaskResult } from '../../../../lib/client/index.js';
import { check } from '../../violation.js';
import { ruleOfStale, type ProgramCall, type ProgramRun } from './call-log.js';
import type { CountCase } from './counts.js';
import { isForgotten } from './graph.js';
import type { KnownTask, SchedulerHistory } from './history.js';

/** How `run` or `result` has settled, unless its program has ended. */
export type SeenResult =
  | { readonly kind: 'resolved' | 'TASK_FAILED'; readonly result: TaskResult }
  | { readonly kind: 'RESULT_EXPIRED' | 'UNKNOWN_TASK' };

/** Checks what the programs see against the committed log. */
export class AnswerRules {
  private readonly history: SchedulerHistory;
  private readonly count: CountCase;
  private readonly seen = new WeakSet<KnownTask>();
  /** The first winner of each race. */
  private readonly winners = new Map<string, string>();

  constructor(history: SchedulerHistory, count: CountCase) {
    this.history = history;
    this.count = count;
  }

  /** `start` or `connect` has resolved. */
  started(run: ProgramRun, frameworkId: string): void {
    const { history } = this;
    const { head } = (run.scheduler = history.ofFramework(frameworkId));
    if (!run.isReplica || head.replica_id === run.replicaId) return;
    check(
      run.wasDeposed || run.spawnedAt < history.restoredAt,
      'scheduler-fence',
      () => `${run.name} starts, but has never been the active replica`,
    );
    run.staleAt = history.revision;
  }

  /** The masters have served a call. */
  answered(call: ProgramCall): void {
    const { run, kind, label, beganAt } = call;
    const { head, isGone, everyTask } = run.scheduler!;
    const what = `${kind} ${label} of ${run.name}`;
    const isRestored = run.spawnedAt < this.history.restoredAt;
    call.answeredAt = call.settledAt = this.history.revision;
    check(
      beganAt < run.staleAt || kind === 'remove',
      ruleOfStale(run, this.history),
      () => `${what} succeeds, although what the program has read is stale since ${run.staleAt}`,
    );
    const tasks = this.tasksDuring(call);
    const expect = (holds: boolean): void =>
      check(holds, 'scheduler-result', () => `${what} has resolved, but the log does not show its effect`);
    if (kind === 'submit') expect(tasks.length > 0);
    if (kind === 'cancel')
      expect(tasks.some(({ phase, record }) => record.cancelled || !['WAITING', 'RUNNING'].includes(phase)));
    if (kind === 'forget') expect(!tasks.some((task) => outlasts(task, call)));
    if (kind === 'remove') expect(head.removing || isGone || isRestored);
    // Another program's new id may have opened the scheduler again.
    if (kind === 'finish')
      expect(head.finished_ms > 0 || isRestored || everyTask.some(({ createdAt }) => createdAt > beganAt));
  }

  resultSeen(call: ProgramCall, seen: SeenResult): void {
    const { run, kind, label } = call;
    const tasks = this.tasksDuring(call);
    const describe = (): string => {
      const records = tasks.map(({ phase, record }) => ({ phase, ...record, spec: label, origin: null }));
      return `${kind} ${label} gives ${run.name} ${JSON.stringify(seen)}, but the log has ${JSON.stringify(records)}`;
    };
    this.answered(call);
    if (seen.kind === 'UNKNOWN_TASK') {
      const wasForgotten = tasks.some(({ deletedAt }) => deletedAt < Infinity);
      const wasMissing = kind === 'result' && !tasks.some((task) => outlasts(task, call));
      return check(wasForgotten || wasMissing, 'scheduler-result', describe);
    }
    const task = tasks.find((one) => matches(one, seen));
    check(task !== undefined, 'scheduler-result', describe);
    const isRestored = run.spawnedAt < this.history.restoredAt;
    check(
      task!.resultAt < run.staleAt,
      ruleOfStale(run, this.history),
      () =>
        `${run.name} gets the result of ${label} from ${task!.resultAt}, but was to end at ${run.staleAt}`,
    );
    if (!isRestored) this.checkOrder(call, task!);
    if (this.seen.has(task!)) this.count('results seen again');
    if (!run.isReplica) this.count('results seen without a replica');
    if (seen.kind === 'RESULT_EXPIRED') this.count('tombstones seen');
    this.seen.add(task!);
  }

  raceWon({ name, scheduler, staleAt }: ProgramRun, race: string, winner: string): void {
    const { restoredAt } = this.history;
    const key = `${scheduler!.head.id} ${race} ${staleAt <= restoredAt ? 0 : restoredAt}`;
    const first = this.winners.get(key);
    check(
      first === undefined || first === winner,
      'scheduler-order',
      () => `${winner} wins ${race} in ${name}, but ${first} has won it before`,
    );
    if (first !== undefined) this.count('races replayed');
    this.winners.set(key, winner);
  }

  /** Throws unless the log explains the error with which a program ends. */
  ended(run: ProgramRun, error: unknown): void {
    if (!(error instanceof TepuiError)) throw error;
    const { history, count } = this;
    const { code } = error;
    const { scheduler, graph } = run;
    const isRestored = run.spawnedAt < history.restoredAt;
    const isRemoved = history.all.some(
      (one) => one.head.removing && (scheduler === null ? one.head.name === graph.name : one === scheduler),
    );
    if (code === 'FENCED' && run.wasDeposed) return count('programs ended with FENCED');
    if (code === 'RESTORED' && isRestored) return count('programs ended with RESTORED');
    // A standby has seen nothing, but the restore may have taken its scheduler.
    if (code === 'FRAMEWORK_REMOVED' && (isRemoved || (isRestored && scheduler === null)))
      return count('programs ended by a removal');
    if (code === 'GROWTH_REFUSED') return count('excused: refused for a full disk');
    const rule = isRestored ? 'scheduler-restore' : code === 'FENCED' ? 'scheduler-fence' : 'scheduler-ends';
    check(false, rule, () => `${run.name} ends with ${code}: ${error.message}`);
  }

  /** No lower result may be outstanding that the program had asked for earlier, or in reaction to a result. */
  private checkOrder(call: ProgramCall, { record: { order } }: KnownTask): void {
    const { calls, scheduler, name } = call.run;
    const position = calls.indexOf(call);
    for (const [i, { kind, label, settledAt, isReaction }] of calls.entries()) {
      if (settledAt < Infinity || (kind !== 'run' && kind !== 'result')) continue;
      if ((i > position && !isReaction) || isForgotten(label)) continue;
      const other = scheduler!.everyTask.findLast((task) => task.label === label)?.record.order ?? 0;
      check(
        other === 0 || other >= order,
        'scheduler-order',
        () => `${name} gets ${call.label} (result ${order}) before ${label} (result ${other})`,
      );
    }
  }

  /** Returns the tasks with the call's label that had a record at some time since the call began. */
  private tasksDuring({ run, label, beganAt }: ProgramCall): KnownTask[] {
    return run.scheduler!.everyTask.filter((task) => task.label === label && task.deletedAt > beganAt);
  }
}

function outlasts({ createdAt, deletedAt }: KnownTask, { beganAt }: ProgramCall): boolean {
  return createdAt <= beganAt && deletedAt === Infinity;
}

function matches({ id, phase, result: stored }: KnownTask, seen: SeenResult): boolean {
  if (!('result' in seen)) return phase === 'EXPIRED';
  if (stored === null) return false;
  const { state, message } = stored.outcome!;
  const { attempts, cancelled, task_id: taskId } = stored;
  const expected = { id, state, message, attempts, cancelled, taskId, agentId: stored.agent?.id ?? '' };
  return (
    (seen.kind === 'resolved') === (state === 'TASK_FINISHED') &&
    isDeepStrictEqual(seen.result, { ...seen.result, ...expected })
  );
}
