import { writesSharedVolume, type ServiceSpec } from '../../../../lib/workloads/spec/index.js';
import type { Observer } from '../events.js';
import { AGENT_TIMEOUT_MS } from '../masters.js';
import type { Release } from '../release.js';
import type { Task } from '../task.js';
import { matches } from '../capacity.js';
import { Checker } from './checker.js';
import { CHECK_MS, answeredThroughout, isReplicated, mayBeStale, serviceOf, liveTasks } from './facts.js';
import { trialMs } from './success.js';

/** Tepui never causes an outage: it takes a healthy instance out of traffic only within the budget. */
export class NoOutage extends Checker implements Observer {
  protected readonly rule = 'no-outage';
  /** Instances that left traffic for a reason of their own. A decision that was under way may still have counted them. */
  private losses: { readonly name: string; readonly atMs: number }[] = [];

  rerouted(name: string, gone: readonly Task[]): void {
    const { nowMs, lagMs, balancer, releases, masters } = this.cluster;
    const sinceMs = Math.min(nowMs, masters.electedMs > nowMs - lagMs ? masters.lostMs : nowMs) - lagMs;
    const specs = releases.since(name, sinceMs);
    const victims = gone.filter((task) => this.isVictim(task, sinceMs));
    this.losses = this.losses.filter(({ atMs }) => atMs >= sinceMs);
    for (const task of gone)
      if (!victims.includes(task)) this.losses.push({ name: task.release!.spec.name, atMs: nowMs });
    if (gone.length > victims.length) this.excuse('unhealthy, unheard or killed by a person');
    if (victims.length === 0) return;
    const left = balancer.routed(name).length + this.losses.filter((one) => one.name === name).length;
    const least = Math.min(
      ...victims.flatMap((task) => specs.map((release) => this.leastFor(task, release))),
    );
    this.expect(
      left >= least,
      () =>
        `${victims.map(({ id }) => id).join(', ')} left traffic while healthy, which leaves ${left} of ${name}, not ${least}`,
    );
  }

  killed(task: Task): void {
    const { nowMs, lagMs, balancer } = this.cluster;
    const name = serviceOf(task)?.spec.name;
    if (name === undefined || !balancer.routed(name).includes(task) || !this.isVictim(task, nowMs - lagMs))
      return;
    const isDelayed = this.cluster.releases
      .since(name, nowMs - lagMs)
      .every(({ spec }) => spec.drainDelay > 0);
    this.expect(!isDelayed, () => `${task.id} was killed while it got traffic`);
  }

  /** It was healthy, its agent was heard, and no person asked for its end. */
  private isVictim(task: Task, sinceMs: number): boolean {
    const { nowMs, operator } = this.cluster;
    const { agent, killedMs, id } = task;
    const { spec } = serviceOf(task)!;
    // A switch to a copy stops the users of a volume without anybody's asking.
    if (this.cluster.product !== undefined && !isReplicated(spec)) return false;
    // No budget keeps a host from shutting down.
    if (agent.stoppingMs !== null) return false;
    // After a failure it is healthy only once it has passed another trial.
    const hasFailed = task.processes.length > 1 || task.program.flapMs < Infinity;
    const heardMs = Math.max(this.cluster.masters.electedMs, agent.silentMs);
    const seenMs = sinceMs - (hasFailed ? CHECK_MS + Math.max(1_000, trialMs(spec)) : 0);
    if (hasFailed && heardMs > seenMs) return false;
    const isHeard = agent.partitionMs < sinceMs - AGENT_TIMEOUT_MS;
    const isAsked = operator.killed.has(id) || nowMs >= agent.drainDeadlineMs;
    return isHeard && !isAsked && answeredThroughout(task, seenMs, Math.min(nowMs, killedMs) - 0.01);
  }

  /** How many instances must get traffic after this one has left. */
  private leastFor(task: Task, { spec, hash, deleted, fromMs, createdMs }: Release<ServiceSpec>): number {
    const { nowMs, lagMs, agents } = this.cluster;
    if (deleted === true || createdMs !== task.release!.createdMs) return 0;
    const isDrained = task.agent.drainedMs > nowMs - lagMs;
    const away = agents.filter(
      ({ partitionMs, drainedMs }) => Math.max(partitionMs, drainedMs) > fromMs - AGENT_TIMEOUT_MS,
    );
    if (spec.instances === 'per-agent') {
      const count = agents.filter(
        (one) => matches(one, spec) && !away.includes(one) && one.brokenMs < fromMs,
      ).length;
      return isDrained ? 0 : Math.min(Math.ceil(spec.update.minHealthy * count), count - 1);
    }
    if ((task.ordinal ?? -1) >= spec.instances) return 0;
    const count = spec.stateful ? this.placeableOrdinals(spec) : spec.instances;
    const limits = [count];
    const moves = this.cluster.operator.volumes.movesOf(spec, nowMs - lagMs);
    if (moves.some(({ name }) => name !== spec.name)) return 0;
    if (moves.some(({ ordinal }) => ordinal === task.ordinal)) limits.push(count - spec.maxUnavailable);
    const isOutdated = task.release!.hash !== hash || mayBeStale(this.cluster, task);
    if (isOutdated && writesSharedVolume(spec)) limits.push(count - 1);
    if (isDrained)
      limits.push(
        count === 1 && spec.maxUnavailable === 1 && spec.update.minHealthy > 0
          ? 1
          : count - spec.maxUnavailable,
      );
    if (isOutdated && spec.stateful)
      limits.push(
        count -
          (away.length > 0 || agents.some(({ brokenMs }) => brokenMs > fromMs) ? spec.maxUnavailable : 1),
      );
    else if (isOutdated) {
      // An update does without the instances whose agents are away, but only until those are back and have space.
      const usable = [
        ...this.cluster.capacity.takers(spec, nowMs - lagMs),
        ...liveTasks(this.cluster.tasksOf(spec.name)).map(({ agent }) => agent),
      ];
      const stillAway = away.filter((one) => one.troubledMs > nowMs - lagMs || !usable.includes(one));
      limits.push(
        Math.ceil(spec.update.minHealthy * count),
        Math.max(1, count - this.lostTo(stillAway, spec.name)),
      );
    }
    return Math.min(...limits);
  }

  /** No new ordinal starts unless all of them fit. */
  private placeableOrdinals(spec: ServiceSpec): number {
    const { capacity, agents, nowMs } = this.cluster;
    const started = new Set(this.cluster.tasksOf(spec.name).map(({ ordinal }) => ordinal)).size;
    const isAmple = spec.constraints.length === 0 && capacity.takers(spec, nowMs).length === agents.length;
    return Math.min(Number(spec.instances), isAmple ? Infinity : started);
  }

  /** Counts the service's instances on these agents: those that have run, and those whose launch never arrived. */
  private lostTo(agents: readonly Task['agent'][], name: string): number {
    const { releases, tasks } = this.cluster;
    const started = this.cluster
      .tasksOf(name)
      .filter(({ agent, processes }) => agents.includes(agent) && processes.length > 0);
    const undelivered = [...releases.claimedOn].filter(
      ([taskId, agentId]) =>
        !tasks.has(taskId) &&
        releases.launchedAs(taskId)!.spec.name === name &&
        agents.some(({ id }) => id === agentId),
    );
    return started.length + undelivered.length;
  }
}
