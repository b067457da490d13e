// One round of the queue of gangs: which gangs fit now, what is kept for the others, and which tasks they preempt.
import { quantityOf, quotaShortage, scalars, type Resources } from '../../../../base/resources/index.js';
import type { GangWant, QueueEntry } from '../core.js';
import type { Owner } from '../records.js';
import { KEPT_FOR_PRIORITY, type Pool } from '../capacities.js';
import type { RoundCluster, OwnerDemand } from '../round.js';
import { scopeOf, type ReservationScope } from '../scope.js';
import { RoleTurns } from '../turns.js';
import { describeLimit, queueEntry, type QueueState } from './entries.js';
import { fitNow, type GangFit } from './fit.js';
import { isOwed, placesAgainst, priorityAmongRoles, type GangKeep, type Places } from './keeps.js';
import { GangOutlook, type GangProspect } from './outlook.js';
import type { Seats } from './packing.js';
import { Sites, usableAmount, needOf, scalarsFor, type Supply } from './sites.js';
import { countLastAttempts, longestRunMs, groupTasksBySite, type TasksBySite } from './tenants.js';
import { evictionFor } from './victims.js';

const RULES = {
  /**
   * How many waiting gangs may keep resources at once: `timesAgents` divided by the number of agents, but from `fewest` to `most`.
   * Each such gang costs a pass over the jobs' tasks.
   */
  reservingGangs: { most: 8, fewest: 2, timesAgents: 16_000 },
  /** The most gangs for which one round looks for victims. */
  preemptors: 8,
  /** While a gang waits for a task without a time limit, jobs with a limit up to this may run on its resources (backfill). */
  backfillMs: 600_000,
  /** A task counts as long-running ("old") after this long, or after half of the gang's wait if that is more. */
  oldMs: 300_000,
} as const;

export interface GangCandidate {
  readonly owner: Owner;
  readonly role: string;
  readonly scope: ReservationScope;
  readonly want: GangWant;
  readonly demand: OwnerDemand;
}

/** What a round has decided for one gang. */
export interface GangDecision extends GangCandidate {
  /** The number of members on each agent, or null unless all members fit now and quota allows them. */
  readonly places: Places | null;
  /** The ids of the tasks to preempt for the gang. */
  readonly victims: readonly string[];
  /** Builds the gang's entry for `#waiting`. It scans the agents again, so call it only to write that record. */
  readonly entry: (position: number) => QueueEntry;
}

export function gangKey({ owner, want }: GangCandidate): string {
  return `${owner} ${want.run}`;
}

/** Decides for each queued gang whether it starts, preempts or waits. It has no side effects, and is deterministic. */
export class GangQueueRound {
  /** One decision for each gang, in the order of the queue. */
  readonly decisions: GangDecision[] = [];
  /** The resources set aside for each gang, including a gang that fits now but has not obtained them yet. */
  readonly keeps: GangKeep[] = [];
  /** The `gangKey` of each gang with resources set aside. The next round uses it to set `GangKeep.isNew`. */
  readonly reservingGangs: Set<string> = new Set();
  private readonly cluster: RoundCluster;
  private readonly sites: Sites;
  private readonly free: Supply;
  private readonly turns: RoleTurns<GangCandidate>;
  private readonly fitted: Set<GangKeep> = new Set();
  private readonly evicted: Set<string> = new Set();
  /** By kind of member, the size of the smallest gang that will not fit even once tasks end. Larger ones skip the search. */
  private readonly hopeless: Map<string, number> = new Map();
  private readonly foundNoVictims: Set<GangCandidate> = new Set();
  private preemptors = 0;
  private everyone: TasksBySite | null = null;
  /** A cache of the tasks that are expected to end, and of the outlook that follows from them. */
  private known: { readonly tenancy: TasksBySite; readonly outlook: GangOutlook } | null = null;

