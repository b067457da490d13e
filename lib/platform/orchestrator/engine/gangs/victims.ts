// Chooses the tasks to kill for a gang with `preempt`: enough for all of its members, or none.
import type { RoleAllowance } from '../../../../base/resources/index.js';
import type { GangProspect } from './outlook.js';
import { packGang, type Opening, type Seats } from './packing.js';
import { usableAmount, slotsIn } from './sites.js';
import { victimRank, type TasksBySite, type PreemptionUnit } from './tenants.js';
import type { Owner } from '../records.js';

/**
 * How often `spare` may try in vain to fit the gang without one of its victims, since each try scans many agents. After that, it
 * spares only victims whose end makes space for no member.
 */
const FAILED_SEATINGS = 20;

export interface Eviction {
  readonly seats: Seats;
  /** The units to kill, without those that are already stopping. */
  readonly victims: readonly PreemptionUnit[];
}

/** Space for members on one agent that is free once `units` have been killed. */
interface Cleared extends Opening {
  readonly units: readonly PreemptionUnit[];
  readonly rank: number;
}

/** Returns the gang's places and the victims to kill, or null if no victims make the whole gang fit within its quota. */
export function evictionFor(
  owner: Owner,
  prospect: GangProspect,
  tenancy: TasksBySite,
  allowances: ReadonlyMap<string, RoleAllowance>,
): Eviction | null {
  const { sites, suited, shape } = prospect;
  const { priority = 0 } = shape.request;
  const mayGo = (unit: PreemptionUnit): boolean =>
    unit.isStopping || (unit.priority < priority && unit.owner !== owner);
  const candidates = tenancy.units.filter(mayGo);
  if (candidates.length === 0) return null;
  const packed = { ...shape, request: { ...shape.request, spread: [] } };
  const openings = suited.flatMap((at) => clearedOn(prospect, tenancy, at, mayGo));
  const order = (a: Cleared, b: Cleared): number =>
    a.rank - b.rank || a.units.length / a.slots - b.units.length / b.slots;
  const choices = packGang(sites, packed, openings, { order }).whole.map(({ used }) => {
    const units = new Set(used.flatMap((one) => one.units).filter(({ isStopping }) => !isStopping));
    return {
      units,
      rank: used.at(-1)!.rank,
      tasks: [...units].reduce((sum, { tasks }) => sum + tasks.length, 0),
    };
  });
  const [best] = choices.sort((a, b) => a.rank - b.rank || a.tasks - b.tasks);
  if (best === undefined) return null;
  const seats = spare(prospect, tenancy, best.units);
  const victims = withinQuota(prospect, allowances, best.units, candidates);
  return seats && victims && { seats, victims };
}

function rankOf({ isStopping, priority, tasks }: PreemptionUnit): number {
  return isStopping ? -1 : victimRank(priority, tasks.length);
}

function byRank(a: PreemptionUnit, b: PreemptionUnit): number {
  return rankOf(a) - rankOf(b) || (a.key < b.key ? -1 : Number(a.key > b.key));
}

function clearedOn(
  { need, left, scope }: GangProspect,
  tenancy: TasksBySite,
  at: number,
  goes: (unit: PreemptionUnit) => boolean,
): Cleared[] {
  const [names, amounts] = [[...need.keys()], [...need.values()]];
  const free = names.map((name) => left(name)[at]!);
  const openings: Cleared[] = [];
  const units: PreemptionUnit[] = [];
  let opened = 0;
  const open = (rank: number): void => {
    const slots = slotsIn(amounts, (i) => free[i]!) - opened;
    if (slots > 0) openings.push({ at, slots, rank, units: [...units] });
    opened += slots;
  };
  open(-2);
  const tenants = tenancy.bySite[at]!.filter(({ unit }) => goes(unit));
  for (const { task, unit } of tenants.sort((a, b) => byRank(a.unit, b.unit))) {
    for (const [i, name] of names.entries()) free[i]! += usableAmount(task.resources, scope, name);
    if (units.at(-1) !== unit) units.push(unit);
    open(rankOf(unit));
  }
  return openings;
}

/** Removes from `victims` those that need not be killed. Returns the members on each agent, or null if the gang does not fit. */
function spare(prospect: GangProspect, tenancy: TasksBySite, victims: Set<PreemptionUnit>): Seats | null {
  const { sites, suited, shape } = prospect;
  const packed = { ...shape, request: { ...shape.request, spread: [] } };
  const slotsOn = (at: number): number =>
    clearedOn(prospect, tenancy, at, (unit) => unit.isStopping || victims.has(unit)).reduce(
      (sum, { slots }) => sum + slots,
      0,
    );
  const slots = new Map(suited.map((at) => [at, slotsOn(at)]));
  const open = suited.filter((at) => slots.get(at)! > 0);
  let total = open.reduce((sum, at) => sum + slots.get(at)!, 0);
  const recount = ({ tasks }: PreemptionUnit): void => {
    for (const at of new Set(tasks.map(({ agentId }) => sites.indexOf(agentId) ?? -1))) {
      if (!slots.has(at)) continue;
      total -= slots.get(at)!;
      total += slots.set(at, slotsOn(at)).get(at)!;
    }
  };
  const seating = (): Seats | null =>
    total < shape.count
      ? null
      : (packGang(
          sites,
          packed,
          open.map((at) => ({ at, slots: slots.get(at)! })),
        ).whole[0]?.seats ?? null);
  let failures = 0;
  for (const unit of [...victims].sort(byRank).reverse()) {
    const before = total;
    victims.delete(unit);
    recount(unit);
    if (total === before || (failures < FAILED_SEATINGS && seating() !== null)) continue;
    failures += Number(total >= shape.count);
    victims.add(unit);
    recount(unit);
  }
  return seating();
}

/** Returns the victims, plus enough tasks of the gang's own role to bring it within its quota limit. Null if there are too few. */
function withinQuota(
  { need, shape: { request, count } }: GangProspect,
  allowances: ReadonlyMap<string, RoleAllowance>,
  victims: ReadonlySet<PreemptionUnit>,
  candidates: readonly PreemptionUnit[],
): PreemptionUnit[] | null {
  const isOwn = ({ tasks }: PreemptionUnit): boolean => tasks[0]!.role === request.role;
  const chosen = new Set([...victims, ...candidates.filter(({ isStopping }) => isStopping)]);
  const others = candidates.filter((unit) => isOwn(unit) && !chosen.has(unit)).sort(byRank);
  for (const [name, each] of need) {
    const allowance = allowances.get(name);
    if (allowance === undefined) continue;
    const held = ({ tasks }: PreemptionUnit): number =>
      tasks.reduce((sum, { resources }) => sum + usableAmount(resources, '*', name), 0);
    let { byLimits, most } = allowance;
    const release = (unit: PreemptionUnit): void => {
      chosen.add(unit);
      most += held(unit);
      if (isOwn(unit)) byLimits += held(unit);
    };
    for (const unit of chosen) release(unit);
    for (const unit of others)
      if (byLimits < each * count && !chosen.has(unit) && held(unit) > 0) release(unit);
    if (Math.min(byLimits, most) < each * count) return null;
  }
  return [...chosen].filter(({ isStopping }) => !isStopping);
}
