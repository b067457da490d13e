// A new route of the load balancer must not take the requests of a service that the caller may not change.
import type { Access } from '../../auth/index.js';
import { TepuiError, index } from '../../base/index.js';
import type { Spec } from '../../spec/index.js';
import { mayWrite } from './rights.js';

interface Route {
  /** The host name, on whichever port: the masters do not know the balancer's shared port. Without one, the port. */
  readonly entrance: string | number;
  readonly path: string;
}

/** `changes` pairs each given service with its stored spec. Throws PERMISSION_DENIED. */
export function checkRoutes(
  access: Access,
  changes: readonly (readonly [Spec, Spec | undefined])[],
  all: Iterable<Spec>,
): void {
  const added = changes.flatMap(([spec, stored]) => {
    const had = new Set(stored === undefined ? [] : routesOf(stored).map(routeText));
    return routesOf(spec).flatMap((route) =>
      had.has(routeText(route)) ? [] : { ...route, name: spec.name },
    );
  });
  if (added.length === 0) return;
  const foreign = new Map<Route['entrance'], Set<string>>();
  for (const spec of all)
    if (!mayWrite(access, spec))
      for (const { entrance, path } of routesOf(spec)) index(foreign, entrance, path);
  for (const route of added) {
    const { name, entrance, path } = route;
    // A route for any host is a default, which others may refine.
    const takes = (other: string): boolean =>
      other === path || (typeof entrance === 'string' && path.startsWith(`${other}/`));
    if ([...(foreign.get(entrance) ?? [])].some(takes))
      throw new TepuiError(
        'PERMISSION_DENIED',
        `service ${name}: ports: the route ${routeText(route)} would take requests from a service that you may not change; ` +
          'use other lb.hosts, or have someone apply it who may change both',
      );
  }
}

function routesOf({ ports }: Spec): Route[] {
  return ports.flatMap(({ lb }) => {
    if (lb === undefined) return [];
    const path = (lb.path ?? '').replace(/\/+$/, '');
    return (lb.hosts.length === 0 ? [lb.port ?? 0] : lb.hosts).map((entrance) => ({ entrance, path }));
  });
}

function routeText({ entrance, path }: Route): string {
  return `${typeof entrance === 'string' ? entrance : entrance === 0 ? '*' : `*:${entrance}`}${path || '/'}`;
}
