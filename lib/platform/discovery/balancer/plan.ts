import { isIP, isIPv6 } from 'node:net';
import { index, remembered } from '../../../base/primitives/index.js';
import type { ReturnPath } from '../../../base/tools/index.js';
import { CLAIM_IDS, type api } from '../../../protocol/wire/index.js';
import { planChallenges, type Challenges } from './challenges.js';
import { decideOwnership, inClaimOrder, listenerKey, type PlanOptions } from './ownership.js';
import { RouteIndex } from './route-index.js';
import { backendName, bySpecificity, type BalancerRoute } from './routes.js';
import { hiddenPasswords } from './rules/hidden-passwords.js';
import {
  decidePolicy,
  isGuarded,
  shortHash,
  withOnePrefix,
  type BackendPolicy,
  type PolicyOptions,
} from './rules/policy.js';
import { spellingPolicies, matchedSpellings, type Spellings } from './rules/spellings.js';
import { trafficOwner } from './traffic/owner.js';

/** An HAProxy backend: the instances of a service that get a route's requests. */
export interface Backend {
  /** The name in HAProxy's configuration. It has only safe characters, and differs for every service and port. */
  readonly name: string;
  readonly service: string;
  /** The key of the service's request counts and access log. A later service of the same name gets another key. */
  readonly owner: string;
  /** Set if the backend answers every request with the maintenance page. */
  readonly maintenance?: true | undefined;
  readonly mode: 'http' | 'tcp';
  /** The servers, each as `address:port`. */
  readonly servers: readonly string[];
  /** The servers that speak HTTP/2. During a rollout, other servers may not. */
  readonly http2Servers?: readonly string[];
  /** Set if the route has `lb.clientAddress`, so that instances should see the clients' own addresses. */
  readonly keepsClient?: true;
  /** This host's subnets whose replies return to HAProxy. Servers in them get connections from the clients' own addresses. */
  readonly returnPaths?: readonly ReturnPath[];
  /** The route's rules, such as access limits and headers. Their hash is part of `name`, so changing them causes a reload. */
  readonly policy?: BackendPolicy;
}

export interface RoutingRule {
  /** The host name or wildcard to match. Empty for a catch-all rule, which matches every host. */
  readonly host: string;
  /** The path prefix to match. Empty to match every path. */
  readonly path: string;
  readonly backend: string;
  /** The route is not served over plain HTTP. Such requests are redirected to HTTPS, or get 503 if no HTTPS is served. */
  readonly redirects?: true;
  /** The rule also matches other spellings of its path, such as `//admin`. */
  readonly anySpelling?: Spellings;
}

export interface Frontend {
  readonly port: number;
  /** The address to listen on, in place of the load balancer's own. */
  readonly address?: string | undefined;
  readonly isIpv4Only?: boolean;
  readonly mode: 'http' | 'tcp';
  /** The routing rules, the most specific first. */
  readonly rules: RoutingRule[];
}

/** The secret that a host's certificate comes from. */
export interface CertificateClaim {
  readonly host: string;
  readonly service: string;
  /** Identifies the service, and differs for a later service of the same name. */
  readonly owner: string;
  readonly secret: string;
  readonly version: number;
}

export interface Https {
  readonly port: number;
  /** The shared port's rules that name a host. A catch-all rule would answer under other teams' certificates. */
  readonly rules: readonly RoutingRule[];
  readonly claims: readonly CertificateClaim[];
}

/** Whether a route is served, and if not, why. */
export interface RouteOutcome {
  readonly service: string;
  readonly portName: string;
  readonly port: number;
  readonly address?: string | undefined;
  /** How many of the service's instances are ready. */
  readonly ready: number;
  /** Why the route is left out; null if it is served. */
  readonly fault: string | null;
}

export interface Ipv6Listeners {
  readonly address: string;
  readonly ports: readonly number[];
}

export interface BalancerPlan {
  readonly https?: Https;
  readonly ipv6?: Ipv6Listeners;
  readonly challenges?: Challenges;
  /** Maps each port to the tag that begins its lines in the access log. Without these tags, nothing is logged. */
  readonly logTags?: ReadonlyMap<number, string>;
  readonly frontends: readonly Frontend[];
  readonly backends: readonly Backend[];
  /** Warnings about routes, certificates and listeners that are not served, each with the reason. */
  readonly conflicts: readonly string[];
  readonly outcomes: readonly RouteOutcome[];
}

