import type { LaunchGrant } from '../../auth/index.js';
import { add, scalars, type Resources } from '../../resources/index.js';
import {
  CLUSTER_NETWORK,
  PROTOCOL_OF_DOCKER_OPTIONS,
  PROTOCOL_OF_REWRITES,
  PROTOCOL_OF_ROOT_IN_IMAGES,
  PROTOCOL_OF_SHARED_VOLUMES,
  PROTOCOL_OF_WORKING_DIRS,
} from '../../wire/index.js';
import type { Want } from '../engine/core.js';
import { footprintOf } from '../engine/amounts.js';
import { ownerOf } from '../engine/records.js';
import {
  containersOf,
  dockerKeysInUse,
  onChangeOf,
  type ContainerSpec,
  type Spec,
} from '../../spec/index.js';

export { portResources } from '../engine/amounts.js';

/** The least that the executor of a pod may have. */
export const POD_OVERHEAD: Resources = scalars({ cpus: 0.01, mem: 32 });

export function containerDemand({ cpus, mem, disk, gpus, resources }: ContainerSpec): Resources {
  return scalars({ cpus, mem, disk, gpus, ...resources });
}

/** The scalar resources of one instance or run, without volumes. */
export function demandOf(spec: Spec): Resources {
  const containers = containersOf(spec);
  return containers.map(containerDemand).reduce(add, containers.length > 1 ? POD_OVERHEAD : []);
}

/** What to ask the placer for. A fixed port that is named for both TCP and UDP is asked for once. */
export function requestOf(spec: Spec, allowed?: LaunchGrant): Want['request'] {
  const ports = spec.ports.map(({ hostPort = 0 }) => hostPort);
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
    ...agentNeeds(spec, allowed),
    ...networkNeeds(spec),
  };
}

/** An older agent would start the command in the wrong directory, refuse its container, or could not rewrite its files. */
export function agentNeeds(spec: Spec, allowed?: LaunchGrant): Pick<Want['request'], 'needs'> {
  if (allowed?.imageUsers !== undefined)
    return { needs: { protocol: PROTOCOL_OF_ROOT_IN_IMAGES, key: 'rootInImages' } };
  if (spec.sharedVolumes.length > 0 || (spec.kind === 'service' && spec.shared))
    return { needs: { protocol: PROTOCOL_OF_SHARED_VOLUMES, key: 'sharedVolumes' } };
  const { lookups, secrets } = onChangeOf(spec);
  if (lookups === 'signal' || secrets === 'signal')
    return { needs: { protocol: PROTOCOL_OF_REWRITES, key: 'onChange' } };
  const checks = spec.kind === 'service' && spec.imageCheck !== undefined ? ['imageCheck'] : [];
  if (spec.kind === 'service' && spec.extraHealth.length > 0) checks.push('extraHealth');
  if (containersOf(spec).some(({ ready }) => ready?.type === 'https')) checks.push('ready.type');
  const [key] = [...containersOf(spec).flatMap(dockerKeysInUse), ...checks];
  if (key !== undefined) return { needs: { protocol: PROTOCOL_OF_DOCKER_OPTIONS, key } };
  if (spec.kind === 'job' && spec.upload !== undefined)
    return { needs: { protocol: PROTOCOL_OF_WORKING_DIRS, key: 'upload' } };
  const isNeeded = containersOf(spec).some(({ workingDir }) => workingDir !== undefined);
  return isNeeded ? { needs: { protocol: PROTOCOL_OF_WORKING_DIRS, key: 'workingDir' } } : {};
}

export function networkNeeds({ network }: Spec): Pick<Want['request'], 'clusterNetwork'> {
  return network === CLUSTER_NETWORK ? { clusterNetwork: true } : {};
}

/** The host port of each port of the spec, given the ports that were granted for its request. */
export function hostPortsOf(spec: Spec, granted: readonly number[]): Record<string, number> {
  const free = granted.filter((port) => !spec.ports.some(({ hostPort }) => hostPort === port));
  return Object.fromEntries(spec.ports.map(({ name, hostPort }) => [name, hostPort ?? free.shift()!]));
}
