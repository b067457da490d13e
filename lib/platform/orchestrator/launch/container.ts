import type { mesos } from '../../../protocol/wire/index.js';
import { ulimitRange, type ContainerSpec, type Spec } from '../../../workloads/spec/index.js';

type Ports = Readonly<Record<string, number>>;
type Mount = Omit<ContainerSpec['mounts'][number], 'noCopy'>;
type Rlimit = NonNullable<mesos.RLimitInfo['rlimits']>[number];
type Capability = NonNullable<mesos.CapabilityInfo['capabilities']>[number];

/** Returns a `ContainerInfo` that only sets the network, for a pod or a task without an image. Null in the host's network. */
export function networkContainer(spec: Spec, ports: Ports): mesos.ContainerInfo | null {
  if (spec.network === 'host') return null;
  return { type: 'MESOS', network_infos: [{ name: spec.network, port_mappings: mappingsOf(spec, ports) }] };
}

/** The container of a task that is not in a pod. Null for a plain process. */
export function taskContainer(spec: Spec, one: ContainerSpec, ports: Ports): mesos.ContainerInfo | null {
  const volumes = one.mounts.map(hostVolume);
  if (one.image === undefined) return networkContainer(spec, ports);
  const { network } = spec;
  const mode = network === 'host' ? 'HOST' : network === 'none' ? 'NONE' : 'USER';
  const image = imageContainer(one, one.image, volumes);
  return {
    ...image,
    docker: { ...image.docker!, network: mode },
    ...(mode === 'USER' && { network_infos: networkContainer(spec, ports)!.network_infos! }),
  };
}

/** Returns the container of a pod's task. Persistent volumes and mounts with a relative source come from the executor's sandbox. */
export function podContainer(one: ContainerSpec, volumePaths: readonly string[]): mesos.ContainerInfo | null {
  const unmounted = volumePaths.filter((path) => !one.mounts.some((mount) => mount.path === path));
  const mounts = [...unmounted.map((path) => ({ source: path, path, readOnly: false })), ...one.mounts];
  const volumes = mounts.map((mount): mesos.Volume => {
    const { host_path: _, ...volume } = hostVolume(mount);
    if (mount.source.startsWith('/')) return hostVolume(mount);
    return {
      ...volume,
      source: { type: 'SANDBOX_PATH', sandbox_path: { type: 'PARENT', path: mount.source } },
    };
  });
  if (one.image !== undefined) return imageContainer(one, one.image, volumes);
  return volumes.length === 0 ? null : { type: 'MESOS', volumes };
}

function imageContainer(
  one: ContainerSpec,
  image: string,
  volumes: readonly mesos.Volume[],
): mesos.ContainerInfo {
  const capabilities = one.capabilities?.map((name) => name.replace(/^CAP_/, '') as Capability);
  const linux = {
    ...(capabilities && { effective_capabilities: { capabilities } }),
    ...(one.shmSize !== undefined && { shm_size: Math.ceil(one.shmSize) }),
  };
  const parameters = parametersOf(one);
  return {
    type: 'DOCKER',
    docker: {
      image,
      privileged: one.privileged,
      force_pull_image: one.pull === 'always',
      ...(parameters.length > 0 && { parameters }),
    },
    volumes,
    ...(one.hostname !== undefined && { hostname: one.hostname }),
    ...(Object.keys(linux).length > 0 && { linux_info: linux }),
  };
}

/** Returns the container's settings as Docker parameters, named like the options of `docker run`. */
function parametersOf(one: ContainerSpec): mesos.Parameter[] {
  const values = {
    'stop-signal': one.stopSignal === undefined ? [] : [one.stopSignal],
    init: one.init ? ['true'] : [],
    'read-only': one.readOnlyRoot ? ['true'] : [],
    'add-host': one.extraHosts,
    tmpfs: one.tmpfs,
    user: one.imageUser === undefined ? [] : [one.imageUser],
    'group-add': one.extraGroups,
    'cap-add': one.capAdd,
    'cap-drop': one.capDrop,
    sysctl: Object.entries(one.sysctls).map(([name, value]) => `${name}=${value}`),
  };
  return Object.entries(values).flatMap(([key, all]) => all.map((value) => ({ key, value })));
}

export function withUlimits(
  { ulimits }: ContainerSpec,
  container: mesos.ContainerInfo | null,
): mesos.ContainerInfo | null {
  const written = (amount: number): string => String(amount === Infinity ? 2n ** 64n - 1n : amount);
  const rlimits = Object.entries(ulimits).map(([name, limit]): Rlimit => {
    const { soft, hard } = ulimitRange(limit);
    const type = `RLMT_${name.toUpperCase()}` as NonNullable<Rlimit['type']>;
    return { type, soft: written(soft), hard: written(hard) };
  });
  return rlimits.length === 0 ? container : { type: 'MESOS', ...container, rlimit_info: { rlimits } };
}

/** Returns the container with its image pinned to its digest, if that is known. A pinned image is pulled only if it is missing. */
export function withPinnedImage(
  one: ContainerSpec,
  digests: Readonly<Record<string, string>>,
): ContainerSpec {
  if (one.image?.includes('@') === true) return { ...one, pull: 'missing' };
  if (one.image === undefined || !Object.hasOwn(digests, one.image)) return one;
  return { ...one, image: `${one.image}@${digests[one.image]}`, pull: 'missing' };
}

function hostVolume({ source, path, readOnly }: Mount): mesos.Volume {
  return { host_path: source, container_path: path, mode: readOnly ? 'RO' : 'RW' };
}

function mappingsOf(spec: Spec, ports: Ports): NonNullable<mesos.NetworkInfo['port_mappings']> {
  return spec.ports.map(({ name, containerPort, protocol }) => ({
    host_port: ports[name]!,
    container_port: containerPort ?? ports[name]!,
    protocol,
  }));
}
