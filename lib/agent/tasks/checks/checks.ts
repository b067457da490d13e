import { isDeepStrictEqual } from 'node:util';
import { TepuiError, type Clock, type Timers } from '../../../base/primitives/index.js';
import {
  checkPassed,
  describeCheck,
  mesosCodecs,
  readTaskLaunch,
  type api,
  type mesos,
} from '../../../protocol/wire/index.js';
import type { AgentTask, TaskLedger } from '../ledger.js';
import type { AgentTaskStatus, TaskRef, TaskToRun } from '../../common/types.js';
import { Checker } from './checker.js';
import { FailedChecks } from './failures.js';
import { withImageCheck, type ImageHealthcheck } from './image-check.js';
import { readListeners } from './listeners.js';
import { LoopbackCheck } from './loopback.js';
import { findOpenPorts, passesPortCheck } from './port-check.js';
import type { CheckTarget } from './probes.js';
import {
  acceptsTcp,
  emptyStatus,
  runCheck,
  runHealthCheck,
  unanswered,
  type TaskCheckResult,
  type CheckFailure,
} from './results.js';

export interface ChecksOptions {
  readonly clock: Clock;
  readonly timers: Timers;
  /** Returns the target of a task's probes. Throws if the task's container is not running. */
  readonly probeTarget: (task: TaskToRun) => CheckTarget;
  /** Returns the pid of a process in the task's network namespace. */
  readonly networkPidOf?: (task: TaskToRun) => number | undefined;
  readonly sandboxOf: (task: TaskToRun) => string;
  readonly imageHealthcheckOf?: (task: TaskToRun) => ImageHealthcheck | undefined;
}

/**
 * Check results are not reported while a task has this many uncommitted updates. A later probe reports the result of its
 * time.
 */
const BACKLOG = 8;
/**
 * How long closed ports are still probed after the port check has passed. A task that opens a port even later does so
 * on demand, so no deployment should wait for that port.
 */
const LATE_PORT_MS = 60_000;
/** How often to look for loopback-only listeners. A port without a listener after `endMs` is assumed to be unused. */
const LISTENERS = { periods: { delay_seconds: 0.5, interval_seconds: 5 }, endMs: 600_000 } as const;

interface Checked {
  readonly checkers: Pick<Checker<unknown>, 'start' | 'stop' | 'suspend' | 'resume'>[];
  /** True for a service's task. A deployment waits for its first success, so it is probed more often until then. */
  readonly hurried: boolean;
  /** The health checks that have no result yet, or whose last result failed. The task is healthy once this is empty. */
  readonly notPassing: Set<mesos.HealthCheck>;
  readonly failed: FailedChecks;
  readonly loopback: LoopbackCheck;
  /** The results that were last reported. */
  results: NonNullable<AgentTaskStatus['results']>;
  /** The open ports that were last reported. Absent while no port is open. */
  openPorts?: readonly string[];
  /** The loopback-only ports that were last reported. */
  loopbackPorts: readonly string[];
  /** The failure's message, once the task is being killed for a failed health check. */
  fatal: string | null;
}

/** Runs the check and the health check of each running command task, and reports their results as Mesos's executors do. */
export class Checks {
  private readonly options: ChecksOptions;
  private readonly ledger: TaskLedger;
  private readonly kill: (task: AgentTask, cause: string) => void;
  private readonly checked: Map<AgentTask, Checked> = new Map();

  constructor(options: ChecksOptions, ledger: TaskLedger, kill: Checks['kill']) {
    this.options = options;
    this.ledger = ledger;
    this.kill = kill;
  }

