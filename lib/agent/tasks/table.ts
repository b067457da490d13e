import { ORCHESTRATOR_ID, type Logger, type TaskId } from '../../base/primitives/index.js';
import { Checks, type ChecksOptions } from './checks/checks.js';
import { AgentRunTable, type ExecutorTableOptions } from './executors/table.js';
import {
  refOf,
  type PullReport,
  type AgentTaskStatus,
  type TaskRef,
  type TaskReport,
  type TaskToRun,
} from '../common/types.js';
import type { Container } from './isolation/types.js';
import type { KillOrder, LaunchOrder, UpdateCommitted } from '../common/link.js';
import { taskOfProcess } from './processes/names.js';
import { Processes, type ProcessesOptions } from './processes/processes.js';
import { VolumeGuard, type GuardOptions } from './volume-guard.js';
import { CommandTasks, type CommandOptions } from './commands.js';
import { TaskLedger, type AgentTask, type LedgerOptions } from './ledger.js';
import type { TaskRunner } from './runner.js';
import {
  agentFaultStatus,
  fetchStatus,
  killedUnstartedStatus,
  overLimitStatus,
  preparedStatus,
  pullStatus,
} from './statuses.js';

export interface TableOptions
  extends LedgerOptions, ProcessesOptions, CommandOptions, ChecksOptions, ExecutorTableOptions, GuardOptions {
  readonly logger: Logger;
  /** The most tasks on the agent. Further launches fail, and beyond twice as many they are not even recorded. */
  readonly maxTasks: number;
  /** Why launches fail now; null if they do not. */
  readonly fault?: () => string | null;
  /** Called when a task that waited for its volumes may use them. */
  readonly onAdmitted?: (task: TaskToRun) => void;
}

/** A launch that uses a task id again, and waits until the earlier task of that id is gone. */
interface Successor {
  readonly launch: LaunchOrder;
  kill?: KillOrder;
}

/**
 * Carries out what the masters say about tasks. A repeated or lost order or acknowledgement is harmless.
 *
 *     recording ─► (waiting) ─► active ─► ended ─► (terminal update committed, durable) ─► removed
 */
export class AgentTaskTable {
  readonly processes: Processes;
  readonly executors: AgentRunTable;
  readonly volumeGuard: VolumeGuard;
  private readonly options: TableOptions;
  private readonly ledger: TaskLedger;
  private readonly commands: CommandTasks;
  readonly checks: Checks;
  /** Maps a task to the launch that waits to reuse its id. This is not logged, since the masters repeat unreported launches. */
  private readonly successors: Map<AgentTask, Successor> = new Map();
  private ending = false;

  constructor(options: TableOptions) {
    this.options = options;
    this.ledger = new TaskLedger(options, {
      onEnded: (task) => this.ended(task),
      onRemoved: (task) => this.removed(task),
    });
    this.checks = new Checks(options, this.ledger, (task, cause) =>
      task.record.task.restartPolicy === undefined
        ? this.killOwn(task)
        : this.commands.interrupt(task, cause),
    );
    this.processes = new Processes(options);
    this.commands = new CommandTasks(options, this.ledger, this.processes, this.checks, (task) =>
      this.executors.podFailure(task),
    );
    this.executors = new AgentRunTable(options, this.ledger, this.processes, (task) => this.killOwn(task));
    this.volumeGuard = new VolumeGuard(options, this.ledger, {
      onAdmitted: (task) => {
        options.onAdmitted?.(task.record.task);
        this.start(task);
      },
      hasUnrecorded: () => this.processes.hasUnrecorded,
    });
  }

  /** Counts the tasks that have ended in this agent process, by final state and by reason. */
  get endings(): ReadonlyMap<string, number> {
    return this.ledger.endings;
  }

  get size(): number {
    return this.ledger.size;
  }

  reports(): TaskReport[] {
    return this.ledger.reports();
  }

