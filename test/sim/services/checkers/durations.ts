import type { Observer } from '../events.js';
import { AGENT_TIMEOUT_MS } from '../masters.js';
import type { Task } from '../task.js';
import { Checker, seconds } from './checker.js';
import {
  earlierAttempts,
  failuresOf,
  isRank,
  isReplicated,
  jobOf,
  serviceOf,
  liveTasks,
  wasSteady,
} from './facts.js';

/** An agent is last heard up to a heartbeat before it is lost, and deadlines are looked at once a second. */
const [EARLY_MS, LATE_MS] = [4_000, 4_000];

/**
 * Durations are durations, whatever the leader's wall clock does. One may begin again with a new leader. It may end
 * early only if an earlier leader's clock was wrong.
 */
export class Durations extends Checker implements Observer {
  protected readonly rule = 'durations';

  tick(): void {
    for (const agent of this.cluster.agents) {
      for (const task of this.cluster.agent(agent.name).tasks.values()) {
        if (agent.lostMs !== null) this.checkReplaced(task, agent.lostMs);
        else if (task.isLive && task.killedMs === Infinity) this.checkLimit(task);
      }
    }
    for (const { spec } of this.cluster.releases.jobs())
      for (const task of this.cluster.tasksOf(spec.name))
        if (task.failed && task.release!.untilMs === Infinity && !isRank(task)) this.checkRetried(task);
  }

  launched(task: Task): void {
    const job = jobOf(task);
    const last = job && earlierAttempts(this.cluster, task).at(-1);
    if (!last?.failed) return;
    if (!this.isReliable(last.endedMs)) return this.excuse('an earlier leader had a wrong clock');
    if (Math.max(last.agent.partitionMs, task.agent.partitionMs) > last.launchedMs)
      return this.excuse('an agent was cut off');
    const waitedMs = this.cluster.nowMs - last.endedMs;
    this.expect(
      waitedMs >= job!.spec.retryDelay * 1000 - 300,
      () => `${task.id} is a retry after only ${seconds(waitedMs)}`,
    );
  }

  killed(task: Task): void {
    const { nowMs, lagMs, balancer, releases, operator } = this.cluster;
    const job = jobOf(task);
    if (nowMs >= task.agent.drainDeadlineMs || task.agent.partitionMs > task.launchedMs - lagMs)
      return this.excuse('killed on a lost or drained agent');
    if (job !== null) {
      const isStopped =
        job.untilMs < Infinity ||
        job.deleted === true ||
        isRank(task) ||
        releases.jobs().some(({ spec }) => spec.preempt && spec.priority > job.spec.priority) ||
        operator.stoppedRunsAt.some((atMs) => atMs > task.launchedMs - 5_000) ||
        task.agent.drainedMs > task.launchedMs;
      const limitMs = (job.spec.timeLimit ?? Infinity) * 1000;
      const ranMs = nowMs - task.launchedMs;
      if (!isStopped && this.isReliable(task.launchedMs))
        this.expect(
          ranMs >= limitMs - lagMs || this.cluster.masters.lostMs > task.launchedMs - 5_000,
          () => `${task.id} was killed after only ${seconds(ranMs)}`,
        );
      return;
    }
    const leftMs = balancer.leftMs.get(task);
    if (leftMs === undefined || !task.program.isGood || failuresOf(task).length > 0 || task.process === null)
      return;
    const delayMs = Math.min(
      ...releases.since(task.release!.spec.name, leftMs - lagMs).map(({ spec }) => spec.drainDelay * 1000),
    );
    this.expect(
      nowMs - leftMs >= delayMs - lagMs,
      () => `${task.id} was killed only ${seconds(nowMs - leftMs)} after it left traffic`,
    );
  }

  /** `timeLimit` and `drainDelay` end. */
  private checkLimit(task: Task): void {
    const { nowMs, balancer, releases } = this.cluster;
    const [job, service] = [jobOf(task), serviceOf(task)];
    const limit = job?.spec.timeLimit;
    if (limit !== undefined)
      this.expect(
        !this.isOverdue(Math.max(task.launchedMs, task.agent.silentMs), limit),
        () => `${task.id} has run for ${seconds(nowMs - task.launchedMs)}`,
      );
    const leftMs = balancer.leftMs.get(task);
    const isOut =
      leftMs !== undefined &&
      task.program.isGood &&
      failuresOf(task).length === 0 &&
      task.agent.partitionMs < task.launchedMs;
    if (service === null || !isOut || service.spec.update.strategy === 'blue-green') return;
    const delay = Math.max(...releases.of(service.spec.name).map(({ spec }) => spec.drainDelay));
    this.expect(
      !this.isOverdue(Math.max(leftMs, task.agent.silentMs), delay),
      () => `${task.id} left traffic at ${seconds(leftMs)}, and still runs`,
    );
  }