  /** Starts the checks of a task whose process runs. After an agent restart, the delay and the grace period begin again. */
  start(task: AgentTask): void {
    const { info, frameworkId, checked: wanted } = task.record.task;
    if (wanted !== true || info === undefined || task.record.killGraceMs !== null) return;
    const decoded = mesosCodecs.taskInfo.decode(Buffer.from(info, 'base64'));
    const launch = readTaskLaunch(frameworkId, decoded);
    const { check, health_check: health } = decoded;
    const checked: Checked = {
      checkers: [],
      notPassing: new Set(),
      failed: new FailedChecks(this.options.sandboxOf(task.record.task)),
      loopback: new LoopbackCheck(launch.routed_ports?.ports),
      hurried: launch.service !== undefined,
      results: {
        ...(check && { check_status: emptyStatus(check.type) }),
        // Start a restarted process as unhealthy. The masters may never learn that it was down, and must not keep its old health.
        ...(health && task.record.restarts?.down === true && { healthy: false }),
      },
      loopbackPorts: [],
      fatal: null,
    };
    const scheme = launch.https_check ? 'https' : 'http';
    if (check !== undefined && launch.port_check !== undefined)
      checked.checkers.push(this.portChecker(task, checked, check, launch.port_check));
    else if (check !== undefined) checked.checkers.push(this.checker(task, checked, check, scheme));
    const source = launch.image_check && (launch.image_check.own_command ? 'command' : 'image');
    if (health !== undefined && source !== undefined)
      checked.checkers.push(this.imageChecker(task, checked, health, source));
    else if (health !== undefined) checked.checkers.push(this.healthChecker(task, checked, health, 'kill'));
    for (const extra of health === undefined ? [] : launch.extra_health)
      checked.checkers.push(this.healthChecker(task, checked, extra, 'kill'));
    if (launch.unrouted_ports !== undefined)
      checked.checkers.push(this.listenerChecker(task, checked, launch.unrouted_ports));
    this.checked.set(task, checked);
    for (const checker of checked.checkers) checker.start();
  }

  /** Whether the task accepts a connection on one of these ports before the signal aborts. */
  async listens(ref: TaskRef, ports: readonly number[], signal: AbortSignal): Promise<boolean> {
    const task = this.ledger.get(ref);
    if (task === undefined) throw new TepuiError('UNKNOWN_TASK', `task ${ref.taskId} is not running`);
    const areOpen = await this.probe(task, (target) =>
      Promise.all(ports.map((port) => acceptsTcp(target, { port }, signal))),
    );
    return areOpen.includes(true);
  }

  /** Returns the status with the task's latest check results added. */
  annotate(task: AgentTask, status: AgentTaskStatus): AgentTaskStatus {
    const checked = this.checked.get(task);
    if (checked === undefined) return status;
    if (status.state === 'RUNNING') return { ...status, ...reportOf(checked) };
    if (checked.fatal === null) return status;
    return { ...status, message: `${checked.fatal}. ${status.message}`, results: { healthy: false } };
  }

  /** Stops the checks of a task that is being killed. */
  pause(task: AgentTask): void {
    for (const checker of this.checked.get(task)?.checkers ?? []) checker.stop();
  }

  /** Suspends the checks of tasks that are about to be frozen. Returns a function that resumes them. */
  suspend(isChosen: (task: TaskToRun) => boolean): () => void {
    const chosen = [...this.checked].flatMap(([{ record }, { checkers }]) =>
      isChosen(record.task) ? checkers : [],
    );
    for (const checker of chosen) checker.suspend();
    return () => {
      for (const checker of chosen) checker.resume();
    };
  }

  forget(task: AgentTask): void {
    this.pause(task);
    // If the process exited by itself, discard its checks' failures, which show only that it was gone.
    const checked = this.checked.get(task);
    if (checked?.fatal === null && task.record.killGraceMs === null) checked.failed.clear();
    this.checked.delete(task);
  }

  close(): void {
    for (const task of this.checked.keys()) this.pause(task);
    this.checked.clear();
  }

