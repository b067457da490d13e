/** Exports the agent's defaults and a few host utilities, for programs that must not load the whole agent. */
export { defaultMinFreeDiskMb, type EvictionSettings } from '../../tasks/eviction/settings.js';
export { EXECUTOR_TIMING, type ExecutorTiming } from '../../tasks/executors/types.js';
export { FETCHER_LIMITS, type FetcherLimits } from '../../tasks/fetcher/limits.js';
export { CAPABILITIES } from '../../images/runtime/capabilities.js';
export { CONTAINER_SETTINGS, type ContainerSettings } from '../../common/container-settings.js';
export { ISOLATION_SETTINGS, type IsolationSettings } from '../../tasks/isolation/settings.js';
export { LIFELINE_VARIABLE, lifelineFd, watchLifeline } from '../../common/lifeline.js';
export {
  LOG_SETTINGS,
  MAX_LOG_FILES,
  SANDBOX_SETTINGS,
  type LogSettings,
  type SandboxSettings,
} from '../../tasks/logs/settings.js';
export { AGENT_NETWORK_SETTINGS, type AgentNetworkSettings } from '../../network/settings.js';
export {
  absentMounts,
  followLinks,
  isOnMount,
  mountPoints,
  readLines,
  type ExpectedMount,
} from '../../common/platform/mounts.js';
export { protectWithoutChildren } from '../../common/platform/oom-score.js';
export { ESTIMATE_INTERVAL_MS } from '../../tasks/revocable/oversubscription.js';
export { VOLUME_SETTINGS, type VolumeSettings } from '../../data/volumes/settings.js';
export { DISK_PRESSURE, START_TIMEOUT_MS, type DiskPressureSettings } from '../../common/host-settings.js';
export type { AgentDnsSettings } from '../../network/dns/settings.js';
export { SHUTDOWN_TIMEOUT_MS } from '../shutdown/settings.js';
