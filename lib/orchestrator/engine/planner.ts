import type { TimerHandle } from '../../base/index.js';
import { Holds } from './holds.js';
import { Placement, type Demand, type Match, type Unmet } from './placement.js';
import type { EnginePorts } from './ports.js';
import { makeRoom } from './preemption.js';
import type { Owner } from './records.js';
import { Rooms } from './rooms.js';
import type { Mirror } from './world.js';

const TIMING = {
  /** Most wants are met soon. Only those that last this long preempt, and have their reasons recorded. */
  patienceMs: 250,
  /** In a large cluster the time between two reviews grows, to keep their share of the thread small. */
  reviewedAgentsPerMs: 10,
  /** Renews holds, and notices failures that have faded. */
  reviewMs: 30_000,
} as const;

export interface Planned {
  readonly matches: readonly Match[];
  /** Null unless this is a review. */
  readonly unmet: readonly Unmet[] | null;
}

/** Knows what is wanted, and decides when that is worth a look at the cluster. */
export class Planner {
  readonly holds: Holds;
  private readonly ports: EnginePorts;
  private readonly world: Mirror;
  private readonly wake: () => void;
  private readonly rooms: Rooms = new Rooms();
  /** From the last step of each owner that has wants. */
  private readonly demands: Map<Owner, Demand> = new Map();
  /** Owners that were stepped since the last placement. */
  private readonly renewed: Set<Owner> = new Set();
  /** The allocator refused all that they asked for. To ask again before it stirs would only spin. */
  private readonly refused: Set<Owner> = new Set();
  private meetsQuota = false;
  private isStirred = false;
  private review: { readonly atMs: number; readonly timer: TimerHandle } | 'due' | null = null;

  constructor(ports: EnginePorts, world: Mirror, wake: () => void, restep: (owner: Owner) => void) {
    this.ports = ports;
    this.world = world;
    this.wake = wake;
    this.holds = new Holds(ports.timers, () => {
      for (const owner of this.demands.keys()) restep(owner);
    });
  }

  demandOf(owner: Owner): Demand | undefined {
    return this.demands.get(owner);
  }

  /** Those that want something. */
  roles(): string[] {
    const roles = new Set<string>();
    for (const { step } of this.demands.values())
      for (const { request } of step.wants!) roles.add(request.role);
    return [...roles];
  }

  /** Null: the owner wants nothing. */
  stepped(owner: Owner, demand: Demand | null): void {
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

  /** A record, task or agent of the owner has. */
  changed(owner: Owner): void {
    this.refused.delete(owner);
  }

  wasRefused(owner: Owner, wholly: boolean): void {
    if (wholly) this.refused.add(owner);
    this.reviewSoon();
  }

  /** In a way that the allocator does not report. */
  agentChanged(agentId: string): void {
    this.rooms.markChanged(agentId);
    this.stirred();
  }

  stirred(): void {
    this.isStirred = true;
    if (this.demands.size > 0) this.wake();
  }

  /** Whether `plan` may be called. */
  survey(roles: readonly string[]): Promise<boolean> {
    return this.rooms.refresh(this.ports, roles);
  }

  /** Null if there is nothing to tell the allocator. */
  plan(isSettled: (owner: Owner) => boolean, suspects: () => ReadonlyMap<string, number>): Planned | null {
    const { rooms, world } = this;
    const roles = this.roles();
    const isSurveyed = (role: string): boolean => rooms.standings.has(role);
    if (!roles.every(isSurveyed)) this.wake();
    const demands = [...this.demands.values()].filter(
      ({ owner, step }) => isSettled(owner) && step.wants!.every(({ request }) => isSurveyed(request.role)),
    );
    const isNews = this.isStirred || roles.length !== rooms.standings.size;
    const isReview = this.review === 'due';
    const isRenewed = demands.filter(({ owner }) => this.renewed.delete(owner)).length > 0;
    if (!isNews && !isReview && !isRenewed) return null;
    this.isStirred = false;
    const changed = rooms.takeChanged();
    if (isReview) this.reviewIn(TIMING.reviewMs);
    // Wants that fitted nowhere can fit only where something has changed, unless quota or the allocator held them up.
    const isStuck = !isRenewed && !isReview && !this.meetsQuota && this.refused.size === 0;
    this.refused.clear();
    if (demands.length === 0) return { matches: [], unmet: null };
    const seed = this.ports.random.uint32();
    const cluster = { world, rooms, floors: this.holds.floors(), suspects: suspects(), seed };
    if (isStuck && new Placement(cluster, demands, changed).matches.length === 0) {
      this.reviewSoon();
      return { matches: [], unmet: null };
    }
    const placement = new Placement(cluster, demands);
    this.meetsQuota = placement.meetsQuota;
    if (placement.isPartial) for (const { owner } of demands) this.renewed.add(owner);
    // The room of a match that is not launched after all may be enough for an unmet want.
    if (placement.unmet.length > 0 && (!isReview || placement.matches.length > 0)) this.reviewSoon();
    return { matches: placement.matches, unmet: isReview ? makeRoom(world, placement) : null };
  }

  private reviewSoon(): void {
    const { review, demands } = this;
    const delayMs = Math.max(TIMING.patienceMs, this.rooms.ids().length / TIMING.reviewedAgentsPerMs);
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
