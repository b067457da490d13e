// One `lb` section stands for several routes: its own, those of `routes`, and the redirects of `redirectFrom`.
import type { KeyPath } from '../documents/index.js';
import type { PortSpec } from './ports.js';
import { RULE_KEYS } from './route-rules.js';

export type LbSpec = NonNullable<PortSpec['lb']>;

/** A route with all that it inherits. */
export interface RouteSpec extends Omit<LbSpec, 'routes' | 'redirectFrom' | 'stripPath'> {
  /** Its place below `lb`. */
  readonly at: KeyPath;
  readonly stripPrefix?: string;
  /** The host that its requests are redirected to. */
  readonly redirectTo?: string;
}

/** The route of `lb` itself comes first. */
export function expandRoutes(lb: LbSpec | undefined): RouteSpec[] {
  if (lb === undefined) return [];
  const { routes = [], redirectFrom = [], stripPath, ...main } = lb;
  const bare: Omit<LbSpec, 'routes'> = { ...main };
  for (const key of RULE_KEYS) delete bare[key];
  const prefix = trimPath(lb.path);
  const more = routes.map(({ inherit = true, stripPath: strips, ...own }, i): RouteSpec => {
    const base = inherit ? main : bare;
    const path = own.path ?? lb.path;
    // Below the main route, the application expects the same paths as there.
    const stripPrefix = strips === undefined && isWithin(trimPath(path), prefix) ? prefix : trimPath(path);
    return {
      ...base,
      ...own,
      hosts: own.hosts ?? lb.hosts,
      ...(base.headers && own.headers && { headers: mergeHeaders(base.headers, own.headers) }),
      ...((strips ?? stripPath) === true && { stripPrefix }),
      at: ['routes', i],
    };
  });
  const redirect = { hosts: redirectFrom, redirectTo: lb.hosts[0] ?? '', headers: lb.headers };
  return [
    { ...main, ...(stripPath === true && { stripPrefix: prefix }), at: [] },
    ...more,
    ...(redirectFrom.length === 0 ? [] : [{ ...bare, ...redirect, at: ['redirectFrom'] }]),
  ];
}

function mergeHeaders(base: Record<string, string>, own: Record<string, string>): Record<string, string> {
  const replaced = new Set(Object.keys(own).map((name) => name.toLowerCase()));
  const kept = Object.entries(base).filter(([name]) => !replaced.has(name.toLowerCase()));
  return { ...Object.fromEntries(kept), ...own };
}

/** The first key that a load balancer of release 0.3.0 would ignore. */
export function firstRuleKey(ports: readonly PortSpec[]): KeyPath | undefined {
  for (const [i, { lb }] of ports.entries()) {
    const key = ([...RULE_KEYS, 'redirectFrom', 'routes'] as const).find((one) => lb?.[one]);
    if (key !== undefined) return ['ports', i, 'lb', key];
  }
  return undefined;
}

/** Without slashes at its end, so the root is empty. */
export function trimPath(path = ''): string {
  return path.replace(/(?<!\/)\/+$/, '');
}

export function isWithin(path: string, parent: string): boolean {
  return (path[parent.length] ?? '/') === '/' && path.startsWith(parent);
}
