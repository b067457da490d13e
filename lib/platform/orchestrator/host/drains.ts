import { ORCHESTRATOR_ID, type TaskView } from '../../../consensus/state/index.js';
import { decodeTaskSpec, readTaskLaunch } from '../../../protocol/wire/index.js';

/**
 * Whether the task is a service's, which the orchestrator itself moves off a draining agent,
 * within the service's disruption budget.
 */
export function isMovedByOrchestrator({ frameworkId, spec }: TaskView): boolean {
  if (frameworkId !== ORCHESTRATOR_ID) return false;
  return readTaskLaunch(frameworkId, decodeTaskSpec(spec)).service !== undefined;
}
