// Implements `tepui lb --group`, which serves Marathon's apps as marathon-lb does.
import type { api } from '../../../protocol/wire/index.js';
import { portRoutes } from './routes.js';

/** The usual `HAPROXY_GROUP` in marathon-lb for public apps. */
const PUBLIC_GROUP = 'external';

/**
 * Returns the service with the routes from its labels in place of `lb`, for the ports in one of `groups`. `*` matches
 * every port, even one without a group. If `groups` is empty, labels open no route, but they can close a port.
 * `sharedPorts` are the ports on which the load balancer routes by host.
 */
export function withGroupRoutes(
  service: api.DiscoveredService,
  groups: readonly string[],
  sharedPorts: readonly number[],
): api.DiscoveredService {
  const narrowed = <T extends api.DiscoveredServiceEarlier>(version: T): T => ({
    ...version,
    ports: version.ports.flatMap(({ labelled, ...port }): api.DiscoveredServicePort[] => {
      if (labelled === undefined) return [port];
      const { lb: _, ruled: __, ...closed } = port;
      if (groups.length === 0) {
        const warnings = closingReasons(portRoutes(port), labelled);
        return [warnings.length === 0 ? port : { ...closed, labelled: { ...labelled, warnings } }];
      }
      if (!groups.some((one) => one === '*' || labelled.groups.includes(one))) return [];
      // A service port's route matches every host name. Drop it on a shared port, where it would catch other apps'
      // requests.
      const hasHosts = labelled.routes.some(({ hosts }) => hosts.length > 0);
      const routes = labelled.routes.filter((lb) => !hasHosts || !sharedPorts.includes(lb.port));
      return [{ ...closed, labelled }, ...routes.map((lb) => ({ ...closed, labelled, lb }))];
    }),
  });
  return { ...narrowed(service), earlier: service.earlier.map(narrowed) };
}

/** Returns the warnings about the labels of services that `withGroupRoutes` has returned. */
export function labelWarnings(services: readonly api.DiscoveredService[]): Set<string> {
  return new Set(
    services.flatMap(({ name, ports }) =>
      ports.flatMap(({ labelled }) => labelled?.warnings.map((text) => `${name}: ${text}`) ?? []),
    ),
  );
}

/**
 * Returns why a load balancer without `--group` keeps an app's service ports closed. `named` has the ports' routes. The
 * result is empty if the app's labels make those ports public.
 */
function closingReasons(
  named: readonly api.DiscoveredServiceRoute[],
  { groups, routes, warnings }: NonNullable<api.DiscoveredServicePort['labelled']>,
): string[] {
  return named.flatMap(({ port }) => {
    if (!routes.some((one) => one.port === port))
      return [`port ${port} is closed by the app's HAPROXY_ labels`, ...warnings];
    return groups.includes(PUBLIC_GROUP)
      ? []
      : `port ${port} is closed, since its HAPROXY_GROUP is not ${PUBLIC_GROUP}. To serve it, give --group with its group, or --group '*'`;
  });
}