  /** Loads the tasks of the previous agent process. `rebooted` is true if the host has rebooted since. */
  load(rebooted: boolean): void {
    if (rebooted) this.processes.hostRebooted();
    this.ledger.load();
    this.executors.load();
    for (const task of this.ledger.all()) this.runnerOf(task).recover(task);
    this.executors.recoverPods();
    for (const task of this.ledger.all()) {
      if (task.phase === 'waiting') this.resumeWait(task);
      if (task.record.terminal && task.record.pending.length === 0) this.ledger.remove(task);
    }
  }

  /** Lets tasks start. Called after a registration, once the masters have said which tasks they still want. */
  allowStarts(): void {
    this.setStartsAllowed(!this.ending);
    this.commands.confirmed();
  }

  /** Raises `knownRevision`. Registrations carry it, so that a master that has applied less does not judge the agent's tasks. */
  seen(revision: number): void {
    const { checkpoint } = this.options;
    if (checkpoint.model.knownRevision < revision) checkpoint.write({ op: 'known', revision });
  }

  /** Kills every task and executor, with status updates. Calls back when all have ended. */
  killAll(graceMs: number, onEnded: () => void): void {
    this.ending = true;
    this.setStartsAllowed(false);
    this.executors.shutDownAll(graceMs);
    for (const task of this.ledger.all()) this.stop(task, Math.min(graceMs, task.record.task.killGraceMs));
    this.ledger.allEnded(() => this.executors.allExited(onEnded));
  }

  get haveAllEnded(): boolean {
    return [...this.ledger.all()].every(({ phase }) => phase === 'ended');
  }

  /** Blocks further starts for the host's shutdown. Returns the tasks that have not ended. */
  closeForShutdown(): TaskToRun[] {
    this.ending = true;
    this.setStartsAllowed(false);
    const live = [...this.ledger.all()].filter(({ phase }) => phase !== 'ended');
    for (const task of live) {
      task.endsWithHost = true;
      // Stop the checks, or one that fails because another task has stopped could kill this task out of turn.
      this.checks.pause(task);
    }
    return live.map(({ record }) => record.task);
  }

  /** Stops a task, and resolves when it has ended. If it is being killed already, its grace period is cut to `graceMs`. */
  stopForShutdown(ref: TaskRef, graceMs: number): Promise<void> {
    const task = this.ledger.get(ref);
    if (task === undefined) return Promise.resolve();
    if (task.record.killGraceMs === null) this.killOwn(task, graceMs);
    else this.stop(task, graceMs);
    return new Promise((resolve) => this.ledger.whenEnded(task, resolve));
  }

  /** Called when the agent process exits. Nothing more is started or sent. */
  close(): void {
    this.setStartsAllowed(false);
    this.volumeGuard.close();
    this.checks.close();
    this.commands.close();
    this.executors.close();
  }

  launch(order: LaunchOrder): void {
    // Ignore a launch while the agent stops. The masters repeat it to the next agent process.
    if (this.ending) return;
    const earlier = this.ledger.get(order.task);
    if (earlier === undefined) return this.add(order);
    if (isSucceededBy(earlier, order.task)) return this.succeed(earlier, order);
    if (earlier.record.task.killRevision !== undefined) this.executors.admit(order);
    this.seen(order.revision);
  }

  kill(order: KillOrder): void {
    const { graceMs, revision } = order;
    const task = this.ledger.get(order);
    if (task === undefined) return this.killUnseen(order, revision);
    const successor = this.successors.get(task);
    if (successor !== undefined) {
      successor.kill = order;
      return;
    }
    const grace = graceMs ?? task.record.task.killGraceMs;
    const overrides = graceMs !== undefined;
    this.options.checkpoint.write({ op: 'kill', ref: task.ref, graceMs: grace, overrides, revision });
    this.stop(task, grace);
  }

  /** Reports that a gang's task waits at the start barrier. */
  prepared(ref: TaskRef, launcherKey: string | undefined): void {
    const task = this.ledger.get(ref);
    if (task?.phase === 'active') this.ledger.update(task, preparedStatus(launcherKey));
  }

