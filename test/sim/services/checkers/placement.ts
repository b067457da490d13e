import type { ServiceSpec } from '../../../../lib/workloads/spec/index.js';
import type { HostState } from '../host-state.js';
import { admits, matches } from '../capacity.js';
import type { Observer } from '../events.js';
import { AGENT_TIMEOUT_MS } from '../masters.js';
import type { Release } from '../release.js';
import type { Task } from '../task.js';
import { Checker } from './checker.js';
import { failuresOf, isReplicated, mayBeStale, serviceOf, liveTasks } from './facts.js';

/** Placement depends on the cluster, not on timing: constraints hold, and instances are as even as capacity allows. */
export class Placement extends Checker implements Observer {
  protected readonly rule = 'placement';

  launched(task: Task): void {
    const { release, agent, id } = task;
    if (release === null) return;
    const { time, nowMs, lagMs } = this.cluster;
    this.expect(
      matches(agent, release.spec),
      () => `${id} is on ${agent.name}, which its constraints rule out`,
    );
    const service = serviceOf(task);
    // By then the others of the same decision have arrived.
    if (service !== null && service.spec.instances !== 'per-agent' && service.spec.sharedVolumes.length === 0)
      time.after(lagMs + this.cluster.neighbour.delayMs, () => this.checkLaunch(task, service, nowMs));
  }

  released(release: Release, before: Release | undefined): void {
    if (release.spec.kind !== 'service' || before?.version !== release.version || !isReplicated(release.spec))
      return;
    const { time, nowMs, lagMs, balancer } = this.cluster;
    const { spec } = release;
    const had = balancer.routed(spec.name);
    if (
      spec.instances === 0 ||
      had.length <= Number(spec.instances) ||
      spec.instances === (before.spec as ServiceSpec).instances
    )
      return;
    if (had.some((one) => one.release!.hash !== release.hash || mayBeStale(this.cluster, one)))
      return this.excuse('an update is under way', 'placement/scale-down');
    time.after(lagMs, () => {
      const kept = balancer.routed(spec.name);
      const isCalm = had.every(
        (one) =>
          one.program.isGood &&
          answersSince(one, nowMs - 10_000, nowMs) &&
          this.cluster.wasHeard(one.agent, nowMs - 10_000) &&
          one.agent.drainedMs < nowMs - 10_000 &&
          !this.cluster.operator.killed.has(one.id),
      );
      if (
        !isCalm ||
        release.untilMs < Infinity ||
        kept.length !== spec.instances ||
        had.some((one) => one.endedMs < Infinity && one.failed)
      )
        return this.excuse('another fault or change', 'placement/scale-down');
      const count = counter(spec, kept);
      const most = Math.max(...kept.map(({ agent }) => count(agent)));
      const victim = had.find((one) => !kept.includes(one) && count(one.agent) < most - 1);
      this.expect(
        victim === undefined,
        () =>
          `scaling ${spec.name} down left ${count(victim!.agent)} at ${victim!.agent.field(fieldOf(spec))}, and ${most} elsewhere`,
        'placement/scale-down',
      );
    });
  }

