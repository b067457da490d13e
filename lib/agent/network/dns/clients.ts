// Decides which clients may use an agent's DNS listener, and at which address its containers reach it.
import { isOwnAddress } from '../../../workloads/dns/index.js';
import { parseAddress, subnetMatcher } from '../../../protocol/net/index.js';
import type { CniResult } from '../containers/cni.js';
import type { AgentDnsOptions } from './settings.js';

/** The only port that containers can use, since resolv.conf cannot name a port. */
const DNS_PORT = 53;

export function dnsClientFilter(
  { allow }: AgentDnsOptions,
  bridgeSubnet: string,
): (address: string) => boolean {
  const isAllowed = subnetMatcher([bridgeSubnet, ...allow]);
  return (address) => isAllowed(address) || isOwnAddress(address);
}

/**
 * Returns the address at which a container with these IPs reaches the DNS listener. Undefined if it cannot, or would be
 * refused.
 */
export function nameserverFor(
  dns: AgentDnsOptions | undefined,
  bridgeSubnet: string,
  { ips = [] }: CniResult,
): string | undefined {
  if (dns === undefined) return undefined;
  const { host, port } = parseAddress(dns.listen);
  if (port !== DNS_PORT || subnetMatcher(['127.0.0.0/8', '::1'])(host)) return undefined;
  const admits = dnsClientFilter(dns, bridgeSubnet);
  const isEverywhere = subnetMatcher(['0.0.0.0', '::'])(host);
  const usable = ips.filter(
    ({ address }) =>
      admits(address.split('/')[0]!) && (host === '::' || address.includes(':') === host.includes(':')),
  );
  if (!isEverywhere) return usable.length === 0 ? undefined : host;
  // Check the bridge's subnet too: a bridge that was just created is not among the host's interfaces yet.
  const isOnBridge = subnetMatcher([bridgeSubnet]);
  return usable.map(({ gateway = '' }) => gateway).find((one) => isOnBridge(one) || isOwnAddress(one));
}
