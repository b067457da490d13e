// Adapts ports and addresses to the cluster network. While that network is off, `cluster` names an ordinary CNI network.
import { instanceHostName, networkKeysInUse, type Spec } from '../../../workloads/spec/index.js';
import type { RecordView } from '../../../consensus/state/index.js';
import { CLUSTER_NETWORK, type api } from '../../../protocol/wire/index.js';
import { decodeRecord } from '../engine/records.js';
import type { EngineAgent } from '../engine/world.js';

type Ports = Readonly<Record<string, number>>;

export function isInClusterNetwork(spec: Spec, agent: Pick<EngineAgent, 'network'>): boolean {
  return spec.network === CLUSTER_NETWORK && agent.network !== undefined;
}

/** Returns the ports at which others reach an instance: its host ports, or its container ports in the cluster network. */
export function reachablePorts(spec: Spec, agent: Pick<EngineAgent, 'network'>, hostPorts: Ports): Ports {
  if (!isInClusterNetwork(spec, agent)) return hostPorts;
  const own = spec.ports.flatMap(({ name, containerPort }) => (containerPort ? [[name, containerPort]] : []));
  return { ...hostPorts, ...(Object.fromEntries(own) as Ports) };
}

/**
 * Returns the address at which peers reach a stateful instance. In the cluster network each
 * run has a new IP, so they get its DNS name.
 */
export function reachablePeer<Peer extends { readonly ordinal: number; readonly ports: Ports }>(
  spec: Spec,
  agent: Pick<EngineAgent, 'network'>,
  peer: Peer,
): Peer {
  if (!isInClusterNetwork(spec, agent)) return peer;
  const host = instanceHostName(spec.name, peer.ordinal);
  return { ...peer, host, ip: host, ports: reachablePorts(spec, agent, peer.ports) };
}

/** Returns the ports that are mapped from the host: all of them, or in the cluster network only those with a `hostPort`. */
export function publishedPorts(spec: Spec, agent: Pick<EngineAgent, 'network'>): Spec['ports'] {
  return spec.ports.filter(({ hostPort }) => hostPort !== undefined || !isInClusterNetwork(spec, agent));
}

/** Returns the network settings of a launch. `instanceId` is the instance whose network the task joins through `networkOf`. */
export function networkLaunch(spec: Spec, instanceId?: string): Pick<api.TaskLaunch, 'network'> {
  if (networkKeysInUse(spec).length === 0) return {};
  const addresses = spec.ports.flatMap(({ hostPort, protocol, hostAddress }) =>
    hostAddress === undefined ? [] : [[`${hostPort}/${protocol}`, hostAddress] as const],
  );
  return {
    network: {
      ...(instanceId !== undefined && { instance_id: instanceId }),
      internal: spec.internal === true,
      dns_search: spec.dnsSearch ?? [],
      dns_options: spec.dnsOptions ?? [],
      host_addresses: Object.fromEntries(addresses),
    },
  };
}

/** Whether the record is that of a service, a job or an instance that needs the cluster network. */
export function usesClusterNetwork({ key, value }: RecordView): boolean {
  if (key.includes('#') && !key.includes('#instance/')) return false;
  // Search the bytes first, so that few records have to be parsed.
  if (!Buffer.from(value.buffer, value.byteOffset, value.length).includes(`"${CLUSTER_NETWORK}`))
    return false;
  try {
    const { spec, clusterNetwork } = decodeRecord(value) as { spec?: Spec; clusterNetwork?: true };
    return spec?.network === CLUSTER_NETWORK || clusterNetwork === true;
  } catch {
    // The record cannot be decoded, as when a newer release wrote it, so assume that it needs the network.
    return true;
  }
}
