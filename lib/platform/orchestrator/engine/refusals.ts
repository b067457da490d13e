import type { ExtendedPlacementRequest, PlacementObstacle, Placer } from '../../../client/placement/index.js';
import type { AgentRefusal } from './core.js';

const AGENTS_NAMED = 50;
const REASONS_KEPT = 20;

/** Returns the reasons why a request fits nowhere, each with a sample of the agents that it applies to. */
export function agentRefusals(
  placer: Placer,
  request: ExtendedPlacementRequest,
  agentIds: Iterable<string>,
  reasons: readonly PlacementObstacle[],
  kindOfRule: (agentId: string) => AgentRefusal['kind'],
): AgentRefusal[] {
  const named = new Map(reasons.map(({ reason }) => [reason, [] as string[]]));
  const asked = request.agentId === undefined ? [...agentIds].slice(0, AGENTS_NAMED) : [request.agentId];
  for (const agentId of asked) {
    const choice = placer.place({ ...request, agentId });
    if (choice.bin === undefined) named.get(choice.reasons[0]?.reason ?? '')?.push(agentId);
  }
  return reasons.slice(0, REASONS_KEPT).map(({ kind, resource, reason, agents, agentId }) => ({
    kind: kind === 'rule' ? kindOfRule(agentId!) : kind === 'volume' ? 'reservation' : kind,
    resource,
    reason,
    agents,
    agentIds: named.get(reason)!,
  }));
}
