import type { AgentId, Logger, TimerHandle, Timers } from '../../../base/primitives/index.js';
import type { AgentCheckpoint } from '../checkpoint/checkpoint.js';
import { awaitsVolumes, type ExecutorProgress, type ExecutorRecord } from '../checkpoint/model.js';
import { executorProcess } from '../processes/names.js';
import type { StartOrder } from '../processes/order.js';
import type { Ending, ProcessOwner, Processes } from '../processes/processes.js';
import type { AgentTask, TaskLedger } from '../ledger.js';
import {
  runOf,
  type ExecutorToRun,
  type RunRef,
  type AgentTaskStatus,
  type TaskRef,
  type Unrunnable,
} from '../../common/types.js';
import {
  executorEndingStatus,
  registrationTimeoutStatus,
  reregistrationTimeoutStatus,
  waitStatusOf,
} from './statuses.js';
import { ExecutorTasks } from './tasks.js';
import type { AgentEventStream, ExecutorTiming, Unacknowledged } from './types.js';

export interface ExecutorOptions {
  readonly checkpoint: AgentCheckpoint;
  readonly timers: Timers;
  readonly logger: Logger;
  readonly executorTiming: ExecutorTiming;
  readonly executorOrder: (
    agentId: AgentId,
    executor: ExecutorToRun,
    token: string,
  ) => StartOrder | Unrunnable;
}

export interface ExecutorContext extends ExecutorOptions {
  readonly ledger: TaskLedger;
  readonly processes: Processes;
  /** Whether the masters have confirmed, since the agent's start, which tasks they still want. */
  readonly deliveriesAllowed: () => boolean;
  /** Kills a task of a pod, unless it is being killed or has ended. */
  readonly killTask: (task: AgentTask) => void;
  /** Called once the process's exit is durable, or the disk has refused to record it. */
  readonly onExited: (executor: Executor) => void;
}

/**
 * One run of an executor: its process, its event stream and its time-outs.
 *
 *     starting ─► running ─► subscribed ─► (shutting down) ─► exited
 */
export class Executor implements ProcessOwner {
  readonly ref: RunRef;
  readonly record: ExecutorRecord;
  readonly processName: TaskRef;
  readonly tasks: ExecutorTasks;
  /** The executor's pid. Null until the task supervisor has reported the start, and after the exit. */
  pid: number | null = null;
  /** Whether the executor has subscribed to this agent process. */
  hasSubscribed = false;
  private readonly context: ExecutorContext;
  /** True while the process's start waits for one of the executor's tasks to get its volumes. */
  private deferred = false;
  private stream: AgentEventStream | null = null;
  private subscribeTimer: TimerHandle | null = null;
  private readonly killTimers: TimerHandle[] = [];
  private readonly waiting: Set<() => void> = new Set();

  constructor(record: ExecutorRecord, context: ExecutorContext) {
    this.ref = runOf(record.executor);
    this.record = record;
    this.context = context;
    this.processName = executorProcess(this.ref);
    this.tasks = new ExecutorTasks(this.ref, { ...context, stream: () => this.stream });
  }

  get acceptsTasks(): boolean {
    return this.record.exit === null && !this.record.shuttingDown;
  }

  /** Starts the process, unless all tasks wait for volumes, or all have ended. Call it once the run's record is durable. */
  start(): void {
    this.deferred = this.awaitsVolumes;
    if (this.deferred) return;
    if (this.acceptsTasks && !this.tasks.allEnded) this.context.processes.start(this);
    else this.onEnded({ kind: 'cancelled' });
  }

  /** Retries a deferred start. Called when one of the executor's tasks has ended or has got its volumes. */
  resume(): void {
    if (this.deferred) this.start();
  }

  /** Resumes a run that an earlier agent process recorded. */
  recover(): void {
    this.deferred = this.awaitsVolumes;
    if (this.deferred) return;
    const { exit, shuttingDown, started } = this.record;
    this.context.processes.recover(this, exit !== null);
    if (exit === null && shuttingDown && !this.isBuiltin) this.killAfter(started ? this.shutdownGraceMs : 0);
  }

  /** Calls back when the process next starts or exits. Returns a function that cancels the callback. */
  whenSettled(callback: () => void): () => void {
    this.waiting.add(callback);
    return () => void this.waiting.delete(callback);
  }

  /** Handles a SUBSCRIBE call. The new stream replaces the executor's previous one. */
  subscribe(stream: AgentEventStream, unacknowledged: Unacknowledged): void {
    const { executor, containerId } = this.record;
    this.stream?.close();
    this.stream = stream;
    this.hasSubscribed = true;
    this.cancelSubscribeTimer();
    const wanted = this.acceptsTasks && !this.isUnused;
    stream.send(wanted ? { kind: 'subscribed', executor, containerId } : { kind: 'shutdown' });
    this.tasks.reconcile(unacknowledged);
    if (wanted) return this.advance();
    this.closeStream();
    this.shutDown();
  }

  disconnected(stream: AgentEventStream): void {
    if (this.stream !== stream) return;
    this.stream = null;
    this.advance();
  }

