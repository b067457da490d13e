import { ZOOKEEPER_WORKLOADS, type ZooKeeperWorkload } from './zookeeper/index.js';

/** On somebody else's cluster, the workloads keep to this znode and this role. */
export const ROOT = '/tepui-chaos';
export const ROLE = 'tepui-chaos';

/** Those of `npm run chaos` without `--workloads`. */
export const DEFAULT_WORKLOADS = ['registers', 'tasks', 'http', 'jobs', ...ZOOKEEPER_WORKLOADS] as const;

/** What can be put on a cluster. Each is described in `docs/reference/chaos.md#workloads`. */
export const WORKLOADS = [
  ...DEFAULT_WORKLOADS,
  'capacity',
  'quota',
  'services',
  'framework',
  'traffic',
] as const;

export type WorkloadName = (typeof WORKLOADS)[number];

export function isZooKeeper(name: WorkloadName): name is ZooKeeperWorkload {
  return ZOOKEEPER_WORKLOADS.some((one) => one === name);
}

/** Release 0.1.0 has no HTTP API for frameworks, no quota and no orchestrator. */
export function servedByOldRelease(name: WorkloadName): boolean {
  return name === 'registers' || name === 'tasks' || isZooKeeper(name);
}
