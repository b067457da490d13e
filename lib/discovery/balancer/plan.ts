import { isIP, isIPv6 } from 'node:net';
import { index, remembered } from '../../base/index.js';
import type { api } from '../../wire/index.js';
import { RouteIndex } from './route-index.js';
import { bySpecificity, matchKey, routesOf, type Route } from './routes.js';

/** The ready instances of a service that serve a route, each at the port that its version names for it. */
export interface Backend {
  /** Safe in HAProxy's configuration, and different for every service and port. */
  readonly name: string;
  readonly mode: 'http' | 'tcp';
  /** Each as `address:port`. */
  readonly servers: readonly string[];
}

export interface Rule {
  /** Empty for any. */
  readonly host: string;
  /** Empty for any. */
  readonly path: string;
  readonly backend: string;
  /** Its requests are redirected to HTTPS. */
  readonly redirects?: true;
}

export interface Frontend {
  readonly port: number;
  /** In place of the load balancer's own. */
  readonly address?: string | undefined;
  readonly mode: 'http' | 'tcp';
  /** The most specific first. */
  readonly rules: Rule[];
}

/** The secret that a host's certificate comes from. */
export interface CertificateClaim {
  readonly host: string;
  readonly service: string;
  /** Differs for a later service of the same name. */
  readonly owner: string;
  readonly secret: string;
  readonly version: number;
}

export interface Https {
  readonly port: number;
  /** The rules of the shared port that name a host. One for any host would answer under another team's certificate. */
  readonly rules: readonly Rule[];
  readonly claims: readonly CertificateClaim[];
}

/** What became of a route. */
export interface Outcome {
  readonly service: string;
  readonly portName: string;
  readonly port: number;
  readonly address?: string | undefined;
  /** How many of the service's instances are. */
  readonly ready: number;
  /** Why the route is left out; null if it is served. */
  readonly fault: string | null;
}

export interface Plan {
  readonly https?: Https;
  /** Nothing ends TLS in front of it, so what clients say about forwarding is not passed on. */
  readonly isEdge: boolean;
  readonly frontends: readonly Frontend[];
  readonly backends: readonly Backend[];
  /** Routes that were left out, and why. */
  readonly conflicts: readonly string[];
  readonly outcomes: readonly Outcome[];
}

/** The routes that a frontend has given out. */
interface Claims {
  readonly mode: Frontend['mode'];
  readonly address?: string | undefined;
  readonly routes: Route[];
  /** By `matchKey`. */
  readonly byMatch: Map<string, Set<Route>>;
}

export interface PlanOptions {
  /** The load balancer's own address. Default: all. */
  readonly host?: string;
  readonly sharedPort: number;
  readonly httpsPort?: number | undefined;
  /** Those two are open only while a route needs them, and are otherwise free for a service's own `lb.port`. */
  readonly onDemand?: boolean | undefined;
  /** Why the load balancer cannot listen there, by `listenerKey`. */
  readonly obstacles?: ReadonlyMap<string, string>;
}

/** A route may narrow where the load balancer listens, and never widen it. */
export function mayListenOn(address: string | undefined, own: string): boolean {
  if (address === undefined) return true;
  return (
    own === '0.0.0.0' || own === '::' || address === own || address === '::1' || address.startsWith('127.')
  );
}

export function listenerKey({ port, address }: Pick<Frontend, 'port' | 'address'>): string {
  return `${address ?? ''} ${port}`;
}

