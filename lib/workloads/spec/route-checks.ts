// Checks a spec's routes against each other, for errors and for ways to bypass their access rules.
import { EnclosingRoutes, isWithin } from './ingress/index.js';
import type { KeyPath, Problem } from '../../base/documents/index.js';
import type { PortSpec } from './ports.js';
import { GUARD_KEYS, MOST_HEADER_BYTES, RULE_KEYS } from './route-rules.js';
import { expandRoutes, firstRuleKey, orAnyHost, trimPath, type LbSpec, type RouteSpec } from './routes.js';

type Refuse = (path: KeyPath, message: string) => void;

/** The most routes and hosts in a spec whose routes have rules. Each adds HAProxy lines that all teams' requests pass. */
const MOST = { routes: 100, hosts: 1000 };
/**
 * Matches a path that has several spellings: one with an empty segment, a dot or space at the end of a segment, or an
 * escape of an ASCII character other than a space.
 */
const AMBIGUOUS_PATH = /\/\/|(?:\.|%20)(?:\/|$)|%(?!20|[89a-f][\da-f])/i;

interface Placed extends RouteSpec {
  readonly owner: PortSpec;
  /** The route's path, without slashes at its end. */
  readonly path: string;
}

function placedRoutes(ports: readonly PortSpec[]): Placed[] {
  return ports.flatMap((owner, i) =>
    expandRoutes(owner.lb).map((route) => ({
      ...route,
      owner,
      path: trimPath(route.path),
      at: ['ports', i, 'lb', ...route.at],
    })),
  );
}

export function checkRoutes(ports: readonly PortSpec[], refuse: Refuse): void {
  if (firstRuleKey(ports) === undefined) return;
  const routes = placedRoutes(ports);
  if (routes.length > MOST.routes || routes.flatMap(({ hosts }) => hosts).length > MOST.hosts)
    return refuse(
      ['ports'],
      `with rules, may have at most ${MOST.routes} routes, whose hosts add up to ${MOST.hosts}; split the service`,
    );
  for (const [i, { lb }] of ports.entries())
    if (lb !== undefined) checkSection(lb, (path, message) => refuse(['ports', i, 'lb', ...path], message));
  const seen = new Map<string, Placed>();
  for (const route of routes.filter(({ mode }) => mode === 'http')) {
    const { at, port, hosts, path, headers = {} } = route;
    if (GUARD_KEYS.some((key) => route[key]) && AMBIGUOUS_PATH.test(path))
      refuse(
        [...at, 'path'],
        'must be a plain path for its rules to hold: no //, no dot at the end of a segment, and no needless % escape',
      );
    if (Object.entries(headers).flat().join('').length > MOST_HEADER_BYTES)
      refuse(
        [...at, 'headers'],
        `may have at most ${MOST_HEADER_BYTES} bytes, with those that the route inherits`,
      );
    const keys = orAnyHost(hosts).map((host) => `${port} ${host} ${path.toLowerCase()}`);
    const twin = keys.map((key) => seen.get(key)).find(Boolean);
    if (twin !== undefined)
      refuse(at, `has the same host and path as ${twin.at.join('.')}; change or remove one of them`);
    for (const key of keys) seen.set(key, route);
  }
}

function checkSection(lb: LbSpec, refuse: Refuse): void {
  if (lb.mode === 'tcp') {
    for (const key of [...RULE_KEYS, 'redirectFrom', 'routes'] as const)
      if (key !== 'allow' && lb[key]) refuse([key], 'needs mode http');
    return;
  }
  if (lb.redirectFrom?.length && (lb.hosts[0] ?? '*').startsWith('*'))
    refuse(['redirectFrom'], 'needs hosts, the first of which is the name to redirect to and no wildcard');
  const needsPath = 'needs a path to strip, such as `path: /api`';
  if (lb.stripPath === true && trimPath(lb.path) === '') refuse(['stripPath'], needsPath);
  for (const [i, { stripPath, path = lb.path }] of (lb.routes ?? []).entries())
    if (stripPath === true && trimPath(path) === '') refuse(['routes', i, 'stripPath'], needsPath);
}

