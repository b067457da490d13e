import { TepuiError } from '../../base/primitives/index.js';
import { TASKS_PER_LAUNCH } from '../framework/tasks.js';
import { PlacementAmounts } from './amounts.js';
import { DEFAULT_WEIGHT, type Candidates } from './candidates.js';
import { countTest, countsTasks, describeConstraint } from './constraints.js';
import type { Bin } from './hosts.js';
import type { Tallies, SpreadTally } from './tallies.js';
import type {
  ExtendedPlacementRequest,
  PlacementObstacle,
  PlacementInput,
  PlacementRequest,
} from './types.js';

/**
 * The most points that the packing strategy gives an agent. It is below the default weight of affinities and spreads,
 * so that the strategy only breaks ties.
 */
const STRATEGY_WEIGHT = 10;

/** The penalty for an agent to avoid. It exceeds any possible sum of a request's preferences. */
const AVOIDED_WEIGHT = 1e9;

type PlugIns = Required<Pick<PlacementInput, 'fitness' | 'rules'>>;

/** Evaluates one request against the agents, including the assignments that this round of placement has made so far. */
export class PlacementAttempt {
  readonly request: ExtendedPlacementRequest;
  readonly group: string;
  readonly spreadGroup: string;
  readonly amounts: PlacementAmounts;
  readonly fixedPorts: readonly number[];
  readonly candidates: Candidates;
  private readonly plugIns: PlugIns;
  private readonly volumes: readonly string[];
  /**
   * This field and the next three are copied from the request for speed. They are read for every agent, and requests
   * vary in their object shape.
   */
  private readonly packs: boolean;
  private readonly apart: boolean;
  private readonly avoid: ExtendedPlacementRequest['avoid'];
  private readonly prefer: ExtendedPlacementRequest['prefer'];
  private readonly limits: { tally: SpreadTally; allows: (count: number) => boolean; reason: string }[];
  private readonly spreads: { tally: SpreadTally; weight: number }[];
  private readonly neighbours: { group: string; weight: number }[];

  constructor(request: ExtendedPlacementRequest, candidates: Candidates, tallies: Tallies, plugIns: PlugIns) {
    const { constraints = [], spread = [], affinities = [] } = request;
    this.request = request;
    this.group = request.group ?? request.id;
    this.spreadGroup = request.spreadGroup ?? this.group;
    this.amounts = PlacementAmounts.of(request);
    this.fixedPorts = (request.ports ?? []).filter((port) => port !== 0);
    this.volumes = request.volumes ?? [];
    this.packs = request.strategy === 'binpack';
    this.apart = request.apart === true;
    this.avoid = request.avoid?.size === 0 ? undefined : request.avoid;
    this.prefer = request.prefer;
    this.candidates = candidates;
    this.plugIns = plugIns;
    this.limits = constraints.filter(countsTasks).map((constraint) => {
      const tally = tallies.of(this.group, constraint.field);
      const reason = `constraint ${describeConstraint(constraint)}`;
      return { tally, allows: countTest(constraint, tally), reason };
    });
    // GROUP_BY permits a second task at one value while another value still has none, so add a spread that prefers the
    // empty value.
    const grouped = constraints.filter(({ operator }) => operator === 'GROUP_BY');
    this.spreads = [...spread, ...grouped.map(({ field }) => ({ field, weight: DEFAULT_WEIGHT }))].map(
      ({ field, weight = DEFAULT_WEIGHT }) => ({ tally: tallies.of(this.spreadGroup, field), weight }),
    );
    this.neighbours = affinities.flatMap((one) =>
      'group' in one ? { group: one.group, weight: one.weight ?? DEFAULT_WEIGHT } : [],
    );
  }

  /**
   * Returns the bin with the highest score that can take the request now, or null. `ceilings` holds an upper bound of
   * each host's score: see `ScoreCeilings`.
   */
  best(ceilings: Float64Array | null): Bin | null {
    const { bins, affinity } = this.candidates;
    const { fitness } = this.plugIns;
    let best: Bin | null = null;
    let highest = -Infinity;
    for (let i = 0; i < bins.length; i++) {
      const bin = bins[i]!;
      if (ceilings !== null && ceilings[bin.host.index]! <= highest && fitness.length === 0) continue;
      if (bin.left.lacking(this.amounts) !== null) continue;
      let score = affinity[i]! + this.score(bin);
      if (ceilings !== null) ceilings[bin.host.index] = score;
      // Compare the score first. Most agents do not beat the best so far, and that is cheaper to test than the rules.
      if (score <= highest && fitness.length === 0) continue;
      if (this.forbidden(bin) !== null || this.unavailable(bin) !== null) continue;
      for (const one of fitness) score += one.weight * one.score(this.request, bin);
      if (best !== null && !(score > highest)) continue;
      best = bin;
      highest = score;
    }
    return best;
  }

  /**
   * Returns the reason why a constraint, volume or rule keeps the request off this agent, regardless of free resources.
   * Returns null if there is none.
   */
  forbidden(bin: Bin): string | null {
    for (const { tally, allows, reason } of this.limits) if (!allows(tally.at(bin.host.index))) return reason;
    for (const id of this.volumes) if (!bin.volumes.has(id)) return `volume ${id} is not offered`;
    for (const rule of this.plugIns.rules) {
      const reason = rule(this.request, bin);
      if (reason !== null) return reason;
    }
    return null;
  }

