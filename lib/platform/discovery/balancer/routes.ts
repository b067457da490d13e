// Lists the routes that a service asks for, in each version that it runs.
import { isIP } from 'node:net';
import { hostRank } from '../../../workloads/spec/ingress/index.js';
import type { api } from '../../../protocol/wire/index.js';

export interface RouteMatch {
  /** The host name or wildcard to match. Empty for a catch-all route, which matches every host. */
  readonly host: string;
  /** The path prefix to match. Empty to match every path. */
  readonly path: string;
}

export interface BalancerRoute extends RouteMatch {
  readonly service: api.DiscoveredService;
  /** The service's version that has the route: 0 for the current version, and from 1 on for `service.earlier`. */
  readonly version: number;
  readonly portName: string;
  /** The load balancer's port. */
  readonly port: number;
  /** Whether the route names no port, and so gets the load balancer's shared HTTP port. */
  readonly isShared: boolean;
  /** The only address on which the port is open, if the route names an address. */
  readonly address: string | undefined;
  readonly mode: 'http' | 'tcp';
  readonly http2: boolean;
  readonly keepsClient: boolean;
  readonly isIpv4Only: boolean;
  readonly tls: api.DiscoveredServiceTls | undefined;
  /** Plain HTTP requests are redirected to HTTPS, if that is served. */
  readonly redirects: boolean;
  readonly rules: api.DiscoveredServiceRules | undefined;
  /** The first of the hosts that the spec lists for this route. */
  readonly firstHost: string;
  readonly isSafe: boolean;
  /** The route comes from `HAPROXY_` labels, not from `lb`. */
  readonly isLabelled: boolean;
}

/**
 * The characters allowed in routes. Masters validate routes too, but they are checked again before they enter HAProxy's
 * configuration.
 */
export const SAFE = { name: /^[a-z\d./-]+$/, host: /^(?:\*\.)?[a-z\d.-]+$/, path: /^[\w.~%/@:+=-]*$/ };

/** Returns a port's routes. The catalogue has them in `ruled`, `address_lb` or `lb`, depending on the features that they use. */
export function portRoutes({
  lb,
  address_lb,
  ruled,
}: api.DiscoveredServicePort): readonly api.DiscoveredServiceRoute[] {
  if (ruled !== undefined) return ruled.routes;
  if (address_lb !== undefined) return [{ mode: 'tcp', port: address_lb.port, hosts: [], path: '' }];
  return lb === undefined ? [] : [lb];
}

/** Returns the routes of every port, in every version that the service runs. */
export function declaredRoutes(service: api.DiscoveredService): api.DiscoveredServiceRoute[] {
  return [service, ...service.earlier].flatMap(({ ports }) => ports.flatMap(portRoutes));
}

/**
 * Returns a service's routes, one for each host, in the order in which they may claim a port. A port has one mode, so
 * if versions disagree about it, the version with the most ready instances comes first.
 */
export function routesOf(service: api.DiscoveredService, sharedPort: number): BalancerRoute[] {
  // The newest version that uses a port decides its address, so that a rollout cannot expose new instances on an old
  // address.
  const addresses = new Map<number, string | undefined>();
  const routes = [service, ...service.earlier].flatMap(({ ports }, version) =>
    ports
      .flatMap((one) => portRoutes(one).map((lb) => ({ ...one, lb })))
      .flatMap(({ name: portName, lb, address_lb, ruled, labelled, client_address }): BalancerRoute[] => {
        const address = (ruled ?? address_lb)?.address;
        const isSafe =
          SAFE.name.test(service.name + portName) &&
          (address === undefined || (isIP(address) !== 0 && !address.includes('%'))) &&
          SAFE.path.test(lb.path) &&
          lb.hosts.every((host) => SAFE.host.test(host));
        const mode = lb.mode === 'tcp' ? 'tcp' : 'http';
        const [port, path] = [lb.port || sharedPort, lb.path.replace(/\/+$/, '')];
        if (!addresses.has(port)) addresses.set(port, address);
        const hosts = lb.hosts.length === 0 ? [''] : lb.hosts;
        return hosts.map((host, i) => ({
          service,
          version,
          portName,
          port,
          isShared: lb.port === 0,
          address: addresses.get(port),
          mode,
          http2: lb.http2 === true,
          keepsClient: mode === 'tcp' && client_address === true,
          isIpv4Only: mode === 'tcp' && lb.ipv4_only === true,
          host,
          path,
          tls: lb.tls && hostTls(lb.tls, host, i),
          redirects: lb.redirect === true || lb.tls?.allow_http === false,
          rules: lb.rules,
          firstHost: hosts[0]!,
          isSafe,
          isLabelled: labelled?.routes.includes(lb) === true,
        }));
      }),
  );
  if (service.earlier.length === 0) return routes;
  const modes = new Map(routes.map(({ port, mode }) => [port, mode]));
  if (routes.every(({ port, mode }) => modes.get(port) === mode)) return routes;
  const readyCounts = [service, ...service.earlier].map(
    (_, version) =>
      service.instances.filter(({ ready, earlier = -1 }) => ready && earlier + 1 === version).length,
  );
  return routes.sort((a, b) => readyCounts[b.version]! - readyCounts[a.version]!);
}

/** Returns the TLS settings of one host of a route. With `lb.acme`, each host has a secret of its own. */
function hostTls(tls: api.DiscoveredServiceTls, host: string, index: number): api.DiscoveredServiceTls {
  return tls.acme === undefined
    ? tls
    : { ...tls, secret: tls.secret + host, version: tls.acme.versions[index] ?? 0 };
}

export function matchKey({ host, path }: RouteMatch): string {
  return `${host} ${path}`;
}

export function bySpecificity(a: RouteMatch, b: RouteMatch): number {
  return hostRank(b.host) - hostRank(a.host) || b.path.length - a.path.length;
}

/**
 * Returns a backend's name: `web:http`, or `web:www.http` while versions serve a route from different ports. HTTP/2
 * adds `_h2`, so that a change of protocol causes a reload.
 */
export function backendName(
  service: api.DiscoveredService,
  routes: readonly (BalancerRoute | undefined)[],
): string {
  const portNames = routes.map((route) => route && route.portName + (route.http2 ? '_h2' : ''));
  const names = new Set(portNames).size === 1 ? portNames.slice(0, 1) : portNames;
  return `${service.name.replaceAll('/', '_')}:${names.map((name) => name ?? '_').join('.')}`;
}
