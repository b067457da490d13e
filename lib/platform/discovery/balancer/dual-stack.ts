// Adds a second listener on IPv6 for each port. A single listener for both families would report IPv4 clients as
// `::ffff:…`.
import { NO_ADDRESS, NO_FAMILY, listenFault } from './listen-fault.js';
import type { Ipv6Listeners, BalancerPlan } from './plan.js';

/** Maps an IPv4 listen address to its IPv6 equivalent: all interfaces, or loopback. */
export const IPV6_COUNTERPARTS: ReadonlyMap<string, string> = new Map([
  ['0.0.0.0', '::'],
  ['127.0.0.1', '::1'],
]);

/** Adds IPv6 listeners to a plan, except for the ports whose routes name an address or ask for IPv4 only. */
export function withIpv6(
  plan: BalancerPlan,
  address: string,
): BalancerPlan & { readonly ipv6: Ipv6Listeners } {
  const ports = plan.frontends.flatMap((one) =>
    one.address === undefined && one.isIpv4Only !== true ? one.port : [],
  );
  return { ...plan, ipv6: { address, ports: ports.concat(plan.https?.port ?? []) } };
}

/**
 * Adds the IPv6 listeners that can be opened; the other ports serve only IPv4. `held` lists the ports on which HAProxy
 * already listens over IPv6, which are not tested.
 */
export async function withAvailableIpv6(
  plan: BalancerPlan,
  address: string,
  held: readonly number[],
): Promise<BalancerPlan> {
  const ports: number[] = [];
  const conflicts = [...plan.conflicts];
  for (const port of withIpv6(plan, address).ipv6.ports) {
    const fault = held.includes(port) ? null : await listenFault(address, port, { ipv6Only: true });
    if (fault === null) ports.push(port);
    else if (fault !== NO_FAMILY && fault !== NO_ADDRESS) conflicts.push(ipv4OnlyWarning(port, fault));
  }
  return { ...plan, conflicts, ipv6: { address, ports } };
}

export function ipv4OnlyWarning(port: number, fault: string): string {
  return `port ${port} serves only IPv4: on IPv6, ${fault}`;
}

export function ipv6BindLines(ipv6: Ipv6Listeners | undefined, port: number, options: string): string[] {
  return ipv6?.ports.includes(port) === true ? [`bind [${ipv6.address}]:${port} v6only${options}`] : [];
}

export function ipv6PortsIn(config: string): number[] {
  return [...config.matchAll(/^ +bind \S+:(\d+) v6only/gm)].map(([, port]) => Number(port));
}
