import { index } from '../../../base/primitives/index.js';
import { matchKey, type RouteMatch, type BalancerRoute } from './routes.js';

/**
 * Limits the work of splitting one version's routes at another version's paths, which grows as hosts times paths. A service
 * may examine this many pairs of host and path, plus one per route. Beyond that, routes stay whole, and a request goes only
 * to the version with the narrower host.
 */
const SPARE_SPLITS = 1000;

/** Indexes one service's routes on one port, to find where the routes of its versions overlap. */
export class RouteIndex {
  /** Maps a host and path, joined by a space, to the routes that the service's versions have for them. */
  private readonly routes: Map<string, Set<BalancerRoute>> = new Map();
  /**
   * Map each of the routes' hosts, and each of their paths, to the hosts or paths that match all its requests: itself
   * first, and then ever wider ones.
   */
  private readonly widerHosts: Map<string, string[]> = new Map();
  private readonly widerPaths: Map<string, string[]> = new Map();
  /** For each path, the paths below it, the longest first. */
  private readonly longerPaths: Map<string, string[]> = new Map();
  private splitsLeft: number;

  constructor(routes: readonly BalancerRoute[]) {
    this.splitsLeft = routes.length + SPARE_SPLITS;
    for (const route of routes) index(this.routes, matchKey(route), route);
    const hosts = new Set(routes.map(({ host }) => host));
    for (const host of hosts) {
      const wildcards = [...host.matchAll(/\./g)].map((dot) => `*${host.slice(dot.index)}`);
      this.widerHosts.set(host, [...new Set([host, ...wildcards, ''].filter((one) => hosts.has(one)))]);
    }
    const paths = [...new Set(routes.map(({ path }) => path))].sort((a, b) => b.length - a.length);
    for (const path of paths) {
      this.widerPaths.set(path, [path, ...paths.filter((one) => isBelow(path, one))]);
      this.longerPaths.set(
        path,
        paths.filter((one) => isBelow(one, path)),
      );
    }
  }

  /** Returns the version's most specific route that matches every request for this host and path. */
  find(version: number, match: RouteMatch): BalancerRoute | undefined {
    for (const host of this.widerHosts.get(match.host)!)
      for (const path of this.widerPaths.get(match.path)!) {
        const route = this.at({ host, path }).find((one) => one.version === version);
        if (route !== undefined) return route;
      }
    return undefined;
  }

  /**
   * Returns the paths below the route's path that another version serves under a wider host, such as a wildcard. The route
   * needs a separate rule for each. The search is charged to `splitsLeft`, and finds nothing if that is too low.
   */
  takeSplits(route: BalancerRoute): string[] {
    const hosts = this.widerHosts.get(route.host)!.slice(1);
    const paths = this.longerPaths.get(route.path)!;
    if (hosts.length === 0 || hosts.length * paths.length > this.splitsLeft) return [];
    this.splitsLeft -= hosts.length * paths.length;
    return paths.filter((path) =>
      hosts.some((host) => this.at({ host, path }).some(({ version }) => version !== route.version)),
    );
  }

  private at(match: RouteMatch): BalancerRoute[] {
    return [...(this.routes.get(matchKey(match)) ?? [])];
  }
}

function isBelow(path: string, parent: string): boolean {
  return path[parent.length] === '/' && path.startsWith(parent);
}
