// What the host's users and the tasks in the host's network may connect to. Routers see them as the host, so the host decides alone, by their sockets' cgroups.
import type { api } from '../../../protocol/wire/index.js';
import { ALREADY_CHECKED, addressSet, clientChain, isRouterOrHost } from './access-rules.js';
import type { Ruleset } from './ruleset.js';
import type { AccessGroup, TaskNameIdentity, NamedService } from './view.js';

export interface HostTask extends TaskNameIdentity {
  /** From /sys/fs/cgroup, where nft looks for it. */
  readonly cgroup: string;
  /** The kernel's number for it. A process that is restarted gets a new cgroup at the same path. */
  readonly inode: number;
}

/** nft matches a socket's ancestor at one level, and a cgroup namespace hides which level a task's cgroup has. */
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
  const balanced = (tasks.length === 0 ? [] : services)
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
    // A published port.
    'ct status dnat accept',
    // Any task may run `tepui lb`, which opens these to all.
    'ip daddr . tcp dport @balanced accept',
    ...Array.from({ length: CGROUP_LEVELS }, (_, i) => `socket cgroupv2 level ${i + 1} vmap @tasks`),
    // No task's packet gets this far.
    'ip daddr @root_only meta skuid != 0 reject with icmp type admin-prohibited',
  ]);
  chains.set('output', [
    'type filter hook output priority filter',
    `ip daddr ${range} ip daddr ${isRouterOrHost(subnetPrefix)} accept`,
    `ip daddr { ${range}, ${virtualRange} } goto access`,
    // Other agents would take a task's datagram for tunnel traffic, with any source inside.
    ...(mode === 'vxlan' ? [`udp dport ${port} goto access`] : []),
  ]);
  return ruleset;
}

/** The host sees a connection before the router translates it. */
function withVirtualAddress(service: NamedService): AccessGroup {
  const { name, role, instances, subsets } = service;
  const virtual = [service, ...subsets].map((one) => ({ id: '', name, role, address: one.virtualAddress }));
  return { ...service, instances: [...instances, ...virtual] };
}
