// Finds where a gang that does not fit now will fit soonest, as the tasks of jobs and of other frameworks end.
import type { AgentCapacities } from '../capacities.js';
import type { RoundCluster } from '../round.js';
import type { ReservationScope } from '../scope.js';
import { openingsOn, packGang, type Opening, type Seats, type GangShape } from './packing.js';
import { usableAmount, slotsIn, type MemberNeed, type Sites, type Supply } from './sites.js';
import type { TasksBySite } from './tenants.js';

/** A gang, with the resources left for it on each agent. An amount is negative where gangs ahead keep more than is free. */
export interface GangProspect {
  readonly sites: Sites;
  readonly shape: GangShape;
  readonly scope: ReservationScope;
  readonly need: MemberNeed;
  readonly suited: readonly number[];
  readonly left: (name: string) => Float64Array;
}

export interface GangTarget {
  /** The number of members on each agent, by its index, ordered by when the agent first has space for one. */
  readonly seats: Seats;
  /** The latest time at which a task that the gang waits for reaches its time limit. Tasks without a limit do not count. */
  readonly knownMs: number;
  /** Whether an awaited task has no time limit. */
  readonly isOpenEnded: boolean;
  /** Whether an awaited task is long-running. */
  readonly isStalled: boolean;
}

/** A task, or the other frameworks' tasks on one agent, expected to end and free resources. */
interface Leaver {
  readonly endsMs: number;
  readonly isOld: boolean;
  amountOf(name: string): number;
}

/** Space for members on one agent that becomes free once some of the agent's tasks have ended. */
interface Later extends Opening, Omit<Leaver, 'amountOf'> {
  readonly knownMs: number;
  /** The fraction, from 0 to 1, of the first member's resources that tasks without a time limit still hold. */
  readonly missing: number;
}

export class GangOutlook {
  private readonly world: RoundCluster['world'];
  private readonly sites: Sites;
  private readonly tenancy: TasksBySite;
  private readonly capacities: AgentCapacities;
  private readonly nowMs: number;
  /** The resources that are expected to come free on each agent: those of jobs, of stopping tasks and of other frameworks. */
  private readonly leaving: Supply;

  /** `tenancy` lists, for each agent, the running tasks that are expected to end. */
  constructor(sites: Sites, tenancy: TasksBySite, { world, capacities, nowMs }: RoundCluster) {
    this.world = world;
    this.sites = sites;
    this.tenancy = tenancy;
    this.capacities = capacities;
    this.nowMs = nowMs;
    this.leaving = sites.supply((at, scope, name) => {
      let amount = this.foreign(at, scope, name);
      for (const { task } of tenancy.bySite[at]!) amount += usableAmount(task.resources, scope, name);
      return amount;
    });
  }

  /**
   * Returns where the gang will fit soonest, or null if it will not fit or need not wait.
   * Tasks launched before `oldMs` are long-running.
   */
  target({ sites, shape, scope, need, suited, left }: GangProspect, oldMs: number): GangTarget | null {
    // Ignore spreads until the launch. Here they would only make the gang wait for more tasks.
    const packed = { ...shape, request: { ...shape.request, spread: [] } };
    const atLast = openingsOn(suited, need, (name) => {
      const leaving = this.leaving(scope, name);
      const sum = left(name).slice();
      for (let at = 0; at < sum.length; at++) sum[at]! += leaving[at]!;
      return sum;
    });
    if (packGang(sites, packed, atLast).whole.length === 0) return null;
    const columns = [...need.keys()].map(left);
    const openings = atLast.flatMap(({ at }) =>
      laterOn(
        at,
        need,
        columns.map((column) => column[at]!),
        this.leaversOn(at, scope, oldMs),
      ),
    );
    const choices = packGang(sites, packed, openings, { order: bySoonest }).whole.map(({ seats, used }) => ({
      seats,
      used,
      last: used.at(-1)!,
      awaited: used.reduce((sum, { missing, slots }) => sum + missing * slots, 0),
    }));
    const [best] = choices.sort((a, b) => byEnd(a.last, b.last) || a.awaited - b.awaited);
    if (best === undefined || best.last.endsMs === -Infinity) return null;
    return {
      seats: best.seats,
      knownMs: best.used.reduce((latest, { knownMs }) => Math.max(latest, knownMs), -Infinity),
      isOpenEnded: best.used.some(({ endsMs }) => endsMs === Infinity),
      isStalled: best.last.isOld,
    };
  }

  private leaversOn(at: number, scope: ReservationScope, oldMs: number): Leaver[] {
    const leavers: Leaver[] = [];
    for (const { task, unit, endsMs } of this.tenancy.bySite[at]!) {
      leavers.push({
        endsMs: unit.isStopping ? this.nowMs : endsMs,
        // Count the task as long-running if it started before `oldMs`, unless it is stopping or will soon reach its time limit.
        isOld: !unit.isStopping && task.launchedMs < oldMs && endsMs - this.nowMs > this.nowMs - oldMs,
        amountOf: (name) => usableAmount(task.resources, scope, name),
      });
    }
    const sinceMs = this.capacities.of(this.sites.facts[at]!.id)?.foreignSinceMs;
    if (sinceMs !== undefined)
      leavers.push({
        endsMs: Infinity,
        isOld: sinceMs < oldMs,
        amountOf: (name) => this.foreign(at, scope, name),
      });
    return leavers.sort(byEnd);
  }

  /** Returns how much of the resource other frameworks use on the agent with the index `at`. */
  private foreign(at: number, scope: ReservationScope, name: string): number {
    const { id, resources } = this.sites.facts[at]!;
    const space = this.capacities.of(id);
    if (space?.foreignSinceMs === undefined) return 0;
    let amount = usableAmount(resources, scope, name) - usableAmount(space.unused, scope, name);
    for (const task of this.world.tasksOn(id)) amount -= usableAmount(task.resources, scope, name);
    return Math.max(0, amount);
  }
}

/** Returns the space that opens on an agent as its tasks end. It modifies `free`, the free amount of each resource in `need`. */
function laterOn(at: number, need: MemberNeed, free: number[], leavers: readonly Leaver[]): Later[] {
  const [names, amounts] = [[...need.keys()], [...need.values()]];
  const openings: Later[] = [];
  let certain = [...free];
  let [opened, knownMs] = [0, -Infinity];
  const open = (endsMs: number, isOld: boolean): void => {
    const slots = slotsIn(amounts, (i) => free[i]!) - opened;
    if (slots <= 0) return;
    const missing = amounts.reduce((most, amount, i) => Math.max(most, opened + 1 - certain[i]! / amount), 0);
    openings.push({ at, slots, endsMs, isOld, knownMs, missing });
    opened += slots;
  };
  open(-Infinity, false);
  for (const leaver of leavers) {
    for (const [i, name] of names.entries()) free[i]! += leaver.amountOf(name);
    if (leaver.endsMs < Infinity && !leaver.isOld) [certain, knownMs] = [[...free], leaver.endsMs];
    open(leaver.isOld ? Infinity : leaver.endsMs, leaver.isOld);
  }
  return openings;
}

function byEnd(a: Omit<Leaver, 'amountOf'>, b: Omit<Leaver, 'amountOf'>): number {
  return Number(a.isOld) - Number(b.isOld) || (a.endsMs === b.endsMs ? 0 : a.endsMs - b.endsMs);
}

/** Orders openings by when they become free, and then by how little of them is held by tasks without a time limit. */
function bySoonest(a: Later, b: Later): number {
  return byEnd(a, b) || a.missing - b.missing;
}
