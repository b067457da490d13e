// Finds a replica that shares its agent with other replicas of its service, and the agents that it could move to.
import { fieldOf, valueTest } from '../../../client/placement/index.js';
import type { ServiceSpec } from '../../../workloads/spec/index.js';
import { placerFacts } from '../engine/placement.js';
import { whyUnsuitable } from '../engine/capacities.js';
import { takesTasks, type EngineAgent, type World } from '../engine/world.js';
import { requestOf, storedGrant } from '../launch/index.js';
import type { ServiceMember } from './pass.js';

export interface Relief {
  readonly member: ServiceMember;
  /** The agents to move to: those with at least two instances fewer than the present agent. They may lack space. */
  readonly agentIds: ReadonlySet<string>;
  /** How many agents suit the service. */
  readonly agents: number;
}

/** Returns the number of pairs of instances that share an agent. Each move lowers it, so moves cannot go in a circle. */
export function crowding(members: readonly ServiceMember[]): number {
  const counts = tally(members.map(({ instance }) => instance.agentId));
  return [...counts.values()].reduce((sum, count) => sum + (count * (count - 1)) / 2, 0);
}

/**
 * Returns an instance to move, and the agents that it could go to, or null if no move helps. It picks the newest instance on the
 * most crowded agent that allows a move. The agents of all `members` must exist.
 */
export function findRelief(
  world: World,
  spec: ServiceSpec,
  members: readonly ServiceMember[],
): Relief | null {
  const homes = members.map(({ instance }) => world.agent(instance.agentId)!);
  const counts = tally(homes.map(({ id }) => id));
  const countOn = ({ id }: EngineAgent): number => counts.get(id) ?? 0;
  const suited = suitedAgents(world, spec);
  const fewest = suited.reduce((least, agent) => Math.min(least, countOn(agent)), Infinity);
  const keepsSpread = spreadTest(spec, homes);
  const crowded = [...new Set(homes)].filter((agent) => countOn(agent) >= fewest + 2);
  for (const from of crowded.sort((a, b) => countOn(b) - countOn(a))) {
    const targets = suited.filter((to) => countOn(to) + 2 <= countOn(from) && keepsSpread(from, to));
    if (targets.length === 0) continue;
    const member = members[homes.lastIndexOf(from)]!;
    return { member, agentIds: new Set(targets.map(({ id }) => id)), agents: suited.length };
  }
  return null;
}

function suitedAgents(world: World, spec: ServiceSpec): EngineAgent[] {
  const request = requestOf(spec, storedGrant(world, spec));
  const tests = spec.constraints.map((rule) => ({ field: rule.field, holds: valueTest(rule) }));
  return world
    .agents()
    .filter((agent) => takesTasks(agent) && whyUnsuitable(request, agent) === null)
    .filter((agent) => tests.every(({ field, holds }) => holds(fieldValue(agent, field))));
}

/**
 * Returns a test of whether a move keeps the instances at least as evenly spread over racks, zones and the like, and changes no
 * field of a `CLUSTER` constraint.
 */
function spreadTest(
  { constraints, spread }: ServiceSpec,
  homes: readonly EngineAgent[],
): (from: EngineAgent, to: EngineAgent) => boolean {
  const fieldsWith = (...operators: string[]): string[] =>
    constraints.flatMap(({ field, operator }) => (operators.includes(operator) ? field : []));
  const fixed = fieldsWith('CLUSTER');
  const tallies = [...fixed, ...fieldsWith('GROUP_BY', 'MAX_PER'), ...spread].map((field) => ({
    field,
    counts: tally(homes.map((agent) => fieldValue(agent, field))),
  }));
  return (from, to) =>
    tallies.every(({ field, counts }) => {
      const [before, after] = [fieldValue(from, field), fieldValue(to, field)];
      return before === after || (!fixed.includes(field) && (counts.get(after) ?? 0) < counts.get(before)!);
    });
}

function fieldValue(agent: EngineAgent, field: string): string | undefined {
  return fieldOf(placerFacts(agent), field);
}

function tally<T>(values: readonly T[]): Map<T, number> {
  const counts = new Map<T, number>();
  for (const value of values) counts.set(value, (counts.get(value) ?? 0) + 1);
  return counts;
}