/** Computes the frontends, backends and certificates that the load balancer should have for these services. */
export function planBalancer(services: Iterable<api.DiscoveredService>, options: PlanOptions): BalancerPlan {
  const { ports: claimed, httpsPort, faults } = decideOwnership(services, options);
  const outcomes = Array.from(faults, ([{ service, portName, port, address }, fault]) => ({
    service: service.name,
    portName,
    port,
    address,
    ready: readyInstances(service).length,
    fault,
  }));
  const conflicts = new Set(
    outcomes.flatMap(({ service, portName, fault }) =>
      fault === null ? [] : `port ${portName} of ${service} is not routed: ${fault}`,
    ),
  );
  const hasHttps = httpsPort !== undefined;
  const claims = claimsOf(claimed.get(options.sharedPort)?.routes ?? [], hasHttps, conflicts);
  const backends = new Map<string, Backend>();
  const leftOut = [...faults.keys()].filter(
    (one) => faults.get(one) !== null && one.isSafe && isGuarded(one),
  );
  const all = [...claimed].map(([port, { mode, address, routes }]) => ({
    port,
    ...(address !== undefined && { address }),
    ...(routes.some((one) => one.isIpv4Only) && { isIpv4Only: true }),
    mode,
    rules: rulesOf(
      routes.sort(bySpecificity),
      mode === 'http' ? leftOut.filter((one) => one.port === port && one.mode === mode) : [],
      backends,
      { httpsPort, passwords: options.passwords },
    ),
  }));
  for (const { name, policy } of backends.values())
    if (policy?.closed !== undefined)
      conflicts.add(
        `a route of ${name.split(':')[0]!.replaceAll('_', '/')} is closed, since ${policy.closed}`,
      );
  const frontends = all.filter((one) => options.obstacles?.has(listenerKey(one)) !== true);
  const challenges = planChallenges(faults, hasHttps);
  const plan = {
    ...(challenges && { challenges }),
    frontends,
    backends: [...backends.values()],
    conflicts: [...conflicts],
    outcomes,
  };
  if (!hasHttps) return plan;
  const rules = (all.find(({ port }) => port === options.sharedPort)?.rules ?? []).flatMap(
    ({ host, path, backend, anySpelling }) =>
      host === '' ? [] : { host, path, backend, ...(anySpelling && { anySpelling }) },
  );
  return { ...plan, https: { port: httpsPort, rules, claims } };
}

const readyInstances = remembered(({ instances }: api.DiscoveredService) =>
  instances.filter((one) => one.ready),
);

/** Chooses each host's certificate: that of the service whose claim was granted first, and of its newest version. */
function claimsOf(
  routes: readonly BalancerRoute[],
  hasHttps: boolean,
  conflicts: Set<string>,
): CertificateClaim[] {
  const claims = new Map<string, CertificateClaim>();
  for (const {
    service: { name, created_ms },
    host,
    tls,
    redirects,
  } of inClaimOrder(routes, (one) => CLAIM_IDS.certificate(one.host))) {
    if (redirects && tls === undefined && !hasHttps)
      conflicts.add(`${name} asks for a redirect to HTTPS, and gets 503 over plain HTTP: no HTTPS is served`);
    if (tls === undefined || host === '') continue;
    const { secret, version } = tls;
    const first = claims.get(host);
    if (!hasHttps)
      conflicts.add(
        `the certificate of ${name} is not served: give --https-port, or --trusted-proxy for a proxy that ends TLS. Plain HTTP gets 503, except with lb.allowHttp`,
      );
    else if (first === undefined)
      claims.set(host, { host, service: name, owner: `${name} ${created_ms}`, secret, version });
    else if (first.secret !== secret && first.service !== name)
      conflicts.add(`the certificate of ${name} is not served for ${host}: ${first.service} had one first`);
  }
  return [...claims.values()];
}

/**
 * Returns the rules for one frontend's routes, which must have the most specific first, and adds their backends to
 * `backends`. A request may go to every version of the service that has a route for it, so a narrower route in a new
 * version takes nothing from the old instances. `leftOut` are the unserved routes with an access or rate limit; their
 * requests must not reach a wider route.
 */
