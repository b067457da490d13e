/** What the orchestrator would do if some agents were lost. */
export { agentFacts } from '../host/facts.js';
export {
  forecastReplacements,
  type AgentSpace,
  type Outcome,
  type QuotaSpace,
  type RoomDemand,
} from './replacements.js';
export { isJobWithoutRetries, runningWorkload, type Workload } from './workloads.js';
