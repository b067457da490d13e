// Computes the `ip -batch` and `bridge -batch` commands that give a host the wanted devices and routes.
import type { NetworkLink, NetworkNamespace, KernelRoute, RouterNamespace } from './host.js';
import { TUNNEL, UPLINK, routeMetric, type NetworkLayout } from './layout.js';

/** Commands for the host's network namespace, which run first, and for that of the agent's router. */
export interface Commands {
  readonly host: readonly string[];
  readonly router: readonly string[];
}

/**
 * Returns the commands that create or correct the uplink (the veth pair between host and router) and the VXLAN tunnel.
 * `routerFile` is where the router's namespace is mounted. Deleting a device deletes its routes and neighbours.
 */
export function deviceChanges(
  { name, own, settings, mtu, uplinkMtu, label }: NetworkLayout,
  routerFile: string,
  host: NetworkNamespace,
  router: NetworkNamespace,
): Commands {
  const find = ({ links }: NetworkNamespace, wanted: string): NetworkLink | undefined =>
    links.find(({ ifname }) => ifname === wanted);
  const [outer, inner, tunnel] = [find(host, name), find(router, UPLINK), find(router, TUNNEL)];
  const keepsUplink = outer !== undefined && inner !== undefined;
  const hasTunnel = settings.mode === 'vxlan';
  const keepsTunnel = hasTunnel && tunnel?.ifalias === label;
  const when = (condition: boolean, ...commands: string[]): string[] => (condition ? commands : []);
  const mtuOf = (device: string): number => (device === TUNNEL ? mtu : uplinkMtu);
  const adjust = (device: string, link: NetworkLink | undefined | false, address?: string): string[] => [
    ...when(
      !link || link.mtu !== mtuOf(device) || link.ifalias !== label || !link.flags.includes('UP'),
      `link set ${device} mtu ${mtuOf(device)} alias "${label}" up`,
    ),
    ...when(
      address !== undefined && !(link && link.addr_info.some(({ local }) => local === address)),
      `address add ${address}/32 dev ${device}`,
    ),
  ];
  if (tunnel !== undefined && !keepsTunnel) return { host: [], router: [`link delete ${TUNNEL}`] };
  return {
    host: [
      ...when(outer !== undefined && !keepsUplink, `link delete ${name}`),
      // The MAC address is explicit, so that udev does not change it later.
      ...when(
        !keepsUplink,
        `link add ${name} address ${own.mac.replace(/^02/, '06')} type veth peer name ${UPLINK} netns ${routerFile}`,
      ),
      // The host creates the router's tunnel, because a VXLAN socket stays in the namespace that created the device.
      ...when(
        hasTunnel && !keepsTunnel,
        `link add ${TUNNEL} address ${own.mac} netns ${routerFile} type vxlan id ${own.vni} local ${own.address} dstport ${settings.port} nolearning`,
      ),
      ...adjust(name, keepsUplink && outer, own.hostAddress),
    ],
    router: [
      ...when(find(router, 'lo')?.flags.includes('UP') !== true, 'link set lo up'),
      ...adjust(UPLINK, keepsUplink && inner, own.gateway),
      ...(hasTunnel ? adjust(TUNNEL, keepsTunnel && tunnel) : []),
    ],
  };
}

/** Returns the commands that correct routes, neighbours and forwarding entries. The devices must be correct already. */
export function routeChanges(
  { name, tunnelled, hostRoutes, routerRoutes }: NetworkLayout,
  host: NetworkNamespace,
  router: RouterNamespace,
): Commands & { readonly bridge: readonly string[] } {
  const neighbours = difference(
    new Map(router.neighbours.map(({ dst, lladdr = '' }) => [dst, lladdr])),
    tunnelled,
    ({ gateway, mac }) => [gateway, mac],
  );
  const forwarding = difference(
    new Map(router.forwarding.map(({ mac, dst = '' }) => [mac, dst])),
    tunnelled,
    ({ mac, address }) => [mac, address],
  );
  // Leave out the routes to instances, which the CNI plug-in manages.
  const inRouter = router.routes.filter(({ dev, type }) => dev === UPLINK || dev === TUNNEL || type);
  return {
    bridge: [
      ...forwarding.gone.map((mac) => `fdb del ${mac} dev ${TUNNEL}`),
      ...forwarding.changed.map(
        (one) => `fdb replace ${one.mac} dev ${TUNNEL} dst ${one.address} vni ${one.vni}`,
      ),
    ],
    router: [
      ...neighbours.gone.map((address) => `neigh del ${address} dev ${TUNNEL}`),
      ...neighbours.changed.map(
        (one) => `neigh replace ${one.gateway} lladdr ${one.mac} dev ${TUNNEL} nud permanent`,
      ),
      ...routeCommands(inRouter, routerRoutes),
    ],
    host: routeCommands(ownRoutes(name, host), hostRoutes),
  };
}

/** Returns the commands that remove an agent's device and routes from the host. */
export function hostRemovals(name: string, host: NetworkNamespace): string[] {
  const links = host.links.filter(({ ifname }) => ifname === name);
  return [...routeCommands(ownRoutes(name, host), []), ...links.map(() => `link delete ${name}`)];
}

function ownRoutes(name: string, { routes }: NetworkNamespace): KernelRoute[] {
  return routes.filter(({ metric }) => metric === routeMetric(name));
}

export function routeCommands(present: readonly KernelRoute[], wanted: readonly KernelRoute[]): string[] {
  const identity = ({ dst, metric }: KernelRoute): string => (metric ? `${dst} metric ${metric}` : dst);
  const way = ({ type, gateway, dev, prefsrc }: KernelRoute): string =>
    type ? '' : ` dev ${dev}${gateway ? ` via ${gateway} onlink` : ''}${prefsrc ? ` src ${prefsrc}` : ''}`;
  const entry = (route: KernelRoute): [string, string] => [identity(route), way(route)];
  const { gone, changed } = difference(new Map(present.map(entry)), wanted, entry);
  return [
    ...gone.map((key) => `route del ${key}`),
    ...changed.map((route) => `route replace ${route.type ?? 'unicast'} ${identity(route)}${way(route)}`),
  ];
}

function difference<T>(
  present: ReadonlyMap<string, string>,
  wanted: readonly T[],
  entry: (one: T) => [key: string, value: string],
): { readonly gone: string[]; readonly changed: T[] } {
  const keys = new Set(wanted.map((one) => entry(one)[0]));
  return {
    gone: [...present.keys()].filter((key) => !keys.has(key)),
    changed: wanted.filter((one) => present.get(entry(one)[0]) !== entry(one)[1]),
  };
}
