// Simulates placement with the engine's placer, and tracks the agents' free resources and the roles' quotas meanwhile.
import { Placer, describeWait, hostsFromCapacity, type PlacedTask } from '../../../client/placement/index.js';
import {
  add,
  equal,
  isUnreservedScalar,
  quantityOf,
  roleAndAncestors,
  subtract,
  take,
  type Resources,
} from '../../../base/resources/index.js';
import { portResources, resourcesOf, scalarsOf, resourceTaker } from '../engine/amounts.js';
import { ownerOf } from '../engine/records.js';
import { Pool, whyUnsuitable, usableBy } from '../engine/capacities.js';
import type {
  LossScenario,
  ForecastOutcome,
  QuotaSpace,
  Resident,
  ForecastPlacement,
  CapacityDemand,
} from './types.js';
import type { ForecastWorkload } from './workloads.js';

const LOST = 'the host is lost';
const NO_IMAGE = 'the agent does not have the image';
const OVER_QUOTA = "the role's quota is used up";
/** Moving other tasks away is tried only on this many of the preferred agents, since each attempt looks at every agent. */
const MOST_FULL_SITES = 16;

export function fitsIn(unused: Resources, { sourceRole }: CapacityDemand, lacking: Resources): boolean {
  return take(usableBy(sourceRole, unused), lacking).missing.length === 0;
}

export function groupOf({ kind, name }: ForecastWorkload): string {
  return ownerOf(kind, name);
}

export class Forecast {
  private readonly loss: LossScenario;
  private readonly pools: ReadonlyMap<string, Pool>;
  private readonly hosts: ReturnType<typeof hostsFromCapacity>;
  private readonly placer: Placer;
  /** For each limit, the thousandths that the replacements so far have taken, less what the lost instances give back. */
  private readonly quotaUsed: Map<QuotaSpace, number>;
  private readonly residents: Set<Resident>;
  /** By service or job, the id of the agent with its newest instance, whose network a task with `networkOf` would join. */
  private readonly newest: Map<string, string>;

  /** Starts a forecast, or with `before` continues from a copy of that forecast. */
  constructor(loss: LossScenario, before?: Forecast) {
    const { agents, workloads, lostAgentIds } = loss;
    this.loss = loss;
    // Keep the lost agents, as the engine does, since GROUP_BY counts their attributes.
    this.pools = new Map(
      agents.map(({ facts, unused, withheld }) => [
        facts.id,
        new Pool(facts, {
          unused: before?.pools.get(facts.id)!.left ?? unused,
          withheld: lostAgentIds.has(facts.id) ? LOST : withheld,
        }),
      ]),
    );
    this.quotaUsed = new Map(before?.quotaUsed);
    if (before === undefined) for (const workload of workloads) this.releaseQuota(workload);
    this.residents = new Set(before?.residents ?? workloads.flatMap((workload) => this.survivors(workload)));
    this.newest = new Map(
      before?.newest ?? [...this.residents].map(({ workload, agentId }) => [groupOf(workload), agentId]),
    );
    // Give the placer the running tasks for its constraints and spreads, without sizes, since the pools exclude their use.
    const running = [...this.residents].map(({ workload, agentId }): PlacedTask => {
      const { agent } = this.pools.get(agentId)!;
      return { id: '', group: groupOf(workload), agent, cpus: 0, memMb: 0, preemptible: false };
    });
    const byGroup = new Map(workloads.map((workload) => [groupOf(workload), workload]));
    this.hosts = hostsFromCapacity([...this.pools.values()], running);
    this.placer = new Placer(this.hosts, {
      running,
      rules: [({ group }, { agent }) => this.ruledOut(byGroup.get(group!)!, this.pools.get(agent.id)!)],
    });
  }

  replace(workload: ForecastWorkload): ForecastOutcome {
    const { instances, desired, tie, networkOf } = workload;
    const lost = instances.filter(({ agentId }) => this.loss.lostAgentIds.has(agentId)).length;
    const vacant = Math.max(0, desired - (instances.length - lost));
    const wanted = tie === null ? Math.min(lost, vacant) : 0;
    for (let replaced = 0; replaced < wanted; replaced++) {
      const choice = this.place(workload);
      if (choice.bin !== undefined) continue;
      const reasons = choice.reasons.filter(({ reason }) => reason !== LOST);
      const has = (text: string): boolean => reasons.some(({ reason }) => reason === text);
      const lacksNetwork = networkOf !== undefined && !this.newest.has(ownerOf('service', networkOf));
      const cause = lacksNetwork ? 'network' : has(OVER_QUOTA) ? 'quota' : has(NO_IMAGE) ? 'image' : 'agents';
      const reason = reasons.length === 0 ? 'there is no other agent' : describeWait({ reasons });
      return { workload, lost, replaced, unplaced: { count: wanted - replaced, cause, reason } };
    }
    return { workload, lost, replaced: wanted, unplaced: null };
  }

  findCapacity(demand: CapacityDemand): (ForecastPlacement & { readonly after: Forecast }) | null {
    for (const [i, { agentId, lacking }] of demand.sites.entries()) {
      const pool = this.pools.get(agentId);
      if (pool?.closed !== null || (i >= MOST_FULL_SITES && !fitsIn(pool.left, demand, lacking))) continue;
      const after = new Forecast(this.loss, this);
      const leaving = after.makeSpace(demand, after.pools.get(agentId)!, lacking);
      if (leaving !== null) return { agentId, leaving, after };
    }
    return null;
  }

