// Decides which service gets each port and route of this load balancer. In a conflict, the service to which the masters
// granted it first wins.
import { index } from '../../../base/primitives/index.js';
import { CLAIM_IDS, type api } from '../../../protocol/wire/index.js';
import { backendName, matchKey, routesOf, type BalancerRoute } from './routes.js';
import type { PolicyOptions } from './rules/policy.js';

export interface PlanOptions {
  /** The address on which the load balancer listens. The default is all addresses. */
  readonly host?: string;
  readonly sharedPort: number;
  readonly httpsPort?: number | undefined;
  /**
   * Opens `sharedPort` and `httpsPort` only while a route needs them. Otherwise they are free for a service's own
   * `lb.port`.
   */
  readonly onDemand?: boolean | undefined;
  /** Maps the address and port of each listener that cannot be opened, as `listenerKey` writes them, to the reason. */
  readonly obstacles?: ReadonlyMap<string, string>;
  readonly passwords?: PolicyOptions['passwords'];
}

/** Whether a route may listen on `address`: loopback, the load balancer's `own` address, or any if `own` is a wildcard. */
export function mayListenOn(address: string | undefined, own: string): boolean {
  if (address === undefined) return true;
  return (
    own === '0.0.0.0' || own === '::' || address === own || address === '::1' || address.startsWith('127.')
  );
}

export function listenerKey({
  port,
  address,
}: {
  readonly port: number;
  readonly address?: string | undefined;
}): string {
  return `${address ?? ''} ${port}`;
}

export interface PortRoutes {
  readonly mode: BalancerRoute['mode'];
  readonly address: string | undefined;
  readonly routes: BalancerRoute[];
}

export interface Ownership {
  readonly ports: ReadonlyMap<number, PortRoutes>;
  /** The port on which HTTPS is served, or undefined if none is. */
  readonly httpsPort: number | undefined;
  /** For each route, why it is left out, or null if it is served. */
  readonly faults: ReadonlyMap<BalancerRoute, string | null>;
}

/** The mode and address with which a port is open. `first` is the route that decided this, or absent if flags did. */
interface Use {
  readonly mode: BalancerRoute['mode'] | 'https';
  readonly address?: string | undefined;
  readonly first?: BalancerRoute;
}

/** Sorts routes by the order in which the masters granted their claims. `idOf` names the claim. Ties keep their order. */
export function inClaimOrder(
  routes: readonly BalancerRoute[],
  idOf: (route: BalancerRoute) => string,
): BalancerRoute[] {
  const placed = routes.map((route) => ({ route, place: placeOf(route, idOf(route)) }));
  return placed.sort((a, b) => a.place - b.place).map(({ route }) => route);
}

export function decideOwnership(services: Iterable<api.DiscoveredService>, options: PlanOptions): Ownership {
  const { sharedPort, httpsPort, onDemand = false } = options;
  // Sort by age. That decides only the conflicts that release 0.2.0 stored, since later claims to routes have their own
  // order.
  const oldestFirst = [...services].sort((a, b) => a.created_ms - b.created_ms || (a.name < b.name ? -1 : 1));
  const all = oldestFirst.flatMap((service) => routesOf(service, sharedPort));
  const faults = new Map(all.map((route) => [route, ownFault(route, options)]));
  const possible = all.filter((route) => faults.get(route) === null);
  const uses = decideUses(possible, options);
  const winners = new Map<string, Set<BalancerRoute>>();
  for (const route of inClaimOrder(possible, routeClaimOf)) {
    const key = `${route.port} ${matchKey(route)}`;
    const use = uses.get(route.port);
    const fault = useFault(route, uses, httpsPort) ?? rivalFault(route, winners.get(key) ?? []);
    // If another version of the same service has the port in another mode, the route only has to wait, and is not reported.
    if (use?.mode !== route.mode && use?.first !== undefined && areSiblings(use.first, route))
      faults.delete(route);
    else faults.set(route, fault);
    if (fault === null) index(winners, key, route);
  }
  const ports = new Map<number, PortRoutes>();
  if (!onDemand) ports.set(sharedPort, { mode: 'http', address: undefined, routes: [] });
  const served = possible.filter((route) => faults.get(route) === null);
  for (const route of served) {
    const { port, mode, address } = route;
    if (ports.get(port)?.routes.push(route) === undefined)
      ports.set(port, { mode, address, routes: [route] });
    // A route whose plain HTTP port is busy gets a fault, but stays in the plan, so that its HTTPS is still served.
    faults.set(route, options.obstacles?.get(listenerKey(route)) ?? null);
  }
  const servesHttps = !onDemand || served.some(({ tls }) => tls !== undefined);
  return { ports, httpsPort: servesHttps ? httpsPort : undefined, faults };
}

