// Finds which load-balancer route encloses another. An empty host matches all hosts, and paths have no final slash.

/** Ranks a route's host by how specific it is: an exact name is highest, then longer wildcards, shorter ones, and no host. */
export function hostRank(host: string): number {
  return host === '' || host.startsWith('*') ? host.length : 1000;
}

export function isWithin(path: string, parent: string): boolean {
  return (path[parent.length] ?? '/') === '/' && path.startsWith(parent);
}

/** The routes of one port of the load balancer, indexed to find the route that encloses another. */
export class EnclosingRoutes<T> {
  private readonly byHost: Map<string, Map<string, T>> = new Map();
  private readonly wildcardLengths: Set<number> = new Set();

  /** Adds a route, unless the host and path already have one. */
  add(host: string, path: string, route: T): void {
    const byPath = this.byHost.get(host) ?? new Map<string, T>();
    if (!byPath.has(path)) this.byHost.set(host, byPath.set(path, route));
    if (host.startsWith('*')) this.wildcardLengths.add(host.length);
  }

  /** Returns the route that would get the requests for this host and path if no route had exactly these. */
  find(host: string, path: string): T | undefined {
    const wildcards = [...this.wildcardLengths]
      .sort((a, b) => b - a)
      .map((length) => `*${host.slice(1 - length)}`);
    for (const wider of [host, ...wildcards, '']) {
      const [nearest] = [...(this.byHost.get(wider) ?? [])]
        .filter(([one]) => isWithin(path, one) && (wider !== host || one !== path))
        .sort(([a], [b]) => b.length - a.length);
      if (nearest !== undefined) return nearest[1];
    }
    return undefined;
  }
}
