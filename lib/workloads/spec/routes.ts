// Expands an `lb` section into its routes: its own, those of `routes`, and the redirects of `redirectFrom`.
import { index } from '../../base/primitives/index.js';
import { EnclosingRoutes, hostRank, isWithin } from './ingress/index.js';
import type { KeyPath } from '../../base/documents/index.js';
import type { PortSpec } from './ports.js';
import { RULE_KEYS } from './route-rules.js';

export type LbSpec = NonNullable<PortSpec['lb']>;

/** A route with its inherited rules filled in. */
export interface RouteSpec extends Omit<LbSpec, 'routes' | 'redirectFrom' | 'stripPath'> {
  /** The path of the route's keys below `lb`. */
  readonly at: KeyPath;
  readonly stripPrefix?: string;
  /** The host that the route's requests are redirected to. */
  readonly redirectTo?: string;
}

/** Returns all routes of an `lb` section, beginning with the section's own. */
export function expandRoutes(lb: LbSpec | undefined): RouteSpec[] {
  if (lb === undefined) return [];
  const { routes = [], redirectFrom = [], stripPath, ...main } = lb;
  const bare: Omit<LbSpec, 'routes'> = { ...main };
  for (const key of RULE_KEYS) delete bare[key];
  const first: RouteSpec = { ...main, ...(stripPath === true && { stripPrefix: trimPath(lb.path) }), at: [] };
  const redirect = { hosts: redirectFrom, redirectTo: lb.hosts[0] ?? '', headers: lb.headers };
  return [
    first,
    ...(routes.length === 0 ? [] : furtherRoutes(routes, first, bare)),
    ...(redirectFrom.length === 0 ? [] : [{ ...bare, ...redirect, at: ['redirectFrom'] }]),
  ];
}

/**
 * Expands `lb.routes`. An entry inherits from the route that would get its requests without it. If that differs by
 * host, the entry becomes several routes.
 */
function furtherRoutes(
  entries: NonNullable<LbSpec['routes']>,
  first: RouteSpec,
  bare: Omit<LbSpec, 'routes'>,
): RouteSpec[] {
  const placed = entries.map((entry, i) => {
    const hosts = orAnyHost(entry.hosts ?? first.hosts);
    return {
      entry,
      i,
      hosts,
      path: trimPath(entry.path ?? first.path),
      rank: Math.min(...hosts.map(hostRank)),
    };
  });
  const known = new EnclosingRoutes<RouteSpec>();
  for (const host of orAnyHost(first.hosts)) known.add(host, trimPath(first.path), first);
  const expanded = entries.map((): RouteSpec[] => []);
  for (const { entry, i, hosts, path } of placed.sort(
    (a, b) => a.path.length - b.path.length || a.rank - b.rank,
  )) {
    const { inherit = true, stripPath, ...own } = entry;
    const byParent = new Map<RouteSpec, Set<string>>();
    for (const host of hosts) index(byParent, known.find(host, path) ?? first, host);
    for (const [{ stripPrefix: outer, path: _, ...parent }, names] of byParent) {
      const base = inherit ? { ...bare, ...parent } : bare;
      // A nested route strips the same prefix as its parent by default, since the application expects the same paths.
      const stripPrefix =
        stripPath === undefined && outer !== undefined && isWithin(path, outer) ? outer : path;
      const route: RouteSpec = {
        ...base,
        ...own,
        hosts: [...names].filter(Boolean),
        ...(base.headers && own.headers && { headers: mergeHeaders(base.headers, own.headers) }),
        ...((stripPath ?? outer !== undefined) && { stripPrefix }),
        at: ['routes', i],
      };
      expanded[i]!.push(route);
      for (const host of names) known.add(host, path, route);
    }
  }
  return expanded.flat();
}

export function orAnyHost(hosts: readonly string[]): readonly string[] {
  return hosts.length === 0 ? [''] : hosts;
}

function mergeHeaders(base: Record<string, string>, own: Record<string, string>): Record<string, string> {
  const replaced = new Set(Object.keys(own).map((name) => name.toLowerCase()));
  const kept = Object.entries(base).filter(([name]) => !replaced.has(name.toLowerCase()));
  return { ...Object.fromEntries(kept), ...own };
}

/** Returns the path of the first key that gives a route a rule, a redirect or further routes, if there is one. */
export function firstRuleKey(ports: readonly PortSpec[]): KeyPath | undefined {
  for (const [i, { lb }] of ports.entries()) {
    const key = ([...RULE_KEYS, 'redirectFrom', 'routes'] as const).find((one) => lb?.[one]);
    if (key !== undefined) return ['ports', i, 'lb', key];
  }
  return undefined;
}

/** Removes the slashes at the end of a path, so the root becomes an empty string. */
export function trimPath(path = ''): string {
  return path.replace(/(?<!\/)\/+$/, '');
}
