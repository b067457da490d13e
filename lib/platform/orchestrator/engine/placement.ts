// Chooses agents for wants (the requests of services and jobs for resources), with the SDK's placer and a view of all agents.
import { ORCHESTRATOR_PRINCIPAL } from '../../../base/primitives/index.js';
import {
  Placer,
  describeWait,
  placementKey,
  hostsFromCapacity,
  type ExtendedPlacementRequest,
  type PlacedTask,
  type PlacementRule,
} from '../../../client/placement/index.js';
import {
  add,
  contains,
  quantityOf,
  quotaShortage,
  subtract,
  type Resources,
} from '../../../base/resources/index.js';
import { portResources, scalarsOf, resourceTaker } from './amounts.js';
import type { AgentRefusal, Want } from './core.js';
import { DirectPortUse } from './direct-ports.js';
import { KeepBarrier, KEPT, QUOTA_KEPT, isOwed, outranks, type KeepClaimant } from './gangs/keeps.js';
import { matchGang } from './gangs/members.js';
import { GangQueueRound } from './gangs/queue.js';
import { usableAmount, needOf } from './gangs/sites.js';
import { longestRunMs } from './gangs/tenants.js';
import type { PreemptionHold } from './holds.js';
import type { PlacementMatch } from './matches.js';
import { AWAITS_NETWORK } from './network-start.js';
import { splitOwner, type Owner } from './records.js';
import { agentRefusals } from './refusals.js';
import { KEPT_FOR_PRIORITY, Pool, whyUnsuitable } from './capacities.js';
import type { RoundCluster, OwnerDemand } from './round.js';
import { scopeOf, type ReservationScope } from './scope.js';
import { RoleTurns } from './turns.js';
import type { RecordClaim, TaskFacts, World } from './world.js';

const NO_FAILURES: ReadonlyMap<string, number> = new Map();

export { RESERVATION_LABEL, placerFacts } from './capacities.js';

/** The principal of the framework and of its reservations. Only a caller that may impersonate can act as it. */
export const PRINCIPAL: string = ORCHESTRATOR_PRINCIPAL;

/** The most roles that a framework may have, and so the most that one round serves. */
export const ROLES_AT_ONCE = 64;

const PER_ROUND = {
  /** The most placements for one service or job. It keeps their writes well within one command of the record store. */
  grantsOfOwner: 250,
  /** The most placements in all, since the allocator grants them in one turn of the master's event loop. */
  grants: 1_000,
} as const;

/** While resources are plentiful, a service or job gets this many tasks before the next one's turn. That saves steps and commits. */
const TASKS_PER_TURN = 16;

export interface UnmetWant {
  readonly request: WantRequest;
  readonly reason: string;
  /** The ids of the tasks to preempt so that the request fits. */
  readonly victims: readonly string[];
  /** The agent to close to lower priorities until the victims have ended. Null unless the request may preempt and will fit. */
  readonly hold: PreemptionHold | null;
  /** Set if the request fits once the victims, and the tasks that are stopping, have ended. */
  readonly willFit?: true;
  /** Returns why the agents cannot take the request. It examines some agents again, so call it only to write a record. */
  readonly explain?: (() => AgentRefusal[]) | undefined;
  /** The jobs whose queued gangs have resources set aside that the request could otherwise use. */
  readonly keptFor?: readonly Owner[] | undefined;
}

export interface WantRequest extends ExtendedPlacementRequest {
  readonly owner: Owner;
  readonly want: Want;
  readonly role: string;
  readonly scope: ReservationScope;
  /** How many waiting tasks to report: 1, except that a service's or job's last tried request also counts the untried ones. */
  readonly count: number;
}

