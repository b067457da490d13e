import { assert, must, randomHex, type Clock, type Random } from '../../base/primitives/index.js';
import type { RestartReport, mesos } from '../../protocol/wire/index.js';
import type { AgentCheckpoint } from './checkpoint/checkpoint.js';
import type { RestartState, AgentTaskRecord } from './checkpoint/model.js';
import {
  refOf,
  runOfTask,
  taskKey,
  type AgentTaskStatus,
  type TaskRef,
  type TaskReport,
  type TaskToRun,
} from '../common/types.js';
import type { Outbox } from './updates/outbox.js';
import { agentFaultStatus, withShutdownCause } from './statuses.js';

export type Phase =
  /** The launch is being written to the log. */
  | 'recording'
  /** The task waits because another task still uses one of its volumes. */
  | 'waiting'
  /** The task has been handed to its `TaskRunner`, which starts its process or sends it to its executor. */
  | 'active'
  /** The task has ended. Its terminal update is made, unless the task is `unwanted`. */
  | 'ended';

export interface AgentTask {
  readonly ref: TaskRef;
  readonly record: AgentTaskRecord;
  phase: Phase;
  /** True if the masters do not know the task, so it ends without updates. */
  unwanted: boolean;
  /** Set if the agent stops the task because the host shuts down. */
  endsWithHost?: true;
  /** The digest of the task's image. It is cached, like the next two fields, since the last update outlives the container. */
  imageDigest?: string | undefined;
  replacedVariables?: readonly string[] | undefined;
  architectureWarning?: string | undefined;
  /** The pull progress that was last reported. */
  pullSteps?: number | undefined;
}

export interface LedgerOptions {
  readonly checkpoint: AgentCheckpoint;
  readonly outbox: Outbox;
  readonly clock: Clock;
  readonly random: Random;
  /** The networks in which the task's container has an address. */
  readonly networksOf?: (task: TaskToRun) => readonly mesos.NetworkInfo[];
  readonly containerIdOf?: (task: TaskToRun) => string | undefined;
  readonly unkeptVolumesOf?: (task: TaskToRun) => readonly string[];
  readonly replacedVariablesOf?: (task: TaskToRun) => readonly string[] | undefined;
  readonly architectureWarningOf?: (task: TaskToRun) => string | undefined;
  readonly imageDigestOf?: (task: TaskToRun) => string | undefined;
}

export interface LedgerHooks {
  readonly onEnded: (task: AgentTask) => void;
  readonly onRemoved: (task: AgentTask) => void;
}

interface Watcher {
  readonly holds: () => boolean;
  readonly callback: () => void;
}

/** Keeps the agent's tasks, and writes their launches, status updates and removals to the agent's log. */
export class TaskLedger {
  /** Counts the tasks that have ended in this agent process. Each counts under its final state, and again under its reason. */
  readonly endings: Map<string, number> = new Map();
  private readonly options: LedgerOptions;
  private readonly hooks: LedgerHooks;
  private readonly tasks: Map<string, AgentTask> = new Map<string, AgentTask>();
  private watchers: Watcher[] = [];

  constructor(options: LedgerOptions, hooks: LedgerHooks) {
    this.options = options;
    this.hooks = hooks;
  }

  get size(): number {
    return this.tasks.size;
  }

  get(ref: TaskRef): AgentTask | undefined {
    return this.tasks.get(taskKey(ref));
  }

  /** Iterates over all tasks. The caller may remove tasks during the iteration. */
  all(): IterableIterator<AgentTask> {
    return this.tasks.values();
  }

  reports(): TaskReport[] {
    return [...this.tasks.values()].map(({ ref, record }) => ({
      ...ref,
      lastSequence: record.lastSequence,
      terminal: record.terminal,
      launchRevision: record.task.launchRevision ?? 0,
      settled: record.committedSequence === record.lastSequence,
    }));
  }

  /** Loads the records of the previous agent process, and queues their uncommitted updates. */
  load(): void {
    for (const record of this.options.checkpoint.model.tasks.values()) {
      const phase = record.terminal ? 'ended' : firstPhase(record);
      this.tasks.set(taskKey(record.task), { ref: refOf(record.task), record, phase, unwanted: false });
      for (const update of record.pending) this.options.outbox.add(update);
    }
  }

  /**
   * Records a new task. Calls back when the launch is durable, unless the task has ended by then. The task fails if the
   * disk refuses the write.
   */
  add(launched: TaskToRun, revision: number, onDurable: () => void, waitsForVolumes = false): AgentTask {
    const { checkpoint } = this.options;
    const key = taskKey(launched);
    const waits = waitsForVolumes ? { waitsForVolumes } : {};
    checkpoint.attempt({ op: 'launch', task: launched, revision, ...waits }, (durable) => {
      if (task.phase !== 'recording') return;
      if (!durable) return this.end(task, agentFaultStatus(checkpoint.fault!));
      task.phase = firstPhase(task.record);
      onDurable();
    });
    const record = must(checkpoint.model.tasks.get(key), 'a launch makes a record');
    const task: AgentTask = { ref: refOf(launched), record, phase: 'recording', unwanted: false };
    this.tasks.set(key, task);
    return task;
  }

