import type { TimerHandle } from '../../../base/primitives/index.js';
import type { ResourceRequest } from '../../../base/resources/index.js';
import type { GangWant, QueueEntry, EngineStep } from './core.js';
import type { Suspects } from './failures.js';
import { keptFromOffers } from './gangs/keeps.js';
import type { GangQueueRound } from './gangs/queue.js';
import { PreemptionHolds } from './holds.js';
import type { PlacementMatch } from './matches.js';
import { NetworkStart } from './network-start.js';
import { PlacementRound, type UnmetWant } from './placement.js';
import type { EnginePorts } from './ports.js';
import { findVictims } from './preemption.js';
import type { Owner } from './records.js';
import { AgentCapacities } from './capacities.js';
import type { OwnerDemand } from './round.js';
import type { Mirror } from './world.js';

const TIMING = {
  /** How long a request waits for a review: a round that also preempts, and records why tasks wait. Most are placed sooner. */
  waitLimitMs: 250,
  /** Reviews are at least 1 ms apart for each this many agents, so they take little of the thread's time in a large cluster. */
  reviewedAgentsPerMs: 10,
  /** The time between reviews while nothing changes. They renew holds, and notice failures that have expired. */
  reviewMs: 30_000,
} as const;

export interface PlannedRound {
  readonly matches: readonly PlacementMatch[];
  /** The requests that fit nowhere, or null unless this round is a review, which also preempts and explains waits. */
  readonly unmet: readonly UnmetWant[] | null;
  /** The gangs in the queue. Empty unless this round is a review. */
  readonly queued?: readonly QueuedGang[];
  /** The resources that are set aside for queued gangs, which the allocator must leave out of its offers. */
  readonly kept?: ResourceRequest['parts'];
}

export interface QueuedGang {
  readonly owner: Owner;
  readonly entry: QueueEntry;
  /** Whether the gang is among the matches, or will be in the next round. */
  readonly fits: boolean;
  readonly victims: readonly string[];
}

/** Collects the services' and jobs' requests for resources, and decides when to place them, and when to also preempt (a review). */
export class Planner {
  readonly holds: PreemptionHolds;
  readonly networkStart: NetworkStart;
  private readonly ports: EnginePorts;
  private readonly world: Mirror;
  private readonly wake: () => void;
  private readonly capacities: AgentCapacities = new AgentCapacities();
  /** The last step of each service or job that asks for resources. */
  private readonly demands: Map<Owner, OwnerDemand> = new Map();
  /** The services and jobs whose requests are new since the last round of placement, or were left untried by it. */
  private readonly renewed: Set<Owner> = new Set();
  /** The services and jobs for which the allocator refused every request. They are retried only after a change. */
  private readonly refused: Set<Owner> = new Set();
  private reservingGangs: ReadonlySet<string> = new Set();
  private meetsQuota = false;
  private isStirred = false;
  private review: { readonly atMs: number; readonly timer: TimerHandle } | 'due' | null = null;

  constructor(ports: EnginePorts, world: Mirror, wake: () => void, restep: (owner: Owner) => void) {
    this.ports = ports;
    this.world = world;
    this.wake = wake;
    world.capacities = this.capacities;
    const restepAll = (): void => {
      for (const owner of this.demands.keys()) restep(owner);
    };
    this.holds = new PreemptionHolds(ports.timers, restepAll);
    this.networkStart = new NetworkStart(ports.timers, world, restepAll);
  }

  demandOf(owner: Owner): OwnerDemand | undefined {
    return this.demands.get(owner);
  }

  /** Returns the roles of the services and jobs that ask for resources. */
  roles(): string[] {
    const roles = new Set<string>();
    for (const { step } of this.demands.values()) for (const role of rolesOf(step)) roles.add(role);
    return [...roles];
  }

  /** Records the resources that the latest step of a service or job asks for. `demand` is null if it asks for none. */
  stepped(owner: Owner, demand: OwnerDemand | null): void {
    // Place again, since resources that were set aside for this job's gangs may now be free for others.
    if (hasGangs(this.demands.get(owner)) && (demand === null || !this.refused.has(owner)))
      this.isStirred = true;
    if (demand !== null) {
      this.demands.set(owner, demand);
      if (!this.refused.has(owner)) this.renewed.add(owner);
      return;
    }
    this.demands.delete(owner);
    this.renewed.delete(owner);
    this.refused.delete(owner);
    this.holds.end(owner);
    if (this.demands.size === 0) this.cancelReview();
  }

  /** Drops the request of a gang that got its resources, so that nothing stays set aside for it if the job's next step is late. */
  gangGranted(owner: Owner, gang: GangWant): void {
    const demand = this.demands.get(owner);
    if (demand === undefined) return;
    const gangs = demand.step.gangs?.filter((one) => one !== gang) ?? [];
    this.demands.set(owner, { ...demand, step: { ...demand.step, gangs } });
    this.stirred();
  }

  /** Notes that a record, task or agent of a service or job has changed, so that a refused request may be made again. */
  changed(owner: Owner): void {
    this.refused.delete(owner);
  }

