import { appendAt } from '../../../base/primitives/index.js';
import type { ServiceSpec } from '../../../workloads/spec/index.js';
import { ownerOfKey, type Owner } from '../engine/records.js';
import type { World } from '../engine/world.js';
import { ServiceRecords, type DesiredService, type Instance } from '../services/records.js';

export interface LocalService {
  readonly records: ServiceRecords;
  readonly spec: ServiceSpec;
  readonly instances: readonly Instance[];
}

export function servicesOn(world: World, agentId: string): LocalService[] {
  const byOwner = new Map<Owner, Instance[]>();
  for (const key of world.keysOn(agentId).filter((one) => /^service\/.*#instance\//.test(one))) {
    const owner = ownerOfKey(key);
    appendAt(byOwner, owner, world.record<Instance>(key)!.value);
  }
  return [...byOwner].flatMap(([owner, instances]) => {
    const spec = world.record<DesiredService>(owner)?.value.spec;
    return spec === undefined ? [] : { records: new ServiceRecords(world, spec.name), spec, instances };
  });
}
