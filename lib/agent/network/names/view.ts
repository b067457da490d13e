// What the catalogue and the agent's own tasks say about the cluster network.
import { numberToIpv4, parseSubnet, subnetHas } from '../../../base/index.js';
import type { api } from '../../../wire/index.js';

/** Who a task is. */
export interface Identity {
  readonly role: string;
  /** Its service, or `job:NAME`. Empty for a task of another framework. */
  readonly name: string;
}

/** A task or pod of this agent. The agent knows this first hand, whereas the catalogue may be behind. */
export interface LocalTask extends Identity {
  /** For a service, the id of the instance. */
  readonly id: string;
  readonly address: string;
}

export interface Instance extends Identity {
  readonly id: string;
  readonly ordinal: number | undefined;
  /** Empty if it has none. */
  readonly address: string;
  readonly ready: boolean;
}

export interface Service extends Identity {
  readonly createdMs: number;
  readonly virtualAddress: string;
  readonly aliases: readonly string[];
  /** The roles that may connect. Null: all. */
  readonly roles: readonly string[] | null;
  /** The names within those roles that may connect, besides its own. Null: all. */
  readonly clients: readonly string[] | null;
  /** Of `allowFrom`. The services that share one are among `clients`. */
  readonly networks: readonly string[];
  readonly instances: readonly Instance[];
  /** Ordinals without an instance. */
  readonly vacancies: readonly number[];
}

export interface Ranges {
  readonly virtualRange: string;
  /** This agent's. */
  readonly subnet: string;
}

/** The services that have a virtual address. An address in the agent's own subnet counts only if `tasks` confirm it. */
export function clusterServices(
  catalogue: Iterable<api.DiscoveredService>,
  tasks: readonly LocalTask[],
  ranges: Ranges,
): Service[] {
  const virtual = parseSubnet(ranges.virtualRange);
  const { subnet } = ranges;
  const local = new Map(tasks.flatMap((one) => (one.name === '' ? [] : [[one.id, one.address] as const])));
  const all = [...catalogue];
  const joined = new Map<string, string[]>();
  for (const { name, network } of all)
    for (const one of network?.networks ?? [])
      if (joined.get(one)?.push(name) === undefined) joined.set(one, [name]);
  const clientsOf = ({ clients, networks }: api.DiscoveredServiceNetwork): readonly string[] =>
    networks.length === 0
      ? clients
      : [...new Set([...clients, ...networks.flatMap((one) => joined.get(one)!)])].sort();
  return all.flatMap(({ name, role, created_ms, network, instances, vacancies }) => {
    if (network === undefined || network.virtual_number >= virtual.size) return [];
    const members = instances
      .filter((one) => one.cluster_network)
      .map(({ id, ordinal, address: listed, ready, role: earlierRole }): Instance => {
        const address = local.get(id) ?? (listed === '' || subnetHas(subnet, listed) ? '' : listed);
        return { id, name, role: earlierRole ?? role, ordinal, address, ready: ready && address !== '' };
      });
    return {
      name,
      role,
      createdMs: created_ms,
      virtualAddress: numberToIpv4(virtual.first + network.virtual_number),
      aliases: network.aliases,
      roles: network.any_role
        ? null
        : [...new Set([role, ...network.roles, ...members.map((one) => one.role)])].sort(),
      clients: network.only_clients ? clientsOf(network) : null,
      networks: network.networks,
      instances: members,
      vacancies: vacancies.map(({ ordinal }) => ordinal),
    };
  });
}

export function admits(service: Service, { role, name }: Identity): boolean {
  if (service.roles?.includes(role) === false) return false;
  return service.clients === null || name === service.name || service.clients.includes(name);
}
