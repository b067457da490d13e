// The rules that decide which task may connect to which. The client's and the server's router both check: see
// ../DESIGN.md.
import { createHash } from 'node:crypto';
import { numberToIpv4 } from '../../../base/primitives/index.js';
import type { NamedSet, Ruleset } from './ruleset.js';
import type { AccessGroup, TaskNameIdentity, LocalTask } from './view.js';

/**
 * The nftables rules that let packets of accepted connections skip the access check. A client's UDP packets are all
 * checked, since a flow may outlive its instance.
 */
export const ALREADY_CHECKED = [
  'ct state established tcp flags & (syn | ack) != syn accept',
  'ct state related accept',
  'ct direction reply accept',
];

/** Returns an nftables match for the first two addresses of each agent's subnet, which are its router's and its host's. */
export function isRouterOrHost(subnetPrefix: number): string {
  return `& ${numberToIpv4(2 ** (32 - subnetPrefix) - 1)} { 0.0.0.1, 0.0.0.2 }`;
}

export function addAccessRules(
  ruleset: Ruleset,
  groups: readonly AccessGroup[],
  tasks: readonly LocalTask[],
  { range, subnetPrefix }: { readonly range: string; readonly subnetPrefix: number },
): void {
  const { sets, chains } = ruleset;
  const byAddress = new Map(
    groups.flatMap((one) => one.instances.map(({ address, name }) => [`${address} ${name}`, one] as const)),
  );
  const [clients, servers] = [new Map<string, string>(), new Map<string, string>()];
  sets.set('listed', addressSet(groups.flatMap(({ instances }) => instances)));
  for (const task of tasks) {
    clients.set(task.address, `goto ${clientChain(ruleset, groups, task)}`);
    const group = byAddress.get(`${task.address} ${task.name}`);
    if (group !== undefined) servers.set(task.address, `goto ${serverChain(ruleset, groups, group)}`);
  }
  sets.set('clients', { kind: 'map', type: 'type ipv4_addr : verdict', elements: clients });
  sets.set('servers', { kind: 'map', type: 'type ipv4_addr : verdict', elements: servers });
  sets.set('internal', addressSet(tasks.filter(({ isInternal }) => isInternal)));
  chains.set('leaving', ['ip saddr vmap @clients', 'drop']);
  chains.set('access', [
    'type filter hook forward priority filter',
    ...ALREADY_CHECKED,
    `ip saddr @internal ip daddr != ${range} reject with icmp type net-unreachable`,
    // On a host, an `internal` task may reach only the resolver, whose address the router has translated.
    `ip saddr @internal ip daddr ${isRouterOrHost(subnetPrefix)} ct status & dnat == 0 reject with icmp type net-unreachable`,
    ...['saddr', 'daddr'].flatMap((end) => [
      `ip ${end} != ${range} accept`,
      `ip ${end} ${isRouterOrHost(subnetPrefix)} accept`,
    ]),
    'ct state invalid drop',
    'ip saddr . ip daddr @hairpins accept',
    'iifname "veth*" jump leaving',
    'oifname != "veth*" accept',
    'ip daddr vmap @servers',
    'drop',
  ]);
}

/**
 * Drops all traffic of tasks whose volumes have failed over. Unlike the access rules, this covers established
 * connections too.
 */
export function dropSuperseded({ sets, chains }: Ruleset, addresses: readonly string[]): void {
  if (addresses.length === 0) return;
  sets.set('superseded', addressSet(addresses.map((address) => ({ address }))));
  chains.set('failed_over', [
    'type filter hook forward priority filter',
    'ip saddr @superseded drop',
    'ip daddr @superseded drop',
  ]);
}

/**
 * Adds the chain that checks a task's outgoing connections, and returns its name. It rejects a forbidden destination,
 * but drops one that the catalogue does not list yet, so that the client's next attempt may succeed.
 */
export function clientChain(
  ruleset: Ruleset,
  groups: readonly AccessGroup[],
  { role, name }: TaskNameIdentity,
): string {
  const networks = [...(groups.find((one) => one.name === name)?.networks ?? [])].sort();
  const chain = hashedName('from', role, name, networks);
  if (ruleset.chains.has(chain)) return chain;
  const allow = (key: unknown, isOpen: (server: AccessGroup) => boolean): string => {
    const reached = () =>
      groups.filter((one) => isOpen(one) && admitsRole(one, role)).flatMap((one) => one.instances);
    return `ip daddr @${sharedSet(ruleset, hashedName('open_to', role, key), reached)} return`;
  };
  ruleset.chains.set(chain, [
    allow(null, ({ clients }) => clients === null),
    allow(name, (one) => namesClient(one, name)),
    ...(networks.length === 0 ? [] : [allow(networks, (one) => isInAny(one, networks))]),
    'ip daddr @listed reject with icmp type admin-prohibited',
    'drop',
  ]);
  return chain;
}

/**
 * Adds the chain that checks connections to a group of tasks, and returns its name. It accepts a source that the
 * catalogue does not list yet, since that task's own router has checked the connection.
 */
function serverChain(ruleset: Ruleset, groups: readonly AccessGroup[], group: AccessGroup): string {
  const { roles, clients, name } = group;
  const names = clients && [name, ...clients];
  const networks = [...group.networks].sort();
  const chain = hashedName('to', roles, names, networks);
  if (ruleset.chains.has(chain)) return chain;
  const allow = (key: object, candidates: () => AccessGroup['instances']): string => {
    const admitted = () => candidates().filter(({ role }) => admitsRole(group, role));
    return `ip saddr @${sharedSet(ruleset, hashedName('admitted', roles, key), admitted)} accept`;
  };
  const named = () =>
    groups.flatMap(({ instances }) =>
      instances.filter((one) => clients === null || namesClient(group, one.name)),
    );
  const neighbours = () => groups.flatMap((one) => (isInAny(one, networks) ? one.instances : []));
  ruleset.chains.set(chain, [
    allow({ names }, named),
    ...(networks.length === 0 ? [] : [allow({ networks }, neighbours)]),
    'ip saddr @listed drop',
    'accept',
  ]);
  return chain;
}

function admitsRole({ roles }: AccessGroup, role: string): boolean {
  return roles === null || roles.includes(role);
}

function namesClient({ name, clients }: AccessGroup, client: string): boolean {
  return clients !== null && (client === name || clients.has(client));
}

function isInAny(group: AccessGroup, networks: readonly string[]): boolean {
  return networks.some((one) => group.networks.has(one));
}

/** Adds an address set unless one of that name exists, and returns the name. Chains that select the same tasks share it. */
function sharedSet({ sets }: Ruleset, name: string, members: () => readonly { address: string }[]): string {
  if (!sets.has(name)) sets.set(name, addressSet(members()));
  return name;
}

export function addressSet(members: readonly { address: string }[]): NamedSet {
  const elements = new Map<string, string>();
  for (const { address } of members) if (address !== '') elements.set(address, '');
  return { kind: 'set', type: 'type ipv4_addr', elements };
}

/** Returns a name for a chain or set. It is a hash, so that no user's text reaches nft. */
function hashedName(prefix: string, ...parts: readonly unknown[]): string {
  return `${prefix}_${createHash('sha256').update(JSON.stringify(parts)).digest('hex').slice(0, 32)}`;
}
