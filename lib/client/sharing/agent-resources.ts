import { TepuiError } from '../../base/index.js';
import { NO_RESOURCES, add, fromMesos, type Resource, type Resources } from '../../resources/index.js';
import type { mesos } from '../../wire/index.js';
import { read, type SendCall } from './calls.js';

export interface AgentResources {
  readonly agentId: string;
  readonly total: Resources;
  /** What tasks and executors hold. */
  readonly used: Resources;
}

export async function allAgentResources(send: SendCall): Promise<AgentResources[]> {
  const { agents = [] } = (await read(send, 'GET_AGENTS')).get_agents;
  return agents.map((agent) => ({
    agentId: agent.agent_info.id?.value ?? '',
    total: sumOf(agent.total_resources),
    used: sumOf(agent.allocated_resources),
  }));
}

export async function agentResources(send: SendCall, agentId: string): Promise<AgentResources> {
  const found = (await allAgentResources(send)).find((agent) => agent.agentId === agentId);
  if (found === undefined) throw new TepuiError('UNKNOWN_AGENT', `agent ${agentId} is not registered`);
  return found;
}

/** The root of the disk that a resource lies on; null for the agent's default disk and for other resources. */
export function diskRoot({ traits }: Resource): string | null {
  return traits?.disk?.source?.root ?? null;
}

/** One by one, since a shared volume is listed for each role that uses it. */
function sumOf(list: readonly mesos.Resource[] = []): Resources {
  return list.reduce((sum, one) => add(sum, fromMesos([one])), NO_RESOURCES);
}