  /** Delivers waiting tasks, or shuts down an unused executor. Call it after a launch or a kill of one of its tasks. */
  advance(): void {
    if (!this.acceptsTasks || !this.hasSubscribed) return;
    // Like Mesos, the agent tolerates an executor without a stream, but only while it has nothing to send.
    if (this.stream === null) return this.tasks.needsStream ? this.awaitSubscription() : undefined;
    if (this.isUnused) this.shutDown();
    else if (this.context.deliveriesAllowed()) this.tasks.deliver();
  }

  /** Sends a framework message to the executor, best effort. Returns false if the message was dropped. */
  message(data: Uint8Array): boolean {
    if (!this.acceptsTasks || this.stream === null) return false;
    this.stream.send({ kind: 'message', data });
    return true;
  }

  /** Sends SHUTDOWN, then SIGKILL after the grace period or `limitMs`, if shorter. Unfinished tasks then get `taskStatus`. */
  shutDown(taskStatus: AgentTaskStatus | null = null, limitMs: number = Infinity): void {
    if (this.record.exit !== null) return;
    if (this.isBuiltin) {
      if (!this.record.shuttingDown) this.change({ shuttingDown: true });
      return this.alignPods();
    }
    if (!this.record.shuttingDown) {
      this.change({ shuttingDown: true, taskStatus });
      this.cancelSubscribeTimer();
      this.stream?.send({ kind: 'shutdown' });
    } else if (limitMs === Infinity) return;
    this.killAfter(this.record.started ? Math.min(limitMs, this.shutdownGraceMs) : 0);
  }

  /**
   * Applies the rules of Mesos's default executor, using only the tasks' records: if a task fails or is killed, the
   * rest of its group is killed, and the executor and its tasks end together.
   */
  alignPods(): void {
    if (!this.isBuiltin) return;
    const tasks = this.tasks.all;
    const failed = tasks.filter(({ phase, record }) => phase === 'ended' && record.lastState !== 'FINISHED');
    const doomed = new Set(failed.map(({ record }) => record.task.pod?.group));
    for (const task of tasks) {
      if (!this.acceptsTasks || doomed.has(task.record.task.pod?.group)) this.context.killTask(task);
    }
    if (this.record.exit !== null || !this.tasks.allEnded) return;
    if (!this.record.shuttingDown) this.change({ shuttingDown: true });
    this.killAfter(0);
  }

  /** Closes the stream and cancels the timers. */
  close(): void {
    this.closeStream();
    this.cancelSubscribeTimer();
    for (const timer of this.killTimers.splice(0)) timer.cancel();
  }

  hasRun(): boolean {
    return this.record.started;
  }

  order(agentId: AgentId): StartOrder | Unrunnable {
    return this.context.executorOrder(agentId, this.record.executor, this.record.token);
  }

  onStarted(pid: number): void {
    this.pid = pid;
    if (!this.record.started) this.change({ started: true });
    if (this.acceptsTasks && !this.isBuiltin) this.awaitSubscription();
    this.settle();
  }

  onEnded(ending: Ending): void {
    const { logger, onExited } = this.context;
    const status = this.record.taskStatus ?? executorEndingStatus(ending);
    logger.info({ ...this.ref, cause: status.message }, 'executor exited');
    this.pid = null;
    this.close();
    this.change({ exit: { waitStatus: waitStatusOf(ending) }, taskStatus: status }, () => onExited(this));
    if (this.isBuiltin) this.alignPods();
    else this.tasks.endAll(status);
    this.settle();
  }

  private get awaitsVolumes(): boolean {
    return this.acceptsTasks && awaitsVolumes(this.context.checkpoint.model, this.record);
  }

  private get isBuiltin(): boolean {
    return this.record.executor.builtin === true;
  }

  /** Whether all tasks ended before any was delivered. Many executors would then wait for a first task for ever. */
  private get isUnused(): boolean {
    return !this.record.used && this.tasks.allEnded;
  }

  private get shutdownGraceMs(): number {
    return this.record.executor.shutdownGraceMs ?? this.context.executorTiming.shutdownGraceMs;
  }

  private settle(): void {
    const waiting = [...this.waiting];
    this.waiting.clear();
    for (const callback of waiting) callback();
  }

  private awaitSubscription(): void {
    const { registrationTimeoutMs, reregistrationTimeoutMs } = this.context.executorTiming;
    const [limitMs, statusOf] = this.record.used
      ? [reregistrationTimeoutMs, reregistrationTimeoutStatus]
      : [registrationTimeoutMs, registrationTimeoutStatus];
    this.subscribeTimer ??= this.context.timers.after(limitMs, () => this.shutDown(statusOf(limitMs), 0));
  }

  private killAfter(delayMs: number): void {
    if (this.deferred) return this.start();
    const kill = (): void => this.context.processes.kill(this.processName, 0);
    if (delayMs === 0) kill();
    else this.killTimers.push(this.context.timers.after(delayMs, kill));
  }

  private cancelSubscribeTimer(): void {
    this.subscribeTimer?.cancel();
    this.subscribeTimer = null;
  }

  private closeStream(): void {
    const { stream } = this;
    this.stream = null;
    stream?.close();
  }

  private change(progress: Partial<ExecutorProgress>, onRecorded = (): void => {}): void {
    this.context.checkpoint.attempt({ op: 'executor-progress', run: this.ref, progress }, onRecorded);
  }
}
