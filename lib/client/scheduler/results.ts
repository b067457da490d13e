import {
  TepuiError,
  errorMessage,
  exactBackoffMs,
  type TimerHandle,
  type Timers,
} from '../../base/primitives/index.js';
import type { api } from '../../protocol/wire/index.js';
import { Deferred } from '../connection/deferred.js';
import { ResultOrder } from './result-order.js';
import { ownOperations } from './spec.js';
import { newStep, type SchedulerStream, type Step } from './stream.js';
import { failureOf, resultOf } from './task-info.js';
import type { RunOptions, SchedulerNotice, TaskResult } from './types.js';

const COMMIT_RETRY = { firstMs: 100, maxMs: 30_000 };
const COMMIT_TRIES = 8;

type WithResult = NonNullable<RunOptions['withResult']>;

/** One call of `run` or `result`. */
type Call = Deferred<TaskResult>;

/** A task whose result the masters will send. */
interface Watch {
  readonly calls: Call[];
  withResult: WithResult | undefined;
  /** The task while it is UNCOMMITTED. */
  uncommitted: api.ScheduledTaskInfo | null;
  isCommitting: boolean;
  retry: TimerHandle | null;
}

export interface AwaitedResultsPorts {
  readonly stream: SchedulerStream;
  readonly timers: Timers;
  readonly notify: (notice: SchedulerNotice) => void;
  /** Is called just before the program gets a result or an error. */
  readonly settling: () => void;
}

/** The results that the program waits for. It also commits the writes of `withResult`. */
export class AwaitedResults {
  readonly order: ResultOrder;
  private readonly ports: AwaitedResultsPorts;
  private readonly calls: Set<Call> = new Set();
  private readonly watches: Map<string, Watch> = new Map();
  /** The `withResult` of each id whose first call of `run` with such a function has no answer yet. */
  private readonly unanswered: Map<string, WithResult> = new Map();
  private commitCount = 0;

  constructor(ports: AwaitedResultsPorts) {
    this.ports = ports;
    this.order = new ResultOrder(ports.timers, ports.stream);
  }

  /** How many calls have not been settled. */
  get size(): number {
    return this.calls.size;
  }

  /** Returns the `withResult` that an earlier call has given for this task, which later calls share. */
  withResultOf(id: string): WithResult | undefined {
    return this.watches.get(id)?.withResult ?? this.unanswered.get(id);
  }

  /** Sends a step that watches a task, and resolves with its result. `id` is empty if the masters derive it, and `derived` then gets it. */
  ask(
    wire: Step['wire'],
    id: string,
    withResult?: WithResult,
    derived?: (id: string) => void,
  ): Promise<TaskResult> {
    const call: Call = new Deferred();
    const step = newStep(wire, (answer, error) => {
      if (withResult !== undefined) this.unanswered.delete(id);
      if (error !== null) return this.settle([call], error);
      if (id === '') {
        this.order.remember(answer.id);
        derived?.(answer.id);
      }
      this.watch(answer, call, withResult);
    });
    this.order.asked(this.ports.stream.send(step), id);
    if (withResult !== undefined && id !== '') this.unanswered.set(id, withResult);
    this.calls.add(call);
    return call.promise;
  }

  /** Returns the steps that watch the awaited tasks on a new stream. */
  watchSteps(): Step[] {
    return Array.from(this.watches.keys(), (id) =>
      newStep({ watch: id }, ({ task }, error) => {
        if (error !== null) this.settle(this.unwatch(id), error);
        else if (task !== undefined) this.ended(task);
      }),
    );
  }

  /** Handles a task that has ended or is unknown. */
  ended(task: api.ScheduledTaskInfo, wasStored: boolean = false): void {
    const watch = this.watches.get(task.id);
    if (watch === undefined) return;
    if (task.phase === 'UNCOMMITTED') return this.uncommitted(watch, task);
    const calls = this.unwatch(task.id);
    const deliver = (): void => this.settle(calls, failureOf(task) ?? resultOf(task));
    if (task.order === 0) deliver();
    else this.order.add(task.order, deliver, wasStored);
  }

