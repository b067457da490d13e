import {
  index,
  must,
  randomHex,
  unindex,
  type Random,
  type TimerHandle,
} from '../../../base/primitives/index.js';
import type { ExecutorRecord } from '../checkpoint/model.js';
import type { AgentMessage, LaunchOrder } from '../../common/link.js';
import type { Processes } from '../processes/processes.js';
import type { AgentTask, TaskLedger } from '../ledger.js';
import type { TaskRunner } from '../runner.js';
import {
  runKey,
  runOf,
  runOfTask,
  type ExecutorRef,
  type ExecutorToRun,
  type RunRef,
  type AgentTaskStatus,
} from '../../common/types.js';
import { Executor, type ExecutorContext, type ExecutorOptions } from './executor.js';
import { agentStoppedStatus, executorGoneStatus, unauthorizedStatus } from './statuses.js';

export interface ExecutorTableOptions extends ExecutorOptions {
  /** Must be unpredictable, since it generates the executors' tokens. */
  readonly random: Random;
  /** Called when a run's records are removed. The agent no longer needs its sandbox. */
  readonly onExecutorRemoved: (run: RunRef) => void;
}

const EXIT_RETRY_MS = 2000;
const TOKEN_BYTES = 32;

/** The executor runs of the agent, from the first launch that names one until the masters have committed its exit. */
export class AgentRunTable implements TaskRunner {
  /** Counts framework messages in both directions. `invalid` counts the dropped ones. */
  readonly messages = { valid: 0, invalid: 0 };
  private readonly options: ExecutorTableOptions;
  private readonly context: ExecutorContext;
  private readonly runs: Map<string, Executor> = new Map();
  private readonly byExecutor: Map<string, Set<Executor>> = new Map();
  /** The runs whose process has exited, and whose exit has been written to the log or refused by the disk. */
  private readonly exited: Set<Executor> = new Set();
  private send: ((message: AgentMessage) => void) | null = null;
  private retry: TimerHandle | null = null;
  private deliveriesAllowed = false;
  private whenAllExited: (() => void)[] = [];

  constructor(
    options: ExecutorTableOptions,
    ledger: TaskLedger,
    processes: Processes,
    killTask: ExecutorContext['killTask'],
  ) {
    this.options = options;
    this.context = {
      ...options,
      ledger,
      processes,
      killTask,
      deliveriesAllowed: () => this.deliveriesAllowed,
      onExited: (executor) => this.onExited(executor),
    };
  }

  has(run: RunRef): boolean {
    return this.runs.has(runKey(run));
  }

  reports(): RunRef[] {
    return [...this.runs.values()].map(({ ref }) => ref);
  }

  /** Returns a custom executor's live runs. There are two only while an old run that the masters do not know shuts down. */
  live(ref: ExecutorRef): Executor[] {
    return [...(this.byExecutor.get(executorKey(ref)) ?? [])].filter(isLiveCustom);
  }

  allLive(): Executor[] {
    return [...this.runs.values()].filter(isLiveCustom);
  }

  /** Loads the runs of the previous agent process. Call it before their tasks are recovered. */
  load(): void {
    for (const record of this.options.checkpoint.model.executors.values()) {
      const executor = this.track(record);
      executor.recover();
      if (record.exit !== null) this.exited.add(executor);
    }
  }

  close(): void {
    this.disconnected();
    for (const executor of this.runs.values()) executor.close();
  }

  // -------------------------------------------------------------------------------------------------------
  // Tasks

  /** Records the run that a launch names, if it is new. */
  admit({ executor, revision }: LaunchOrder): void {
    if (executor !== undefined && !this.has(executor)) this.add(executor, revision);
  }

  /** Adds a newly launched task to its executor's run, or ends the task if that run cannot take it. Ignores other tasks. */
  assign(task: AgentTask): void {
    if (runOfTask(task.record.task) === undefined) return;
    const executor = this.executorOf(task);
    const refusal =
      executor?.acceptsTasks === true
        ? (this.refusal(executor, task) ?? readOnlyRefusal(executor, task))
        : executorGoneStatus();
    if (refusal !== null) return this.context.ledger.end(task, refusal);
    executor!.tasks.add(task, false);
    if (task.record.task.executor !== undefined) executor!.advance();
  }

