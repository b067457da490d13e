import type { DaemonHost } from '../../../../chaos/hosts/server.js';
import { until } from '../../../support/network-site.js';

export const FLOATING = '10.49.0.100';
export const FLOATING_IPV6 = 'fd49::100';

/** Returns the IPv6 address for a host. The test itself must assign it to the host. */
export function ipv6Of({ address }: DaemonHost): string {
  return `fd49::${address.split('.').at(-1)}`;
}

export async function holds(host: DaemonHost, address: string = FLOATING): Promise<boolean> {
  return (await host.sh(`ip -o address show to ${address}`)) !== '';
}

/** Waits until exactly one host has the floating address and serves clients there, and returns that host. */
export function soleHolder(...hosts: readonly DaemonHost[]): Promise<DaemonHost> {
  return until(
    'one host serves the floating address',
    async () => {
      const held = await Promise.all(hosts.map((host) => holds(host)));
      const options = { signal: AbortSignal.timeout(2000) };
      const reply = await fetch(`http://${FLOATING}/.well-known/tepui/ready`, options).catch(() => null);
      return reply?.ok === true && held.filter(Boolean).length === 1 && hosts[held.indexOf(true)];
    },
    500,
  );
}
