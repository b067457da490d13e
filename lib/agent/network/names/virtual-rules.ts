// The rules that lead from virtual addresses to ready instances.
import type { NamedSet, Ruleset } from './ruleset.js';
import type { LocalTask, NamedService } from './view.js';

/** The addresses of the ready instances behind each virtual address, in the order of their slots in the nftables map. */
export type Backends = ReadonlyMap<string, readonly string[]>;

/** Assigns the ready instances to slots of the nftables map. Instances keep their slots, so a change rewrites few. */
export function arrangeBackends(services: readonly NamedService[], before: Backends): Backends {
  const all = new Map<string, string[]>();
  for (const { virtualAddress, instances } of services.flatMap((one) => [one, ...one.subsets])) {
    const ready = new Set(instances.flatMap((one) => (one.ready ? one.address : [])));
    const places = Array.from({ length: ready.size }, (_, i) => before.get(virtualAddress)?.[i] ?? '');
    const kept = places.map((address) => (ready.delete(address) ? address : null));
    const rest = [...ready];
    if (kept.length > 0)
      all.set(
        virtualAddress,
        kept.map((address) => address ?? rest.pop()!),
      );
  }
  return all;
}

export function addVirtualRules(
  { sets, chains }: Ruleset,
  backends: Backends,
  tasks: readonly LocalTask[],
  { virtualRange, gateway }: { readonly virtualRange: string; readonly gateway: string },
): void {
  const map = (type: string): NamedSet => ({ kind: 'map', type, elements: new Map() });
  const services = map('type ipv4_addr : verdict');
  const places = map('typeof ip daddr . numgen random mod 2 : ip daddr');
  const hairpins = new Map(tasks.map(({ address }) => [`${address} . ${address}`, '']));
  sets.set('services', services).set('backends', places);
  sets.set('hairpins', { kind: 'set', type: 'type ipv4_addr . ipv4_addr', elements: hairpins });
  for (const [virtualAddress, ready] of backends) {
    // Services with the same number of instances share a chain.
    const chain = `one_of_${ready.length}`;
    chains.set(chain, [`dnat to ip daddr . numgen random mod ${ready.length} map @backends`]);
    services.elements.set(virtualAddress, `goto ${chain}`);
    for (const [i, address] of ready.entries()) places.elements.set(`${virtualAddress} . ${i}`, address);
  }
  chains.set('translate', [
    'type nat hook prerouting priority dstnat',
    'ip daddr vmap @services',
    // Send a virtual address without instances to the router, which rejects it. Older kernels cannot reject before
    // routing, and the errors of an unreachable route are rate-limited.
    `ip daddr ${virtualRange} dnat to ${gateway}`,
  ]);
  chains.set('refuse', [
    'type filter hook input priority filter',
    `ct original ip daddr ${virtualRange} meta l4proto tcp reject with tcp reset`,
    `ct original ip daddr ${virtualRange} reject`,
  ]);
  // If an instance is connected to itself, translate the source, since it would drop a packet from its own address.
  chains.set('hairpin', [
    'type nat hook postrouting priority srcnat',
    `ip saddr . ip daddr @hairpins snat to ${gateway}`,
  ]);
}