/** One round of placement. It has no side effects, and the same cluster and demands give the same result. */
export class PlacementRound {
  readonly matches: PlacementMatch[] = [];
  readonly unmet: UnmetWant[] = [];
  /** Whether the round has left some requests or gangs for later, so that another round must follow. */
  isPartial = false;
  /** Whether a request exceeds its role's quota. The next round must then try all agents, and not only the changed ones. */
  meetsQuota = false;
  /** The tasks that constraints, spreads and affinities count, including this round's matches. Their resources are given as 0. */
  readonly counted: PlacedTask[] = [];
  readonly turns: RoleTurns<WantRequest>;
  /** This round of the queue of gangs, or null if no gang waits. */
  readonly queue: GangQueueRound | null;
  readonly rule: PlacementRule = (request, { agent }) => this.ruledOut(request as WantRequest, agent.id);
  private readonly cluster: RoundCluster;
  private readonly directPorts: DirectPortUse;
  /** The roles for which this round has placed something, to stay within `ROLES_AT_ONCE`. */
  private readonly roles: Set<string> = new Set();
  private readonly pools: Map<string, Pool | null> = new Map();

  /** Places the demands. If `only` is given, all other agents are known to have no capacity and are skipped. */
  constructor(
    cluster: RoundCluster,
    demands: readonly OwnerDemand[],
    only: ReadonlySet<string> | null = null,
  ) {
    this.cluster = cluster;
    this.directPorts = new DirectPortUse(cluster.world);
    const hasGangs = demands.some(({ step }) => (step.gangs?.length ?? 0) > 0);
    this.queue = hasGangs
      ? new GangQueueRound(cluster, demands, this.poolsOf(cluster.capacities.ids()))
      : null;
    const requests = this.requestsOf(demands.filter(({ step, isStale }) => !isStale && step.wants?.length));
    this.turns = new RoleTurns(cluster, requests);
    const named = requests.flatMap(({ agentId }) => agentId ?? []);
    const ids = only ?? (named.length === requests.length ? named : null);
    this.run(ids === null ? cluster.capacities.ids() : [...ids]);
    this.matchGangs();
  }

  /**
   * Returns a check that keeps the request off resources that are set aside for gangs, or null if no gang is in its way. With
   * `all`, it also respects the gangs that the request outranks.
   */
  barrierFor(request: WantRequest, all = false): KeepBarrier | null {
    if (this.queue === null) return null;
    const { world, nowMs } = this.cluster;
    const { owner, role, priority = 0, want } = request;
    const need = needOf(request);
    const claimant: KeepClaimant = {
      role,
      priority,
      preempt: request.preempt === true,
      isService: splitOwner(owner).kind === 'service',
      endsMs: nowMs + longestRunMs(world, owner),
      queuedMs: want.queuedMs,
      isOwed: isOwed(need, this.turns.allowances(role)),
      isBehind: (other) => this.turns.wasBehind(role, other),
    };
    const keeps = this.queue.keeps.filter((keep) => all || !outranks(claimant, keep));
    return keeps.length === 0 ? null : new KeepBarrier(claimant, need, keeps);
  }

  /** Returns the remaining resources of these agents, and of the agents that have a task in `counted`. */
  poolsOf(agentIds: readonly string[]): Pool[] {
    const ids = new Set(agentIds);
    for (const { agent } of this.counted) ids.add(agent.id);
    const sorted =
      ids.size === agentIds.length && agentIds === this.cluster.capacities.ids() ? agentIds : [...ids].sort();
    return sorted.map((id) => this.pool(id)).filter((pool) => pool !== null);
  }

