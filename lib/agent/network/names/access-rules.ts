// Who may connect to whom. Both routers on the way decide, each with what it knows first hand: see ../DESIGN.md.
import { createHash } from 'node:crypto';
import { numberToIpv4 } from '../../../base/index.js';
import type { NamedSet, Ruleset } from './ruleset.js';
import { admits, type Group, type Identity, type LocalTask } from './view.js';

/** Only the packet that opens a TCP connection is judged. A UDP flow may outlive the instance that it was meant for. */
export const ALREADY_JUDGED = [
  'ct state established tcp flags & (syn | ack) != syn accept',
  'ct state related accept',
  'ct direction reply accept',
];

/** Matches the first two addresses of each subnet. */
export function isRouterOrHost(subnetPrefix: number): string {
  return `& ${numberToIpv4(2 ** (32 - subnetPrefix) - 1)} { 0.0.0.1, 0.0.0.2 }`;
}

export function addAccessRules(
  ruleset: Ruleset,
  groups: readonly Group[],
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
  chains.set('leaving', ['ip saddr vmap @clients', 'drop']);
  chains.set('access', [
    'type filter hook forward priority filter',
    ...ALREADY_JUDGED,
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

/** Returns if the task may connect to the destination. One that is not listed yet may be so at the next attempt. */
export function clientChain(ruleset: Ruleset, groups: readonly Group[], { role, name }: Identity): string {
  const chain = hashedName('from', role, name);
  if (ruleset.chains.has(chain)) return chain;
  const reached = (isNarrowed: boolean) => () =>
    groups.flatMap((one) =>
      (one.clients !== null) === isNarrowed && admits(one, { role, name }) ? one.instances : [],
    );
  ruleset.chains.set(chain, [
    `ip daddr @${sharedSet(ruleset, hashedName('open_to', role), reached(false))} return`,
    `ip daddr @${sharedSet(ruleset, hashedName('open_to', role, name), reached(true))} return`,
    'ip daddr @listed reject with icmp type admin-prohibited',
    'drop',
  ]);
  return chain;
}

/** A source that is not listed has just started, and its own router has judged it. */
function serverChain(ruleset: Ruleset, groups: readonly Group[], group: Group): string {
  const { roles, clients, name } = group;
  const policy = [roles, clients && [name, ...clients]];
  const chain = hashedName('to', ...policy);
  if (ruleset.chains.has(chain)) return chain;
  const admitted = sharedSet(ruleset, hashedName('admitted', ...policy), () =>
    groups.flatMap(({ instances }) => instances.filter((one) => admits(group, one))),
  );
  ruleset.chains.set(chain, [`ip saddr @${admitted} accept`, 'ip saddr @listed drop', 'accept']);
  return chain;
}

function sharedSet({ sets }: Ruleset, name: string, members: () => readonly { address: string }[]): string {
  if (!sets.has(name)) sets.set(name, addressSet(members()));
  return name;
}

export function addressSet(members: readonly { address: string }[]): NamedSet {
  const elements = new Map<string, string>();
  for (const { address } of members) if (address !== '') elements.set(address, '');
  return { kind: 'set', type: 'type ipv4_addr', elements };
}

/** No text of a user's reaches nft. */
function hashedName(prefix: string, ...parts: readonly unknown[]): string {
  return `${prefix}_${createHash('sha256').update(JSON.stringify(parts)).digest('hex').slice(0, 32)}`;
}
