// `tepui lb --group`, which serves Marathon's apps as marathon-lb does.
import type { api } from '../../wire/index.js';

/** The service with the routes of its labels in place of `lb`, for the ports that are in one of `groups`. `*` is every group, and none. */
export function inGroups(service: api.DiscoveredService, groups: readonly string[]): api.DiscoveredService {
  if (groups.length === 0) return service;
  const narrowed = <T extends api.DiscoveredServiceEarlier>(version: T): T => ({
    ...version,
    ports: version.ports.flatMap(({ labelled, ...port }): api.DiscoveredServicePort[] => {
      if (labelled === undefined) return [port];
      if (!groups.some((one) => one === '*' || labelled.groups.includes(one))) return [];
      const { lb: _, ...closed } = port;
      return [{ ...closed, labelled }, ...labelled.routes.map((lb) => ({ ...closed, lb }))];
    }),
  });
  return { ...narrowed(service), earlier: service.earlier.map(narrowed) };
}

/** About the labels of services that have passed `inGroups`. */
export function labelWarnings(services: readonly api.DiscoveredService[]): Set<string> {
  return new Set(
    services.flatMap(({ name, ports }) =>
      ports.flatMap(({ labelled }) => labelled?.warnings.map((text) => `${name}: ${text}`) ?? []),
    ),
  );
}
