// The agents as the queue of gangs sees them. Each agent (a "site") is an index into arrays of free amounts. A gang's members are
// equal, so it is enough to count how many fit on each agent.
import {
  describeConstraint,
  fieldOf,
  valueTest,
  type HostCapacity,
} from '../../../../client/placement/index.js';
import { countOf, type ParsedResource, type Resources } from '../../../../base/resources/index.js';
import type { Want } from '../core.js';
import { isUsableBy, placerFacts, whyUnsuitable } from '../capacities.js';
import { isInScope, type ReservationScope } from '../scope.js';
import { reserverKey, type EngineAgent } from '../world.js';

/** The most members of a gang on one agent. It is the masters' limit of tasks in one ACCEPT. */
export const MEMBERS_PER_AGENT = 500;

const FIXED_PORT = 'port ';

/** What one member needs, by name: thousandths of each scalar, the number of `ports`, and 1 for a fixed port such as `port 80`. */
export type MemberNeed = ReadonlyMap<string, number>;

/** Returns the amount of the named resource that is available in the scope on each agent, by the agent's index. */
export type Supply = (scope: ReservationScope, name: string) => Float64Array;

export interface SuitedSites {
  /** The indexes of the agents that could take a member. */
  readonly sites: readonly number[];
  /** How many agents each reason rules out. */
  readonly excluded: ReadonlyMap<string, number>;
}

export function needOf({ cpus, memMb, scalars, ports = [] }: Want['request']): MemberNeed {
  const all = Object.entries({ cpus, mem: memMb, ...scalars });
  const need = new Map(all.map(([name, value]) => [name, Math.round(value * 1000)]));
  need.set('ports', ports.length);
  for (const port of ports) if (port !== 0) need.set(`${FIXED_PORT}${port}`, 1);
  return new Map([...need].filter(([, amount]) => amount > 0));
}

export function isFixedPort(name: string): boolean {
  return name.startsWith(FIXED_PORT);
}

/** Returns the scalars that this many members need, in whole units instead of thousandths. */
export function scalarsFor(need: MemberNeed, members: number): Record<string, number> {
  const scalars = members === 0 ? [] : [...need].filter(([name]) => name !== 'ports' && !isFixedPort(name));
  return Object.fromEntries(scalars.map(([name, milli]) => [name, (milli * members) / 1000]));
}

/** Returns how much of the named resource in `resources` is available in the scope, in the units of `MemberNeed`. */
export function usableAmount(resources: Resources, scope: ReservationScope, name: string): number {
  const port = isFixedPort(name) ? Number(name.slice(FIXED_PORT.length)) : null;
  let sum = 0;
  for (const resource of resources) {
    const { amount } = resource;
    if (resource.name !== (port === null ? name : 'ports') || !isUsableBy(scope, resource)) continue;
    if (amount.type === 'SCALAR') sum += amount.milli;
    else if (amount.type !== 'RANGES') continue;
    else if (port === null) sum += countOf(amount);
    else sum += Number(amount.ranges.some(({ begin, end }) => begin <= port && port <= end));
  }
  return sum;
}

/** Returns how many members fit. `amountOf(i)` is the free amount of the resource that `need[i]` refers to. */
export function slotsIn(need: readonly number[], amountOf: (i: number) => number): number {
  let slots = MEMBERS_PER_AGENT;
  for (let i = 0; i < need.length; i++) slots = Math.min(slots, Math.floor(amountOf(i) / need[i]!));
  return Math.max(0, slots);
}

/** The agents of one round. Results are cached, so many gangs cost little more than one. */
export class Sites {
  readonly facts: readonly EngineAgent[];
  readonly agents: readonly HostCapacity['agent'][];
  private readonly indexes: Map<string, number>;
  private readonly closed: (at: number, priority: number) => string | null;
  /** One reserved resource for each role and principal. */
  private readonly reserved: ParsedResource[];
  private readonly suits: Map<string, SuitedSites> = new Map();

  /** `closed` returns why the agent with the index `at` accepts no task of a priority, or null if it accepts one. */
  constructor(facts: readonly EngineAgent[], closed: Sites['closed'] = () => null) {
    this.facts = facts;
    this.agents = facts.map(placerFacts);
    this.indexes = new Map(facts.map(({ id }, at) => [id, at]));
    this.closed = closed;
    const reserved = new Map<string, ParsedResource>();
    for (const { resources } of facts)
      for (const one of resources) {
        const reservation = one.traits?.reservations.at(-1);
        if (reservation !== undefined) reserved.set(reserverKey(reservation), one);
      }
    this.reserved = [...reserved.values()];
  }

  indexOf(agentId: string): number | undefined {
    return this.indexes.get(agentId);
  }

  supply(amountAt: (at: number, scope: ReservationScope, name: string) => number): Supply {
    const columns = new Map<string, Float64Array>();
    return (scope, name) => {
      // Share one array among the scopes that can draw on the same reservations.
      const key = `${name} ${this.reserved.map((one) => Number(isInScope(scope, one))).join('')}`;
      let column = columns.get(key);
      if (column === undefined) {
        column = new Float64Array(this.facts.length);
        for (let at = 0; at < column.length; at++) column[at] = amountAt(at, scope, name);
        columns.set(key, column);
      }
      return column;
    };
  }

  /** Returns the agents that accept tasks and meet the request's rules, whatever they have free, and why the others do not. */
  suitedTo(request: Want['request'], within: string | undefined): SuitedSites {
    const { constraints = [], priority = 0, agentId, clusterNetwork, hostAccess } = request;
    const key = JSON.stringify([constraints, priority, agentId, clusterNetwork, hostAccess, within]);
    const known = this.suits.get(key);
    if (known !== undefined) return known;
    const tests = constraints.map((one) => ({
      field: one.field,
      holds: valueTest(one),
      reason: `constraint ${describeConstraint(one)}`,
    }));
    if (within !== undefined)
      tests.push({
        field: within,
        holds: (found) => found !== undefined,
        reason: `the agent has no ${within}`,
      });
    const suited = { sites: [] as number[], excluded: new Map<string, number>() };
    for (const [at, agent] of this.agents.entries()) {
      if (agentId !== undefined && agent.id !== agentId) continue;
      const reason =
        tests.find(({ field, holds }) => !holds(fieldOf(agent, field)))?.reason ??
        this.closed(at, priority) ??
        whyUnsuitable(request, this.facts[at]!);
      if (reason === null) suited.sites.push(at);
      else suited.excluded.set(reason, (suited.excluded.get(reason) ?? 0) + 1);
    }
    this.suits.set(key, suited);
    return suited;
  }
}
