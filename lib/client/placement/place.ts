import { Attempt, checkRequest } from './attempt.js';
import { CandidateFinder } from './candidates.js';
import { hostsOf, type Bin } from './hosts.js';
import { Preemption } from './preemption.js';
import { Tallies } from './tallies.js';
import type {
  Assignment,
  Placement,
  PlacementInput,
  PlacementRequest,
  WaitReason,
  Waiting,
} from './types.js';

/**
 * Assigns requests to offers, the highest priority first. It keeps no state and changes nothing: the same input gives the
 * same result. Throws INVALID_ARGUMENT for an invalid request.
 */
export function place<R extends PlacementRequest>(input: PlacementInput<R>): Placement<R> {
  const { offers, requests, running = [], fitness = [], rules = [] } = input;
  const hosts = hostsOf(offers, running);
  const finder = new CandidateFinder(hosts);
  const tallies = new Tallies([...hosts.values()].map(({ agent }) => agent));
  for (const { group, agent } of running) tallies.add(group, hosts.get(agent.id)!.index);
  const preemption = input.preempt === true ? new Preemption(input.disruptionBudgets) : null;
  const waiting: Waiting<R>[] = [];
  /** Until something is assigned, a request fails like an earlier one that asked the same. */
  const failures = new Map<string, readonly WaitReason[]>();

  for (const request of requests.toSorted((a, b) => (b.priority ?? 0) - (a.priority ?? 0))) {
    checkRequest(request);
    const known = failures.size === 0 ? undefined : failures.get(shapeOf(request));
    if (known !== undefined) {
      waiting.push({ request, reasons: known });
      continue;
    }
    const attempt = new Attempt(request, finder.of(request), tallies, { fitness, rules });
    const occupy = ({ host }: Bin): void => {
      host.add(attempt.group, attempt.amounts);
      tallies.add(attempt.group, host.index);
      failures.clear();
    };
    const bin = attempt.best();
    if (bin !== null) {
      bin.assign(request, attempt.amounts);
      occupy(bin);
      continue;
    }
    const reasons = attempt.reasons();
    const choice = request.preempt === false ? null : (preemption?.choose(attempt) ?? null);
    if (choice === null) {
      // A rule of the framework's may look at any field of the request.
      if (rules.length === 0) failures.set(shapeOf(request), reasons);
      waiting.push({ request, reasons });
    } else {
      waiting.push({ request, reasons, preemption: preemption!.claim(choice, attempt) });
      occupy(choice.bin);
    }
  }

  const bins = [...hosts.values()].flatMap((host) => [...host.bins.values()]);
  return {
    assignments: bins.filter(({ assigned }) => assigned.length > 0).map((bin) => assignmentOf<R>(bin)),
    waiting,
    unusedOfferIds: bins.filter(({ assigned }) => assigned.length === 0).flatMap(offerIdsOf),
  };
}

/** All that decides whether a request can be placed. */
function shapeOf(request: PlacementRequest): string {
  const { id, group = id, role, agentId, priority, preempt, volumes, constraints } = request;
  const size = [request.cpus, request.memMb, request.scalars, request.ports];
  return JSON.stringify([group, role, agentId, priority, preempt, volumes, constraints, size]);
}

function offerIdsOf({ offers }: Bin): string[] {
  return offers.map(({ id }) => id.value);
}

function assignmentOf<R extends PlacementRequest>(bin: Bin): Assignment<R> {
  return {
    agent: bin.agent,
    offerIds: offerIdsOf(bin),
    offer: { ...bin.offers[0]!, resources: bin.offers.flatMap(({ resources = [] }) => resources) },
    tasks: bin.assigned.map(({ request, ports }) => ({ request: request as R, ports })),
  };
}

/** Why a request waits, as one line for people. */
export function describeWait({ reasons, preemption }: Omit<Waiting, 'request'>): string {
  if (preemption !== undefined) return `waiting for tasks on agent ${preemption.agentId} to stop`;
  if (reasons.length === 0) return 'no agent has made an offer';
  return reasons
    .map(({ reason, agents }) => `${reason} (${agents} agent${agents === 1 ? '' : 's'})`)
    .join('; ');
}