  private checker(
    task: AgentTask,
    checked: Checked,
    check: mesos.CheckInfo,
    scheme: 'http' | 'https',
  ): Checker<TaskCheckResult> {
    const probe = (signal: AbortSignal): Promise<TaskCheckResult> =>
      this.probe(task, async (target) => {
        const result = await runCheck(check, target, signal, scheme);
        const failure = await checked.loopback.findFailure(target, signal);
        return failure === null ? result : unanswered(check.type, failure.reason);
      }).catch((error: unknown) => unanswered(check.type, String(error)));
    const onResult = ({ status, failure }: TaskCheckResult): void => {
      checked.failed.note(check, 'readiness', failure);
      if (isDeepStrictEqual(status, checked.results.check_status)) return;
      this.report(
        task,
        checked,
        { check_status: status },
        'TASK_CHECK_STATUS_UPDATED',
        `The check now ${describeCheck(status)}`,
      );
    };
    const isAwaited = ({ status }: TaskCheckResult): boolean =>
      checked.hurried && checkPassed(status) !== true;
    return new Checker(this.options.timers, check, probe, onResult, isAwaited);
  }

  private portChecker(
    task: AgentTask,
    checked: Checked,
    periods: mesos.CheckInfo,
    check: api.TaskLaunchPortCheck,
  ): Checker<readonly string[]> {
    const { clock, timers } = this.options;
    let endMs = Infinity;
    const probe = (signal: AbortSignal): Promise<readonly string[]> => {
      const known = checked.openPorts ?? [];
      return this.probe(task, async (target) => {
        const open = await findOpenPorts(check, known, target, signal);
        const failure = await checked.loopback.findFailure(target, signal);
        checked.failed.note(periods, 'readiness', failure);
        return failure === null ? open : known;
      }).catch(() => known);
    };
    const onResult = (open: readonly string[]): void => {
      if (task.record.pending.length >= BACKLOG) return;
      const succeeded = passesPortCheck(check, open);
      if (open.length > (checked.openPorts?.length ?? 0)) {
        checked.openPorts = open;
        const change = { check_status: { type: 'TCP', tcp: { succeeded } } } as const;
        const message = `It listens on ${open.length} of its ${check.ports.length} routed ports`;
        this.report(task, checked, change, 'TASK_CHECK_STATUS_UPDATED', message);
      }
      if (succeeded) endMs = Math.min(endMs, clock.monotonicMs() + LATE_PORT_MS);
      if (open.length === check.ports.length || clock.monotonicMs() >= endMs) checker.stop();
    };
    const checker = new Checker(timers, periods, probe, onResult, (open) => !passesPortCheck(check, open));
    return checker;
  }

  /**
   * Reports the ports on which the task listens only on loopback. It never fails the task, since a port may be meant
   * for local use.
   */
  private listenerChecker(
    task: AgentTask,
    checked: Checked,
    { ports }: api.TaskLaunchUnroutedPorts,
  ): Checker<Map<number, boolean> | null> {
    const { clock, timers, networkPidOf } = this.options;
    const endMs = clock.monotonicMs() + LISTENERS.endMs;
    const probe = (): Promise<Map<number, boolean> | null> =>
      this.probe(task, async (target) => {
        const pid = target.address === null ? process.pid : networkPidOf?.(task.record.task);
        return pid === undefined ? null : readListeners(pid);
      }).catch(() => null);
    const onResult = (isLoopback: Map<number, boolean> | null): void => {
      if (isLoopback === null || task.record.pending.length >= BACKLOG) return;
      const names = ports.filter(({ port }) => isLoopback.get(port) === true).map(({ name }) => name);
      if (!isDeepStrictEqual(names, checked.loopbackPorts)) {
        checked.loopbackPorts = names;
        const message = `It listens on ${names.length} of its ports only on loopback`;
        this.report(task, checked, {}, 'TASK_CHECK_STATUS_UPDATED', message);
      }
      const isSettled = ports.every(({ port }) => isLoopback.has(port)) || clock.monotonicMs() >= endMs;
      if (isSettled && names.length === 0) checker.stop();
    };
    const checker = new Checker(timers, LISTENERS.periods, probe, onResult, () => false);
    return checker;
  }