  wasRefused(owner: Owner, wholly: boolean): void {
    if (wholly) this.refused.add(owner);
    this.reviewSoon();
  }

  /** Notes that an agent has changed in a way that the allocator does not report. */
  agentChanged(agentId: string): void {
    this.capacities.markChanged(agentId);
    this.stirred();
  }

  stirred(): void {
    this.isStirred = true;
    if (this.demands.size > 0) this.wake();
  }

  /** Refreshes the capacities from the allocator. Returns whether that worked, and so whether `plan` may be called. */
  survey(roles: readonly string[]): Promise<boolean> {
    return this.capacities.refresh(this.ports, roles);
  }

  /** Places the requests of the services and jobs whose last step is current. Null if nothing changed and no review is due. */
  plan(isSettled: (owner: Owner) => boolean, suspects: () => Suspects): PlannedRound | null {
    const { capacities, world } = this;
    const roles = this.roles();
    const isSurveyed = (role: string): boolean => capacities.shares.has(role);
    if (!roles.every(isSurveyed)) this.wake();
    const surveyed = [...this.demands.values()].filter(({ step }) => rolesOf(step).every(isSurveyed));
    const demands = surveyed.filter(({ owner }) => isSettled(owner));
    const stale = surveyed.filter((one) => hasGangs(one) && !isSettled(one.owner));
    const isChange = this.isStirred || roles.length !== capacities.shares.size;
    const isReview = this.review === 'due';
    const isRenewed = demands.filter(({ owner }) => this.renewed.delete(owner)).length > 0;
    if (!isChange && !isReview && !isRenewed) return null;
    this.isStirred = false;
    const changed = capacities.takeChanged();
    if (isReview) this.reviewIn(TIMING.reviewMs);
    // If only requests that already fitted nowhere are waiting, try just the changed agents first. That is not enough if quota, the
    // allocator or a gang held them up.
    const isQueued = this.reservingGangs.size > 0 || surveyed.some(hasGangs);
    const isStuck = !isRenewed && !isReview && !isQueued && !this.meetsQuota && this.refused.size === 0;
    this.refused.clear();
    const { reservingGangs } = this;
    this.reservingGangs = new Set();
    if (demands.length + stale.length === 0) return { matches: [], unmet: null };
    const nowMs = world.stopwatch.read(this.ports.clock);
    const seed = this.ports.random.uint32();
    const cluster = {
      world,
      capacities,
      floors: this.holds.floors(),
      suspects: suspects(),
      seed,
      nowMs,
      reservingGangs,
      findStranded: () => this.ports.findStranded(world),
      isNetworkStarting: this.networkStart.isUnderWay,
    };
    if (isStuck && new PlacementRound(cluster, demands, changed).matches.length === 0) {
      this.reviewSoon();
      return { matches: [], unmet: null };
    }
    const placement = new PlacementRound(cluster, [
      ...demands,
      ...stale.map((one) => ({ ...one, isStale: true })),
    ]);
    const { matches, queue } = placement;
    if (queue !== null) this.reservingGangs = queue.reservingGangs;
    this.meetsQuota = placement.meetsQuota;
    if (placement.isPartial) for (const { owner } of demands) this.renewed.add(owner);
    // Schedule a review soon, since a placed task may not launch after all, which frees resources for one that waits.
    const isWaiting = placement.unmet.length > 0 || queue?.decisions.some(({ places }) => places === null);
    if (isWaiting && (!isReview || matches.length > 0)) this.reviewSoon();
    return {
      matches,
      unmet: isReview ? findVictims(world, placement) : null,
      queued: isReview && queue !== null ? queuedGangs(queue) : [],
      kept: keptFromOffers(queue?.keeps ?? []),
    };
  }

  private reviewSoon(): void {
    const { review, demands } = this;
    const delayMs = Math.max(TIMING.waitLimitMs, this.capacities.ids().length / TIMING.reviewedAgentsPerMs);
    if (review === 'due' || demands.size === 0) return;
    if (review === null || this.ports.clock.monotonicMs() + delayMs < review.atMs) this.reviewIn(delayMs);
  }

  private reviewIn(delayMs: number): void {
    this.cancelReview();
    const timer = this.ports.timers.after(delayMs, () => {
      this.review = 'due';
      this.wake();
    });
    this.review = { atMs: this.ports.clock.monotonicMs() + delayMs, timer };
  }

  private cancelReview(): void {
    if (this.review !== 'due') this.review?.timer.cancel();
    this.review = null;
  }
}

function rolesOf({ wants = [], gangs = [] }: EngineStep): string[] {
  return [...wants, ...gangs].map(({ request }) => request.role);
}

function hasGangs(demand: OwnerDemand | undefined): boolean {
  return (demand?.step.gangs?.length ?? 0) > 0;
}

function queuedGangs({ decisions }: GangQueueRound): QueuedGang[] {
  return decisions.flatMap(({ owner, demand, places, victims, entry }, i) =>
    demand.isStale ? [] : { owner, entry: entry(i + 1), fits: places !== null, victims },
  );
}