  constructor(cluster: RoundCluster, demands: readonly OwnerDemand[], pools: readonly Pool[]) {
    this.cluster = cluster;
    const closed = (at: number, priority: number): string | null =>
      pools[at]!.closed ??
      (priority < (cluster.floors.get(pools[at]!.facts.id) ?? priority) ? KEPT_FOR_PRIORITY : null);
    this.sites = new Sites(
      pools.map(({ facts }) => facts),
      closed,
    );
    const unused = pools.map(({ left }) => left);
    this.free = this.sites.supply((at, scope, name) => usableAmount(unused[at]!, scope, name));
    const waiting = demands
      .flatMap((demand) =>
        (demand.step.gangs ?? []).map((want) => ({
          owner: demand.owner,
          role: want.request.role,
          scope: scopeOf(cluster.world, demand.owner, want.request.role),
          want,
          demand,
        })),
      )
      .sort(byPriorityAndAge);
    this.turns = new RoleTurns(cluster, waiting);
    while (waiting.length > 0) this.decide(this.takeNext(waiting));
  }

  /** Removes and returns the next gang. Each role's first gang competes by priority among roles, then fair order, then age. */
  private takeNext(waiting: GangCandidate[]): GangCandidate {
    const firsts = new Map<string, GangCandidate>();
    for (const gang of waiting) if (!firsts.has(gang.role)) firsts.set(gang.role, gang);
    const order = (a: GangCandidate, b: GangCandidate): number =>
      priorityAmongRoles(b.want.request) - priorityAmongRoles(a.want.request) ||
      this.turns.order(a.role, b.role) ||
      a.want.queuedMs - b.want.queuedMs;
    const next = [...firsts.values()].reduce((a, b) => (order(a, b) <= 0 ? a : b));
    waiting.splice(waiting.indexOf(next), 1);
    return next;
  }

  private decide(gang: GangCandidate): void {
    const { owner, role, want } = gang;
    const { world, nowMs } = this.cluster;
    const prospect = this.prospectOf(gang, nowMs + longestRunMs(world, owner));
    const fit = fitNow(world, owner, prospect, this.avoided(gang));
    const allowances = this.turns.allowances(role);
    const governed = this.unreserved(prospect, fit.seats);
    const shortage = quotaShortage(role, governed, (name) => allowances.get(name));
    const beyondQuota = shortage && (this.beyondWholeLimit(role, governed) ?? shortage);
    const allowed = Math.min(
      ...[...prospect.need].map(([name, each]) => {
        const excess = Math.max(0, quantityOf(governed, name) - (allowances.get(name)?.most ?? Infinity));
        return Math.max(0, want.count - Math.ceil(excess / each));
      }),
    );
    const places = fit.seats !== null && beyondQuota === null ? this.placesOf(fit.seats) : null;
    const ahead = this.keeps.length;
    const { queueState, victims = [] } =
      places === null ? this.wait(gang, fit, beyondQuota) : { queueState: this.start(gang, places) };
    const keep = this.keeps[ahead] ?? null;
    if (keep !== null) this.turns.count(role, governed);
    const { excluded } = this.sites.suitedTo(want.request, want.within);
    const facts = { want, prospect, fit, excluded, free: this.free, keep, queueState, allowed };
    const entry = (position: number): QueueEntry => {
      const lastAttempts = this.foundNoVictims.has(gang)
        ? countLastAttempts(world, this.allTenants(), prospect.suited, priorityOf(gang))
        : 0;
      return queueEntry({ ...facts, lastAttempts }, position);
    };
    this.decisions.push({ ...gang, places, victims, entry });
  }

  /** Returns a reason if the gang alone exceeds a quota limit, as it may after the limit was lowered. Otherwise null. */
  private beyondWholeLimit(role: string, governed: Resources): string | null {
    for (const { role: bound, name, milli } of this.cluster.capacities.shares.get(role)!.limits ?? []) {
      const wanted = quantityOf(governed, name);
      if (wanted > milli)
        return `${describeLimit(name, wanted / 1000, bound, milli / 1000)}; it cannot start until the limit is raised`;
    }
    return null;
  }

  private start(gang: GangCandidate, places: Places): QueueState {
    this.fitted.add(this.keep(gang, { places, shared: places }));
    return { kind: 'fits' };
  }

