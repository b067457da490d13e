/** Forecasts what the orchestrator would do if some agents were lost. */
export { agentFacts } from '../host/facts.js';
export { forecastReplacements } from './replacements.js';
export type { AgentSpace, ForecastOutcome, QuotaSpace, CapacityDemand } from './types.js';
export { isJobWithoutRetries, runningWorkload, type ForecastWorkload } from './workloads.js';
