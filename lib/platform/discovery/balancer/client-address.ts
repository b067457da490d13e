// Transparent proxying, for `lb.clientAddress`. It works only for instances on HAProxy's own host, since replies from other
// hosts would bypass HAProxy.
import { isIPv4 } from 'node:net';
import { subnetHas } from '../../../base/primitives/index.js';
import { parseAddress } from '../../../protocol/net/index.js';
import { readProcessFile, readReturnPaths } from '../../../base/tools/index.js';
import type { Backend, BalancerPlan } from './plan.js';

const CAP_NET_RAW = 1 << 13;
/**
 * The client addresses that HAProxy cannot use as a connection's source. No packet from the first two subnets can leave the
 * host, and HAProxy would mistake a 6to4 address for the IPv4 address in it.
 */
const UNUSABLE_SOURCES = ['0.0.0.0/8', '127.0.0.0/8', '2002::/16'];

let isPrivileged: boolean | undefined;

/** Whether a process can connect from a client's address, which needs CAP_NET_RAW. */
export function mayBindForeignAddresses(pid: number | 'self'): boolean {
  const [, mask = '0'] = /^CapEff:\s*\w*(\w{4})$/m.exec(readProcessFile(pid, 'status')) ?? [];
  return (Number.parseInt(mask, 16) & CAP_NET_RAW) !== 0;
}

export function isTransparent({ backends }: BalancerPlan): boolean {
  return backends.some(({ returnPaths = [] }) => returnPaths.length > 0);
}

export function withReturnPaths(plan: BalancerPlan): BalancerPlan {
  if (!plan.backends.some((one) => one.keepsClient)) return plan;
  isPrivileged ??= process.getuid?.() === 0 && mayBindForeignAddresses('self');
  const returnPaths = isPrivileged ? readReturnPaths() : [];
  return { ...plan, backends: plan.backends.map((one) => (one.keepsClient ? { ...one, returnPaths } : one)) };
}

export function sourceOption({ returnPaths = [] }: Backend, server: string): string {
  if (returnPaths.length === 0) return '';
  const { host } = parseAddress(server);
  const isLocal = isIPv4(host) && returnPaths.some(({ subnet }) => subnetHas(subnet, host));
  return isLocal ? ' source 0.0.0.0 usesrc clientip' : '';
}

/**
 * Returns the rules that replace an unusable client address with 0.0.0.0, which stands for the host's address. Clients
 * in the cluster network are replaced too, since replies to them would bypass the host.
 */
export function sourceRules({ returnPaths = [] }: Backend): string[] {
  if (returnPaths.length === 0) return [];
  const hidden = new Set([...UNUSABLE_SOURCES, ...returnPaths.flatMap(({ ranges }) => ranges)]);
  return [
    `tcp-request content set-src ipv4(0.0.0.0) if { src ${[...hidden].join(' ')} } || !{ src 0.0.0.0/0 }`,
    // Unmap the address, since a listener on `::` sees IPv4 clients in their mapped form.
    'tcp-request content set-src src,ipmask(32)',
  ];
}
