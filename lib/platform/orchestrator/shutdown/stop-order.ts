// The order in which an agent stops the instances that are still on its host at a shutdown.
import { prerequisitesOf, writtenShares, type ServiceSpec } from '../../../workloads/spec/index.js';
import type { api } from '../../../protocol/wire/index.js';
import type { World } from '../engine/world.js';
import { ServiceRecords } from '../services/records.js';
import { servicesOn } from './local-services.js';

const PER_AGENT_RANK = 1_000;

/**
 * Returns the rank of each service on the agent; lower ranks stop first. A service ranks
 * above all that depend on it, also through services on other hosts.
 */
export function stopRanks(world: World, agentId: string): api.StopRank[] {
  const services = servicesOn(world, agentId);
  const specs = dependentsFirst(
    world,
    services.map(({ spec }) => spec),
  );
  const ranks = new Map(specs.map((spec) => [spec.name, ownRank(spec)]));
  for (const spec of specs)
    for (const name of prerequisitesOf(spec))
      ranks.set(name, Math.max(ranks.get(name) ?? 0, ranks.get(spec.name)! + 1));
  return services.map(({ spec, instances }) => ({
    rank: ranks.get(spec.name)!,
    task_ids: instances.flatMap(({ taskIds }) => taskIds),
  }));
}

/**
 * Returns a service's rank before `dependsOn` counts. Services with data stop late, since applications often use a database without
 * naming it. Per-agent services stop last.
 */
function ownRank(spec: ServiceSpec): number {
  const { instances, stateful, sharedVolumes } = spec;
  return instances === 'per-agent'
    ? PER_AGENT_RANK
    : Number(stateful || sharedVolumes.length > 0 || writtenShares(spec).length > 0);
}

/** Returns these specs and all that they depend on, each before its dependencies. */
function dependentsFirst(world: World, specs: readonly ServiceSpec[]): ServiceSpec[] {
  const seen = new Set<string>();
  const ordered: ServiceSpec[] = [];
  const visit = (spec: ServiceSpec | undefined): void => {
    if (spec === undefined || seen.has(spec.name)) return;
    seen.add(spec.name);
    for (const name of prerequisitesOf(spec)) visit(new ServiceRecords(world, name).desired()?.spec);
    ordered.push(spec);
  };
  specs.forEach(visit);
  return ordered.reverse();
}