  private wait(
    gang: GangCandidate,
    fit: GangFit,
    beyondQuota: string | null,
  ): { queueState: QueueState; victims?: string[] } {
    const { want, role } = gang;
    const { nowMs } = this.cluster;
    const { most, fewest, timesAgents } = RULES.reservingGangs;
    const reservingGangs = Math.max(
      fewest,
      Math.min(most, Math.floor(timesAgents / this.sites.facts.length)),
    );
    if (this.keeps.length - this.fitted.size >= reservingGangs)
      return {
        queueState: beyondQuota === null ? { kind: 'behind' } : { kind: 'quota', reason: beyondQuota },
      };
    // Treat this gang as never ending here, since even a short gang must not keep resources that are kept for others.
    const prospect = this.prospectOf(gang, Infinity);
    const victims = want.request.preempt === true ? this.preempt(gang, prospect) : null;
    if (victims !== null) return { queueState: { kind: 'preempts' }, victims };
    const oldMs = nowMs - Math.max(RULES.oldMs, (nowMs - want.queuedMs) / 2);
    const allowances = this.turns.allowances(role);
    const beyondLimit = [...prospect.need].filter(
      ([name, each]) => each * want.count > (allowances.get(name)?.byLimits ?? Infinity),
    );
    if (beyondQuota !== null && (beyondLimit.length > 0 || fit.seats !== null)) {
      const returns = beyondLimit.every(
        ([name, each]) =>
          each * want.count <= allowances.get(name)!.byLimits + this.returning(role, name, oldMs),
      );
      const isFirst = !this.keeps.some(({ request }) => request.role === role);
      if (beyondLimit.length > 0 && returns && isFirst) this.keep(gang, {});
      return { queueState: { kind: 'quota', reason: beyondQuota } };
    }
    const shape = JSON.stringify([want.request, want.within, gang.scope]);
    const isHopeless = want.count >= (this.hopeless.get(shape) ?? Infinity);
    const target = isHopeless ? null : this.look().outlook.target(prospect, oldMs);
    if (target === null && !isHopeless) this.hopeless.set(shape, want.count);
    if (target === null && this.keeps.length > 0) return { queueState: { kind: 'behind' } };
    if (target === null) {
      const { world } = this.cluster;
      const hasServices = prospect.suited.some((at) =>
        world
          .tasksOn(this.sites.facts[at]!.id)
          .some(({ id }) => world.claimOf(id)!.key.startsWith('service/')),
      );
      return { queueState: { kind: 'no-prospect', hasServices } };
    }
    const { knownMs, isOpenEnded, isStalled } = target;
    const places = this.placesOf(target.seats);
    this.keep(gang, {
      places,
      shared: firstOf(places, this.membersWithinShare(prospect, isStalled)),
      backfillUntilMs: isOpenEnded ? Math.max(knownMs, nowMs + RULES.backfillMs) : knownMs,
      isStalled,
    });
    return { queueState: { kind: 'keeps', expectedMs: isOpenEnded ? undefined : knownMs } };
  }

  /** Keeps places for the gang and returns the tasks to kill for them, or null if preemption does not help. */
  private preempt(gang: GangCandidate, prospect: GangProspect): string[] | null {
    if (this.preemptors++ >= RULES.preemptors) return null;
    const eviction = evictionFor(gang.owner, prospect, this.allTenants(), this.turns.allowances(gang.role));
    if (eviction === null) {
      this.foundNoVictims.add(gang);
      return null;
    }
    const places = this.placesOf(eviction.seats);
    this.keep(gang, { places, shared: places, preempts: true });
    const victims = eviction.victims.filter(({ key }) => !this.evicted.has(key));
    for (const { key } of victims) this.evicted.add(key);
    return victims.flatMap(({ tasks }) => tasks.map(({ id }) => id));
  }

  private keep(gang: GangCandidate, given: Partial<GangKeep>): GangKeep {
    const { request, queuedMs, count } = gang.want;
    const keep: GangKeep = {
      owner: gang.owner,
      request,
      queuedMs,
      count,
      need: needOf(request),
      places: new Map(),
      shared: new Map(),
      backfillUntilMs: -Infinity,
      isStalled: false,
      preempts: false,
      isNew: !this.cluster.reservingGangs.has(gangKey(gang)),
      ...given,
    };
    this.keeps.push(keep);
    this.reservingGangs.add(gangKey(gang));
    return keep;
  }

