export type { AgentStatus, StopMode } from './agent.js';
export type { ExecutorTiming } from './executors/types.js';
export type { FetcherLimits } from './fetcher/index.js';
export { lifelineFd, type Lifeline } from './lifeline.js';
export type { MasterConnector } from './link.js';
export type { AgentLimits, AgentOptions, AgentTiming } from './options.js';
export { fixedEstimator, type Estimator, type EstimatorInput } from './revocable/estimator.js';
export { UsageEstimator } from './revocable/usage-estimator.js';
export { runAgentProcess } from './run-process.js';
export type { AgentSetup } from './setup.js';
export { HostMonitor } from './host/monitor.js';
export { rememberedAddress } from './api/address.js';
export { FolderLock, acquireLock, lockOwner } from './lock.js';
export { FORMER_SUPERVISOR, agentFolder } from './names.js';
export { removeTree } from './confined/index.js';
export { removeCopySetsOf } from './copies/store/disk.js';
export { installedInit } from './images/runtime/options.js';
export { kernelHasBtrfs } from './copies/obstacle.js';
export { removeAgentFromHost, stopProcess } from './removal.js';
export { kernelHasWireguard } from './network/encryption/obstacles.js';
export { removeNetworkOf } from './network/remove.js';
export { storedAgentId } from './checkpoint/stored-id.js';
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
