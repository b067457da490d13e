// Computes the devices and routes that an agent should have under the masters' network plan. DESIGN.md has a picture.
import { createHash } from 'node:crypto';
import { numberToIpv4, parseSubnet, subnetHas } from '../../base/primitives/index.js';
import type { api } from '../../protocol/wire/index.js';
import { findLinkWithAddress, type NetworkLink, type NetworkNamespace, type KernelRoute } from './host.js';

/** The router's devices: the veth that leads to the host, and the VXLAN device that leads to other agents. */
export const UPLINK = 'uplink';
export const TUNNEL = 'tunnel';
export const RESOLVER_PORT = 5055;
export const DEVICE_PREFIX = 'tepui-';

const VXLAN_BYTES = 50;
const WIREGUARD_BYTES = 80;
const ETHERNET_MTU = 1500;

/** An agent in the cluster network. All else is derived from its subnet and address, so agents exchange nothing. */
export interface NetworkAgent {
  readonly agentId: string;
  readonly address: string;
  readonly subnet: string;
  readonly gateway: string;
  readonly hostAddress: string;
  /** The MAC address of the agent's VXLAN device. The agents of one host share its UDP port, and differ in `vni`. */
  readonly mac: string;
  readonly vni: number;
}

export interface NetworkLayout {
  /** The name of the host's end of the veth pair to the router, and of the host's nftables table. */
  readonly name: string;
  readonly settings: api.NetworkSettings;
  readonly own: NetworkAgent;
  readonly peers: readonly NetworkAgent[];
  /** The peers that are reached through the tunnel. */
  readonly tunnelled: readonly NetworkAgent[];
  readonly mtu: number;
  /** The MTU of the link between router and host. Encryption does not lower it, since older instances may rely on it. */
  readonly uplinkMtu: number;
  /** The largest MTU for instances that the host's link can carry. */
  readonly linkMtu: number;
  /** The alias to give the devices. It lists the cluster and the settings, so that an outdated device is recognized. */
  readonly label: string;
  readonly hostRoutes: readonly KernelRoute[];
  readonly routerRoutes: readonly KernelRoute[];
}

export interface NetworkLayoutInput {
  readonly name: string;
  readonly clusterId: string;
  readonly settings: api.NetworkSettings;
  readonly own: api.NetworkMember;
  readonly members: readonly api.NetworkMember[];
  readonly mtu: number | undefined;
  readonly isEncrypted?: boolean;
}

/**
 * Derives an agent's device name from its data directory's path, so that an agent with an emptied directory finds the
 * old device.
 */
export function deviceName(dataDir: string): string {
  return DEVICE_PREFIX + createHash('sha256').update(dataDir).digest('hex').slice(0, 7);
}

/** Returns the route metric that marks one agent's routes on the host, so that agents can share a destination. */
export function routeMetric(name: string): number {
  return 2 ** 28 + Number.parseInt(name.slice(DEVICE_PREFIX.length), 16);
}

export function isLoopback(address: string): boolean {
  return address.startsWith('127.');
}

export function toNetworkAgent({ agent_id: agentId, address, subnet }: api.NetworkMember): NetworkAgent {
  const { first } = parseSubnet(subnet);
  const bytes = numberToIpv4(first).split('.');
  return {
    agentId,
    address,
    subnet,
    gateway: numberToIpv4(first + 1),
    hostAddress: numberToIpv4(first + 2),
    mac: ['02', '54', ...bytes.map((one) => Number(one).toString(16).padStart(2, '0'))].join(':'),
    // The VNI is unique and fits its 24 bits: a range has at most 2^24 addresses, and a subnet at least 16.
    vni: (first % 2 ** 24) / 16 + 1,
  };
}

/** Computes the agent's devices and routes. One of the host's links must have the agent's address. */
export function layoutOf(
  { name, clusterId, settings, ...site }: NetworkLayoutInput,
  host: NetworkNamespace,
): NetworkLayout {
  const own = toNetworkAgent(site.own);
  const peers = site.members
    .filter(({ agent_id }) => agent_id !== own.agentId)
    .filter(({ address }) => isLoopback(address) === isLoopback(own.address))
    .map(toNetworkAgent);
  // Peers on this host are routed through the host: the kernel's shortcut between two local VXLAN devices loses packets
  // that change namespaces.
  const remote = peers.filter(({ address }) => findLinkWithAddress(host, address) === undefined);
  const siblings = peers.filter((peer) => !remote.includes(peer));
  const outwards = (dst: string): KernelRoute => ({ dst, gateway: own.hostAddress, dev: UPLINK });
  const plainMtu =
    carriedBy(findLinkWithAddress(host, own.address)!) - (settings.mode === 'vxlan' ? VXLAN_BYTES : 0);
  const uplinkMtu = site.mtu ?? plainMtu;
  const overhead = site.isEncrypted === true ? WIREGUARD_BYTES : 0;
  const metric = routeMetric(name);
  const inwards = (dst: string): KernelRoute => ({
    dst,
    gateway: own.gateway,
    dev: name,
    prefsrc: own.hostAddress,
  });
  const across =
    settings.mode === 'vxlan'
      ? {
          host: [inwards(settings.range)],
          router: [
            unreachable(settings.range),
            ...remote.map(throughTunnel),
            ...siblings.map(({ subnet }) => outwards(subnet)),
          ],
        }
      : {
          host: [unreachable(settings.range), ...remote.flatMap((peer) => overLink(own, peer, host))],
          router: [unreachable(own.subnet)],
        };
  return {
    name,
    settings,
    own,
    peers,
    tunnelled: settings.mode === 'vxlan' ? remote : [],
    mtu: uplinkMtu - overhead,
    uplinkMtu,
    linkMtu: plainMtu - overhead,
    label: [clusterId, own.subnet, settings.mode, settings.port, own.address].join(' '),
    hostRoutes: [inwards(own.subnet), inwards(settings.virtual_range), ...across.host].map((route) => ({
      ...route,
      metric,
    })),
    routerRoutes: [
      { dst: own.hostAddress, dev: UPLINK },
      outwards('default'),
      unreachable(settings.virtual_range),
      ...across.router,
    ],
  };
}

/** Returns the MTU of the WireGuard device over this link. `configured` is the agent's `network.mtu`. */
export function wireguardMtu(link: NetworkLink, configured: number | undefined): number {
  return (configured === undefined ? carriedBy(link) : configured + VXLAN_BYTES) - WIREGUARD_BYTES;
}

function carriedBy({ flags, mtu }: NetworkLink): number {
  return flags.includes('LOOPBACK') ? ETHERNET_MTU : mtu;
}

function unreachable(dst: string): KernelRoute {
  return { dst, type: 'unreachable' };
}

function throughTunnel({ subnet, gateway }: NetworkAgent): KernelRoute {
  return { dst: subnet, gateway, dev: TUNNEL };
}

/** Returns the direct route to a peer's subnet, or none if the peer is on none of the host's links. */
function overLink(own: NetworkAgent, peer: NetworkAgent, host: NetworkNamespace): KernelRoute[] {
  const direct = host.routes.find(
    ({ dst, gateway, type }) => dst !== 'default' && !gateway && !type && subnetHas(dst, peer.address),
  );
  if (direct?.dev === undefined) return [];
  return [{ dst: peer.subnet, gateway: peer.address, dev: direct.dev, prefsrc: own.hostAddress }];
}
