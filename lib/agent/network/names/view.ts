// Combines the catalogue and the agent's own tasks into the input for names and access rules.
import { isIPv4 } from 'node:net';
import { numberToIpv4, parseSubnet, subnetHas, appendAt } from '../../../base/primitives/index.js';
import { withDefaultRoles } from '../../../workloads/spec/index.js';
import type { ClaimOrder, api } from '../../../protocol/wire/index.js';

/** A task's identity for access rules and name lookups. */
export interface TaskNameIdentity {
  readonly role: string;
  /** The name of the task's service, or `job:NAME`. Empty for a task of another framework. */
  readonly name: string;
}

/** A task or pod of this agent. The agent knows this first hand, whereas the catalogue may be behind. */
export interface LocalTask extends TaskNameIdentity {
  /** For a service, the id of the instance. */
  readonly id: string;
  readonly address: string;
  /** Whether the spec sets `internal`, which cuts the task off from other networks. */
  readonly isInternal?: true;
  /** Whether the task is a rank of an MPI job. Its daemon starts programs for any client that connects. */
  readonly mpi?: boolean | undefined;
}

export interface NamedInstance extends TaskNameIdentity {
  readonly id: string;
  readonly ordinal: number | undefined;
  /** The instance's host name. Set only with `keepHostname`. */
  readonly hostname?: string;
  readonly nameIndex?: number;
  /** The instance's address in the cluster network, or '' if it has none. */
  readonly address: string;
  readonly ready: boolean;
  /** The numbers of the instance's ports that have `lb`. */
  readonly balanced: readonly number[];
}

/** Tasks that admit the same clients: a service, an MPI job, or all other tasks of one role. */
export interface AccessGroup {
  readonly name: string;
  /** The roles that may connect, or null if all may. */
  readonly roles: readonly string[] | null;
  /** The services and jobs of those roles that may connect, besides the group itself, or null if all may. */
  readonly clients: ReadonlySet<string> | null;
  /** The networks in the spec's `allowFrom`. Services that share a network count as each other's `clients`. */
  readonly networks: ReadonlySet<string>;
  /** Whether processes on the agents' hosts that are not tasks may connect only as root. */
  readonly refusesHostUsers?: true;
  readonly instances: readonly (TaskNameIdentity & Pick<NamedInstance, 'id' | 'address'>)[];
}

/** A name and a virtual address for the instances that pass a check. */
export interface Subset {
  readonly name: string;
  readonly virtualAddress: string;
  readonly intervalMs: number;
  /** The candidates: all instances that have an address. `SubsetChecks` sets `ready` on the members. */
  readonly instances: readonly (Pick<NamedInstance, 'id' | 'address' | 'ready'> & { readonly url: string })[];
}

export interface NamedService extends TaskNameIdentity, AccessGroup {
  readonly createdMs: number;
  readonly claimOrder: ClaimOrder;
  readonly virtualAddress: string;
  readonly aliases: readonly string[];
  readonly subsets: readonly Subset[];
  readonly earlyTraffic: boolean;
  readonly instances: readonly NamedInstance[];
  /** The ordinals that have no instance at the moment. */
  readonly vacancies: readonly number[];
}

export interface Ranges {
  readonly virtualRange: string;
  /** This agent's subnet. */
  readonly subnet: string;
}

