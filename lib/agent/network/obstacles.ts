// Checks whether an agent can join the cluster network. Each function returns a reason with its remedy, or undefined.
import { isIPv4 } from 'node:net';
import { parseSubnet, subnetsOverlap } from '../../base/primitives/index.js';
import { findTool } from '../../base/tools/index.js';
import type { api } from '../../protocol/wire/index.js';
import { findLinkWithAddress, type NetworkNamespace } from './host.js';
import { DEVICE_PREFIX, isLoopback, routeMetric } from './layout.js';

const PACKAGES = { ip: 'iproute2', bridge: 'iproute2', nft: 'nftables', nsenter: 'util-linux' };
const PLUGINS = ['ptp', 'host-local', 'loopback'];
/**
 * The shortest prefix that counts as a network. A wider route, such as a VPN's 0.0.0.0/1, is in effect a default route.
 */
const WIDEST_NETWORK = 8;

export function toolObstacle(pluginDirs: readonly string[]): string | undefined {
  if (process.platform !== 'linux') return 'the cluster network needs an agent on Linux';
  const missing = new Set([
    ...Object.entries(PACKAGES).flatMap(([tool, name]) => (findTool(tool) === undefined ? name : [])),
    ...PLUGINS.flatMap((one) =>
      findTool(one, pluginDirs) === undefined ? 'containernetworking-plugins' : [],
    ),
  ]);
  const remedies = [
    ...(missing.size > 0 ? [`install ${[...missing].join(', ')} on its host`] : []),
    ...(process.getuid?.() === 0 ? [] : ['run the agent as root']),
  ];
  return remedies.length === 0 ? undefined : remedies.join(', and ');
}

export function addressObstacle(
  address: string,
  { members, agent_id: own }: api.NetworkPlan,
  host: NetworkNamespace,
): string | undefined {
  const remedy = "set `network.address` in the agent's configuration";
  if (!isIPv4(address) || findLinkWithAddress(host, address) === undefined)
    return `${address} is not an IPv4 address of its host; ${remedy}`;
  if (isLoopback(address) && members.some((one) => one.agent_id !== own && !isLoopback(one.address)))
    return `other hosts cannot reach ${address}; ${remedy}`;
  return undefined;
}

export function overlapObstacle(
  settings: api.NetworkSettings,
  {
    address,
    name,
    clusterId,
  }: { readonly address: string; readonly name: string; readonly clusterId: string },
  host: NetworkNamespace,
): string | undefined {
  const siblings = host.links
    .filter(({ ifname, ifalias }) => ifname.startsWith(DEVICE_PREFIX) && ifalias?.startsWith(`${clusterId} `))
    .map(({ ifname }) => ifname);
  // This finds the routes of the cluster's other agents on this host too, since a device gets its alias before its
  // routes.
  const ours = new Set([name, ...siblings].map(routeMetric));
  const foreign = host.routes.filter(
    ({ dst, metric = 0 }) =>
      dst !== 'default' && parseSubnet(dst).prefix >= WIDEST_NETWORK && !ours.has(metric),
  );
  const ranges = { range: settings.range, virtualRange: settings.virtual_range };
  for (const [key, range] of Object.entries(ranges)) {
    const clash = [...foreign, { dst: address, dev: undefined }].find(({ dst }) =>
      subnetsOverlap(dst, range),
    );
    if (clash === undefined) continue;
    const where = clash.dev === undefined ? '' : ` on ${clash.dev}`;
    return `${range} overlaps its host's network ${clash.dst}${where}; change \`network.${key}\` on the masters`;
  }
  return undefined;
}
