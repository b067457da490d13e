import fs from 'node:fs';
import type { Cluster } from '../cluster/cluster.js';
import { processTable, type ProcessRow } from '../cluster/process-family.js';
import { processState, trySignal } from '../cluster/process-state.js';
import { ProcessLogTail } from '../cluster/log-tail.js';
import { CONFIRM_LIMIT_MS, RESTART_LIMIT_MS, type Fault } from './fault.js';

const KILLED_EXECUTOR = /"cause":"[^"]*SIGKILL.*"executor exited"/;

/** Returns the process's working directory, or an empty string if the process is gone or the system has no `/proc`. */
function workingDirectory(pid: number): string {
  try {
    return fs.readlinkSync(`/proc/${pid}/cwd`);
  } catch {
    return '';
  }
}

/** A supervisor outlives its agent and so may not be its child. The agent's directory among its arguments identifies it. */
function supervisorsOf(rows: readonly ProcessRow[], agentDirectory: string): ProcessRow[] {
  return rows.filter(({ command }) =>
    ['holder', 'supervisor'].some((name) => `${command} `.includes(`/${name}/main.js ${agentDirectory} `)),
  );
}

/**
 * Returns the processes of an agent's tasks and executors. One that a new supervisor has adopted is not that supervisor's
 * descendant, so a working directory in a sandbox also counts.
 */
function taskProcessesOf(rows: readonly ProcessRow[], agentDirectory: string): ProcessRow[] {
  const below = (row: ProcessRow): ProcessRow[] =>
    rows.filter(({ parent }) => parent === row.pid).flatMap((child) => [child, ...below(child)]);
  const inSandbox = rows.filter(({ pid }) => workingDirectory(pid).startsWith(`${agentDirectory}/`));
  return [...supervisorsOf(rows, agentDirectory).flatMap(below), ...inSandbox];
}

/**
 * Kills the task supervisor and all tasks of a dead agent, parents first, so that no shell goes on to its next command.
 * Returns whether it found any.
 */
export function killTaskProcesses(agentDirectory: string): boolean {
  const rows = processTable();
  const found = [...supervisorsOf(rows, agentDirectory), ...taskProcessesOf(rows, agentDirectory)];
  for (const { pid } of found) trySignal(pid, 'SIGKILL');
  return found.length > 0;
}

/** A fault that kills the task supervisor of one of the run's agents, or a custom executor of the workload `http`. */
export class KillSupervisorOrExecutor implements Fault {
  readonly victims: readonly string[];
  private readonly cluster: Cluster;
  private readonly target: 'supervisor' | 'executor';
  private killed = 0;
  /** The number of killed executors that the agent should report: 1 if the target is an executor, or else 0. */
  private executors = 0;
  private logs: readonly ProcessLogTail[] = [];

  /** The fault hits the first of `agents` that has a process of the kind `target`. */
  constructor(cluster: Cluster, agents: readonly string[], target: 'supervisor' | 'executor') {
    this.cluster = cluster;
    this.victims = agents;
    this.target = target;
  }

  async inject(): Promise<void> {
    const { cluster, target } = this;
    this.logs = this.victims.map((id) => new ProcessLogTail(cluster.directory(id)));
    this.killed = await cluster.waitFor(`the ${target} runs`, RESTART_LIMIT_MS, () => this.killOne());
    await cluster.waitFor(
      `the ${target} is gone`,
      CONFIRM_LIMIT_MS,
      () => processState(this.killed) === 'gone' || null,
    );
  }

  heal(): Promise<string> {
    return Promise.resolve(`the ${this.target} with pid ${this.killed} was killed`);
  }

  /**
   * Waits until the agent has logged the executor's death. The fault lasts until then, because the agent still sends
   * new tasks to the dead executor, and they fail.
   */
  async over(): Promise<string> {
    const noticed = () =>
      this.logs.flatMap((log) => log.lines()).filter((line) => KILLED_EXECUTOR.test(line)).length;
    // Ignore a timeout, because an executor that was about to exit anyway is never reported as killed.
    await this.cluster
      .waitFor('the agent notices', CONFIRM_LIMIT_MS, () => noticed() >= this.executors || null)
      .catch(() => undefined);
    return `the agent reported ${noticed()} killed executors`;
  }

  /**
   * Kills one target process and returns its pid. Returns null if there is none, or if it exited between the lookup and
   * the signal.
   */
  private killOne(): number | null {
    const pid = this.find();
    try {
      return pid !== null && process.kill(pid, 'SIGKILL') ? pid : null;
    } catch {
      return null;
    }
  }

  private find(): number | null {
    const rows = processTable();
    const directories = this.victims.map((id) => this.cluster.directory(id));
    const supervisors = directories.flatMap((directory) => supervisorsOf(rows, directory));
    const executors = directories
      .flatMap((directory) => taskProcessesOf(rows, directory))
      .filter(({ command }) => command.includes('/workloads/http/executor-main.js'));
    this.executors = this.target === 'supervisor' ? 0 : 1;
    return (this.target === 'supervisor' ? supervisors[0] : executors[0])?.pid ?? null;
  }
}