/** Returns the services that have a virtual address. Local instances get their addresses from `tasks`, not the catalogue. */
export function clusterServices(
  catalogue: Iterable<api.DiscoveredService>,
  tasks: readonly LocalTask[],
  ranges: Ranges,
): NamedService[] {
  const virtual = parseSubnet(ranges.virtualRange);
  const { subnet } = ranges;
  const local = new Map(tasks.flatMap((one) => (isOfService(one) ? [[one.id, one.address] as const] : [])));
  return [...catalogue].flatMap(({ name, role, created_ms, network, instances, vacancies, ...declared }) => {
    if (network === undefined || network.virtual_number >= virtual.size) return [];
    const earlyTraffic = network.early_traffic === true;
    const takesUnready = earlyTraffic && !instances.some(({ ready }) => ready);
    const members = instances
      .filter((one) => one.cluster_network)
      .map(
        ({
          id,
          ordinal,
          address: listed,
          ready,
          role: earlierRole,
          ports,
          earlier,
          host_gone,
          hostname,
          name_index,
        }): NamedInstance => {
          const address = local.get(id) ?? (listed === '' || subnetHas(subnet, listed) ? '' : listed);
          const version = (earlier === undefined ? undefined : declared.earlier[earlier]) ?? declared;
          const balanced = version.ports.flatMap((port) => (port.lb && ports[port.name]) || []);
          return {
            id,
            name,
            role: earlierRole ?? role,
            ordinal,
            ...(hostname !== undefined && { hostname, nameIndex: name_index ?? 0 }),
            address,
            ready: (ready || (takesUnready && host_gone !== true)) && address !== '',
            balanced,
          };
        },
      );
    const subsets = network.subsets
      .filter((one) => one.virtual_number < virtual.size)
      .map((one) => ({
        name: one.name,
        virtualAddress: numberToIpv4(virtual.first + one.virtual_number),
        intervalMs: one.interval_ms,
        instances: subsetCandidates(one, members, instances),
      }));
    return {
      name,
      role,
      createdMs: created_ms,
      claimOrder: declared.claims?.order ?? {},
      virtualAddress: numberToIpv4(virtual.first + network.virtual_number),
      aliases: network.aliases,
      subsets,
      earlyTraffic,
      roles: network.any_role
        ? null
        : withDefaultRoles([role, ...network.roles, ...members.map((one) => one.role)]),
      clients: network.only_clients ? new Set(network.clients) : null,
      networks: new Set(network.networks),
      ...(network.refuses_host_users === true && { refusesHostUsers: true as const }),
      instances: members,
      vacancies: vacancies.map(({ ordinal }) => ordinal),
    };
  });
}

function subsetCandidates(
  subset: api.DiscoveredServiceSubset,
  members: readonly NamedInstance[],
  listed: readonly api.DiscoveredServiceInstance[],
): Subset['instances'] {
  const ports = new Map(listed.map((one) => [one.id, one.ports[subset.port]]));
  return members.flatMap(({ id, address }) => {
    const port = ports.get(id);
    if (!isIPv4(address) || typeof port !== 'number') return [];
    return { id, address, ready: false, url: `http://${address}:${port}${subset.path}` };
  });
}

/**
 * Groups the tasks of jobs and other frameworks by role or MPI job. A listed address is ignored as stale if a service
 * has it, or it is in this agent's subnet.
 */
export function otherGroups(
  listed: Iterable<api.NetworkTask>,
  tasks: readonly LocalTask[],
  services: readonly NamedService[],
  { subnet }: Ranges,
): AccessGroup[] {
  const taken = new Set(services.flatMap(({ instances }) => instances.map(({ address }) => address)));
  const remote = [...listed]
    .filter(({ address }) => isIPv4(address) && !subnetHas(subnet, address) && !taken.has(address))
    .map(({ key, ...task }) => ({ ...task, id: key }));
  const groups = new Map<string, LocalTask[]>();
  for (const task of [...tasks.filter((one) => !isOfService(one)), ...remote]) {
    const key = task.mpi === true ? `${task.role} ${task.name}` : task.role;
    appendAt(groups, key, task);
  }
  return [...groups.values()].map((instances): AccessGroup => {
    const { role, name, mpi } = instances[0]!;
    const common = {
      roles: role === '' ? [] : withDefaultRoles([role]),
      networks: new Set<string>(),
      instances,
    };
    return mpi === true
      ? { ...common, name, clients: new Set(), refusesHostUsers: true }
      : { ...common, name: '', clients: null };
  });
}

export function isOfService({ name }: TaskNameIdentity): boolean {
  return name !== '' && !name.startsWith('job:');
}

/** Returns the addresses of tasks on other hosts whose volumes have failed over. A frozen host may still run them. */
export function supersededAddresses(listed: Iterable<api.NetworkTask>, { subnet }: Ranges): string[] {
  return [...listed].flatMap(({ address, superseded }) =>
    superseded === true && isIPv4(address) && !subnetHas(subnet, address) ? address : [],
  );
}
