import type { AgentId, FrameworkId } from '../../base/primitives/index.js';
import { agentName as nameOf, type StateMachine } from '../../consensus/state/index.js';

/** The id of the built-in framework that runs services and jobs. Its tasks are named after their service or job. */
export const ORCHESTRATOR = 'tepui-orchestrator';

export function agentName({ agents }: StateMachine, agentId: string): string {
  const agent = agents.get(agentId as AgentId);
  return agent === null ? agentId : nameOf(agent);
}

export function frameworkName({ frameworks }: StateMachine, frameworkId: string): string {
  return frameworks.get(frameworkId as FrameworkId)?.name ?? frameworkId;
}
