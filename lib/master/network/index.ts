export { NetworkFeed } from './feed.js';
export { NetworkLoop } from './loop.js';
export {
  NETWORK_NAMESPACE,
  changedMembership,
  membershipOf,
  networkSettings,
  networkState,
  reportWrites,
  type NetworkState,
} from './records.js';
export { freeSubnets } from './subnets.js';
