// Builds the access rules for the host's users and for tasks in the host's network. To routers they all look like the
// host, so only the host can tell them apart, by their sockets' cgroups.
import type { api } from '../../../protocol/wire/index.js';
import { ALREADY_CHECKED, addressSet, clientChain, isRouterOrHost } from './access-rules.js';
import type { Ruleset } from './ruleset.js';
import type { AccessGroup, TaskNameIdentity, NamedService } from './view.js';

export interface HostTask extends TaskNameIdentity {
  /** The path of the task's cgroup relative to /sys/fs/cgroup, as nft expects it. */
  readonly cgroup: string;
  /** The cgroup's inode. A restarted process gets a new cgroup at the same path. */
  readonly inode: number;
}

/**
 * How many cgroup levels the rules try. nft matches at one given level, and a cgroup namespace hides the level of a
 * task's cgroup.
 */
export const CGROUP_LEVELS = 16;

export function hostRuleset(
  {
    services,
    others,
  }: { readonly services: readonly NamedService[]; readonly others: readonly AccessGroup[] },
  tasks: readonly HostTask[],
  { range, virtual_range: virtualRange, subnet_prefix: subnetPrefix, mode, port }: api.NetworkSettings,
): Ruleset {
  const ruleset: Ruleset = { sets: new Map(), chains: new Map() };
  const { sets, chains } = ruleset;
  const all = [...services.map(withVirtualAddress), ...others];
  const groups = tasks.length === 0 ? [] : all;
  sets.set('root_only', addressSet(all.flatMap((one) => (one.refusesHostUsers ? one.instances : []))));
  sets.set('listed', addressSet(groups.flatMap(({ instances }) => instances)));
  // HAProxy is never root, so `root_only` needs the exception too.
  const balanced = services
    .filter(({ refusesHostUsers }) => tasks.length > 0 || refusesHostUsers)
    .flatMap(({ instances }) => instances)
    .flatMap(({ address, balanced }) => (address === '' ? [] : balanced.map((one) => `${address} . ${one}`)));
  sets.set('balanced', {
    kind: 'set',
    type: 'type ipv4_addr . inet_service',
    elements: new Map(balanced.map((key) => [key, ''])),
  });
  sets.set('tasks', {
    kind: 'map',
    type: 'type cgroupsv2 : verdict',
    elements: new Map(tasks.map((one) => [`"${one.cgroup}"`, `goto ${clientChain(ruleset, groups, one)}`])),
    edition: tasks.map(({ inode }) => inode).join(),
  });
  chains.set('access', [
    ...ALREADY_CHECKED,
    // Accept connections to a published port.
    'ct status dnat accept',
    // Accept connections to load-balanced ports: any task could open them to all by running `tepui lb`.
    'ip daddr . tcp dport @balanced accept',
    ...Array.from({ length: CGROUP_LEVELS }, (_, i) => `socket cgroupv2 level ${i + 1} vmap @tasks`),
    // Only processes that are not tasks get this far.
    'ip daddr @root_only meta skuid != 0 reject with icmp type admin-prohibited',
  ]);
  chains.set('output', [
    'type filter hook output priority filter',
    `ip daddr ${range} ip daddr ${isRouterOrHost(subnetPrefix)} accept`,
    `ip daddr { ${range}, ${virtualRange} } goto access`,
    // Check tasks' datagrams to the VXLAN port too: other agents would take them for tunnel traffic, with any source
    // inside.
    ...(mode === 'vxlan' ? [`udp dport ${port} goto access`] : []),
  ]);
  return ruleset;
}

/**
 * Adds a service's virtual addresses to its instances, since the host sees a connection before the router translates
 * it.
 */
function withVirtualAddress(service: NamedService): AccessGroup {
  const { name, role, instances, subsets } = service;
  const virtual = [service, ...subsets].map((one) => ({ id: '', name, role, address: one.virtualAddress }));
  return { ...service, instances: [...instances, ...virtual] };
}