/** Warns of ways to reach an application that bypass its routes' rules. */
export function routeWarnings(ports: readonly PortSpec[]): Problem[] {
  if (firstRuleKey(ports) === undefined) return [];
  const routes = placedRoutes(ports).filter(({ redirectTo }) => redirectTo === undefined);
  const warnings = new Map<string, Problem>();
  for (const route of routes) {
    const key = GUARD_KEYS.find((one) => route[one]);
    if (key === undefined) continue;
    const warn = (path: KeyPath, way: string, remedy: string): void => {
      const text = `${way} leads around ${key} of ${route.path || route.at.join('.')}. ${remedy}`;
      if (!warnings.has(path.join())) warnings.set(path.join(), { path, text });
    };
    for (const [i, port] of ports.entries()) {
      if (!isSameListener(port, route.owner) || port.hostAddress?.startsWith('127.') === true) continue;
      if (port.hostPort !== undefined)
        warn(
          ['ports', i, 'hostPort'],
          `the published port ${port.hostPort}`,
          'Remove it, or close it in the firewall',
        );
    }
    const main = trimPath(route.owner.lb!.path);
    const hasSameHosts = route.hosts.join() === route.owner.lb!.hosts.join();
    if (hasSameHosts && !route.owner.lb![key] && !isWithin(route.path, main) && !isWithin(main, route.path))
      warnings.set(route.at.join(), {
        path: [...route.at, 'path'],
        text: `is a whole path, so ${key} does not hold for ${main}${route.path}. Write that path if you mean it`,
      });
    const siblings = routes.filter(({ owner }) => isSameListener(owner, route.owner));
    for (const other of siblings.filter((one) => leadsAround(one, route, siblings))) {
      if (other.mode === 'tcp')
        warn(other.at, `the published port ${other.port}`, 'Remove it, or publish it only on 127.0.0.1');
      else
        warn(
          other.at,
          'this route',
          'Give it rules too, unless the application itself separates their requests',
        );
    }
  }
  return [...warnings.values()];
}

/**
 * Lists the access rules that an update changes or removes, such as `removes basicAuth of shop.test/admin`. It covers
 * the requests that are served both before and after.
 */
export function changedGuards(before: readonly PortSpec[], after: readonly PortSpec[]): string[] {
  const later = placedRoutes(after);
  return placedRoutes(before).flatMap((route) => {
    const known = new EnclosingRoutes<Placed>();
    for (const one of later.filter(({ port }) => port === route.port))
      for (const host of orAnyHost(one.hosts)) known.add(host, one.path, one);
    return orAnyHost(route.hosts).flatMap((host) => {
      const next = known.find(host, `${route.path}/`);
      if (next === undefined || next.redirectTo !== undefined) return [];
      const url = `${host || '*'}${route.port === undefined ? '' : `:${route.port}`}${route.path}`;
      return GUARD_KEYS.filter((key) => route[key] && String(route[key]) !== String(next[key])).map(
        (key) => `${next[key] ? 'changes' : 'removes'} ${key} of ${url}`,
      );
    });
  });
}

function isSameListener(a: PortSpec, b: PortSpec): boolean {
  return (
    a === b ||
    (a.protocol === b.protocol && a.containerPort !== undefined && a.containerPort === b.containerPort)
  );
}

/** Returns whether requests through the route `open` can reach the path of the route `guarded`, and so bypass its rules. */
function leadsAround(open: Placed, guarded: Placed, all: readonly Placed[]): boolean {
  const isLimited = (one: Placed): boolean => (one.allow ?? one.basicAuth) !== undefined;
  const isGuarded = (one: Placed): boolean =>
    isLimited(one) || (!isLimited(guarded) && one.rateLimit !== undefined);
  if (/^(?:127\.|::1$)/.test(open.address ?? '')) return false;
  if (open.mode === 'tcp') return !isGuarded(open) || guarded.basicAuth !== undefined;
  if (isGuarded(open)) return false;
  const url = (open.stripPrefix ?? '') + guarded.path.slice(guarded.stripPrefix?.length);
  if (!isWithin(url, open.path)) return false;
  const hostsOf = ({ hosts }: Placed): readonly string[] => orAnyHost(hosts);
  const narrower = all.filter(
    ({ port, path }) => port === open.port && path.length > open.path.length && isWithin(url, path),
  );
  const taken = new Set(narrower.flatMap(hostsOf));
  return hostsOf(open).some((host) => !taken.has(host));
}
