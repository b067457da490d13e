/** The DNS listener of masters and agents, and the names of services. */
export { Forwarder, upstreamsOf } from './forwarder.js';
export { listenForDns, type DnsListenerOptions } from './listen.js';
export { TASK_NAME, frameworkLabels, marathonLabel, mesosLabel } from './names.js';
export { isOwnAddress, subnetMatcher } from './addresses.js';
export { ServiceNames } from './service-names.js';
export type { Endpoint } from './zone.js';
export {
  withDefaultRoles,
  groupOf,
  inGroup,
  instanceHostName,
  looksPublic,
  serviceLabels,
} from '../spec/index.js';
