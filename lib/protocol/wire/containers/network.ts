import { MOST_PORTS } from '../../../base/primitives/index.js';
import type * as mesos from '../mesos/index.js';
import { throwInvalid, quoted, throwUnsupported } from './faults.js';

export type PortMapping = Required<NonNullable<mesos.NetworkInfo['port_mappings']>[number]>;

export type NetworkSpec =
  | { readonly kind: 'host' }
  /** With `none`, the container has only a loopback interface. */
  | { readonly kind: 'none' }
  | { readonly kind: 'cni'; readonly name: string; readonly ports: readonly PortMapping[] };

/** The name of the CNI network that every agent provides. */
export const BRIDGE_NETWORK = 'bridge';

/**
 * The name of the cluster network, which spans all agents. While that network is disabled, this name refers to an
 * ordinary CNI network.
 */
export const CLUSTER_NETWORK = 'cluster';

export function parseContainerNetwork(container: mesos.ContainerInfo, path: string): NetworkSpec {
  const infos = container.network_infos ?? [];
  if (infos.length > 1) throwUnsupported(`${path}.network_infos with more than one network`);
  const info = infos[0] ?? {};
  for (const { ip_address, protocol } of info.ip_addresses ?? [])
    if (ip_address !== undefined || protocol === 'IPv6')
      throwUnsupported(`${path}.network_infos[0].ip_addresses with a fixed or IPv6 address`);
  const docker = container.type === 'DOCKER' ? container.docker : undefined;
  const mode =
    docker === undefined ? (info.name === undefined ? 'HOST' : 'USER') : (docker.network ?? 'HOST');
  const ports = docker?.port_mappings?.length ? docker.port_mappings : (info.port_mappings ?? []);
  if (mode === 'HOST' || mode === 'NONE') {
    if (ports.length > 0)
      throwInvalid(`${path} has port_mappings, which need a network such as ${BRIDGE_NETWORK}`);
    return { kind: mode === 'HOST' ? 'host' : 'none' };
  }
  const name = mode === 'BRIDGE' ? BRIDGE_NETWORK : (info.name ?? '');
  if (!/^[A-Za-z0-9][\w.-]{0,127}$/.test(name))
    throwInvalid(`${path}.network_infos[0].name is ${quoted(name)}; it must be the name of a CNI network`);
  return { kind: 'cni', name, ports: portsOf(ports, path) };
}

function portsOf(given: NonNullable<mesos.NetworkInfo['port_mappings']>, path: string): PortMapping[] {
  if (given.length > MOST_PORTS)
    throwInvalid(`${path} has ${given.length} port_mappings; the limit is ${MOST_PORTS}`);
  const taken = new Set<string>();
  return given.map(({ host_port, container_port, protocol: written = 'tcp' }) => {
    const protocol = written.toLowerCase();
    if (protocol !== 'tcp' && protocol !== 'udp')
      throwInvalid(`${path} maps a port with the protocol ${quoted(written)}; use tcp or udp`);
    for (const port of [host_port, container_port])
      if (port < 1 || port > 65_535) throwInvalid(`${path} maps the port ${port}; use 1 to 65535`);
    if (taken.has(protocol + host_port))
      throwInvalid(`${path} maps the host port ${host_port}/${protocol} twice`);
    taken.add(protocol + host_port);
    return { host_port, container_port, protocol };
  });
}