  /**
   * Returns how crowded an agent is for this request. The value is higher if more tasks of the request's group run on
   * the agent, or at its value of a field that the request spreads over.
   */
  crowding({ host }: Bin): number {
    const neighbours = this.apart ? (host.tasksByGroup.get(this.spreadGroup) ?? 0) : 0;
    return this.spreads.reduce(
      (sum, { weight, tally }) => sum + weight * tally.at(host.index),
      (STRATEGY_WEIGHT * neighbours) / (1 + neighbours),
    );
  }

  reasons(): PlacementObstacle[] {
    const found = new Map(this.candidates.excluded.map((one) => [one.reason, { ...one }]));
    const short = new Map<string, string>();
    let previous: Bin | null = null;
    for (const bin of this.candidates.bins) {
      // Count each agent once. The bins of one agent are adjacent in the list.
      if (previous?.host === bin.host) continue;
      previous = bin;
      const lacking = bin.left.lacking(this.amounts) ?? '';
      if (!short.has(lacking)) short.set(lacking, `not enough ${lacking}`);
      const reason = this.forbidden(bin) ?? this.unavailable(bin) ?? short.get(lacking)!;
      const known = found.get(reason);
      if (known !== undefined) known.agents++;
      else found.set(reason, { reason, agents: 1, ...this.kindOfObstacle(bin, lacking) });
    }
    return [...found.values()].sort((a, b) => b.agents - a.agents);
  }

  /**
   * Classifies why an agent cannot take the request. The checks must run in the same order as in `forbidden` and
   * `unavailable`.
   */
  private kindOfObstacle(bin: Bin, lacking: string): Omit<PlacementObstacle, 'reason' | 'agents'> {
    if (this.limits.some(({ tally, allows }) => !allows(tally.at(bin.host.index))))
      return { kind: 'constraint' };
    if (this.volumes.some((id) => !bin.volumes.has(id))) return { kind: 'volume' };
    if (this.forbidden(bin) !== null) return { kind: 'rule', agentId: bin.agent.id };
    if (this.unavailable(bin) === null) return { kind: 'resource', resource: lacking };
    return bin.isFilled ? { kind: 'resource', resource: 'ports' } : { kind: 'other' };
  }

  private unavailable(bin: Bin): string | null {
    if (bin.isFilled) {
      const port = this.fixedPorts.find((one) => !bin.ports.has(one));
      return port === undefined ? null : `port ${port} is not free`;
    }
    if (bin.offers.length === 0) return 'nothing is offered';
    if (bin.assigned.length >= TASKS_PER_LAUNCH) return 'the limit of tasks per launch is reached';
    for (const port of this.fixedPorts) if (!bin.ports.has(port)) return `port ${port} is not offered`;
    return null;
  }

  private score(bin: Bin): number {
    const { left, host } = bin;
    const { cpus, mem } = this.amounts;
    const full =
      (usedFraction(host.used.cpus, cpus, left.cpus) + usedFraction(host.used.mem, mem, left.mem)) / 2;
    const failures = this.avoid?.get(host.agent.id) ?? 0;
    // One failure on an agent may be chance, so it outweighs the agent's load but not a spread. More failures outweigh
    // every preference.
    let unfit = (this.packs ? 1 - full : full) + (failures === 0 ? 0 : 2 - 1 / (1 + failures));
    let score = failures > 1 ? -AVOIDED_WEIGHT : 0;
    if (this.prefer?.agentIds.has(host.agent.id) === false) {
      unfit += 1;
      if (this.prefer.strongly) score -= AVOIDED_WEIGHT / 2;
    }
    if (!this.apart) score += STRATEGY_WEIGHT * (1 - unfit);
    else score += STRATEGY_WEIGHT / (1 + (host.tasksByGroup.get(this.spreadGroup) ?? 0) + unfit / 4);
    const { spreads, neighbours } = this;
    for (let i = 0; i < spreads.length; i++) score -= spreads[i]!.weight * spreads[i]!.tally.at(host.index);
    for (let i = 0; i < neighbours.length; i++)
      if (host.tasksByGroup.has(neighbours[i]!.group)) score += neighbours[i]!.weight;
    return score;
  }
}

/**
 * Returns the fraction of a resource that would be in use on an agent after adding `wanted`. The total is what the
 * framework uses there plus what it is offered.
 */
export function usedFraction(used: number, wanted: number, free: number): number {
  return used + free <= 0 ? 1 : (used + wanted) / (used + free);
}

/** Throws INVALID_ARGUMENT if the request has an invalid amount, an invalid port, or the same port twice. */
export function checkRequest({ id, cpus, memMb, scalars, ports = [] }: PlacementRequest): void {
  const invalid = (fault: string): never => {
    throw new TepuiError('INVALID_ARGUMENT', `request ${JSON.stringify(id)}: ${fault}`);
  };
  for (const [name, value] of Object.entries({ cpus, memMb, ...scalars }))
    if (!(Number.isFinite(value) && value >= 0)) invalid(`${name} is ${value}; it must be 0 or more`);
  for (const [i, port] of ports.entries()) {
    if (!Number.isInteger(port) || port < 0) invalid(`${port} is not a port; write 0 for any port`);
    if (port !== 0 && ports.indexOf(port) !== i) invalid(`port ${port} is asked for twice`);
  }
}
