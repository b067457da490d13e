// Finds the instance whose network namespace a task joins through `networkOf`.
import { UNRESTRICTED, type AuthorGrant } from '../../../protocol/auth/index.js';
import type { Spec } from '../../../workloads/spec/index.js';
import { ownerOf, type Owner } from '../engine/records.js';
import type { World } from '../engine/world.js';
import { locateShared } from '../volumes/core/lookup.js';
import { conditionOf } from './condition.js';
import { ServiceRecords, type Instance } from './records.js';

export type SharedNetwork = NonNullable<Instance['networkOf']> & { readonly agentId: string };

/** Returns the service named by `networkOf`, if any, so that the step can watch it. */
export function networkOwners({ networkOf }: Spec): Owner[] {
  return networkOf === undefined ? [] : [ownerOf('service', networkOf)];
}

/** Returns the instance whose network a new task joins, or why there is none. Null for a spec without `networkOf`. */
export function locateNetwork(
  world: World,
  { spec, grant }: { readonly spec: Spec; readonly grant: AuthorGrant },
): SharedNetwork | { readonly obstacle: string } | null {
  const { networkOf: service, role } = spec;
  if (service === undefined) return null;
  const records = new ServiceRecords(world, service);
  const other = records.desired()?.spec;
  const user = spec.kind === 'job' ? `job:${spec.name}` : spec.name;
  // Check the right at each launch, since another team may have taken the name. The message does not reveal that team's service.
  if (other?.role !== role || (grant !== UNRESTRICTED && other.networkUsers?.includes(user) !== true))
    return {
      obstacle: `networkOf needs a service ${service} in the role ${role} that has ${user} in its networkUsers; apply it`,
    };
  const volumes = locateShared(world, spec);
  const agentId = volumes !== null && 'agentId' in volumes ? volumes.agentId : undefined;
  const [newest] = records
    .instances()
    .filter((one) => isJoinable(world, one, role) && one.agentId === (agentId ?? one.agentId))
    .sort((a, b) => b.launchedMs - a.launchedMs);
  if (newest !== undefined) return { service, id: newest.id, agentId: newest.agentId };
  const where = agentId === undefined ? '' : ` on ${world.agent(agentId)!.hostname}, which has the volumes`;
  return { obstacle: `waiting for an instance of ${service} with an address in the cluster network${where}` };
}

function isJoinable(world: World, instance: Instance, role: string): boolean {
  const { clusterNetwork, networkOf, killAtMs } = instance;
  if (clusterNetwork !== true || networkOf !== undefined || killAtMs !== undefined) return false;
  const { phase, tasks } = conditionOf(world, instance);
  return phase === 'running' && tasks.every((task) => task.role === role);
}

/** Whether the instance whose network namespace was joined is stopping or gone. */
export function hasLostNetwork(world: World, { service, id }: NonNullable<Instance['networkOf']>): boolean {
  const other = world.record<Instance>(new ServiceRecords(world, service).keyOf('instance', id))?.value;
  return other === undefined || other.killAtMs !== undefined;
}
