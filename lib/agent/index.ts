export type { AgentStatus, StopMode } from './agent.js';
export type { ExecutorTiming } from './executors/types.js';
export type { FetcherLimits } from './fetcher/index.js';
export { lifelineFd, type Lifeline } from './lifeline.js';
export type { MasterConnector } from './link.js';
export type { AgentLimits, AgentOptions, AgentTiming } from './options.js';
export { fixedEstimator, type Estimator, type EstimatorInput } from './revocable/estimator.js';
export { runAgentProcess } from './run-process.js';
export type { AgentSetup } from './setup.js';