/** What the load balancer should do. Where two services claim the same route, the older keeps it. */
export function planOf(services: Iterable<api.DiscoveredService>, options: PlanOptions): Plan {
  const { claimed, httpsPort, outcomes } = claimPorts(services, options);
  const conflicts = new Set(
    outcomes.flatMap(({ service, portName, fault }) =>
      fault === null ? [] : `port ${portName} of ${service} is not routed: ${fault}`,
    ),
  );
  const hasHttps = httpsPort !== undefined;
  const claims = claimsOf(claimed.get(options.sharedPort)?.routes ?? [], hasHttps, conflicts);
  const backends = new Map<string, Backend>();
  const all = [...claimed].map(([port, { mode, address, routes }]) => ({
    port,
    ...(address !== undefined && { address }),
    mode,
    rules: rulesOf(routes.sort(bySpecificity), backends, hasHttps),
  }));
  const frontends = all.filter((one) => options.obstacles?.has(listenerKey(one)) !== true);
  const plan = {
    isEdge: options.httpsPort !== undefined,
    frontends,
    backends: [...backends.values()],
    conflicts: [...conflicts],
    outcomes,
  };
  if (!hasHttps) return plan;
  const rules = (all.find(({ port }) => port === options.sharedPort)?.rules ?? []).flatMap(
    ({ host, path, backend }) => (host === '' ? [] : { host, path, backend }),
  );
  return { ...plan, https: { port: httpsPort, rules, claims } };
}

const readyInstances = remembered(({ instances }: api.DiscoveredService) =>
  instances.filter((one) => one.ready),
);

/** `httpsPort` is undefined if no HTTPS is served. */
function claimPorts(
  services: Iterable<api.DiscoveredService>,
  { host = '0.0.0.0', sharedPort, httpsPort, onDemand = false, obstacles = new Map() }: PlanOptions,
): { claimed: Map<number, Claims>; httpsPort: number | undefined; outcomes: Outcome[] } {
  const claimed = new Map<number, Claims>(
    onDemand ? [] : [[sharedPort, { mode: 'http', routes: [], byMatch: new Map() }]],
  );
  const outcomes: Outcome[] = [];
  let servesHttps = httpsPort !== undefined && !onDemand;
  const httpsObstacle = (port: number): string | undefined =>
    claimed.has(port) ? `an older service has port ${port}` : obstacles.get(listenerKey({ port }));
  const oldestFirst = [...services].sort((a, b) => a.created_ms - b.created_ms || (a.name < b.name ? -1 : 1));
  for (const route of oldestFirst.flatMap((service) => routesOf(service, sharedPort))) {
    const { service, portName, port, address, mode } = route;
    const taken = claimed.get(port) ?? { mode, address, routes: [], byMatch: new Map() };
    const wantsHttps = route.tls !== undefined && httpsPort !== undefined;
    const obstacle = mayListenOn(address, host)
      ? obstacles.get(listenerKey(route))
      : `the load balancer listens only on ${host}`;
    const fault = !route.isSafe
      ? 'it has characters that are not allowed'
      : port === httpsPort && servesHttps
        ? `port ${port} serves HTTPS; ${route.isLabelled ? '' : 'use lb.certificate, or '}choose another ${portKey(route)}`
        : ((wantsHttps ? httpsObstacle(httpsPort) : obstacle) ?? conflictOf(taken, route));
    if (fault === '') continue;
    if (fault === null) claimed.set(port, taken).get(port)!.routes.push(route);
    if (fault === null) index(taken.byMatch, matchKey(route), route);
    servesHttps ||= fault === null && wantsHttps;
    const ready = readyInstances(service).length;
    // HTTPS goes on while another program has the port for plain HTTP.
    outcomes.push({
      service: service.name,
      portName,
      port,
      address,
      ready,
      fault: fault ?? obstacle ?? null,
    });
  }
  return { claimed, httpsPort: servesHttps ? httpsPort : undefined, outcomes };
}

/** One for each host. The routes come with the oldest service, and its current version, first. */
function claimsOf(routes: readonly Route[], hasHttps: boolean, conflicts: Set<string>): CertificateClaim[] {
  const claims = new Map<string, CertificateClaim>();
  for (const {
    service: { name, created_ms },
    host,
    tls,
    redirects,
  } of routes) {
    if (redirects && tls === undefined && !hasHttps)
      conflicts.add(`${name} asks for a redirect to HTTPS, and gets plain HTTP: no HTTPS is served`);
    if (tls === undefined || host === '') continue;
    const { secret, version } = tls;
    const first = claims.get(host);
    if (!hasHttps)
      conflicts.add(`the certificate of ${name} is not served, and it gets plain HTTP: give --https-port`);
    else if (first === undefined)
      claims.set(host, { host, service: name, owner: `${name} ${created_ms}`, secret, version });
    else if (first.secret !== secret && first.service !== name)
      conflicts.add(
        `the certificate of ${name} is not served for ${host}: the older ${first.service} has one`,
      );
  }
  return [...claims.values()];
}

