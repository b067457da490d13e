// Orders the services that leave a draining agent. Per-agent services, such as a load balancer or a log shipper, serve the other
// instances of their host, so they leave last.
import type { ServiceSpec } from '../../../workloads/spec/index.js';
import { ownerOfKey, type Owner } from '../engine/records.js';
import type { World } from '../engine/world.js';
import type { DesiredService } from './records.js';

/** Returns the services that must leave the agent first: ordinary services, and per-agent services of a lower priority. */
export function servicesLeavingFirst(world: World, { priority }: ServiceSpec, agentId: string): Owner[] {
  const instances = world.keysOn(agentId).filter((key) => /^service\/.*#instance\//.test(key));
  return [...new Set(instances.map(ownerOfKey))].filter((owner) => {
    const other = world.record<DesiredService>(owner)?.value.spec;
    return other?.instances !== 'per-agent' || other.priority < priority;
  });
}
