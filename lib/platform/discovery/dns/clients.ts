import { isIP } from 'node:net';
import { networkInterfaces } from 'node:os';
import { subnetMatcher } from '../../../protocol/net/index.js';
import { hostNameResolver, isOwnAddress } from '../../../workloads/dns/index.js';
import type { api } from '../../../protocol/wire/index.js';

const KEEP_MS = 1000;

/** Returns a test of whether an IP address belongs to a host or task of the cluster, or to a subnet in `allow`. */
export function clusterClients(
  listHosts: () => api.ListHostsReply,
  allow: readonly string[],
): (client: string) => boolean {
  const resolve = hostNameResolver();
  const resolved = new Map<string, readonly string[]>();
  const read = () => {
    const { hosts, network_range: range } = listHosts();
    const names = new Set(hosts.filter((host) => isIP(host) === 0));
    for (const name of resolved.keys()) if (!names.has(name)) resolved.delete(name);
    // A name keeps its last addresses while it does not resolve.
    for (const name of names)
      void resolve(name).then((found) => found.length > 0 && resolved.set(name, found));
    // Only this host's bridge is needed: containers on other hosts' bridges ask from their hosts' addresses.
    const bridge = (networkInterfaces()['tepui0'] ?? []).flatMap(
      ({ family, cidr }) => (family === 'IPv4' && cidr) || [],
    );
    const isInSubnet = subnetMatcher([...allow, ...bridge, ...(range === '' ? [] : [range])]);
    return { readMs: performance.now(), hosts: new Set(hosts), isInSubnet };
  };
  let known = read();
  return (client) => {
    if (performance.now() - known.readMs > KEEP_MS) known = read();
    const address = client.replace(/^::ffff:(?=\d+\.)/, '');
    return (
      known.hosts.has(address) ||
      isOwnAddress(address) ||
      known.isInSubnet(address) ||
      [...resolved.values()].some((all) => all.includes(address))
    );
  };
}
