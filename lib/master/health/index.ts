export { HostWatch } from './host-watch.js';
export { DEFAULT_MAX_SHARE_OUT, HealthLoop } from './loop.js';
export {
  FAILING,
  OUT,
  agentsIn,
  changedAgent,
  describeFailure,
  failureOf,
  healthWarnings,
  isTakenOut,
} from './records.js';
