// Matches HTTP requests against a table of routes. Each API writes its own 404 and 405 responses, to match the program
// that it is compatible with.
import type { IncomingMessage } from 'node:http';

export interface RoutePattern {
  readonly path: string | RegExp;
  /**
   * How `path` is matched if it is a string:
   * - `exact`, the default: only this path.
   * - `prefix`: also every path below it.
   * - `mesos`: like `prefix`, and also under `/master` and with repeated slashes, as in Mesos.
   */
  readonly match?: 'exact' | 'prefix' | 'mesos';
  readonly methods: readonly string[];
}

export type Routing<Route> =
  /**
   * For a regular expression, `captures` holds its groups. For a string, it holds the rest of the path, which is empty
   * or starts with a slash.
   */
  | { readonly kind: 'found'; readonly route: Route; readonly captures: readonly (string | undefined)[] }
  | { readonly kind: 'wrong-method'; readonly allowed: readonly string[] }
  | { readonly kind: 'unknown-path' };

/**
 * Finds the first route that matches the path and the method. The longest matching string path hides shorter strings
 * and all regular expressions, even if it lacks the method, so that a request never falls through to a wider route with
 * a different action. The path is not percent-decoded.
 */
export function findRoute<Route extends RoutePattern>(
  table: readonly Route[],
  method: string,
  path: string,
): Routing<Route> {
  const mesosPath = path.replace(/\/+/g, '/').replace(/^\/master(?=\/)/, '');
  const matches: { route: Route; captures: string[]; length: number }[] = [];
  for (const route of table) {
    const captures = capture(route, route.match === 'mesos' ? mesosPath : path);
    const length = typeof route.path === 'string' ? route.path.length : 0;
    if (captures !== undefined) matches.push({ route, captures, length });
  }
  if (matches.length === 0) return { kind: 'unknown-path' };
  const longest = Math.max(...matches.map(({ length }) => length));
  const candidates = matches.filter(({ length }) => length === longest);
  const found = candidates.find(({ route }) => route.methods.includes(method));
  return found === undefined
    ? { kind: 'wrong-method', allowed: candidates.flatMap(({ route }) => route.methods) }
    : { kind: 'found', route: found.route, captures: found.captures };
}

function capture({ path: pattern, match = 'exact' }: RoutePattern, path: string): string[] | undefined {
  if (typeof pattern !== 'string') return pattern.exec(path)?.slice(1);
  const matches =
    path === pattern || (match !== 'exact' && path[pattern.length] === '/' && path.startsWith(pattern));
  return matches ? [path.slice(pattern.length)] : undefined;
}

/**
 * Expands pairs of a path pattern and its handlers by HTTP method into a route table, with one route for each pattern
 * and method.
 */
export function patternRoutes<Handler>(
  resources: readonly (readonly [RegExp, Readonly<Record<string, Handler>>])[],
): (RoutePattern & { readonly serve: Handler })[] {
  return resources.flatMap(([path, handlers]) =>
    Object.entries(handlers).map(([method, serve]) => ({ path, methods: [method], serve })),
  );
}

export function requestPath({ url = '' }: IncomingMessage): string {
  return url.split('?', 1)[0]!;
}

export function requestQuery({ url = '' }: IncomingMessage): URLSearchParams {
  return new URLSearchParams(url.replace(/^[^?]*/, ''));
}