  private run(agentIds: readonly string[]): void {
    const { turns, matches, counted: running } = this;
    const hosts = hostsFromCapacity(this.poolsOf(agentIds), running);
    let beyondQuota: ((pool: Pool) => string | null) | null = null;
    const quota: PlacementRule = (_, { agent }) => beyondQuota?.(this.pool(agent.id)!) ?? null;
    let barrier: KeepBarrier | null = null;
    const kept: PlacementRule = (request, { agent }) =>
      barrier?.bars(agent.id, (name) => usableAmount(this.pool(agent.id)!.left, request.role!, name))
        ? KEPT
        : null;
    const placer = new Placer(hosts, { running, rules: [this.rule, quota, kept] });
    const granted = new Map<Owner, number>();
    const { roles } = this;
    /** Why requests found no agent, by `failureKey`. Capacity only shrinks in a round, so an equal request would fail too. */
    const failed = new Map<string, Pick<UnmetWant, 'reason' | 'keptFor'>>();
    for (let request = turns.next(); request; request = turns.next()) {
      const { owner, role } = request;
      if (granted.get(owner) === PER_ROUND.grantsOfOwner) continue;
      if (matches.length === PER_ROUND.grants || (roles.size === ROLES_AT_ONCE && !roles.has(role))) {
        this.isPartial = true;
        continue;
      }
      let failure = failed.size === 0 ? undefined : failed.get(failureKey(request));
      let explain: UnmetWant['explain'];
      if (failure === undefined) {
        const [binding, wide] = [this.barrierFor(request), this.barrierFor(request, true)];
        const isQuotaKept = binding?.barsQuota(role, turns.allowances(role)) === true;
        beyondQuota = this.quotaTest(request) ?? (isQuotaKept ? () => QUOTA_KEPT : null);
        barrier = wide;
        let choice = placer.place({ ...request, role: sourceScope(request) });
        barrier = binding;
        if (choice.bin === undefined && wide !== null && wide.met.size > 0)
          choice = placer.place({ ...request, role: sourceScope(request) });
        if (choice.bin !== undefined) {
          const { id } = choice.bin.agent;
          this.assign(request, this.pool(id)!, choice.ports);
          hosts.get(id)!.refill();
          granted.set(owner, (granted.get(owner) ?? 0) + 1);
          roles.add(role);
          continue;
        }
        const reason = choice.reasons.length === 0 ? 'no agent is registered' : describeWait(choice);
        failure = { reason, keptFor: [...(binding?.met ?? [])] };
        failed.set(failureKey(request), failure);
        const test = beyondQuota;
        explain = () => {
          [beyondQuota, barrier] = [test, binding];
          return agentRefusals(
            placer,
            { ...request, role: sourceScope(request) },
            hosts.keys(),
            choice.reasons,
            (agentId) => this.kindOfRule(request, agentId, test),
          );
        };
      }
      if (request.want.optionalOn === undefined)
        this.unmet.push({ request, ...failure, victims: [], hold: null, explain });
    }
  }

  /** Adds the gangs that fit to `matches`. It runs after the single tasks are placed, since some of those outrank a gang. */
  private matchGangs(): void {
    const { roles, cluster } = this;
    const owners = new Set<Owner>();
    let members = 0;
    for (const decision of this.queue?.decisions ?? []) {
      const { owner, role, want, places, demand } = decision;
      if (places === null || demand.isStale) continue;
      const hasTurn =
        !owners.has(owner) && members < PER_ROUND.grants && (roles.size < ROLES_AT_ONCE || roles.has(role));
      const match = hasTurn ? matchGang(decision, (id) => this.pool(id)!, cluster.seed) : null;
      if (match === null) {
        this.isPartial = true;
        continue;
      }
      this.matches.push(match);
      owners.add(owner);
      roles.add(role);
      members += want.count;
    }
  }

  private assign(request: WantRequest, pool: Pool, ports: readonly number[]): void {
    const { owner, want, role } = request;
    const drawn = resourceTaker(pool.free(sourceScope(request)))(
      add(scalarsOf(request), portResources(ports)),
    );
    const resources = add(drawn, want.reserved ?? []);
    pool.left = subtract(pool.left, resources);
    this.turns.count(role, resources);
    this.directPorts.take(pool.agent.id, want.request.directPorts);
    this.count(owner, pool.agent.id);
    const seat = { agent: pool.facts, role, ports, take: resourceTaker(drawn) };
    this.matches.push({
      owner,
      role,
      parts: [{ agentId: pool.facts.id, resources }],
      make(complete) {
        const { writes, operations } = want.grant(complete(seat));
        return { writes, operations: [operations] };
      },
    });
  }

  private ruledOut({ want }: WantRequest, agentId: string): string | null {
    const { priority = 0, clusterNetwork, agentId: named } = want.request;
    const { closed, left, facts } = this.pool(agentId)!;
    const reason =
      closed ??
      whyUnsuitable(want.request, facts) ??
      this.directPorts.conflict(agentId, want.request.directPorts);
    if (reason !== null) return reason;
    if (want.optionalOn?.has(agentId) === false) return 'it has its share of the instances';
    if (clusterNetwork && named === undefined && this.cluster.isNetworkStarting) return AWAITS_NETWORK;
    if (priority < (this.cluster.floors.get(agentId) ?? priority)) return KEPT_FOR_PRIORITY;
    return want.reserved === undefined || contains(left, want.reserved) ? null : 'its reservation is in use';
  }