  /**
   * Takes the resources for a failed-over volume's services on an agent, preempting or moving other instances if needed. Returns
   * the instances that must move, or null if the services do not fit even so. The lowest priority goes first, and then the largest
   * instance.
   */
  private makeSpace(demand: CapacityDemand, pool: Pool, lacking: Resources): Resident[] | null {
    const draw = (): ReturnType<typeof take> => take(pool.free(demand.sourceRole), lacking);
    const rank = ({ workload }: Resident): number => (workload.request.priority ?? 0) - demand.priority;
    const tenants = [...this.residents]
      .filter((one) => one.agentId === pool.facts.id && rank(one) <= 0 && !one.workload.volumeHolders)
      .sort((a, b) => rank(a) - rank(b) || b.workload.request.memMb - a.workload.request.memMb);
    const leaving: Resident[] = [];
    for (const tenant of tenants) {
      const { workload, agentId } = tenant;
      const [{ missing }, held] = [draw(), resourcesOf(workload.request)];
      if (equal(subtract(missing, held), missing)) continue;
      if (!demand.preempt || rank(tenant) === 0) {
        if (workload.yields !== true || this.place(workload, agentId).bin === undefined) continue;
        leaving.push(tenant);
      }
      this.residents.delete(tenant);
      this.giveBack(workload, 1);
      pool.left = add(pool.left, held);
    }
    const { taken, missing } = draw();
    if (missing.length > 0 || this.exceedsQuota(demand.role, taken)) return null;
    this.assign(demand.role, pool, taken);
    for (const name of demand.users) this.newest.set(ownerOf('service', name), pool.facts.id);
    return leaving;
  }

  private place(workload: ForecastWorkload, exceptAgentId?: string): ReturnType<Placer['place']> {
    const { request, kind, scope = request.role } = workload;
    const [group, apart] = [groupOf(workload), kind === 'service' && request.strategy !== 'binpack'];
    const id = `${group} ${this.residents.size}`;
    const choice = this.placer.place({ id, group, apart, exceptAgentId, ...request, role: scope });
    if (choice.bin === undefined) return choice;
    const pool = this.pools.get(choice.bin.agent.id)!;
    const drawn = resourceTaker(pool.free(scope))(add(scalarsOf(request), portResources(choice.ports)));
    this.assign(request.role, pool, drawn);
    this.residents.add({ workload, agentId: pool.facts.id });
    this.newest.set(group, pool.facts.id);
    return choice;
  }

  /** Gives back the quota of a workload's lost instances. A stateful instance's reservation goes on counting, unless it fails over. */
  private releaseQuota(workload: ForecastWorkload): void {
    const lost = workload.instances.filter(({ agentId }) => this.loss.lostAgentIds.has(agentId));
    const failsOver = this.loss.failovers?.some(({ users }) => users.includes(workload.name)) === true;
    if (workload.tie !== 'volumes' || failsOver) this.giveBack(workload, lost.length);
  }

  private giveBack({ request }: ForecastWorkload, count: number): void {
    for (const quota of this.quotasOf(request.role))
      this.quotaUsed.set(
        quota,
        (this.quotaUsed.get(quota) ?? 0) - count * quantityOf(scalarsOf(request), quota.name),
      );
  }

  private survivors(workload: ForecastWorkload): Resident[] {
    return workload.instances
      .filter(({ agentId }) => this.pools.has(agentId) && !this.loss.lostAgentIds.has(agentId))
      .map((instance) => ({ workload, ...instance }));
  }

  private ruledOut(workload: ForecastWorkload, pool: Pool): string | null {
    const { request, imageHolders, networkOf, scope = request.role } = workload;
    const reason = pool.closed ?? whyUnsuitable(request, pool.facts);
    if (reason !== null) return reason;
    if (networkOf !== undefined && this.newest.get(ownerOf('service', networkOf)) !== pool.facts.id)
      return `it must run beside ${networkOf}, whose network it uses`;
    const quotas = this.quotasOf(request.role);
    const lacksImage = this.loss.withoutRegistry.has(workload) && !imageHolders.includes(pool.facts.id);
    if (quotas.length === 0 && !lacksImage) return null;
    const [free, wanted] = [pool.free(scope), scalarsOf(request)];
    // The agent lacks resources anyway, so let the placer report those.
    if (wanted.some(({ name }) => quantityOf(free, name) < quantityOf(wanted, name))) return null;
    if (this.exceedsQuota(request.role, resourceTaker(free)(wanted))) return OVER_QUOTA;
    return lacksImage ? NO_IMAGE : null;
  }

  private exceedsQuota(role: string, drawn: Resources): boolean {
    return this.quotasOf(role)
      .filter(({ name }) => quantityOf(drawn.filter(isUnreservedScalar), name) > 0)
      .some((quota) => this.usedWith(quota, drawn) > quota.milli);
  }

  private assign(role: string, pool: Pool, drawn: Resources): void {
    pool.left = subtract(pool.left, drawn);
    this.hosts.get(pool.facts.id)!.refill();
    for (const quota of this.quotasOf(role)) this.quotaUsed.set(quota, this.usedWith(quota, drawn));
  }

  private quotasOf(role: string): QuotaSpace[] {
    const roles = roleAndAncestors(role);
    return this.loss.quotas.filter((quota) => roles.includes(quota.role));
  }

  /**
   * Returns the quota used once `drawn` is taken. Only unreserved resources add to it, since
   * reservations count whether they are used or not.
   */
  private usedWith(quota: QuotaSpace, drawn: Resources): number {
    return (this.quotaUsed.get(quota) ?? 0) + quantityOf(drawn.filter(isUnreservedScalar), quota.name);
  }
}