  private checkLaunch(task: Task, release: Release<ServiceSpec>, launchedMs: number): void {
    const { capacity, lagMs, balancer, releases, operator } = this.cluster;
    const { spec } = release;
    const all = spec.stateful ? this.cluster.tasksOf(spec.name) : this.cluster.tasksRunning(release);
    // A stateful instance is placed when its volumes are made, and returns to them.
    const earlier = all.filter(
      (one) => spec.stateful && one.launchedMs < launchedMs && one.ordinal === task.ordinal,
    );
    if (earlier.at(-1)?.agent === task.agent) return;
    const asked = releases.of(spec.name).find((one) => Number(one.spec.instances) > task.ordinal!);
    const sinceMs = (spec.stateful ? asked!.fromMs : launchedMs) - lagMs;
    const peers = liveTasks(all);
    // The idle side of a blue/green deployment has no traffic to leave when its service is stopped.
    const isStopping = (one: Task): boolean =>
      balancer.leftMs.has(one) ||
      operator.killed.has(one.id) ||
      (!balancer.routed(spec.name).includes(one) &&
        releases.since(spec.name, one.launchedMs).some((later) => later.spec.instances === 0));
    const isUnsettled = (one: Task): boolean =>
      Math.max(one.agent.partitionMs + AGENT_TIMEOUT_MS, one.agent.drainedMs) > sinceMs ||
      isStopping(one) ||
      mayBeStale(this.cluster, one) ||
      failuresOf(one).some((atMs) => atMs > sinceMs);
    const isChanged = releases
      .since(spec.name, sinceMs)
      .filter(({ fromMs }) => fromMs >= (spec.stateful ? asked! : release).fromMs)
      .some(
        (one, i, since) =>
          one.deleted === true ||
          (!spec.stateful && one.hash !== release.hash) ||
          Number(one.spec.instances) < Number(since[i - 1]?.spec.instances),
      );
    if (isChanged) return this.excuse('replaced or scaled down meanwhile', 'placement/share');
    if (!peers.includes(task) || isUnsettled(task))
      return this.excuse('it is leaving already', 'placement/share');
    const others = peers.filter((one) => one !== task && !isUnsettled(one));
    const counted = {
      ...spec,
      constraints: spec.constraints.filter(({ operator: kind }) => kind !== 'GROUP_BY'),
    };
    this.expect(
      admits(task.agent, counted, others),
      () => `${task.id} is on ${task.agent.name}, which had its share of ${spec.name}`,
      'placement/share',
    );
    // The rest of a decision is lost with its leader, and is placed by the next one.
    if (this.cluster.masters.electedMs > Math.max(0, sinceMs))
      return this.excuse('a new leader', 'placement/spread');
    if (
      spec.stateful &&
      (earlier.length > 0 ||
        peers.length < Number(spec.instances) ||
        operator.volumes.movesOf(spec, 0).length > 0)
    )
      return this.excuse('ordinals are missing or moved', 'placement/spread');
    // An instance that is leaving may still have counted against the other place.
    const present = all.filter((one) => one !== task && one.endedMs > sinceMs);
    // When replicas are rebalanced within a rack, the new instance takes the place of one that shares an agent there.
    const beside = others.filter(({ agent }) => agent !== task.agent && counter(spec, [task])(agent) > 0);
    const relieves =
      others.length === spec.instances && new Set(beside.map(({ agent }) => agent)).size < beside.length;
    const [here, count] = [
      counter(spec, relieves ? others : [task, ...others])(task.agent),
      counter(spec, present),
    ];

    const emptier = capacity
      .openings(counted, present, sinceMs)
      .filter((one) => !this.mayBeAvoided(one, spec) && count(one) < here - 1);
    const countPresumed = counter(spec, this.presumedRunning(release, present, sinceMs));
    const missing = Math.max(0, Number(spec.instances) - others.length - 1);
    const better = emptier.find((one) => count(one) + Math.min(countPresumed(one), missing) < here - 1);
    if (emptier.length > 0 && better === undefined)
      return this.excuse('an instance on a silent agent may still run', 'placement/spread');
    this.expect(
      better === undefined,
      () =>
        `${task.id} made ${here} at ${task.agent.field(fieldOf(spec))}, although ${better!.name} had room, and ${count(better!)}`,
      'placement/spread',
    );
  }

  /** The tasks that never reached their silent agent, or that ended there. The masters cannot tell that these do not run. */
  private presumedRunning(
    { spec, hash }: Release,
    present: readonly Task[],
    sinceMs: number,
  ): { agent: HostState }[] {
    const { agents, releases, tasks } = this.cluster;
    return [...releases.claimedOn].flatMap(([taskId, agentId]) => {
      const [release, task] = [releases.launchedAs(taskId)!, tasks.get(taskId)];
      const agent = agents.find(({ id }) => id === agentId);
      if (release.spec.name !== spec.name || release.hash !== hash || agent === undefined) return [];
      const isUnreported =
        task === undefined || (!present.includes(task) && task.committed < task.updates.length);
      return agent.silentMs > sinceMs && isUnreported ? { agent } : [];
    });
  }

  /** Whether the service has failed there, or two others have. */
  private mayBeAvoided(agent: HostState, { name }: ServiceSpec): boolean {
    const failed = [...this.cluster.tasks.values()].filter(
      (one) => one.agent === agent && failuresOf(one).length > 0,
    );
    const owners = new Set(failed.map(({ release }) => release?.spec.name));
    return owners.has(name) || owners.size > 1;
  }
}

function answersSince({ processes }: Task, fromMs: number, toMs: number): boolean {
  return processes.some((one) => one.answers(fromMs) && one.answers(toMs));
}

/** The field over which the instances are to be even. */
function fieldOf({ constraints, spread }: ServiceSpec): string {
  return constraints.find(({ operator }) => operator === 'GROUP_BY')?.field ?? spread[0] ?? 'hostname';
}

function counter(spec: ServiceSpec, tasks: readonly { agent: HostState }[]): (agent: HostState) => number {
  const field = fieldOf(spec);
  return (agent) => tasks.filter((one) => one.agent.field(field) === agent.field(field)).length;
}
