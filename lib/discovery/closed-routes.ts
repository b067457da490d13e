// A service with rules, as a load balancer of release 0.3.0 gets it.
import type { api } from '../wire/index.js';

/**
 * That release ignores `ruled`, and would give those requests to a wider route of another service. So each HTTP route is repeated on
 * a port that no instance has, where it answers 503. The name of a real port has no dot.
 */
export function withClosedRoutes(service: api.DiscoveredService): api.DiscoveredService {
  if (![service, ...service.earlier].some(({ ports }) => ports.some(({ ruled }) => ruled))) return service;
  const closed = <T extends api.DiscoveredServiceEarlier>(version: T): T => ({
    ...version,
    ports: version.ports.flatMap((given) => {
      const { labelled: _, ...port } = given;
      return [
        port,
        ...(port.ruled?.routes ?? [])
          .filter(({ mode }) => mode === 'http')
          .map((lb) => ({ name: `${port.name}.closed`, protocol: 'tcp', labels: {}, lb })),
      ];
    }),
  });
  return { ...closed(service), earlier: service.earlier.map(closed) };
}