  /** Rejects all calls. With `quietly`, the program need not handle the rejections. */
  rejectAll(error: TepuiError, quietly: boolean): void {
    for (const id of this.watches.keys()) this.unwatch(id);
    for (const call of this.calls) {
      if (quietly) call.promise.catch(() => undefined);
      call.reject(error);
    }
    this.calls.clear();
  }

  private watch({ id, task }: api.StepAnswer, call: Call, withResult: WithResult | undefined): void {
    let watch = this.watches.get(id);
    if (watch === undefined) {
      watch = { calls: [], withResult, uncommitted: null, isCommitting: false, retry: null };
      this.watches.set(id, watch);
    }
    watch.calls.push(call);
    watch.withResult ??= withResult;
    if (task !== undefined) this.ended(task, true);
  }

  private unwatch(id: string): readonly Call[] {
    const watch = this.watches.get(id);
    this.watches.delete(id);
    watch?.retry?.cancel();
    return watch?.calls ?? [];
  }

  private settle(calls: readonly Call[], outcome: TaskResult | TepuiError): void {
    for (const call of calls) {
      if (!this.calls.delete(call)) continue;
      this.ports.settling();
      if (outcome instanceof TepuiError) call.reject(outcome);
      else call.resolve(outcome);
    }
  }

  private uncommitted(watch: Watch, task: api.ScheduledTaskInfo): void {
    const { id } = task;
    const isNew = watch.uncommitted === null;
    watch.uncommitted = task;
    if (watch.withResult !== undefined) {
      if (!watch.isCommitting) void this.commit(watch, id, 0);
    } else if (isNew && !this.unanswered.has(id)) {
      const message = `task ${JSON.stringify(id)} has ended, and its result waits until a replica runs it with withResult`;
      this.ports.notify({ kind: 'waiting', id, message });
    }
  }

  /** Calls `withResult` and commits its writes. The result then arrives like any other. */
  private async commit(watch: Watch, id: string, failures: number): Promise<void> {
    const commitsBefore = this.commitCount;
    const isWatched = (): boolean => this.watches.get(id) === watch;
    const answered = (_: api.StepAnswer, error: TepuiError | null): void => {
      if (error === null) {
        this.commitCount++;
        watch.isCommitting = false;
      } else if (!isWatched()) return;
      // Functions that update one znode take turns, and one of them succeeds in each round.
      else if (error.code === 'BAD_VERSION' && this.commitCount !== commitsBefore)
        this.retryCommit(watch, id, failures, 0);
      else this.commitFailed(watch, id, failures + 1, error);
    };
    watch.isCommitting = true;
    try {
      // The program's code must not run in the middle of a reply.
      await Promise.resolve();
      const operations = ownOperations('withResult', await watch.withResult!(resultOf(watch.uncommitted!)));
      if (isWatched()) this.ports.stream.send(newStep({ commit: { id, operations } }, answered));
    } catch (error) {
      if (isWatched()) this.commitFailed(watch, id, failures + 1, error);
    }
  }

  private commitFailed(watch: Watch, id: string, failures: number, error: unknown): void {
    const what = `withResult of task ${JSON.stringify(id)} has failed`;
    if (failures < COMMIT_TRIES) {
      const message = `${what}, and is called again: ${errorMessage(error)}`;
      this.ports.notify({ kind: 'trouble', id, message, error });
      return this.retryCommit(watch, id, failures, exactBackoffMs(COMMIT_RETRY, failures - 1));
    }
    const message = `${what} ${failures} times: ${errorMessage(error)}. The result stays open until a replica commits it, or the task is forgotten`;
    const { code, fields } =
      error instanceof TepuiError ? error : ({ code: 'RESULT_PENDING', fields: {} } as const);
    const options = { fields: { ...fields, id }, cause: error, inDoubt: true };
    this.settle(this.unwatch(id), new TepuiError(code, message, options));
  }

  private retryCommit(watch: Watch, id: string, failures: number, delayMs: number): void {
    watch.retry = this.ports.timers.after(delayMs, () => void this.commit(watch, id, failures));
  }
}
