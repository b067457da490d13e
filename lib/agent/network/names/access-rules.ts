// Who may connect to whom. Both routers on the way decide, each with what it knows first hand: see ../DESIGN.md.
import { createHash } from 'node:crypto';
import { numberToIpv4 } from '../../../base/index.js';
import type { Ruleset } from './ruleset.js';
import { admits, type Identity, type LocalTask, type Service } from './view.js';

export function addAccessRules(
  ruleset: Ruleset,
  services: readonly Service[],
  tasks: readonly LocalTask[],
  { range, subnetPrefix }: { readonly range: string; readonly subnetPrefix: number },
): void {
  const { sets, chains } = ruleset;
  const byInstance = new Map(services.flatMap((one) => one.instances.map(({ id }) => [id, one] as const)));
  const [clients, servers] = [new Map<string, string>(), new Map<string, string>()];
  sets.set('listed', addressSet(services.flatMap(({ instances }) => instances)));
  for (const task of tasks) {
    clients.set(task.address, `goto ${clientChain(ruleset, services, task)}`);
    const service = byInstance.get(task.id);
    if (service?.name === task.name)
      servers.set(task.address, `goto ${serverChain(ruleset, services, service)}`);
  }
  sets.set('clients', { kind: 'map', type: 'type ipv4_addr : verdict', elements: clients });
  sets.set('servers', { kind: 'map', type: 'type ipv4_addr : verdict', elements: servers });
  const hostMask = numberToIpv4(2 ** (32 - subnetPrefix) - 1);
  chains.set('leaving', ['ip saddr vmap @clients', 'drop']);
  chains.set('access', [
    'type filter hook forward priority filter',
    // Only the packet that opens a TCP connection is judged. A UDP flow may outlive the instance that it was meant for.
    'ct state established tcp flags & (syn | ack) != syn accept',
    'ct state related accept',
    'ct direction reply accept',
    ...['saddr', 'daddr'].flatMap((end) => [
      `ip ${end} != ${range} accept`,
      // The router and the host of each subnet.
      `ip ${end} & ${hostMask} { 0.0.0.1, 0.0.0.2 } accept`,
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
function clientChain(ruleset: Ruleset, services: readonly Service[], { role, name }: Identity): string {
  const chain = hashedName('from', role, name);
  if (ruleset.chains.has(chain)) return chain;
  const reached = (isNarrowed: boolean) => () =>
    services.flatMap((one) =>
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

/** A source that is not listed is a job or has just started, and its own router has judged it. */
function serverChain(ruleset: Ruleset, services: readonly Service[], service: Service): string {
  const { roles, clients, name } = service;
  const policy = [roles, clients && [name, ...clients]];
  const chain = hashedName('to', ...policy);
  if (ruleset.chains.has(chain)) return chain;
  const admitted = sharedSet(ruleset, hashedName('admitted', ...policy), () =>
    services.flatMap(({ instances }) => instances.filter((one) => admits(service, one))),
  );
  ruleset.chains.set(chain, [`ip saddr @${admitted} accept`, 'ip saddr @listed drop', 'accept']);
  return chain;
}

function sharedSet({ sets }: Ruleset, name: string, members: () => readonly { address: string }[]): string {
  if (!sets.has(name)) sets.set(name, addressSet(members()));
  return name;
}

function addressSet(members: readonly { address: string }[]) {
  const elements = new Map<string, string>();
  for (const { address } of members) if (address !== '') elements.set(address, '');
  return { kind: 'set', type: 'type ipv4_addr', elements } as const;
}

/** No text of a user's reaches nft. */
function hashedName(prefix: string, ...parts: readonly unknown[]): string {
  return `${prefix}_${createHash('sha256').update(JSON.stringify(parts)).digest('hex').slice(0, 32)}`;
}