  /**
   * Refuses a task whose launch may not run as the executor's user. A custom executor runs every task as its own user,
   * and the launch that started it may have had more rights.
   */
  private refusal({ record }: Executor, { record: { task } }: AgentTask): AgentTaskStatus | null {
    const { authorized, launchRevision } = task;
    const { agentId } = this.options.checkpoint.model;
    if (task.executor === undefined || authorized?.grant.root !== false) return null;
    if (agentId === null || launchRevision === record.executor.revision) return null;
    const order = this.options.executorOrder(agentId, { ...record.executor, authorized }, record.token);
    return 'problem' in order ? unauthorizedStatus(order.problem) : null;
  }

  recover(task: AgentTask): void {
    const executor = this.executorOf(task);
    // After a torn write, assume that the task was sent. The lost record may have been a synced delivery that was damaged
    // later.
    executor?.tasks.add(task, task.record.delivered === true || this.options.checkpoint.tornBytes > 0);
    if (task.phase === 'ended') return;
    if (executor?.record.exit !== null) {
      this.context.ledger.end(task, executor?.record.taskStatus ?? executorGoneStatus());
    } else if (task.record.killGraceMs !== null) executor.tasks.kill(task);
  }

  /** Reconnects the tasks of pods with their executors. Call it once all tasks are recovered. */
  recoverPods(): void {
    for (const task of this.context.ledger.all()) {
      if (task.record.task.pod !== undefined) this.executorOf(task)?.tasks.add(task, true);
    }
    for (const executor of this.runs.values()) executor.alignPods();
  }

  ended(task: AgentTask): void {
    this.executorOf(task)?.resume();
    this.executorOf(task)?.alignPods();
  }

  /** Returns the status with which the executor of the task's pod ended. Null if it runs, or the agent shut it down. */
  podFailure(task: AgentTask): AgentTaskStatus | null {
    const record = this.executorOf(task)?.record;
    return record?.executor.builtin === true && !record.shuttingDown ? record.taskStatus : null;
  }

  /** Resolves when the run's process runs or is gone, or the signal is aborted. */
  settled(run: RunRef, signal: AbortSignal): Promise<void> {
    const executor = this.runs.get(runKey(run));
    return new Promise((resolve) => {
      if (executor?.pid !== null || executor.record.exit !== null || signal.aborted) return resolve();
      executor.whenSettled(resolve);
      signal.addEventListener('abort', () => resolve(), { once: true });
    });
  }

  /** Starts the task's executor if its start was deferred. */
  resume(task: AgentTask): void {
    this.executorOf(task)?.resume();
  }

  start(task: AgentTask): void {
    this.executorOf(task)?.advance();
  }

  kill(task: AgentTask): void {
    const executor = this.executorOf(task);
    executor?.tasks.kill(task);
    executor?.advance();
  }

  removed(task: AgentTask): void {
    const executor = this.executorOf(task);
    if (executor === undefined) return;
    executor.tasks.remove(task);
    if (executor.tasks.isEmpty) this.reportExit(executor);
  }

  allowDeliveries(allowed: boolean): void {
    this.deliveriesAllowed = allowed;
    for (const executor of this.runs.values()) executor.advance();
  }

  // -------------------------------------------------------------------------------------------------------
  // Masters

  connected(send: (message: AgentMessage) => void): void {
    this.send = send;
    this.reportExits();
  }

  disconnected(): void {
    this.send = null;
    this.retry?.cancel();
    this.retry = null;
  }

  shutDown(run: RunRef): void {
    // For a run that never reached the agent, record a placeholder. Its exit is then reported, and a late launch cannot start it.
    const unseen = {
      ...runOf(run),
      command: { problem: 'never launched' },
      executorInfo: '',
      frameworkInfo: '',
    };
    (this.runs.get(runKey(run)) ?? this.add(unseen, 0)).shutDown();
  }

  exitCommitted(run: RunRef, revision: number): void {
    const executor = this.runs.get(runKey(run));
    if (executor !== undefined && this.exited.has(executor)) this.remove(executor, revision);
  }

  toExecutor(ref: ExecutorRef, data: Uint8Array): void {
    const delivered = this.live(ref).map((executor) => executor.message(data));
    this.messages[delivered.includes(true) ? 'valid' : 'invalid']++;
  }

  /** Sends a framework message to the scheduler, best effort. It is dropped while the agent has no master. */
  toScheduler({ frameworkId, executorId }: ExecutorRef, data: Uint8Array): void {
    this.messages[this.send === null ? 'invalid' : 'valid']++;
    this.send?.({ kind: 'executor-message', frameworkId, executorId, data });
  }

