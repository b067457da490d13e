import { ORCHESTRATOR_ID } from '../../base/index.js';
import { isUnreservedScalar, quantities, type Resources } from '../../resources/index.js';
import { isTerminal, type AgentView, type Machine } from '../../state/index.js';

export interface LostWork {
  readonly role: string;
  /** Unreserved quantities. */
  readonly resources: Resources;
}

/** What services and jobs hold on an unreachable agent. It does not count against quota, so that a role at its limit gets replacements. */
export function lostWork(machine: Machine, { agentId, status }: AgentView): LostWork[] {
  if (status.kind !== 'unreachable') return [];
  const tasks = machine.tasks.ofAgent(agentId, (state) => !isTerminal(state));
  return [...tasks, ...machine.executors.ofAgent(agentId)]
    .filter(({ frameworkId }) => frameworkId === ORCHESTRATOR_ID)
    .map(({ role, resources }) => ({ role, resources: quantities(resources.filter(isUnreservedScalar)) }));
}