  private imageChecker(
    task: AgentTask,
    checked: Checked,
    own: mesos.HealthCheck,
    source: 'image' | 'command',
  ): Checker<CheckFailure | null> {
    const check = withImageCheck(own, source, this.options.imageHealthcheckOf?.(task.record.task));
    if (check !== null) return this.healthChecker(task, checked, check, 'report');
    const onResult = (): void => {
      const message = 'The image has no health check';
      this.report(task, checked, { healthy: true }, 'TASK_HEALTH_CHECK_STATUS_UPDATED', message);
      // Stop only once the report was made, which a backlog of updates delays.
      if (checked.results.healthy === true) checker.stop();
    };
    const periods = { delay_seconds: 0, interval_seconds: 1 };
    const checker = new Checker<CheckFailure | null>(
      this.options.timers,
      periods,
      () => Promise.resolve(null),
      onResult,
      () => false,
    );
    return checker;
  }

  /**
   * Creates a health check's checker. With `kill` it follows Mesos: it reports each failure, and kills after enough in
   * a row. With `report` it follows Docker: it reports nothing until that limit, and never kills.
   */
  private healthChecker(
    task: AgentTask,
    checked: Checked,
    check: mesos.HealthCheck,
    atLimit: 'kill' | 'report',
  ): Checker<CheckFailure | null> {
    const { clock, timers } = this.options;
    let graceEndMs = clock.monotonicMs() + (check.grace_period_seconds ?? 10) * 1000;
    let failures = 0;
    checked.notPassing.add(check);
    const probe = (signal: AbortSignal): Promise<CheckFailure | null> =>
      this.probe(
        task,
        async (target) =>
          (await runHealthCheck(check, target, signal)).failure ??
          checked.loopback.findFailure(target, signal),
      ).catch((error: unknown) => ({ reason: String(error), output: '' }));
    const onResult = (fault: CheckFailure | null): void => {
      checked.failed.note(check, 'health', fault);
      if (fault !== null && clock.monotonicMs() < graceEndMs) return;
      // The grace period ends with the first success.
      graceEndMs = -Infinity;
      failures = fault === null ? 0 : failures + 1;
      if (fault === null) checked.notPassing.delete(check);
      else checked.notPassing.add(check);
      if (fault === null && (checked.results.healthy === true || checked.notPassing.size > 0)) return;
      const limit = check.consecutive_failures ?? 3;
      const isKnown = failures > limit && checked.results.healthy === false;
      if (atLimit === 'report' && fault !== null && (failures < limit || isKnown)) return;
      const message =
        fault === null
          ? 'The health check passed'
          : `The health check failed (${failures} in a row): ${fault.reason}`;
      this.report(task, checked, { healthy: fault === null }, 'TASK_HEALTH_CHECK_STATUS_UPDATED', message);
      if (fault === null || failures < limit || atLimit === 'report') return;
      checked.fatal = message;
      this.kill(task, message);
    };
    // Probe faster only during the grace period. Failures that count towards the limit keep the configured interval.
    const isAwaited = (fault: CheckFailure | null): boolean =>
      checked.hurried && fault !== null && clock.monotonicMs() < graceEndMs;
    return new Checker(timers, check, probe, onResult, isAwaited);
  }

  private async probe<T>(task: AgentTask, run: (target: CheckTarget) => Promise<T>): Promise<T> {
    return run(this.options.probeTarget(task.record.task));
  }

  private report(
    task: AgentTask,
    checked: Checked,
    change: Checked['results'],
    reason: NonNullable<AgentTaskStatus['reason']>,
    message: string,
  ): void {
    if (task.record.pending.length >= BACKLOG) return;
    checked.results = { ...checked.results, ...change };
    this.ledger.update(task, { state: 'RUNNING', source: 'EXECUTOR', reason, message, ...reportOf(checked) });
  }
}

function reportOf({
  results,
  openPorts,
  loopbackPorts,
}: Checked): Pick<AgentTaskStatus, 'results' | 'openPorts' | 'loopbackPorts'> {
  return { results, ...(openPorts && { openPorts }), ...(loopbackPorts.length > 0 && { loopbackPorts }) };
}