/** Null if the route is free. Empty if it only has to wait until another version of its service gives up the port. */
function conflictOf({ mode, address, routes, byMatch }: Claims, route: Route): string | null {
  const isSibling = (one: Route): boolean => one.service === route.service && one.version !== route.version;
  if (mode !== route.mode)
    return routes.some(isSibling)
      ? ''
      : `port ${route.port} serves ${mode}; choose another ${portKey(route)}`;
  if (address !== route.address) return `an older service has port ${route.port} on another address`;
  const rival = [...(byMatch.get(matchKey(route)) ?? [])].find((one) => !isSibling(one));
  if (rival === undefined) return null;
  const which = route.host === '' ? '' : ` for ${route.host}`;
  const labels = route.host === '' ? 'another HAPROXY_n_PORT' : 'another HAPROXY_n_VHOST or HAPROXY_n_PATH';
  const remedy = route.isLabelled ? labels : 'other lb.hosts, lb.path or lb.port';
  return `${backendName(rival.service, [rival.portName])} has the same route on port ${route.port}${which}; give it ${remedy}`;
}

function portKey({ isLabelled }: Route): string {
  return isLabelled ? 'HAPROXY_n_PORT' : 'lb.port';
}

/**
 * The rules for one frontend's routes, which come with the most specific first. Adds their backends to `backends`.
 * A request goes to every version of the service that has a route for it, so a narrower route in a new version takes nothing
 * from the old instances.
 */
function rulesOf(routes: readonly Route[], backends: Map<string, Backend>, hasHttps: boolean): Rule[] {
  const byService = new Map<api.DiscoveredService, Set<Route>>();
  for (const route of routes) index(byService, route.service, route);
  const indexOf = remembered(
    (service: api.DiscoveredService) => new RouteIndex([...byService.get(service)!]),
  );
  const rules = new Map<string, Rule>();
  for (const route of routes) {
    const { service, host, mode } = route;
    const redirects = hasHttps && route.redirects;
    const versions = service.earlier.length === 0 ? undefined : indexOf(service);
    for (const path of [...(versions?.takeSplits(route) ?? []), route.path]) {
      const portNames =
        versions === undefined
          ? [route.portName]
          : [service, ...service.earlier].map(
              (_, version) => versions.find(version, { host, path })?.portName,
            );
      const name = backendName(service, portNames);
      if (rules.has(`${host} ${path}`)) continue;
      rules.set(`${host} ${path}`, { host, path, backend: name, ...(redirects && { redirects }) });
      if (!backends.has(name)) backends.set(name, { name, mode, servers: serversOf(service, portNames) });
    }
  }
  return [...rules.values()];
}

/** `web:http`, or `web:www.http` while versions differ in the port that serves a route. */
function backendName(service: api.DiscoveredService, portNames: readonly (string | undefined)[]): string {
  const names = new Set(portNames).size === 1 ? portNames.slice(0, 1) : portNames;
  return `${service.name.replaceAll('/', '_')}:${names.map((name) => name ?? '_').join('.')}`;
}

/** `portNames`: for the current version, and then for each earlier one. */
function serversOf(
  { instances }: api.DiscoveredService,
  portNames: readonly (string | undefined)[],
): string[] {
  return instances
    .flatMap(({ ready, address, ports, earlier = -1 }) => {
      const name = portNames[earlier + 1];
      if (!ready || name === undefined || !Object.hasOwn(ports, name)) return [];
      if (isIP(address) === 0 || address.includes('%')) return [];
      return `${isIPv6(address) ? `[${address}]` : address}:${ports[name]}`;
    })
    .sort();
}