  private checkRetried(task: Task): void {
    const { spec } = task.release as NonNullable<ReturnType<typeof jobOf>>;
    const { capacity, operator, nowMs } = this.cluster;
    if (
      nowMs - task.endedMs > 60_000 ||
      Number(task.env['TEPUI_JOB_ATTEMPT']) > spec.retries ||
      spec.parallelism !== undefined
    )
      return;
    if (
      this.cluster.agents.some(({ partitionMs }) => partitionMs > task.launchedMs) ||
      operator.stoppedRunsAt.length > 0
    )
      return this.excuse('another fault or change');
    // A run that its deployment no longer waits for is not retried.
    const service = task.env['TEPUI_JOB_SERVICE'];
    if (
      service !== undefined &&
      String(this.cluster.releases.of(service).at(-1)!.version) !== task.env['TEPUI_JOB_SERVICE_VERSION']
    )
      return;
    const isRetried = this.cluster
      .tasksOf(spec.name)
      .some((one) => one.launchedMs > task.endedMs && earlierAttempts(this.cluster, one).includes(task));
    if (isRetried || !this.isOverdue(task.endedMs, spec.retryDelay)) return;
    this.expect(
      capacity.takers(spec, task.endedMs).length === 0,
      () => `${task.id} failed at ${seconds(task.endedMs)}, and has not been retried`,
    );
  }

  /** An instance on a lost agent is replaced after `unreachable.replaceAfter`. */
  private checkReplaced(task: Task, lostMs: number): void {
    const { capacity, agents, nowMs, operator } = this.cluster;
    const service = serviceOf(task);
    if (service === null || !isReplicated(service.spec) || Math.min(task.killedMs, task.endedMs) < lostMs)
      return;
    const release = this.cluster.releases.of(service.spec.name).at(-1)!;
    const { spec } = release;
    const { replaceAfter } = spec.unreachable;
    const others = this.cluster.tasksOf(spec.name).filter(({ agent }) => agent !== task.agent);
    const isDisturbed =
      agents.some((one) => one !== task.agent && Math.max(one.partitionMs, one.brokenMs) > lostMs - 60_000) ||
      task.agent.partitionBeforeMs > lostMs - 60_000 ||
      this.cluster
        .tasksOf(spec.name)
        .some(
          (one) =>
            operator.killed.has(one.id) ||
            failuresOf(one).some((atMs) => atMs !== lostMs || one.agent !== task.agent),
        );
    if (
      replaceAfter === 'never' ||
      isDisturbed ||
      !task.program.isGood ||
      !wasSteady(this.cluster, release, lostMs - 5_000)
    )
      return this.excuse('another fault or change');
    const successor = others.find(({ launchedMs }) => launchedMs > lostMs);
    const dueMs = AGENT_TIMEOUT_MS + replaceAfter * 1000;
    if (successor !== undefined) {
      if (spec.unreachable.replaceWhenGone && task.agent.isolatedMs !== null)
        return this.excuse('its host is gone');
      const wasWhole =
        this.cluster
          .tasksOf(spec.name)
          .filter((one) => one.launchedMs < lostMs && Math.min(one.killedMs, one.endedMs) >= lostMs).length >=
        Number(spec.instances);
      return this.expect(
        !wasWhole || successor.launchedMs >= lostMs + dueMs - EARLY_MS,
        () =>
          `${task.id} was replaced only ${seconds(successor.launchedMs - lostMs)} after its agent was lost`,
      );
    }
    if (
      !this.isOverdue(lostMs, dueMs / 1000) ||
      spec.constraints.some(({ operator: kind }) => kind === 'GROUP_BY')
    )
      return;
    const [opening] = capacity.openings(spec, liveTasks(others), lostMs);
    this.expect(
      opening === undefined,
      () =>
        `${task.id} has been lost for ${seconds(nowMs - lostMs)}, and is not replaced, although ${opening!.name} has room`,
    );
  }

  private isOverdue(sinceMs: number, durationSeconds: number): boolean {
    const { nowMs, lagMs, masters } = this.cluster;
    return (
      nowMs >
      Math.max(sinceMs, masters.electedMs) +
        durationSeconds * 1000 +
        LATE_MS +
        lagMs +
        this.cluster.neighbour.delayMs
    );
  }

  /** Whether a time that a leader noted then means the same to this one. */
  private isReliable(sinceMs: number): boolean {
    const { electedMs, steppedMs } = this.cluster.masters;
    return electedMs < sinceMs || steppedMs === -Infinity;
  }
}