  /** Writes the task's next status update to the log, and sends it once it is durable or the disk has refused the write. */
  update(task: AgentTask, status: AgentTaskStatus, onDurable?: () => void): void {
    if (task.unwanted) return onDurable?.();
    const { checkpoint, outbox, clock, random } = this.options;
    const { launchRevision } = task.record.task;
    const { restarts } = task.record;
    const run = runOfTask(task.record.task);
    const networks = this.options.networksOf?.(task.record.task) ?? [];
    const containerId = this.options.containerIdOf?.(task.record.task);
    const imageDigest = (task.imageDigest ??= this.options.imageDigestOf?.(task.record.task));
    task.replacedVariables ??= this.options.replacedVariablesOf?.(task.record.task);
    const { replacedVariables = [] } = task;
    const architectureWarning = (task.architectureWarning ??= this.options.architectureWarningOf?.(
      task.record.task,
    ));
    const isService = task.record.task.restartPolicy !== undefined;
    const unkeptVolumes = (isService && this.options.unkeptVolumesOf?.(task.record.task)) || [];
    const update = {
      ...task.ref,
      ...status,
      sequence: task.record.lastSequence + 1,
      uuid: status.uuid ?? randomHex(random, 16),
      timestampMs: clock.wallMs(),
      ...(launchRevision === undefined ? {} : { launchRevision }),
      ...(containerId === undefined ? {} : { containerId }),
      ...(networks.length === 0 ? {} : { networks }),
      ...(imageDigest === undefined ? {} : { imageDigest }),
      ...(architectureWarning === undefined ? {} : { architectureWarning }),
      ...(unkeptVolumes.length === 0 ? {} : { unkeptVolumes }),
      ...(replacedVariables.length === 0 ? {} : { replacedVariables }),
      ...(run === undefined ? {} : { executorId: run.executorId }),
      ...(restarts && { restarts: restartReport(restarts) }),
    };
    checkpoint.attempt({ op: 'update', update }, () => {
      if (!task.unwanted) outbox.add(update);
      if (onDurable !== undefined) checkpoint.afterOutage(onDurable);
    });
  }

  /** Ends the task with a terminal update. A task that the masters do not know is removed without an update. */
  end(task: AgentTask, status: AgentTaskStatus, onDurable?: () => void): void {
    assert(task.phase !== 'ended', () => `task ${task.ref.taskId} terminates twice`);
    task.phase = 'ended';
    for (const key of [status.state, status.reason ?? []].flat())
      this.endings.set(key, (this.endings.get(key) ?? 0) + 1);
    this.update(task, task.endsWithHost ? withShutdownCause(status) : status, onDurable);
    this.hooks.onEnded(task);
    if (task.unwanted) this.remove(task);
    this.changed();
  }

  remove(task: AgentTask): void {
    if (this.get(task.ref) !== task) return;
    this.options.checkpoint.write({ op: 'removed', ref: task.ref });
    this.tasks.delete(taskKey(task.ref));
    this.hooks.onRemoved(task);
    this.changed();
  }

  /** Calls back as soon as all tasks have ended. */
  allEnded(callback: () => void): void {
    this.watch({ holds: () => [...this.tasks.values()].every(({ phase }) => phase === 'ended'), callback });
  }

  whenEnded(task: AgentTask, callback: () => void): void {
    this.watch({ holds: () => task.phase === 'ended', callback });
  }

  /** Calls back as soon as no task is recorded. */
  empty(callback: () => void): void {
    this.watch({ holds: () => this.tasks.size === 0, callback });
  }

  private changed(): void {
    if (this.watchers.length === 0) return;
    const due = this.watchers.filter(({ holds }) => holds());
    this.watchers = this.watchers.filter((watcher) => !due.includes(watcher));
    for (const { callback } of due) callback();
  }

  private watch(watcher: Watcher): void {
    this.watchers.push(watcher);
    this.changed();
  }
}

function restartReport({ count, down, message, exitStatus, sinceMs, waitMs }: RestartState): RestartReport {
  return {
    count,
    down,
    message,
    ...(exitStatus !== undefined && { exitStatus }),
    ...(down && waitMs > 0 && { dueMs: sinceMs + waitMs }),
  };
}

function firstPhase({ waitsForVolumes }: AgentTaskRecord): Phase {
  return waitsForVolumes === true ? 'waiting' : 'active';
}
