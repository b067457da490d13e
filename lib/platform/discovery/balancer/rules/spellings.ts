// Makes an access or rate limit on a path (a guard) hold for other spellings of the path, such as `//Admin`. Applications
// differ in which spellings they treat as the same path.
import { index, remembered } from '../../../../base/primitives/index.js';
import { EnclosingRoutes, isWithin } from '../../../../workloads/spec/ingress/index.js';
import type { api } from '../../../../protocol/wire/index.js';
import type { BalancerRoute } from '../routes.js';
import { isGuarded, limitsAccess, shortHash, type BackendPolicy } from './policy.js';

// HAProxy converters that decode and tidy a path. Clients choose the path, so each regular expression must take linear
// time.
const DECODE = String.raw`regsub("%(25){1,3}([0-9a-f]{2})","%\\2",gi),url_dec,concat(/)`;
const TIDY = String.raw`regsub("[;?#][^/]*",,g),regsub("[.[:space:]]{0,4}[/\\\\]",/,g),regsub(//+,/,g),lower`;

/** The rule that copies the path to `txn.path`: decoded, in lower case, and without parameters or repeated slashes. */
export const SET_PLAIN_PATH = `http-request set-var(txn.path) 'path,regsub(";[^/]*",,g),${DECODE},${TIDY}'`;

/** Which other spellings of its path a route with an access or rate limit matches. */
export interface Spellings {
  /** The route also matches suffixes, such as `/admin.json`, which Rails serves as `/admin`. */
  readonly suffixes?: true;
  /** The paths of other roles' routes that differ only in case. Requests for them are not matched. */
  readonly except?: readonly string[];
}

export function plainPathCondition(path: string, { suffixes, except }: Spellings): string {
  const plain = path.toLowerCase().replaceAll(/%(?=[\da-f]{2})/g, String.raw`\x`);
  const test = `{ var(txn.path) -m beg ${plain}/${suffixes ? ` ${plain}.` : ''} }`;
  return except === undefined ? test : `${test} !paths-${shortHash(except)}`;
}

/** Returns the `acl` lines for the excepted paths that `plainPathCondition` refers to. */
export function exceptionLines({ except = [] }: Spellings = {}): string[] {
  return except.map((path) => `acl paths-${shortHash(except)} path,concat(/) -m beg ${path}/`);
}

/**
 * Returns a function that says which other spellings of its path a guarded route of this frontend matches. Routes are
 * claimed case-sensitively, so one team may have `/api` and another `/API/users`.
 */
export function matchedSpellings(routes: readonly BalancerRoute[]): (guarded: BalancerRoute) => Spellings {
  const enclosing = new EnclosingRoutes<BalancerRoute>();
  const byHost = new Map<string, Set<{ path: string; lower: string; role: string }>>();
  for (const route of routes) {
    const { host, path, service } = route;
    enclosing.add(host, path, route);
    index(byHost, host, { path, lower: path.toLowerCase(), role: service.role });
  }
  return ({ service, host, path, rules }) => {
    const [outer, lower] = [enclosing.find(host, path), path.toLowerCase()];
    const except = [...(byHost.get(host) ?? [])]
      .filter((one) => one.role !== service.role && isWithin(lower, one.lower) && !isWithin(path, one.path))
      .map((one) => one.path);
    return {
      ...(outer?.service === service && rules?.strip_prefix !== path && { suffixes: true }),
      ...(except.length > 0 && { except }),
    };
  };
}

/**
 * Returns the lines that refuse ambiguous paths. No reading of `/a/../b` is safe: some applications resolve the dots,
 * and others serve it below `/a`.
 */
export function spellingLines({ isStrict, exactPath }: BackendPolicy): string[] {
  const refuse = 'http-request deny deny_status 400';
  if (isStrict !== true) return [];
  return [
    `http-request set-var(txn.path_decoded) 'path,${DECODE}'`,
    `${refuse} unless { var(txn.path_decoded) -m found } { url -m beg -i / http:// https:// }`,
    String.raw`${refuse} if { var(txn.path_decoded) -m reg '[/\\][.][.]?[/\\;?#]' }`,
    `${refuse} if { path -m reg '%(25){0,3}00' } || { req.fhdr(host) -m sub , @ }`,
    ...(exactPath === undefined ? [] : [`${refuse} unless { path,concat(/) -m beg ${exactPath}/ }`]),
  ];
}

const allowHash = remembered((allow: readonly string[]) => shortHash(allow));

/** Returns a function that says whether a route must refuse ambiguous paths, which could bypass another route's guard. */
export function spellingPolicies(
  routes: readonly BalancerRoute[],
): (route: BalancerRoute) => BackendPolicy | undefined {
  const guarded = routes.filter((one) => one.mode === 'http' && isGuarded(one));
  const services = new Set(guarded.map(({ service }) => service));
  // Group by role and host, since two services of one role may run the same application.
  const siteKey = ({ service, host }: BalancerRoute): string => `${service.role} ${host}`;
  const sites = new Set(guarded.filter(({ host, path }) => host !== '' && path !== '').map(siteKey));
  const siblings = new Map<api.DiscoveredService, Set<BalancerRoute>>();
  for (const one of routes)
    if (services.has(one.service) && one.host === one.firstHost && one.rules?.redirect_to === undefined)
      index(siblings, one.service, one);
  return (route) => {
    if (route.rules?.redirect_to !== undefined) return undefined;
    if (!services.has(route.service)) return sites.has(siteKey(route)) ? { isStrict: true } : undefined;
    const others = [...(siblings.get(route.service) ?? [])].filter(
      ({ path, firstHost }) => path !== route.path || firstHost !== route.firstHost,
    );
    if (others.length === 0 && !sites.has(siteKey(route))) return undefined;
    const isExact = isGuarded(route) && others.some((wider) => lacksGuardOf(route, wider));
    return { isStrict: true, ...(isExact && { exactPath: route.path }) };
  };
}

/**
 * Whether the route lacks an access rule that an enclosing route has. The application may then serve another spelling of
 * the route's path as a part of the enclosing route, so only the exact spelling is safe.
 */
function lacksGuardOf({ path, rules }: BalancerRoute, wider: BalancerRoute): boolean {
  if (!limitsAccess(wider.rules) || !path.toLowerCase().startsWith(`${wider.path.toLowerCase()}/`))
    return false;
  const { allow, basic_auth } = wider.rules!;
  return (
    (allow.length > 0 && allowHash(allow) !== allowHash(rules!.allow)) ||
    (basic_auth !== undefined && basic_auth.secret !== rules!.basic_auth?.secret)
  );
}
