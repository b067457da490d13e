import type { AgentId } from '../../base/index.js';
import type { Checks } from '../checks/checks.js';
import { taskProcess } from '../processes/names.js';
import type { StartOrder } from '../processes/order.js';
import type { Ending, ProcessOwner, Processes } from '../processes/processes.js';
import type { TaskToRun, Unrunnable } from '../types.js';
import type { AgentTask, TaskLedger } from './ledger.js';
import type { TaskRunner } from './runner.js';
import { endingStatus, killingStatus, runningStatus, startingStatus } from './statuses.js';

export interface CommandOptions {
  readonly taskOrder: (agentId: AgentId, task: TaskToRun) => StartOrder | Unrunnable;
  /** The records of a command task are gone; its sandbox is only of interest to people. */
  readonly onTaskRemoved: (task: TaskToRun) => void;
}

/** Runs tasks that have a command: one process each, whose start and exit are the task's updates. */
export class CommandTasks implements TaskRunner {
  private readonly options: CommandOptions;
  private readonly ledger: TaskLedger;
  private readonly processes: Processes;
  private readonly checks: Checks;

  constructor(options: CommandOptions, ledger: TaskLedger, processes: Processes, checks: Checks) {
    this.options = options;
    this.ledger = ledger;
    this.processes = processes;
    this.checks = checks;
  }

  recover(task: AgentTask): void {
    const owner = this.ownerOf(task);
    const { terminal, killGraceMs } = task.record;
    this.processes.recover(owner, terminal);
    if (killGraceMs !== null) this.processes.kill(owner.processName, killGraceMs);
  }

  start(task: AgentTask): void {
    this.processes.start(this.ownerOf(task));
  }

  kill(task: AgentTask, graceMs: number): void {
    this.checks.pause(task);
    this.reportKilling(task);
    this.processes.kill(taskProcess(task.record.task), graceMs);
  }

  removed({ record }: AgentTask): void {
    this.processes.release(taskProcess(record.task));
    this.options.onTaskRemoved(record.task);
  }

  private ownerOf(task: AgentTask): ProcessOwner {
    return {
      processName: taskProcess(task.record.task),
      hasRun: () => hasRun(task),
      order: (agentId) => this.order(task, agentId),
      onStarted: () => {
        this.checks.start(task);
        this.reportRunning(task);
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
    // It ran, though nobody may have seen it running.
    if (ending.kind === 'exited') this.reportRunning(task);
    this.ledger.end(task, this.checks.annotate(task, endingStatus(ending)));
  }

  private reportStarting(task: AgentTask): void {
    const { task: launched, lastSequence } = task.record;
    if (launched.reportsStarting === true && lastSequence === 0) this.ledger.update(task, startingStatus());
  }

  private reportRunning(task: AgentTask): void {
    this.reportStarting(task);
    if (!hasRun(task)) this.ledger.update(task, this.checks.annotate(task, runningStatus()));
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
