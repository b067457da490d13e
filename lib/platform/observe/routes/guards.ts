import { EnclosingRoutes } from '../../../workloads/spec/ingress/index.js';
import type { BalancerRoute } from '../../discovery/index.js';
import type { api } from '../../../protocol/wire/index.js';

type GuardFields = Pick<api.RouteStatus, 'guards' | 'redirect_to' | 'enclosing_service' | 'missing_guards'>;

function guardNames({ rules }: BalancerRoute): string[] {
  const given = { allow: rules?.allow[0], basicAuth: rules?.basic_auth, rateLimit: rules?.rate_limit };
  return Object.entries(given).flatMap(([key, value]) => (value === undefined ? [] : key));
}

/**
 * Finds the routes that lack an access rule of the route whose path encloses theirs. Rules are inherited only within one
 * port of one service, so a route of another port or service can expose a part of a protected path.
 */
export class RouteGuards {
  /** Maps a port and host name, joined by a space, to an index of their routes by path. */
  private readonly sites: Map<string, EnclosingRoutes<BalancerRoute>> = new Map();

  add(route: BalancerRoute): void {
    const key = `${route.port} ${route.host}`;
    if (!this.sites.has(key)) this.sites.set(key, new EnclosingRoutes());
    this.sites.get(key)!.add(route.host, route.path, route);
  }

  describe(route: BalancerRoute): GuardFields {
    const { service, portName, port, host, path, rules } = route;
    const guards = guardNames(route);
    const outer = this.sites.get(`${port} ${host}`)?.find(host, path);
    const isForeign = outer !== undefined && (outer.service !== service || outer.portName !== portName);
    const expected = isForeign && rules?.redirect_to === undefined ? guardNames(outer) : [];
    const missing = expected.filter((key) => key !== 'rateLimit' && !guards.includes(key));
    return {
      guards,
      redirect_to: rules?.redirect_to ?? '',
      enclosing_service: missing.length === 0 ? '' : outer!.service.name,
      missing_guards: missing,
    };
  }
}
