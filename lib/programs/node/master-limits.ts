import { MASTER_LIMITS, parseMinimum } from '../../cluster/master/index.js';
import type { MasterConfig } from './config/master-config.js';
import { treeLimitsOf } from './config/zookeeper.js';
import { leaderSilenceMs, allowedSilenceMs } from './config/timing.js';

/** The default limits, with those that the configuration sets. */
export function masterLimits(config: MasterConfig): typeof MASTER_LIMITS {
  const { agentTimeoutMs, electionMs } = config.timing;
  const liveness = { ...MASTER_LIMITS.liveness, agentTimeoutMs, pauseMs: electionMs / 2 };
  const { offerTimeoutMs } = config.mesos;
  const allocator = {
    ...MASTER_LIMITS.allocator,
    minimum: parseMinimum(config.mesos.minAllocatableResources),
    filterGpus: config.mesos.filterGpuResources,
    unshared: config.mesos.fairSharingExcludedResources,
  };
  return {
    ...MASTER_LIMITS,
    liveness,
    scheduler: {
      ...MASTER_LIMITS.scheduler,
      leaderSilenceMs: leaderSilenceMs(config.timing, MASTER_LIMITS.scheduler.leaderSilenceMs),
      allowedSilenceMs: allowedSilenceMs(config.timing),
    },
    allocator,
    offers: { ...MASTER_LIMITS.offers, offerTimeoutMs },
    maxShareOut: config.hostHealth.maxShareOut,
    collector: {
      ...MASTER_LIMITS.collector,
      intervalMs: config.zookeeper.containerCheckIntervalMs,
      emptyContainerMs: config.zookeeper.emptyContainerMs,
    },
    serverList: { ...MASTER_LIMITS.serverList, clientAddresses: config.zookeeper.listClientAddresses },
    tree: treeLimitsOf(config.zookeeper),
  };
}