  /** Returns the kind of the first rule that keeps the request off the agent. */
  private kindOfRule(
    request: WantRequest,
    agentId: string,
    beyondQuota: ((pool: Pool) => string | null) | null,
  ): AgentRefusal['kind'] {
    const pool = this.pool(agentId)!;
    if (pool.closed !== null) return 'closed';
    if (this.ruledOut(request, agentId) === null)
      return (beyondQuota?.(pool) ?? null) === null ? 'other' : 'quota';
    const { reserved } = request.want;
    return reserved === undefined || contains(pool.left, reserved) ? 'other' : 'reservation';
  }

  /**
   * Returns null if the role's quota allows the request. Otherwise returns a function that gives the quota's objection on one
   * agent, or null if the role's reservations there cover the request.
   */
  private quotaTest(request: WantRequest): ((pool: Pool) => string | null) | null {
    const allowances = this.turns.allowances(request.role);
    const wanted = scalarsOf(request);
    const shortage = (resources: Resources): string | null =>
      quotaShortage(request.role, resources, (name) => allowances.get(name));
    const anywhere = shortage(wanted);
    if (anywhere === null) return null;
    this.meetsQuota = true;
    return (pool) => {
      const free = pool.free(sourceScope(request));
      // The agent lacks resources anyway, so let the placer report those instead of quota.
      if (wanted.some(({ name }) => quantityOf(free, name) < quantityOf(wanted, name))) return null;
      return pool.isUniform ? anywhere : shortage(resourceTaker(free)(wanted));
    };
  }

  /**
   * Returns the requests in the order in which a role serves them: higher priorities, then services before jobs, then requests that
   * name an agent, and then the services or jobs with fewer tasks.
   */
  private requestsOf(demands: readonly OwnerDemand[]): WantRequest[] {
    const { world, suspects, seed } = this.cluster;
    const ranked: { readonly request: WantRequest; readonly ranks: readonly number[] }[] = [];
    const neighbours = new Set<string>();
    const isAmple = this.isAmple(demands);
    for (const { owner, step, failures } of demands.toSorted((a, b) => (a.owner < b.owner ? -1 : 1))) {
      const tasks = this.countTasks(owner, step.uncounted);
      const avoid = new Map(suspects(owner));
      for (const [id, count] of failures) avoid.set(id, count + (avoid.get(id) ?? 0));
      const shun = new Map([...avoid].map(([id, count]) => [id, count + 1]));
      const isJob = splitOwner(owner).kind === 'job';
      const { wants = [] } = step;
      // Try all requests that name an agent, beyond the limit too. Otherwise those that cannot be met would block the rest.
      const tried = wants.filter(
        ({ request }, i) => i < PER_ROUND.grantsOfOwner || request.agentId !== undefined,
      );
      let first: Want | undefined;
      const scopes = new Map<string, ReservationScope>();
      for (const [i, want] of tried.entries()) {
        if (first === undefined || !areAlike(first, want)) first = want;
        const { role, priority = 0, agentId, affinities = [], strategy } = want.request;
        if (!scopes.has(role)) scopes.set(role, scopeOf(world, owner, role));
        for (const one of affinities) if ('group' in one) neighbours.add(one.group);
        const spreadGroup = want.hash === undefined ? owner : `${owner} ${want.hash}`;
        // Keep `...want.request` last. With it first, V8 in Node 20 would give each request its own hidden class, which is slow.
        const request: WantRequest = {
          id: `${owner} ${i} ${seed}`,
          group: want.amongEquals === true ? spreadGroup : owner,
          spreadGroup,
          apart: !isJob && strategy !== 'binpack',
          avoid: want.ignoresFailures === true ? NO_FAILURES : want.isRetry === true ? shun : avoid,
          count: i === tried.length - 1 ? wants.length - i : 1,
          alike: tried.length > 1 && agentId === undefined ? first : undefined,
          owner,
          want,
          scope: scopes.get(role)!,
          ...want.request,
        };
        const turn = isAmple ? Math.floor((tasks + i) / TASKS_PER_TURN) : tasks + i;
        ranked.push({ request, ranks: [-priority, Number(isJob), Number(agentId === undefined), turn] });
      }
    }
    for (const { owner } of demands) neighbours.delete(owner);
    for (const owner of neighbours) this.countTasks(owner as Owner);
    const compare = (a: readonly number[], b: readonly number[]): number =>
      a.reduce((order, rank, i) => order || rank - b[i]!, 0);
    return ranked.sort((a, b) => compare(a.ranks, b.ranks)).map(({ request }) => request);
  }

