import { TepuiError } from '../../../base/primitives/index.js';
import {
  NO_RESOURCES,
  add,
  fromMesos,
  type ParsedResource,
  type Resources,
} from '../../../base/resources/index.js';
import type { mesos } from '../../../protocol/wire/index.js';
import { read, type SendCall } from './calls.js';

export interface AgentResources {
  readonly agentId: string;
  readonly total: Resources;
  /** The resources that tasks and executors hold. */
  readonly used: Resources;
  readonly unreachable: boolean;
}

export async function allAgentResources(send: SendCall): Promise<AgentResources[]> {
  const { agents = [], unreachable_agents: lost = [] } = (await read(send, 'GET_AGENTS')).get_agents;
  return [...agents, ...lost].map((agent, i) => ({
    unreachable: i >= agents.length,
    agentId: agent.agent_info.id?.value ?? '',
    total: sumOf(agent.total_resources),
    used: sumOf(agent.allocated_resources),
  }));
}

export async function agentResources(send: SendCall, agentId: string): Promise<AgentResources> {
  const found = (await allAgentResources(send)).find((agent) => agent.agentId === agentId);
  if (found === undefined) throw new TepuiError('UNKNOWN_AGENT', `agent ${agentId} is not registered`);
  if (found.unreachable)
    throw new TepuiError('UNKNOWN_AGENT', `agent ${agentId} is unreachable; try again when it has returned`);
  return found;
}

/**
 * Returns the root directory of the disk that a resource is on. Returns null for the agent's default disk and for
 * resources other than disk.
 */
export function diskRoot({ traits }: ParsedResource): string | null {
  return traits?.disk?.source?.root ?? null;
}

/**
 * Sums a list of resources. It converts them one by one, because the list has a shared volume once for each role that
 * uses it.
 */
function sumOf(list: readonly mesos.Resource[] = []): Resources {
  return list.reduce((sum, one) => add(sum, fromMesos([one])), NO_RESOURCES);
}
