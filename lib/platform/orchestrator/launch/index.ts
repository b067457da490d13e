/** Turns a spec into requests for the placer and launches for the masters. Services and jobs share this code. */
export { isInClusterNetwork, reachablePeer, reachablePorts } from './network.js';
export { copiesIn, demandOf, hostPortsOf, networkNeeds, portResources, requestOf } from './demand.js';
export { releaseTask, type TaskRelease } from './release.js';
export { launchOperation, renderFor, taskIdsOf, type LaunchIdentity, type Peer } from './operation.js';
export { findDirectPorts, neededHostAccess } from './host-access.js';
export { storedGrant } from './stored-grant.js';
export { apiIdentityOf, containerRights, grantCovers, usedRights } from './used-rights.js';
export { withPinnedImage } from './container.js';
export { softwareNamedBy } from './software.js';
export { grantedRights, namesNobody, uidOwnerOf, usesOwnerUid, type GrantedSpec } from './uid-owner.js';
