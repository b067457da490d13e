import { FULL_ACCESS } from '../../../../../lib/protocol/auth/index.js';
import { listQueue } from '../../../../../lib/platform/orchestrator/api/queue.js';
import type { api } from '../../../../../lib/protocol/wire/index.js';
import { AllocatedCluster } from './allocated-cluster.js';

export function agent(cpus: number): string {
  return `cpus:${cpus};mem:8192;ports:[31000-31099]`;
}

/** Returns a cluster of agents with 4 CPUs each. A task keeps running, unless `lastsMs` gives a time for its job. */
export function clusterOf(agents: number, lastsMs: Readonly<Record<string, number>> = {}): AllocatedCluster {
  const ids = ['a', 'b', 'c', 'd', 'e'].slice(0, agents);
  const cluster = new AllocatedCluster(Object.fromEntries(ids.map((id) => [id, agent(4)])));
  cluster.fate = ({ name }) => (name in lastsMs ? 'FINISHED' : null);
  cluster.lastsMs = ({ name }) => lastsMs[name]!;
  return cluster;
}

/** Returns the spec of a job whose tasks need one CPU each. */
export function job(name: string, count: number, keys: object = {}): object {
  return { kind: 'job', name, count, cpus: 1, mem: 32, ...keys };
}

export function gang(name: string, count: number, keys: object = {}): object {
  return job(name, count, { gang: true, ...keys });
}

export function queueOf(cluster: AllocatedCluster): readonly api.QueuedGang[] {
  return listQueue(cluster.mirror, FULL_ACCESS, '').gangs;
}