  /** Reports the progress of an image pull; null means done. Only the orchestrator's tasks get status updates for it. */
  pulling({ name, frameworkId, task: info }: Container, report: PullReport | null): void {
    this.processes.yieldStart(name);
    if (info) this.reportDownload({ frameworkId, taskId: info.task_id.value as TaskId }, pullStatus(report));
  }

  /** Reports how many bytes of a task's URIs are fetched; null means done. */
  fetching(name: TaskRef, bytes: number | null): void {
    this.reportDownload(taskOfProcess(name), fetchStatus(bytes));
  }

  private reportDownload(ref: TaskRef, status: AgentTaskStatus): void {
    const task = this.ledger.get(ref);
    if (ref.frameworkId !== ORCHESTRATOR_ID || task?.phase !== 'active') return;
    const { lastState, lastSequence, committedSequence } = task.record;
    if ((lastState ?? 'STARTING') !== 'STARTING') return;
    // Skip unchanged progress, and any progress while an update is uncommitted, so that reports do not pile up without a master.
    if (
      status.pullSteps !== undefined &&
      (status.pullSteps === task.pullSteps || committedSequence < lastSequence)
    )
      return;
    task.pullSteps = status.pullSteps;
    this.ledger.update(task, status);
  }

  /** Records that the masters have committed this update of the task, and all before it. */
  committed(order: UpdateCommitted): void {
    const { sequence, revision, launchRevision } = order;
    const task = this.ledger.get(order);
    if (task === undefined) return;
    const { task: launched, lastSequence, committedSequence } = task.record;
    if (launchRevision !== undefined && launchRevision !== (launched.launchRevision ?? launchRevision))
      return;
    if (sequence > lastSequence) {
      return this.options.logger.error({ ...task.ref, sequence }, 'an update never made is committed');
    }
    this.options.outbox.committed(task.ref, sequence);
    for (let next = committedSequence + 1; next <= sequence; next++) this.commitNext(task, next, revision);
    this.commands.committed(task);
  }

  /** Kills the tasks that the masters no longer know or want, without updates. Called after each registration. */
  abandon(refs: readonly TaskRef[]): void {
    this.successors.clear();
    for (const ref of refs) {
      const task = this.ledger.get(ref);
      if (task !== undefined) this.abandonOne(task);
    }
  }

  /** Kills everything on an agent that the masters have removed. Calls back when no task or executor is left. */
  abandonAll(onEmpty: () => void): void {
    this.setStartsAllowed(false);
    this.abandon(this.ledger.reports());
    this.executors.abandonAll(() => this.ledger.empty(onEmpty));
  }

  private add(order: LaunchOrder): void {
    const { maxTasks, logger } = this.options;
    if (this.ledger.size >= 2 * maxTasks) {
      return logger.error({ ...refOf(order.task), maxTasks }, 'launch ignored: far too many tasks');
    }
    this.executors.admit(order);
    const begin = (): void => (task.phase === 'waiting' ? this.volumeGuard.hold(task) : this.start(task));
    const task = this.ledger.add(order.task, order.revision, begin, this.volumeGuard.mustWait(order.task));
    const fault = this.options.fault?.() ?? null;
    if (fault !== null) this.ledger.end(task, agentFaultStatus(fault));
    else if (this.ledger.size > maxTasks) this.ledger.end(task, overLimitStatus(maxTasks));
    else this.executors.assign(task);
  }

  private start(task: AgentTask): void {
    this.executors.resume(task);
    this.runnerOf(task).start(task);
  }

  private resumeWait(task: AgentTask): void {
    if (task.record.killGraceMs === null) this.volumeGuard.hold(task);
    else this.stop(task, 0);
  }

