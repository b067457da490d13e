export { encryptionHandlers } from './encryption/handlers.js';
export { encryptionStatus } from './encryption/plan.js';
export { ENCRYPTION, isEncrypted, presentAgents, whyNotEncrypting } from './encryption/records.js';
export { NetworkFeed } from './feed.js';
export { NetworkLoop } from './loop.js';
export { ENCRYPTION_GATE, networkReportWrites } from './master-hooks.js';
export {
  NETWORK_NAMESPACE,
  changedMembership,
  memberRecords,
  membershipOf,
  networkSettings,
  networkState,
  type NetworkState,
} from './records.js';
export { freeSubnets } from './subnets.js';
