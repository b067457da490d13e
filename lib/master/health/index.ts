export { HostWatch } from './host-watch.js';
export { DEFAULT_MAX_SHARE_OUT, HealthLoop } from './loop.js';
export {
  FAILING,
  FAULT,
  OUT,
  agentFault,
  changedHealth,
  isUnhealthy,
  whyUnhealthy,
  agentsIn,
  changedAgent,
  describeFailure,
  failureOf,
  healthWarnings,
  isTakenOut,
  storedImageKeys,
} from './records.js';
