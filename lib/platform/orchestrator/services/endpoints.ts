// Where the instances of a service listen, for the lookups of others.
import { keepsAddresses, type LookupEndpoint, type LookupSpec } from '../../../workloads/spec/index.js';
import type { Desired } from '../engine/core.js';
import type { World } from '../engine/world.js';
import { conditionOf } from './condition.js';
import { ServiceRecords, type DesiredService, type Instance } from './records.js';
import { instancesInTraffic } from './traffic.js';

/** The most endpoints of one lookup. It keeps the record `#inputs` of a service with 16 lookups below the store's size limit. */
const MOST_ENDPOINTS = 500;

export interface FoundEndpoints {
  readonly endpoints: readonly LookupEndpoint[];
  /** Why the lookup has no usable endpoint, such as no ready instance, or null if it has one. */
  readonly fault: string | null;
}

/**
 * Returns the endpoints of a lookup, in the same order on every master. They are those of the ready instances, or of all placed
 * instances if the looked-up service's instances keep their addresses.
 */
export function findEndpoints(
  world: World,
  { readable = [] }: Pick<Desired<unknown>, 'readable'>,
  { service, port }: LookupSpec,
): FoundEndpoints {
  const records = new ServiceRecords(world, service);
  const desired = records.desired();
  if (desired === null || desired.deleted === true)
    return { endpoints: [], fault: `there is no service ${service}` };
  if (!readable.some(({ name, role }) => name === service && role === desired.spec.role))
    return { endpoints: [], fault: `${service} has another role now; apply this spec again to follow it` };
  const name = port ?? desired.spec.ports[0]?.name ?? '';
  const serving = instancesInTraffic(world, records);
  const reachable = serving.filter(({ taskIds }) => !world.task(taskIds[0]!)?.loopbackPorts?.includes(name));
  const ready = readyEndpoints(world, reachable, name);
  const all = keepsAddresses(desired.spec) ? placedEndpoints(world, records, desired, name) : ready;
  const endpoints = all.slice(0, MOST_ENDPOINTS);
  if (ready.length > 0 && all.length > 0) return { endpoints, fault: null };
  if (serving.length > 0 && reachable.length === 0)
    return { endpoints, fault: `${service} listens on port ${name} only on loopback` };
  const hasPort = desired.spec.ports.some((one) => one.name === name);
  return { endpoints, fault: `${service} has no ${hasPort ? 'ready instance' : `port ${name}`.trim()}` };
}

function readyEndpoints(world: World, instances: readonly Instance[], name: string): LookupEndpoint[] {
  return instances
    .flatMap((instance) => {
      const { tasks } = conditionOf(world, instance);
      const { ordinal, clusterNetwork, agentId } = instance;
      const ip = clusterNetwork ? tasks[0]?.address : world.agent(agentId)?.ip;
      const port = instance.ports.find((one) => one.name === name)?.port;
      return ip && port ? { ip, port, ...(ordinal !== undefined && { ordinal }) } : [];
    })
    .sort((a, b) => (a.ip === b.ip ? a.port - b.port : a.ip < b.ip ? -1 : 1));
}

function placedEndpoints(
  world: World,
  records: ServiceRecords,
  { spec }: DesiredService,
  name: string,
): LookupEndpoint[] {
  const count = (spec.autoscale && records.status()?.autoscale?.count) ?? Number(spec.instances);
  return records
    .slots()
    .flatMap(({ ordinal, agentId, ip, ports }) =>
      ordinal < count && Object.hasOwn(ports, name)
        ? { ip: world.agent(agentId)?.ip ?? ip, port: ports[name]!, ordinal }
        : [],
    );
}
