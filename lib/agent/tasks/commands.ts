import type { AgentId, TimerHandle } from '../../base/primitives/index.js';
import type { Checks } from './checks/checks.js';
import { taskProcess } from './processes/names.js';
import type { StartOrder } from './processes/order.js';
import type { Ending, ProcessOwner, Processes } from './processes/processes.js';
import type { AgentTaskStatus, TaskToRun, Unrunnable } from '../common/types.js';
import type { AgentTask, TaskLedger } from './ledger.js';
import { TaskRestarter, type RestartOptions } from './restarts.js';
import type { TaskRunner } from './runner.js';
import {
  endingStatus,
  killedWhileDownStatus,
  killingStatus,
  runningStatus,
  startingStatus,
  withPodFailure,
} from './statuses.js';
import type { ProductCollector } from './work/products.js';

export interface CommandOptions extends RestartOptions {
  /** Removes the container of a task with a restart policy. Never rejects. */
  readonly destroyContainer: (task: TaskToRun) => Promise<void>;
  readonly products: Pick<ProductCollector, 'collect' | 'hurry' | 'close'>;
  readonly taskOrder: (agentId: AgentId, task: TaskToRun) => StartOrder | Unrunnable;
  /** Called when a command task's records are removed. The agent no longer needs its sandbox. */
  readonly onTaskRemoved: (task: TaskToRun) => void;
}

/**
 * A scheduler's task reports TASK_RUNNING only after this long. Its scheduler counts it as running from its launch, and
 * a shorter task then costs the masters one update instead of two.
 */
const SHORT_TASK_MS = 250;

/** Runs command tasks. Each has one process at a time, whose start and exit become the task's status updates. */
export class CommandTasks implements TaskRunner {
  private readonly options: CommandOptions;
  private readonly ledger: TaskLedger;
  private readonly processes: Processes;
  private readonly checks: Checks;
  private readonly restarts: TaskRestarter;
  /** The tasks whose process must not be restarted. */
  private readonly stopping: WeakSet<AgentTask> = new WeakSet();
  /** Maps each scheduler's task that runs but has not yet reported TASK_RUNNING to the timer that will report it. */
  private readonly unreported: Map<AgentTask, TimerHandle> = new Map();
  private closed = false;
  /** Returns the failure status of the executor of the task's pod, or null if it has not failed. */
  private readonly podFailure: (task: AgentTask) => AgentTaskStatus | null;

  constructor(
    options: CommandOptions,
    ledger: TaskLedger,
    processes: Processes,
    checks: Checks,
    podFailure: CommandTasks['podFailure'],
  ) {
    this.podFailure = podFailure;
    this.options = options;
    this.ledger = ledger;
    this.processes = processes;
    this.checks = checks;
    this.restarts = new TaskRestarter(options, ledger, processes, checks);
  }

  recover(task: AgentTask): void {
    if (task.phase === 'waiting') return;
    const owner = this.ownerOf(task);
    const { terminal, killGraceMs } = task.record;
    this.processes.recover(owner, terminal);
    if (killGraceMs === null) return;
    this.stopping.add(task);
    this.processes.kill(owner.processName, killGraceMs);
  }

  start(task: AgentTask): void {
    this.processes.start(this.ownerOf(task));
  }

  kill(task: AgentTask, graceMs: number): void {
    this.stopping.add(task);
    this.checks.pause(task);
    this.reportKilling(task);
    this.options.products.hurry(task.record.task);
    if (this.restarts.cancel(task)) this.ended(task, { kind: 'cancelled' });
    else this.processes.kill(taskProcess(task.record.task), graceMs);
  }

  /** Kills the process of a task whose health check has failed. The task's restart policy then starts it again. */
  interrupt(task: AgentTask, message: string): void {
    const { task: launched } = task.record;
    const cause = { reason: 'TASK_HEALTH_CHECK_STATUS_UPDATED', message } as const;
    this.checks.pause(task);
    this.processes.interrupt(taskProcess(launched), launched.killGraceMs, cause);
  }

  /** Called when the masters have said which tasks they no longer want. */
  confirmed(): void {
    this.restarts.confirmed();
  }

