/** The parts of the services code that the backups module imports. */
export { ServiceRecords, isDeploymentOf, type Slot } from './records.js';
export { instancesInTraffic } from './traffic.js';
export { whyUnusable } from './absent.js';
export { agentName } from './problems.js';
export { serviceNames, waitingOf } from './view.js';