  /** Works out what the gangs ahead leave for this gang. `endsMs` is when the gang would end if it started now. */
  private prospectOf({ want, role, scope }: GangCandidate, endsMs: number): GangProspect {
    const { sites } = this;
    const need = needOf(want.request);
    const claimant = { role, endsMs, isOwed: isOwed(need, this.turns.allowances(role)) };
    // Subtract what the gangs ahead keep or start on, so that two gangs never get the same resources.
    const ahead = this.keeps.map((keep) => ({
      need: keep.need,
      places: this.fitted.has(keep) ? keep.places : placesAgainst(claimant, keep),
    }));
    const columns = new Map<string, Float64Array>();
    const left = (name: string): Float64Array => {
      let column = columns.get(name);
      if (column !== undefined) return column;
      columns.set(name, (column = this.free(scope, name).slice()));
      for (const { need: theirs, places } of ahead) {
        const each = theirs.get(name) ?? 0;
        if (each > 0) for (const [id, members] of places) column[sites.indexOf(id)!]! -= members * each;
      }
      return column;
    };
    return { sites, shape: want, scope, need, suited: sites.suitedTo(want.request, want.within).sites, left };
  }

  /** Returns the number of members whose resources may be withheld from other roles, given the fair share of the gang's role. */
  private membersWithinShare({ shape, need }: GangProspect, isStalled: boolean): number {
    const { total, shares } = this.cluster.capacities;
    const { path, fairShare = 1 } = shares.get(shape.request.role)!;
    const own = path.at(-1);
    const unused = fairShare - (own === undefined ? 0 : own.rank * own.weight);
    if (fairShare < 1 && unused <= 0) return 0;
    if (!isStalled || fairShare === 1) return shape.count;
    const each = Math.max(...[...need].map(([name, milli]) => milli / (total.get(name) ?? Infinity)));
    return Math.floor(unused / each + 1e-9);
  }

  /** Returns how much of the resource the role's jobs hold and will soon free, which leaves out long-running tasks. */
  private returning(role: string, name: string, oldMs: number): number {
    let sum = 0;
    for (const tenants of this.look().tenancy.bySite)
      for (const { task, isService } of tenants)
        if (!isService && task.role === role && task.launchedMs >= oldMs)
          sum += usableAmount(task.resources, '*', name);
    return sum;
  }

  /** Returns the gang's resources that count against quota: all but those that it would draw from its role's reservations. */
  private unreserved({ shape, scope, need }: GangProspect, seats: Seats | null): Resources {
    const amounts = scalarsFor(need, shape.count);
    for (const name of seats === null ? [] : Object.keys(amounts)) {
      const [usable, open] = [this.free(scope, name), this.free('*', name)];
      let milli = 0;
      for (const [at, members] of seats!)
        milli += Math.max(0, members * need.get(name)! - usable[at]! + open[at]!);
      amounts[name] = milli / 1000;
    }
    return scalars(amounts);
  }

  private avoided({ owner, demand: { failures }, want }: GangCandidate): ReadonlyMap<string, number> {
    const avoid = new Map(this.cluster.suspects(owner));
    for (const [id, count] of failures) avoid.set(id, count + (avoid.get(id) ?? 0));
    return want.isRetry === true ? new Map([...avoid].map(([id, count]) => [id, count + 1])) : avoid;
  }

  private placesOf(seats: Seats): Places {
    return new Map([...seats].map(([at, members]) => [this.sites.facts[at]!.id, members]));
  }

  private look(): NonNullable<GangQueueRound['known']> {
    if (this.known !== null) return this.known;
    const { world, nowMs } = this.cluster;
    const tenancy = groupTasksBySite(world, world.leavingTasks(), this.sites, nowMs);
    return (this.known = { tenancy, outlook: new GangOutlook(this.sites, tenancy, this.cluster) });
  }

  /** Returns all tasks, grouped by agent. It reads every task, so it is called only for gangs that preempt. */
  private allTenants(): TasksBySite {
    const { world, nowMs } = this.cluster;
    return (this.everyone ??= groupTasksBySite(world, world.tasks(), this.sites, nowMs));
  }
}

function priorityOf({ want }: GangCandidate): number {
  return want.request.priority ?? 0;
}

function byPriorityAndAge(a: GangCandidate, b: GangCandidate): number {
  const byName = a.owner < b.owner ? -1 : Number(a.owner > b.owner);
  return (
    priorityOf(b) - priorityOf(a) || a.want.queuedMs - b.want.queuedMs || byName || a.want.run - b.want.run
  );
}

function firstOf(places: Places, members: number): Places {
  const first = new Map<string, number>();
  let left = members;
  for (const [id, here] of places) {
    if (left > 0) first.set(id, Math.min(here, left));
    left -= here;
  }
  return first;
}
