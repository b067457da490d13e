// Chooses agents for a gang among the resources that are free now, following the preferences of its spec.
import { DEFAULT_WEIGHT, fieldOf, valueTest } from '../../../../client/placement/index.js';
import type { Owner } from '../records.js';
import type { RecordClaim, World } from '../world.js';
import type { GangProspect } from './outlook.js';
import { openingsOn, packWithMasterPort, type Opening, type Seats } from './packing.js';

/** What one recent failure takes off an agent's score. As in the placer, it is below the default weight of an affinity. */
const ONE_FAILURE = 10;
const MORE_FAILURES = 1e9;

interface Scored extends Opening {
  readonly score: number;
}

export interface GangFit {
  /** The number of members on each agent, by its index, or null unless all members fit. Rank 0 is on the first agent. */
  readonly seats: Seats | null;
  readonly fitting: number;
  /** How many members there is space for on all suitable agents, ignoring `within` and the constraints that count tasks. */
  readonly slots: number;
}

/** Returns the best placement of the gang in what is free now. `avoid` has the number of failures by agent id. */
export function fitNow(
  world: World,
  owner: Owner,
  prospect: GangProspect,
  avoid: ReadonlyMap<string, number>,
): GangFit {
  const { sites, shape, need, suited, left } = prospect;
  const { count } = shape;
  const plain = openingsOn(suited, need, left);
  const slots = plain.reduce((sum, one) => sum + one.slots, 0);
  const affinityAt = affinities(world, prospect);
  const openings = plain.map(({ at, slots: space }): Scored => {
    const failures = avoid.size === 0 ? 0 : (avoid.get(sites.facts[at]!.id) ?? 0);
    const penalty = failures > 1 ? MORE_FAILURES : failures * ONE_FAILURE;
    return { at, slots: space, score: affinityAt(at) - penalty, isLastResort: failures > 1 };
  });
  // Prefer large openings, to use few agents. Among those that take the whole gang, prefer the smallest.
  const order = (a: Scored, b: Scored): number =>
    b.score - a.score || Math.min(b.slots, count) - Math.min(a.slots, count) || a.slots - b.slots;
  const running = agentsOf(world, owner).flatMap((id) => sites.agents[sites.indexOf(id) ?? -1] ?? []);
  const { whole, fitting } = packWithMasterPort(sites, shape, openings, () => left('ports'), {
    order,
    running,
  });
  const choices = whole.map(({ seats, used }) => ({
    seats,
    score: used.reduce((sum, { at, score }) => sum + score * seats.get(at)!, 0),
    slots: used.reduce((sum, one) => sum + one.slots, 0),
  }));
  const [best] = choices.sort(
    (a, b) => b.score - a.score || a.seats.size - b.seats.size || a.slots - b.slots,
  );
  return { seats: best?.seats ?? null, fitting, slots };
}

function affinities(world: World, { sites, shape }: GangProspect): (at: number) => number {
  const tests = (shape.request.affinities ?? []).map((one) => {
    const weight = one.weight ?? DEFAULT_WEIGHT;
    if ('group' in one) {
      const ids = new Set(agentsOf(world, one.group as Owner));
      return (at: number) => (ids.has(sites.facts[at]!.id) ? weight : 0);
    }
    const holds = valueTest(one);
    return (at: number) => (holds(fieldOf(sites.agents[at]!, one.field)) ? weight : 0);
  });
  return (at) => tests.reduce((sum, test) => sum + test(at), 0);
}

/** Returns the agent id of each instance or task of a service or job. */
function agentsOf(world: World, owner: Owner): string[] {
  return world.parts<RecordClaim>(owner, '').flatMap(({ value: { agentId, taskIds } }) => {
    if (taskIds === undefined) return agentId ?? [];
    return taskIds.map((id) => world.task(id)).find((task) => task?.terminal === false)?.agentId ?? [];
  });
}
