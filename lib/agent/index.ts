export type { AgentProcessStatus, StopMode } from './agent.js';
export type { ExecutorTiming } from './tasks/executors/types.js';
export type { FetcherLimits } from './tasks/fetcher/index.js';
export { lifelineFd, type Lifeline } from './common/lifeline.js';
export type { MasterConnector } from './common/link.js';
export type { AgentLimits, AgentOptions, AgentTiming } from './options.js';
export { fixedEstimator, type Estimator, type EstimatorInput } from './tasks/revocable/estimator.js';
export { UsageEstimator } from './tasks/revocable/usage-estimator.js';
export { runAgentProcess } from './run-process.js';
export type { AgentSetup } from './setup.js';
export { HostMonitor } from './control/host/monitor.js';
export { rememberedAddress } from './control/api/address.js';
export { DirectoryLock, acquireLock, lockOwner } from './common/lock.js';
export { agentDirectory } from './common/names.js';
export { removeTree } from './common/confined/index.js';
export { removeCopySetsOf } from './data/copies/store/disk.js';
export { installedInit } from './images/runtime/options.js';
export { kernelHasBtrfs } from './data/copies/obstacle.js';
export { removeAgentFromHost, stopProcess } from './removal.js';
export { kernelHasWireguard } from './network/encryption/obstacles.js';
export { removeNetworkOf } from './network/remove.js';
export { storedAgentId } from './tasks/checkpoint/stored-id.js';
export {
  HostRules,
  LISTENING_SET,
  RULES_FILE,
  RULES_TABLE,
  WEB_PORTS,
  rulesHeader,
  type RulesOrigin,
} from './network/firewall/host-rules.js';
export { SS_FLAGS, isSshServer, parseSockets, type Socket } from './network/firewall/listeners.js';
export type { AgentAccess } from './control/api/access.js';
