// What an agent whose host shuts down should wait for: only what the masters are about to move or to take out of the routes.
import { hasReplicas } from '../../../workloads/spec/index.js';
import { takesTasks, type World } from '../engine/world.js';
import { launchObstacle } from '../services/absent.js';
import { conditionOf } from '../services/condition.js';
import { isServedElsewhere } from '../services/host-shutdown.js';
import { PLACEMENT_MS } from '../services/replicas.js';
import type { CopySet } from '../volumes/core/copies/records.js';
import { holdsDrain } from '../volumes/core/copies/drains.js';
import { servicesOn, type LocalService } from './local-services.js';

/** Returns the names of the services and volumes that are about to leave the agent. */
export function awaitedMoves(
  world: World,
  sets: readonly CopySet[],
  agentId: string,
  nowMs: number,
): string[] {
  if (world.agent(agentId)?.shutdown === undefined) return [];
  const volumes = sets
    .filter((set) => set.primary === agentId && holdsDrain(world, set))
    .flatMap(({ members }) => members);
  const services = servicesOn(world, agentId).filter((service) => isLeaving(world, service, nowMs));
  return [...new Set([...volumes, ...services.map(({ spec }) => spec)].map(({ name }) => name))].sort();
}

function isLeaving(world: World, { records, spec, instances }: LocalService, nowMs: number): boolean {
  const serving = instances.filter((one) => conditionOf(world, one).passing);
  if (serving.length === 0) return false;
  if (isServedElsewhere(world, records, spec)) return true;
  if (!hasReplicas(spec) || !world.agents().some(takesTasks)) return false;
  const others = records.instances().filter((instance) => takesTasks(world.agent(instance.agentId)));
  if (others.some(({ streak, killAtMs }) => streak === undefined && killAtMs === undefined)) return true;
  const isJustEvicted = serving.some(({ evictedMs = nowMs }) => nowMs - evictedMs < PLACEMENT_MS);
  return isJustEvicted && launchObstacle({ world, records }) === undefined;
}
