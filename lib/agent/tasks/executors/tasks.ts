import type { Logger, TaskId } from '../../../base/primitives/index.js';
import type { AgentCheckpoint } from '../checkpoint/checkpoint.js';
import type { AgentTask, TaskLedger } from '../ledger.js';
import { agentFaultStatus } from '../statuses.js';
import { isTerminal, type RunRef, type AgentTaskStatus } from '../../common/types.js';
import { killedUndeliveredStatus, neverReceivedStatus } from './statuses.js';
import type { AgentEventStream, ExecutorUpdate, Unacknowledged } from './types.js';

/** Why an executor's update is refused: the task is not this executor's, or has too many uncommitted updates. */
export type UpdateRefusal = 'foreign-task' | 'too-many-updates';

/** The limits on one task's updates that the masters have not yet committed. A terminal update is always accepted. */
export const PENDING_LIMITS: { readonly updates: number; readonly bytes: number } = {
  updates: 1000,
  bytes: 4 << 20,
};

export interface ExecutorTasksOptions {
  readonly checkpoint: AgentCheckpoint;
  readonly ledger: TaskLedger;
  readonly logger: Logger;
  /** Returns the executor's current event stream. */
  readonly stream: () => AgentEventStream | null;
}

/**
 * The tasks of one executor run. Each is sent to the executor at most once: its delivery is durable before LAUNCH
 * leaves, and a task that an executor turns out not to have received is dropped, not sent again.
 */
export class ExecutorTasks {
  private readonly run: RunRef;
  private readonly options: ExecutorTasksOptions;
  /** The run's tasks by id. A task stays here after it has ended, until its record is removed. */
  private readonly tasks: Map<TaskId, AgentTask> = new Map();
  /** The tasks for which LAUNCH has certainly not been sent to the executor. */
  private readonly unsent: Set<AgentTask> = new Set();
  /** The unsent tasks whose delivery is not yet being written to the log. */
  private readonly queued: Set<AgentTask> = new Set();

  constructor(run: RunRef, options: ExecutorTasksOptions) {
    this.run = run;
    this.options = options;
  }

  /** True once all tasks are removed, which means that their terminal updates are committed. */
  get isEmpty(): boolean {
    return this.tasks.size === 0;
  }

  get all(): AgentTask[] {
    return [...this.tasks.values()];
  }

  get allEnded(): boolean {
    return !this.someLive(() => true);
  }

  /** Whether a LAUNCH or KILL event waits to be sent to the executor, or a killed task has yet to end. */
  get needsStream(): boolean {
    return this.someLive((task) => this.unsent.has(task) || isToDie(task));
  }

  add(task: AgentTask, maybeSent: boolean): void {
    this.tasks.set(task.ref.taskId, task);
    if (maybeSent) return;
    this.unsent.add(task);
    this.queued.add(task);
  }

  remove(task: AgentTask): void {
    this.tasks.delete(task.ref.taskId);
    this.unsent.delete(task);
    this.queued.delete(task);
  }

  /** Sends the queued tasks that may start. A launch that is not durable yet shares its sync with its delivery. */
  deliver(): void {
    if (this.options.stream() === null) return;
    for (const task of this.queued) {
      if (task.phase === 'waiting' || task.record.waitsForVolumes === true) continue;
      this.queued.delete(task);
      if (task.phase === 'ended') continue;
      const { checkpoint, ledger } = this.options;
      checkpoint.attempt({ op: 'delivered', ref: task.ref }, (durable) => {
        if (durable) this.send(task);
        else if (task.phase === 'active') ledger.end(task, agentFaultStatus(checkpoint.fault!));
      });
    }
  }

  kill(task: AgentTask): void {
    if (this.unsent.has(task)) return this.options.ledger.end(task, killedUndeliveredStatus());
    const { killGraceMs, killOverridesPolicy } = task.record;
    const graceMs = killOverridesPolicy === true ? killGraceMs : null;
    this.options.stream()?.send({ kind: 'kill', taskId: task.ref.taskId, graceMs });
  }

  /**
   * Records an executor's update, or returns why it is refused. Unless it is refused, the update is acknowledged and
   * `onDurable` is called once the log is synced. That includes a repeated or late update, which is not recorded.
   */
  update(update: ExecutorUpdate, onDurable: () => void): UpdateRefusal | null {
    const { ledger, checkpoint, logger, stream } = this.options;
    const { taskId, uuid, state, encoded } = update;
    const task = this.tasks.get(taskId);
    if (task === undefined && ledger.get({ ...this.run, taskId }) !== undefined) return 'foreign-task';
    const acknowledge = (): void => {
      stream()?.send({ kind: 'acknowledged', taskId, uuid });
      onDurable();
    };
    if (task?.phase !== 'active' || this.unsent.has(task) || task.record.uuids?.includes(uuid) === true) {
      logger.debug({ ...this.run, taskId, state }, 'a repeated or late update of an executor is ignored');
      // Acknowledge after a barrier, since the first copy of the update may not be durable yet.
      checkpoint.barrier(acknowledge);
      return null;
    }
    const status: AgentTaskStatus = { state, source: 'EXECUTOR', message: '', uuid, encoded };
    if (isTerminal(state)) ledger.end(task, status, acknowledge);
    else if (isBacklogged(task)) return 'too-many-updates';
    else ledger.update(task, status, acknowledge);
    return null;
  }

  /** Handles a SUBSCRIBE: records its updates, drops the sent tasks that the executor never got, and repeats pending kills. */
  reconcile({ tasks, updates }: Unacknowledged): void {
    // A refused update stays unacknowledged.
    for (const update of updates) this.update(update, () => {});
    const received = new Set([...tasks, ...updates.map(({ taskId }) => taskId)]);
    for (const task of this.live()) {
      if (this.unsent.has(task)) continue;
      if (task.record.uuids === undefined && !task.unwanted && !received.has(task.ref.taskId)) {
        this.options.ledger.end(task, neverReceivedStatus());
      } else if (isToDie(task)) this.kill(task);
    }
  }

  endAll(status: AgentTaskStatus): void {
    for (const task of this.live()) this.options.ledger.end(task, status);
  }

  private send(task: AgentTask): void {
    const { executor } = task.record.task;
    if (task.phase !== 'active' || executor === undefined) return;
    const stream = this.options.stream();
    if (stream === null) return void this.queued.add(task);
    this.unsent.delete(task);
    stream.send({ kind: 'launch', taskInfo: executor.taskInfo });
  }

  private someLive(matches: (task: AgentTask) => boolean): boolean {
    for (const task of this.tasks.values()) if (task.phase !== 'ended' && matches(task)) return true;
    return false;
  }

  private live(): AgentTask[] {
    return [...this.tasks.values()].filter(({ phase }) => phase !== 'ended');
  }
}

function isToDie({ record, unwanted }: AgentTask): boolean {
  return unwanted || record.killGraceMs !== null;
}

function isBacklogged({ record: { pending } }: AgentTask): boolean {
  const bytes = pending.reduce((sum, { encoded = '' }) => sum + Buffer.byteLength(encoded, 'base64'), 0);
  return pending.length >= PENDING_LIMITS.updates || bytes >= PENDING_LIMITS.bytes;
}