function rulesOf(
  routes: readonly BalancerRoute[],
  leftOut: readonly BalancerRoute[],
  backends: Map<string, Backend>,
  options: PolicyOptions,
): RoutingRule[] {
  const spellingsOf = spellingPolicies([...routes, ...leftOut]);
  const takenBy = matchedSpellings(routes);
  const httpsOnly = new Set(routes.flatMap(({ host, tls }) => (tls?.allow_http === false ? host : [])));
  const hiddenOn = hiddenPasswords(routes, options);
  const byService = new Map<api.DiscoveredService, Set<BalancerRoute>>();
  for (const route of routes) index(byService, route.service, route);
  const indexOf = remembered(
    (service: api.DiscoveredService) => new RouteIndex([...byService.get(service)!]),
  );
  const rules = new Map<string, RoutingRule>();
  for (const route of routes) {
    const { service, host, mode } = route;
    const needsHttps =
      route.redirects ||
      (route.rules?.basic_auth !== undefined && route.tls === undefined && httpsOnly.has(host));
    const redirects = needsHttps && route.rules?.redirect_to === undefined;
    const versions = service.earlier.length === 0 ? undefined : indexOf(service);
    for (const path of [...(versions?.takeSplits(route) ?? []), route.path]) {
      if (rules.has(`${host} ${path}`)) continue;
      const matching =
        versions === undefined
          ? [route]
          : [service, ...service.earlier].map((_, version) => versions.find(version, { host, path }));
      const byVersion = withOnePrefix(matching);
      const guarded = matching.find((one) => one?.path === path && isGuarded(one));
      const [own, spellings] = [decidePolicy(matching, byVersion, options), spellingsOf(guarded ?? route)];
      const hidden = hiddenOn(matching.find(Boolean)!, host);
      const policy = (own ?? spellings ?? hidden) && { ...own, ...spellings, ...hidden };
      const name = backendName(service, byVersion) + (policy === undefined ? '' : `:${shortHash(policy)}`);
      rules.set(`${host} ${path}`, {
        host,
        path,
        backend: name,
        ...(redirects && { redirects }),
        ...(guarded && path !== '' && { anySpelling: takenBy({ ...guarded, host }) }),
      });
      if (backends.has(name)) continue;
      const withHttp2 = byVersion.map((one) => (one?.http2 === true ? one : undefined));
      backends.set(name, {
        name,
        mode,
        service: service.name,
        owner: trafficOwner(service),
        ...(service.maintenance === true && mode === 'http' && { maintenance: true }),
        servers: serversOf(service, byVersion),
        ...(policy && { policy }),
        ...(route.keepsClient && { keepsClient: true }),
        ...(withHttp2.some(Boolean) && { http2Servers: serversOf(service, withHttp2) }),
      });
    }
  }
  const roles = new Set(routes.map(({ service }) => service.role));
  const closed = leftOut
    .filter(({ service }) => roles.has(service.role))
    .map((one) => closedRule(one, takenBy(one), backends));
  return [...rules.values(), ...closed].sort(bySpecificity);
}

function closedRule(
  route: BalancerRoute,
  anySpelling: Spellings,
  backends: Map<string, Backend>,
): RoutingRule {
  const { service, host, path } = route;
  const name = `${backendName(service, [route])}:closed`;
  backends.set(name, {
    name,
    service: service.name,
    owner: trafficOwner(service),
    mode: 'http',
    servers: [],
    policy: { closed: 'it is not routed' },
  });
  return { host, path, backend: name, ...(path !== '' && { anySpelling }) };
}

/** Returns the `address:port` of each instance that gets traffic. `routes` has one route per version, current first. */
function serversOf(service: api.DiscoveredService, routes: readonly (BalancerRoute | undefined)[]): string[] {
  const isEarly = service.network?.early_traffic === true && readyInstances(service).length === 0;
  return service.instances
    .flatMap(({ ready, address, ports, host_gone, earlier = -1 }) => {
      const { portName: name, mode } = routes[earlier + 1] ?? {};
      const getsTraffic = ready || (isEarly && mode === 'tcp' && host_gone !== true);
      if (!getsTraffic || name === undefined || !Object.hasOwn(ports, name)) return [];
      if (isIP(address) === 0 || address.includes('%')) return [];
      return `${isIPv6(address) ? `[${address}]` : address}:${ports[name]}`;
    })
    .sort();
}
