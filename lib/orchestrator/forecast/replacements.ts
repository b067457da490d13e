// Places the instances of lost agents on the others, with the engine's placer and its rules. It preempts nothing.
import { Placer, describeWait, stockedHosts, type PlacedTask } from '../../client/placement/index.js';
import {
  add,
  isUnreservedScalar,
  quantityOf,
  roleAndAncestors,
  subtract,
  type AgentRoom,
  type Resources,
} from '../../resources/index.js';
import { portResources, scalarsOf, taker } from '../engine/amounts.js';
import { ownerOf } from '../engine/records.js';
import { Pool, unsuitable } from '../engine/rooms.js';
import type { AgentFacts } from '../engine/world.js';
import type { Workload } from './workloads.js';

export interface AgentSpace extends AgentRoom {
  readonly facts: AgentFacts;
}

/** How many thousandths of a resource are left below a role's limit. */
export interface QuotaSpace {
  readonly role: string;
  readonly name: string;
  readonly milli: number;
}

export interface Loss {
  readonly agents: readonly AgentSpace[];
  readonly quotas: readonly QuotaSpace[];
  readonly workloads: readonly Workload[];
  readonly lostAgentIds: ReadonlySet<string>;
  /** Those whose registry is lost too. */
  readonly withoutRegistry: ReadonlySet<Workload>;
}

export interface Outcome {
  readonly workload: Workload;
  readonly lost: number;
  readonly replaced: number;
  /** The replacements that no agent would take. */
  readonly unplaced: {
    readonly count: number;
    readonly cause: 'image' | 'quota' | 'agents';
    readonly reason: string;
  } | null;
}

const LOST = 'the host is lost';
const NO_IMAGE = 'the agent does not have the image';
const OVER_QUOTA = "the role's quota is used up";

/** One outcome for each workload that has an instance on a lost agent. As in the engine, priorities and then services go first. */
export function forecastReplacements(loss: Loss): Outcome[] {
  const forecast = new Forecast(loss);
  return loss.workloads
    .filter(({ instances }) => instances.some(({ agentId }) => loss.lostAgentIds.has(agentId)))
    .sort(
      (a, b) =>
        (b.request.priority ?? 0) - (a.request.priority ?? 0) ||
        Number(a.kind === 'job') - Number(b.kind === 'job') ||
        (a.name < b.name ? -1 : 1),
    )
    .map((workload) => forecast.replace(workload));
}

function groupOf({ kind, name }: Workload): string {
  return ownerOf(kind, name);
}

class Forecast {
  private readonly loss: Loss;
  private readonly pools: ReadonlyMap<string, Pool>;
  private readonly hosts: ReturnType<typeof stockedHosts>;
  private readonly placer: Placer;
  /** What the replacements so far have taken, less what the lost instances give back, in thousandths. */
  private readonly quotaUsed: Map<QuotaSpace, number> = new Map();

  constructor(loss: Loss) {
    const { agents, workloads, lostAgentIds } = loss;
    this.loss = loss;
    // The lost agents stay, as they do in the engine: GROUP_BY counts their attributes.
    this.pools = new Map(
      agents.map(({ facts, unused, withheld }) => [
        facts.id,
        new Pool(facts, { unused, withheld: lostAgentIds.has(facts.id) ? LOST : withheld }),
      ]),
    );
    for (const workload of workloads) this.releaseQuota(workload);
    const running = workloads.flatMap((workload) => this.survivors(workload));
    const byGroup = new Map(workloads.map((workload) => [groupOf(workload), workload]));
    this.hosts = stockedHosts([...this.pools.values()], running);
    this.placer = new Placer(this.hosts, {
      running,
      rules: [({ group }, { agent }) => this.ruledOut(byGroup.get(group!)!, this.pools.get(agent.id)!)],
    });
  }

