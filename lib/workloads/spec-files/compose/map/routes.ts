/** Reads and adjusts the routes in a service's `x-tepui.ports`, before the schema has checked them. */
import { Unquoted, isRecord, type KeyPath } from '../../../../base/documents/index.js';
import { GUARD_KEYS } from '../../../spec/index.js';
import type { ComposeFrame } from './frame.js';
import { OVERRIDES } from './overrides.js';

type Section = Readonly<Record<string, unknown>>;

function routesIn({ ports }: Section): { route: Section; at: KeyPath }[] {
  return [ports].flat().flatMap((port: unknown, i) => {
    const lb = isRecord(port) && port['lb'];
    if (!isRecord(lb)) return [];
    const at = ['ports', i, 'lb'];
    const more = [lb['routes']]
      .flat()
      .flatMap((route: unknown, k) => (isRecord(route) ? { route, at: [...at, 'routes', k] } : []));
    return [{ route: lb, at }, ...more];
  });
}

function textOf(value: unknown): unknown {
  return value instanceof Unquoted ? value.text : value;
}

/** Returns the file's secrets that routes name in `basicAuth`. Any other name there is a secret of the cluster. */
export function passwordSecretKeys({ project }: ComposeFrame, overrides: Section): string[] {
  return routesIn(overrides)
    .map(({ route }) => textOf(route['basicAuth']))
    .filter((name): name is string => typeof name === 'string' && Object.hasOwn(project.secrets, name));
}

/**
 * Refuses a route's access-control key, such as `basicAuth`, that has no value. Elsewhere in `x-tepui` an empty value
 * removes the key, which here would leave the route open.
 */
export function checkEmptyGuards(frame: ComposeFrame): void {
  for (const workload of frame.workloads.values())
    for (const { route, at } of routesIn(workload.overrides))
      for (const key of GUARD_KEYS.filter((one) => route[one] === null || textOf(route[one]) === ''))
        frame.error(
          [...workload.at, OVERRIDES, ...at, key],
          'has no value, so the route would be open: give it one, or remove the key',
        );
}

/**
 * Finishes the routes of a spec whose overrides are applied. It replaces the keys of the file's secrets with their
 * cluster names, and drops the TCP-only keys of a route that was changed to HTTP.
 */
export function withResolvedRoutes(spec: Section, secretName: (key: string) => string | undefined): Section {
  const each = (items: unknown, change: (item: Section) => Section): unknown =>
    Array.isArray(items) ? items.map((one) => each(one, change)) : isRecord(items) ? change(items) : items;
  const resolved = (route: Section): Section => {
    const written = textOf(route['basicAuth']);
    const basicAuth = typeof written === 'string' ? secretName(written) : undefined;
    const { clientAddress: _, ipv4Only: __, ...forHttp } = route;
    return {
      ...(textOf(route['mode']) === 'http' ? forHttp : route),
      ...(basicAuth !== undefined && { basicAuth }),
      ...('routes' in route && { routes: each(route['routes'], resolved) }),
    };
  };
  if (!('ports' in spec)) return spec;
  return {
    ...spec,
    ports: each(spec['ports'], (port) => ('lb' in port ? { ...port, lb: each(port['lb'], resolved) } : port)),
  };
}
