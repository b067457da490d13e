// Converts a port's `lb` into its routes in the service catalogue.
import { ACME_CERTIFICATES, acmeSecret } from '../../workloads/spec/ingress/index.js';
import type { World } from '../orchestrator/index.js';
import { expandRoutes, parseRate, type LbSpec, type RouteSpec } from '../../workloads/spec/index.js';
import type { api } from '../../protocol/wire/index.js';

type Secrets = Pick<World, 'secretVersion'>;

/**
 * Returns the catalogue fields that hold a port's routes. `hasRules` says whether any port of any running version of the
 * service has a rule such as `allow`; the routes then go in `ruled`. `thumbprint` identifies the ACME account's key.
 */
export function describeRoutes(
  world: Secrets,
  lb: LbSpec | undefined,
  hasRules: boolean,
  thumbprint: string,
): Pick<api.DiscoveredServicePort, 'lb' | 'address_lb' | 'ruled'> {
  if (lb === undefined) return {};
  const { address } = lb;
  const routes = expandRoutes(lb).map((route): api.DiscoveredServiceRoute => {
    const { mode, port = 0, hosts, path = '', http2 } = route;
    const [tls, rules] = [describeTls(world, route, thumbprint), describeRules(world, route)];
    return {
      mode,
      port,
      hosts,
      path,
      ...(tls && { tls }),
      ...(http2 && { http2 }),
      ...(route.ipv4Only && { ipv4_only: true }),
      ...(rules && { rules }),
    };
  });
  if (hasRules) return { ruled: { routes, ...(address !== undefined && { address }) } };
  return address === undefined ? { lb: routes[0]! } : { address_lb: { address, port: lb.port! } };
}

function describeTls(
  world: Secrets,
  route: RouteSpec,
  thumbprint: string,
): api.DiscoveredServiceTls | undefined {
  const { hosts, certificate, allowHttp = false } = route;
  if (route.acme === true) {
    const acme = { thumbprint, versions: hosts.map((host) => world.secretVersion(acmeSecret(host)) ?? 0) };
    return { secret: ACME_CERTIFICATES, version: 0, allow_http: allowHttp, acme };
  }
  return certificate === undefined ? undefined : { ...versioned(world, certificate), allow_http: allowHttp };
}

function describeRules(world: Secrets, route: RouteSpec): api.DiscoveredServiceRules | undefined {
  const { allow, basicAuth, rateLimit, sticky, headers, stripPrefix, compress, timeout, redirectTo } = route;
  const given = {
    ...(allow && { allow }),
    ...(basicAuth && { basic_auth: versioned(world, basicAuth) }),
    ...(route.stripAuthorization !== undefined && { strip_authorization: route.stripAuthorization }),
    ...(rateLimit && { rate_limit: parseRate(rateLimit) }),
    ...(sticky && { sticky }),
    ...(headers && { headers }),
    ...(stripPrefix && { strip_prefix: stripPrefix }),
    ...(compress && { compress }),
    ...(timeout && { timeout_ms: Math.round(timeout * 1000) }),
    ...(redirectTo && { redirect_to: redirectTo }),
  };
  return Object.keys(given).length === 0 ? undefined : { allow: [], headers: {}, ...given };
}

function versioned(world: Secrets, name: string): { secret: string; version: number } {
  const secret = name.replace(/^\//, '');
  return { secret, version: world.secretVersion(secret) ?? 0 };
}
