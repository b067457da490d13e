import { appendAt } from '../../../../base/primitives/index.js';
import type { api } from '../../../../protocol/wire/index.js';
import type { RouteCounts } from './counts.js';

export interface CountedRoute extends Pick<
  api.RouteTraffic,
  'service' | 'owner' | 'port' | 'host' | 'path' | 'maintenance' | 'closed'
> {
  /** Holds the route's counts, from its first request on. All configurations that have the route share this object. */
  readonly cell: { counts?: RouteCounts };
}

interface BackendRoutes {
  readonly all: CountedRoute[];
  readonly byHost: Map<string, CountedRoute[]>;
}

/**
 * Finds the route of a log line among one frontend's routes: by the backend, or by host and path if routes share a
 * backend.
 */
export class ListenerRoutes {
  private readonly byBackend: Map<string, BackendRoutes> = new Map();

  /** Adds a route. The most specific routes must be added first. */
  add(backend: string, route: CountedRoute): void {
    const routes: BackendRoutes = this.byBackend.get(backend) ?? { all: [], byHost: new Map() };
    this.byBackend.set(backend, routes);
    routes.all.push(route);
    appendAt(routes.byHost, route.host, route);
  }

  find(backend: string, line: string): CountedRoute | undefined {
    const routes = this.byBackend.get(backend);
    if (routes === undefined || routes.all.length === 1) return routes?.all[0];
    const [, written = '', path = ''] =
      /\t\{([^:|]*?)\.?[:|][^\t]*\t[^\t]*\t[^\t]*\t([^\t]*)/.exec(line) ?? [];
    // A service's backend also gets other spellings of its paths, so it may fall back on any of its routes. The redirect
    // backend may not, since all teams share it.
    const isOwn = backend.includes(':');
    for (let host = written.toLowerCase(); ; host = widerHost(host)) {
      const candidates = routes.byHost.get(host);
      const found = candidates?.find((one) => `${path}/`.startsWith(`${one.path}/`));
      if (found !== undefined) return found;
      if (host === '') return isOwn ? (routes.byHost.get(written.toLowerCase()) ?? routes.all)[0] : undefined;
    }
  }
}

/** Returns the next wider host: `a.b.test` gives `*.b.test`, then `*.test`, and then an empty string for any host. */
function widerHost(host: string): string {
  const dot = host.indexOf('.', host.startsWith('*.') ? 2 : 0);
  return dot < 0 ? '' : `*${host.slice(dot)}`;
}