/** Returns why the route could not be served even if it were the only route, or null. */
function ownFault(
  route: BalancerRoute,
  { host = '0.0.0.0', httpsPort, obstacles }: PlanOptions,
): string | null {
  if (!route.isSafe) return 'it has characters that are not allowed';
  if (!mayListenOn(route.address, host)) return `the load balancer listens only on ${host}`;
  const listener = route.tls !== undefined && httpsPort !== undefined ? { port: httpsPort } : route;
  return obstacles?.get(listenerKey(listener)) ?? null;
}

function decideUses(
  routes: readonly BalancerRoute[],
  { sharedPort, httpsPort, onDemand }: PlanOptions,
): Map<number, Use> {
  const uses = new Map<number, Use>();
  if (onDemand !== true) uses.set(sharedPort, { mode: 'http' });
  if (onDemand !== true && httpsPort !== undefined) uses.set(httpsPort, { mode: 'https' });
  const users = new Map<number, Set<api.DiscoveredService>>();
  const wishes = routes.flatMap((first): (Required<Use> & { port: number; place: number })[] => {
    const { port, mode, address, tls } = first;
    const own = { port, mode, address, first, place: placeOf(first, portClaimOf(first)) };
    if (tls === undefined || httpsPort === undefined) return [own];
    const place = placeOf(first, CLAIM_IDS.https);
    return [own, { port: httpsPort, mode: 'https', address: undefined, first, place }];
  });
  for (const { port, first } of wishes) index(users, port, first.service);
  // If only one service wants a port, ignore its claims' order, so that its versions keep the order of `routesOf`.
  for (const wish of wishes) if (users.get(wish.port)!.size === 1) wish.place = Number.MAX_SAFE_INTEGER;
  for (const wish of wishes.sort((a, b) => a.place - b.place))
    if (!uses.has(wish.port) && useFault(wish.first, uses, httpsPort) === null) uses.set(wish.port, wish);
  return uses;
}

/** Returns a fault if a port that the route needs is open for another mode or address, and otherwise null. */
function useFault(
  route: BalancerRoute,
  uses: ReadonlyMap<number, Use>,
  httpsPort: number | undefined,
): string | null {
  const { port, tls, isLabelled } = route;
  const key = isLabelled ? 'HAPROXY_n_PORT' : 'lb.port';
  if (tls !== undefined && httpsPort !== undefined && (uses.get(httpsPort)?.mode ?? 'https') !== 'https')
    return `another service has port ${httpsPort}`;
  const { mode, address } = uses.get(port) ?? route;
  if (mode === 'https')
    return `port ${port} serves HTTPS; ${isLabelled ? '' : 'use lb.certificate, or '}choose another ${key}`;
  if (mode !== route.mode) return `port ${port} serves ${mode}; choose another ${key}`;
  return address === route.address ? null : `another service has port ${port} on another address`;
}

function rivalFault(route: BalancerRoute, winners: Iterable<BalancerRoute>): string | null {
  const rival = [...winners].find((one) => !areSiblings(one, route));
  if (rival === undefined) return null;
  const which = route.host === '' ? '' : ` for ${route.host}`;
  const labels = route.host === '' ? 'another HAPROXY_n_PORT' : 'another HAPROXY_n_VHOST or HAPROXY_n_PATH';
  const remedy = route.isLabelled ? labels : 'other lb.hosts, lb.path or lb.port';
  return `${backendName(rival.service, [rival])} has the same route on port ${route.port}${which}; give it ${remedy}`;
}

function areSiblings(a: BalancerRoute, b: BalancerRoute): boolean {
  return a.service === b.service && a.version !== b.version;
}

function placeOf({ service }: BalancerRoute, id: string): number {
  return service.claims?.order[id] ?? 0;
}

/**
 * Returns the id under which the masters granted the route its port. A route with its own address always has a TCP claim,
 * even an earlier version's HTTP route that has inherited the address.
 */
function portClaimOf({ port, isShared, mode, address }: BalancerRoute): string {
  return address === undefined ? CLAIM_IDS.port(isShared ? 0 : port, mode) : CLAIM_IDS.port(port, 'tcp');
}

function routeClaimOf(route: BalancerRoute): string {
  const { mode, port, isShared, host, path } = route;
  return mode === 'tcp' ? portClaimOf(route) : CLAIM_IDS.route(isShared ? 0 : port, host, path);
}