  /**
   * Queues a launch that reuses a task id, and abandons the earlier task. The masters reuse an id only when they are
   * done with it.
   */
  private succeed(earlier: AgentTask, order: LaunchOrder): void {
    const { executor, ...withoutExecutor } = order;
    // Drop a known executor from the launch, or the launch would start that run again if it exits during the wait.
    const launch = executor !== undefined && this.executors.has(executor) ? withoutExecutor : order;
    if (this.successors.get(earlier)?.launch.revision !== order.revision)
      this.successors.set(earlier, { launch });
    this.abandonOne(earlier);
  }

  private abandonOne(task: AgentTask): void {
    if (task.unwanted) return;
    task.unwanted = true;
    this.options.outbox.discard(task.ref);
    if (task.phase === 'ended') this.ledger.remove(task);
    else this.stop(task, task.record.task.killGraceMs);
  }

  /** Kills a task on the agent's own decision: for a failed health check, for the task's pod, or for a shutdown. */
  private killOwn(task: AgentTask, graceMs: number = task.record.task.killGraceMs): void {
    const { checkpoint } = this.options;
    if (task.phase === 'ended' || task.record.killGraceMs !== null) return;
    checkpoint.write({
      op: 'kill',
      ref: task.ref,
      graceMs,
      overrides: graceMs < task.record.task.killGraceMs,
      revision: checkpoint.model.knownRevision,
    });
    this.stop(task, graceMs);
  }

  private ended(task: AgentTask): void {
    this.checks.forget(task);
    this.executors.ended(task);
  }

  private removed(task: AgentTask): void {
    if (task.record.task.pod !== undefined) this.executors.removed(task);
    this.runnerOf(task).removed(task);
    const successor = this.successors.get(task);
    if (successor === undefined) return;
    this.successors.delete(task);
    this.launch(successor.launch);
    if (successor.kill !== undefined) this.kill(successor.kill);
  }

  /** Handles a kill whose launch has not arrived. It records the task as killed, so that a late launch starts nothing. */
  private killUnseen(ref: TaskRef, killRevision: number): void {
    const command = { problem: 'killed before it was launched' };
    const resources = { cpus: 0, memMb: 0, diskMb: 0 };
    const unseen = { ...refOf(ref), name: '', command, resources, killGraceMs: 0, killRevision };
    const task = this.ledger.add(unseen, killRevision, () => {});
    this.ledger.end(task, killedUnstartedStatus());
  }

  private stop(task: AgentTask, graceMs: number): void {
    if (task.phase === 'recording' || task.phase === 'waiting')
      this.ledger.end(task, this.executors.podFailure(task) ?? killedUnstartedStatus());
    else if (task.phase === 'active') this.runnerOf(task).kill(task, graceMs);
  }

  private commitNext(task: AgentTask, sequence: number, revision: number): void {
    const last = task.record.terminal && sequence === task.record.lastSequence;
    this.options.checkpoint.attempt({ op: 'committed', ref: task.ref, sequence, revision }, () => {
      // Remove the task only now that the revision is durable, so that a lagging master cannot bring it back. If the
      // disk refused the write, the supervisor's record prevents that instead: see `Processes.release`.
      if (last) this.ledger.remove(task);
    });
  }

  private setStartsAllowed(allowed: boolean): void {
    this.processes.allowStarts(allowed);
    this.executors.allowDeliveries(allowed);
  }

  private runnerOf({ record }: AgentTask): TaskRunner {
    return record.task.executor === undefined ? this.commands : this.executors;
  }
}

/** Whether a launch is of a new task with the same id, and not a repeat. */
function isSucceededBy(earlier: AgentTask, { launchRevision }: TaskToRun): boolean {
  if (launchRevision === undefined) return false;
  const known = earlier.record.task.launchRevision ?? earlier.record.task.killRevision;
  // Release 0.1.0 recorded no revision. A launch then counts as new if the earlier task has ended or is unwanted.
  return known === undefined ? earlier.phase === 'ended' || earlier.unwanted : launchRevision > known;
}