  /** Shuts down all executors, when the agent stops together with its tasks. */
  shutDownAll(graceMs: number): void {
    for (const executor of this.runs.values()) executor.shutDown(agentStoppedStatus(), graceMs);
  }

  /** Shuts down all executors of a removed agent, without reporting their exits. Calls back when no run is left. */
  abandonAll(onEmpty: () => void): void {
    for (const executor of this.runs.values()) executor.shutDown();
    this.allExited(() => {
      for (const executor of this.exited) this.remove(executor, 0);
      onEmpty();
    });
  }

  allExited(callback: () => void): void {
    if (this.exited.size === this.runs.size) callback();
    else this.whenAllExited.push(callback);
  }

  private add(run: ExecutorToRun, revision: number): Executor {
    const { checkpoint, random } = this.options;
    const identity = { token: randomHex(random, TOKEN_BYTES), containerId: randomHex(random, 16) };
    checkpoint.attempt({ op: 'executor', executor: run, ...identity, revision }, (durable) =>
      durable
        ? executor.start()
        : executor.onEnded({ kind: 'not-started', code: 'STORAGE', message: checkpoint.fault! }),
    );
    const executor = this.track(must(checkpoint.model.executors.get(runKey(run)), 'a run has a record'));
    return executor;
  }

  private track(record: ExecutorRecord): Executor {
    const executor = new Executor(record, this.context);
    this.runs.set(runKey(executor.ref), executor);
    index(this.byExecutor, executorKey(executor.ref), executor);
    return executor;
  }

  private executorOf({ record }: AgentTask): Executor | undefined {
    const run = runOfTask(record.task);
    return run && this.runs.get(runKey(run));
  }

  private onExited(executor: Executor): void {
    this.exited.add(executor);
    this.reportExit(executor);
    if (this.exited.size === this.runs.size) for (const callback of this.whenAllExited.splice(0)) callback();
  }

  private reportExits(): void {
    for (const executor of this.exited) this.reportExit(executor);
  }

  private reportExit(executor: Executor): void {
    const { ref, record, tasks } = executor;
    if (this.send === null || !this.exited.has(executor) || !tasks.isEmpty) return;
    this.send({ kind: 'executor-exit', run: ref, waitStatus: record.exit?.waitStatus ?? null });
    this.retry ??= this.options.timers.after(EXIT_RETRY_MS, () => {
      this.retry = null;
      this.reportExits();
    });
  }

  /** Removes a run. The log record also raises `knownRevision`, so that a lagging master cannot launch the run again. */
  private remove(executor: Executor, revision: number): void {
    this.exited.delete(executor);
    this.runs.delete(runKey(executor.ref));
    unindex(this.byExecutor, executorKey(executor.ref), executor);
    this.options.checkpoint.write({ op: 'executor-removed', run: executor.ref, revision });
    this.context.processes.release(executor.processName);
    this.options.onExecutorRemoved(executor.ref);
  }
}

function executorKey({ frameworkId, executorId }: ExecutorRef): string {
  return `${frameworkId}\0${executorId}`;
}

function isLiveCustom({ record }: Executor): boolean {
  return record.exit === null && !record.executor.builtin;
}

/**
 * Refuses a task that needs a new read-only volume in a running custom executor. Such a volume is a mount, which the
 * executor gets only at its start, so the task would get a writable link.
 */
function readOnlyRefusal(
  { record, tasks }: Executor,
  { record: { task } }: AgentTask,
): AgentTaskStatus | null {
  if (task.executor === undefined || task.launchRevision === record.executor.revision) return null;
  const users = [
    record.executor,
    ...tasks.all.flatMap((one) => (one.phase === 'ended' ? [] : one.record.task)),
  ];
  const held = users.flatMap(({ volumes = [] }) => volumes);
  const late = task.volumes?.find(
    ({ readOnly, volume, containerPath }) =>
      readOnly &&
      !held.some((one) => one.readOnly && one.volume.id === volume.id && one.containerPath === containerPath),
  );
  if (late === undefined) return null;
  return unauthorizedStatus(
    `volume ${late.volume.id} is read-only, and a running executor gets no new mounts; put it among the executor's resources, or use a new executor`,
  );
}
