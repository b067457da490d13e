import type { Route } from './route.js';

export interface Match {
  /** The rows of the longest path that matches; at least one. */
  readonly routes: readonly Route[];
  /** The part of the request's path after theirs: empty, or starting with a slash. */
  readonly rest: string;
}

/** Finds the routes for a path that has no query. Returns null if there is none. */
export function matchRoutes(table: readonly Route[], path: string): Match | null {
  const mesosPath = path.replace(/\/+/g, '/').replace(/^\/master(?=\/)/, '');
  const matches = table.flatMap((route) => {
    const rest = restOf(route, route.match === 'mesos' ? mesosPath : path);
    return rest === null ? [] : [{ route, rest }];
  });
  const [longest] = matches.sort((a, b) => b.route.path.length - a.route.path.length);
  if (longest === undefined) return null;
  const routes = matches.map(({ route }) => route).filter((route) => route.path === longest.route.path);
  return { routes, rest: longest.rest };
}

function restOf(route: Route, path: string): string | null {
  if (path === route.path) return '';
  return route.match !== 'exact' && path.startsWith(`${route.path}/`) ? path.slice(route.path.length) : null;
}