  replace(workload: Workload): Outcome {
    const { instances, desired, tie, request, kind } = workload;
    const lost = instances.filter(({ agentId }) => this.loss.lostAgentIds.has(agentId)).length;
    const vacant = Math.max(0, desired - (instances.length - lost));
    const wanted = tie === null ? Math.min(lost, vacant) : 0;
    const group = groupOf(workload);
    const apart = kind === 'service' && request.strategy !== 'binpack';
    for (let replaced = 0; replaced < wanted; replaced++) {
      const choice = this.placer.place({ id: `${group} ${replaced}`, group, apart, ...request });
      if (choice.bin !== undefined) {
        this.assign(workload, this.pools.get(choice.bin.agent.id)!, choice.ports);
        continue;
      }
      const reasons = choice.reasons.filter(({ reason }) => reason !== LOST);
      const has = (text: string): boolean => reasons.some(({ reason }) => reason === text);
      const cause = has(OVER_QUOTA) ? 'quota' : has(NO_IMAGE) ? 'image' : 'agents';
      const reason = reasons.length === 0 ? 'there is no other agent' : describeWait({ reasons });
      return { workload, lost, replaced, unplaced: { count: wanted - replaced, cause, reason } };
    }
    return { workload, lost, replaced: wanted, unplaced: null };
  }

  /** A stateful instance runs in its reservation, which goes on counting. */
  private releaseQuota({ instances, request, tie }: Workload): void {
    if (tie === 'volumes') return;
    const lost = instances.filter(({ agentId }) => this.loss.lostAgentIds.has(agentId)).length;
    for (const quota of this.quotasOf(request.role))
      this.quotaUsed.set(
        quota,
        (this.quotaUsed.get(quota) ?? 0) - lost * quantityOf(scalarsOf(request), quota.name),
      );
  }

  /** For constraints and spreads. They have no size, since the pools have only what is unused. */
  private survivors(workload: Workload): PlacedTask[] {
    const group = groupOf(workload);
    return workload.instances.flatMap(({ agentId }) => {
      const agent = this.pools.get(agentId)?.agent;
      if (agent === undefined || this.loss.lostAgentIds.has(agentId)) return [];
      return { id: '', group, agent, cpus: 0, memMb: 0, preemptible: false };
    });
  }

  private ruledOut(workload: Workload, pool: Pool): string | null {
    const { request, imageHolders } = workload;
    const reason = pool.closed ?? unsuitable(request, pool.facts);
    if (reason !== null) return reason;
    const quotas = this.quotasOf(request.role);
    const lacksImage = this.loss.withoutRegistry.has(workload) && !imageHolders.includes(pool.facts.id);
    if (quotas.length === 0 && !lacksImage) return null;
    const [free, wanted] = [pool.free(request.role), scalarsOf(request)];
    // The placer then says what the agent lacks.
    if (wanted.some(({ name }) => quantityOf(free, name) < quantityOf(wanted, name))) return null;
    const drawn = taker(free)(wanted);
    const counted = quotas.filter(({ name }) => quantityOf(drawn.filter(isUnreservedScalar), name) > 0);
    if (counted.some((quota) => this.usedWith(quota, drawn) > quota.milli)) return OVER_QUOTA;
    return lacksImage ? NO_IMAGE : null;
  }

  private assign({ request }: Workload, pool: Pool, ports: readonly number[]): void {
    const drawn = taker(pool.free(request.role))(add(scalarsOf(request), portResources(ports)));
    pool.left = subtract(pool.left, drawn);
    this.hosts.get(pool.facts.id)!.refill();
    for (const quota of this.quotasOf(request.role)) this.quotaUsed.set(quota, this.usedWith(quota, drawn));
  }

  private quotasOf(role: string): QuotaSpace[] {
    const roles = roleAndAncestors(role);
    return this.loss.quotas.filter((quota) => roles.includes(quota.role));
  }

  /** Reservations count against quota whether they are used or not. */
  private usedWith(quota: QuotaSpace, drawn: Resources): number {
    return (this.quotaUsed.get(quota) ?? 0) + quantityOf(drawn.filter(isUnreservedScalar), quota.name);
  }
}