  /** Called when one of the task's updates is committed. */
  committed(task: AgentTask): void {
    this.reportRestarts(task);
  }

  close(): void {
    this.closed = true;
    for (const timer of this.unreported.values()) timer.cancel();
    this.restarts.close();
    this.options.products.close();
  }

  removed(task: AgentTask): void {
    const { record } = task;
    this.unreported.get(task)?.cancel();
    this.unreported.delete(task);
    this.processes.release(taskProcess(record.task));
    this.options.onTaskRemoved(record.task);
  }

  private ownerOf(task: AgentTask): ProcessOwner {
    return {
      processName: taskProcess(task.record.task),
      mayFinish: task.record.task.restartPolicy?.mayFinish ?? task.record.task.work !== undefined,
      hasRun: () => hasRun(task),
      order: (agentId) => this.order(task, agentId),
      onStarted: () => {
        this.checks.start(task);
        this.restarts.started(task);
        if (task.record.task.work === undefined) this.reportRunning(task);
        else this.reportRunningLater(task);
        this.reportRestarts(task);
        if (task.record.killGraceMs !== null) this.reportKilling(task);
      },
      onEnded: (ending) => this.ended(task, ending),
    };
  }

  private order(task: AgentTask, agentId: AgentId): StartOrder | Unrunnable {
    const order = this.options.taskOrder(agentId, task.record.task);
    // As in Mesos, a task stays in TASK_STAGING while its URIs are fetched.
    if (!('problem' in order) && order.uris === undefined) this.reportStarting(task);
    return order;
  }

  private ended(task: AgentTask, ending: Ending): void {
    // Report TASK_RUNNING first if the process exited before its start was reported, so the framework learns that it ran.
    if (ending.kind === 'exited' && task.record.task.work === undefined) this.reportRunning(task);
    if (task.record.task.restartPolicy === undefined)
      return this.endWithProducts(
        task,
        this.checks.annotate(task, withPodFailure(endingStatus(ending), this.podFailure(task))),
      );
    this.checks.forget(task);
    if (!this.stopping.has(task) && hasRun(task) && this.restarts.schedule(task, ending))
      return this.reportRestarts(task);
    const status = this.lastStatus(task, ending);
    this.stopping.add(task);
    void this.options
      .destroyContainer(task.record.task)
      .then(() => this.closed || this.ledger.end(task, status));
  }

  private endWithProducts(task: AgentTask, status: AgentTaskStatus): void {
    const { task: launched } = task.record;
    if (launched.work === undefined || task.unwanted) return this.ledger.end(task, status);
    this.options.products.collect(launched, status, (last) => this.ledger.end(task, last));
    if (this.stopping.has(task)) this.options.products.hurry(launched);
  }

  private lastStatus(task: AgentTask, ending: Ending): AgentTaskStatus {
    const { restarts } = task.record;
    if (restarts?.down === true && this.stopping.has(task)) return killedWhileDownStatus(restarts);
    return withPodFailure(endingStatus(ending), this.podFailure(task));
  }

  private reportRestarts(task: AgentTask): void {
    if (!this.stopping.has(task) && task.phase === 'active') this.restarts.report(task);
  }

  private reportStarting(task: AgentTask): void {
    const { task: launched, lastSequence } = task.record;
    if (launched.reportsStarting === true && lastSequence === 0) this.ledger.update(task, startingStatus());
  }

  private reportRunning(task: AgentTask): void {
    this.reportStarting(task);
    if (!hasRun(task)) this.ledger.update(task, this.checks.annotate(task, runningStatus()));
  }

  private reportRunningLater(task: AgentTask): void {
    const timer = this.options.timers.after(SHORT_TASK_MS, () => {
      this.unreported.delete(task);
      if (task.phase === 'active') this.reportRunning(task);
    });
    this.unreported.set(task, timer);
  }

  private reportKilling(task: AgentTask): void {
    const { task: launched, lastState } = task.record;
    if (launched.reportsKilling === true && lastState === 'RUNNING')
      this.ledger.update(task, killingStatus());
  }
}

function hasRun({ record }: AgentTask): boolean {
  return record.lastSequence > 0 && record.lastState !== 'STARTING';
}
