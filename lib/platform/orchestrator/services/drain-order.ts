// A per-agent service, such as the load balancer or a log shipper, serves the other instances of its host. So it leaves a draining agent last.
import type { ServiceSpec } from '../../../workloads/spec/index.js';
import { ownerOfKey, type Owner } from '../engine/records.js';
import type { World } from '../engine/world.js';
import type { DesiredService } from './records.js';

/**
 * Returns the services that must leave the agent before this per-agent service. Among
 * per-agent services, the highest priority leaves last.
 */
export function servicesLeavingFirst(world: World, { priority }: ServiceSpec, agentId: string): Owner[] {
  const instances = world.keysOn(agentId).filter((key) => /^service\/.*#instance\//.test(key));
  return [...new Set(instances.map(ownerOfKey))].filter((owner) => {
    const other = world.record<DesiredService>(owner)?.value.spec;
    return other?.instances !== 'per-agent' || other.priority < priority;
  });
}