  /** Whether there are more requests than one round places, and the free CPUs and memory are at least twice what they need. */
  private isAmple(demands: readonly OwnerDemand[]): boolean {
    const { capacities } = this.cluster;
    const wanted = demands.flatMap(({ step }) => step.wants ?? []).map(({ request }) => request);
    const isFree = (name: string, amounts: readonly number[]): boolean =>
      capacities.ids().reduce((sum, id) => sum + quantityOf(capacities.of(id)!.unused, name) / 1000, 0) >=
      2 * amounts.reduce((sum, amount) => sum + amount, 0);
    return (
      wanted.length > PER_ROUND.grants &&
      isFree(
        'cpus',
        wanted.map(({ cpus }) => cpus),
      ) &&
      isFree(
        'mem',
        wanted.map(({ memMb }) => memMb),
      )
    );
  }

  /** Adds the tasks of a service or job to `counted`, and returns their number. */
  private countTasks(owner: Owner, uncounted?: ReadonlySet<string>): number {
    const { world } = this.cluster;
    let tasks = 0;
    for (const { key, value } of world.parts<RecordClaim>(owner, '')) {
      const live = liveTasks(world, value);
      const agentId = value.taskIds === undefined ? value.agentId : live[0]?.agentId;
      if (agentId === undefined || uncounted?.has(key) === true) continue;
      tasks++;
      this.count(owner, agentId);
      if (value.hash !== undefined && !live.some(({ killRequested }) => killRequested))
        this.count(`${owner} ${value.hash}`, agentId);
    }
    return tasks;
  }

  private count(group: string, agentId: string): void {
    const agent = this.pool(agentId)?.agent;
    if (agent !== undefined)
      this.counted.push({ id: '', group, agent, cpus: 0, memMb: 0, preemptible: false });
  }

  private pool(agentId: string): Pool | null {
    let pool = this.pools.get(agentId);
    if (pool === undefined) {
      const facts = this.cluster.world.agent(agentId);
      pool = facts && new Pool(facts, this.cluster.capacities.of(agentId));
      this.pools.set(agentId, pool);
    }
    return pool;
  }
}

/** Whether two requests of one service or job are so alike that the placer can reuse the agents' scores. */
function areAlike(a: Want, b: Want): boolean {
  return a.request === b.request && a.hash === b.hash && a.isRetry === b.isRetry && a.reserved === b.reserved;
}

/** Returns a key that is equal for requests that would fail for the same reason. */
function failureKey(request: WantRequest): string {
  const { reserved, queuedMs } = request.want;
  const { clusterNetwork, hostAccess, directPorts, holdsCopies } = request.want.request;
  if (reserved?.length || request.want.optionalOn !== undefined) return request.id;
  const ofHost = JSON.stringify([hostAccess, directPorts, holdsCopies]);
  return `${reserved === undefined}${ofHost}${clusterNetwork}${queuedMs}${placementKey(request)}`;
}

/** Returns the scope whose reservations the request may use, or `*` (none) if it uses or makes a reservation of its own. */
export function sourceScope({ want, scope }: WantRequest): ReservationScope {
  return want.reserved === undefined ? scope : '*';
}

export function liveTasks(world: World, { taskIds = [] }: RecordClaim): TaskFacts[] {
  return taskIds.flatMap((id) => world.task(id) ?? []).filter(({ terminal }) => !terminal);
}
