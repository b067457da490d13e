/** The configuration of masters and agents. */
export { containersSchema } from './containers.js';
export { OFF, listenOf } from './listeners.js';
export type { ProcessKind } from './inspect.js';
export { loadConfig, surroundingsOf, type Overrides } from './load.js';
export { NETWORK_DEFAULTS, type NetworkConfig } from './network.js';
export { literalPath, type ProcessEnvironment } from './paths.js';
export { attributesFlag, resourcesFlag } from './resources.js';
export { agentSchema } from './agent-schema.js';
export { masterSchema } from './master-schema.js';
export type { AgentConfig } from './agent-config.js';
export type { MasterConfig } from './master-config.js';
export { DEFAULT_LIFETIME_MS, type AgentTlsConfig } from './tls.js';
export { measureHost, reservationFor } from './system-reserved.js';
export { MOUNTS_SUFFIX, waitForDisks } from './late-disks.js';
export { LOGIN_SCHEMES } from './zookeeper.js';
