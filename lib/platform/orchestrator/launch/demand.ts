import type { AuthorGrant } from '../../../protocol/auth/index.js';
import { add, scalars, type Resources } from '../../../base/resources/index.js';
import { CLUSTER_NETWORK, type api } from '../../../protocol/wire/index.js';
import type { Want } from '../engine/core.js';
import { footprintOf } from '../engine/amounts.js';
import { ownerOf } from '../engine/records.js';
import { containersOf, type ContainerSpec, type Spec } from '../../../workloads/spec/index.js';
import { neededHostAccess } from './host-access.js';

export { portResources } from '../engine/amounts.js';

/** The smallest resources that the executor of a pod may have. */
export const POD_OVERHEAD: Resources = scalars({ cpus: 0.01, mem: 32 });

export function containerDemand({ cpus, mem, disk, gpus, resources }: ContainerSpec): Resources {
  return scalars({ cpus, mem, disk, gpus, ...resources });
}

/** The scalar resources of one instance or run, without volumes. */
export function demandOf(spec: Spec): Resources {
  const containers = containersOf(spec);
  return containers.map(containerDemand).reduce(add, containers.length > 1 ? POD_OVERHEAD : []);
}

/** Returns the placement request for one instance or task. A fixed port that is used for both TCP and UDP is requested once. */
export function requestOf(
  spec: Spec,
  allowed: AuthorGrant,
  directPorts: readonly api.TaskLaunchDirectPort[] = [],
): Want['request'] {
  const ports = spec.ports
    .map(({ hostPort = 0 }) => hostPort)
    .filter((port) => !directPorts.some((direct) => direct.port === port));
  const hostAccess = neededHostAccess(spec, allowed);
  const { cpus, memMb, scalars: others } = footprintOf(demandOf(spec));
  return {
    cpus,
    memMb,
    scalars: others,
    ports: ports.filter((port, i) => port === 0 || ports.indexOf(port) === i),
    role: spec.role,
    priority: spec.priority,
    preempt: spec.preempt,
    constraints: spec.constraints,
    affinities: spec.affinity.map(({ service, field = '', operator = 'IS', value = '', weight }) =>
      service === undefined
        ? { field, operator, value, weight }
        : { group: ownerOf('service', service), weight },
    ),
    spread: spec.spread.map((field) => ({ field })),
    strategy: spec.packing,
    ...networkNeeds(spec),
    ...(copiesIn(spec) > 1 && { holdsCopies: true }),
    ...(hostAccess && { hostAccess }),
    ...(directPorts.length > 0 && { directPorts }),
  };
}

/** Returns the highest `copies` among the spec's volumes, or 1 if it has none. */
export function copiesIn(spec: Spec | null): number {
  return Math.max(1, ...(spec?.kind === 'service' ? spec.volumes : []).map(({ copies = 1 }) => copies));
}

export function networkNeeds({ network }: Spec): Pick<Want['request'], 'clusterNetwork'> {
  return network === CLUSTER_NETWORK ? { clusterNetwork: true } : {};
}

/** The host port of each port of the spec, given the ports that were granted for its request. */
export function hostPortsOf(spec: Spec, granted: readonly number[]): Record<string, number> {
  const free = granted.filter((port) => !spec.ports.some(({ hostPort }) => hostPort === port));
  return Object.fromEntries(spec.ports.map(({ name, hostPort }) => [name, hostPort ?? free.shift()!]));
}
