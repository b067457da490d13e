// Decides which rules, such as `allow` and `headers`, apply to a request while several versions of a service run.
import { createHash } from 'node:crypto';
import { isIP } from 'node:net';
import { remembered } from '../../../../base/primitives/index.js';
import type { api } from '../../../../protocol/wire/index.js';
import { SAFE, declaredRoutes, type BalancerRoute } from '../routes.js';
import type { PasswordList } from './passwords.js';

type Rules = api.DiscoveredServiceRules;

/** The rules that a backend applies to requests, such as access limits, headers and redirects. */
export interface BackendPolicy extends Partial<Omit<Rules, 'basic_auth' | 'rate_limit' | 'sticky'>> {
  /** If set, the backend refuses every request, for this reason. */
  readonly closed?: string;
  readonly passwords?: PasswordList;
  /** The Basic credentials that are stripped from requests before they reach an instance: those in these lists, or all. */
  readonly hidden?: readonly PasswordList[] | 'all';
  /** The rate limit. `id` names the route's counters, and stays the same when its rules change. */
  readonly rate?: api.DiscoveredServiceRate & { readonly id: string };
  readonly cookie?: { readonly name: string; readonly key: string; readonly isSecure: boolean };
  /** The HTTPS port to which `redirect_to` sends plain HTTP requests, which saves a second redirect. */
  readonly httpsPort?: number;
  /** Set if the backend refuses ambiguous requests, such as for `/a/../b`, which an application might serve from another route. */
  readonly isStrict?: true;
  /** If set, the backend refuses requests whose path does not begin with exactly this spelling. */
  readonly exactPath?: string;
}

export interface PolicyOptions {
  readonly httpsPort: number | undefined;
  /** Maps each `basicAuth` secret's name to its file of digests, or to the reason why it has none. */
  readonly passwords: ReadonlyMap<string, PasswordList | string> | undefined;
}

export function shortHash(value: unknown): string {
  return createHash('sha256').update(JSON.stringify(value)).digest('hex').slice(0, 16);
}

/** Whether the rules restrict who may be served, by source address or password. */
export function limitsAccess(rules: Rules | undefined): boolean {
  return rules !== undefined && (rules.allow.length > 0 || rules.basic_auth !== undefined);
}

export function isGuarded({ rules }: Pick<BalancerRoute, 'rules'>): boolean {
  return limitsAccess(rules) || rules?.rate_limit !== undefined;
}

/**
 * Takes one route per version, and blanks those whose `stripPrefix` differs from that of the newest ready version, since a
 * backend sends all its servers the same path. A redirecting route is blanked too, unless that version also redirects.
 */
export function withOnePrefix(
  byVersion: readonly (BalancerRoute | undefined)[],
): readonly (BalancerRoute | undefined)[] {
  const routes = byVersion.filter((one) => one !== undefined);
  if (routes.every(({ rules }) => (rules?.strip_prefix ?? rules?.redirect_to) === undefined))
    return byVersion;
  const isReady = ({ service, version, rules }: BalancerRoute): boolean =>
    rules?.redirect_to !== undefined ||
    service.instances.some(({ ready, earlier = -1 }) => ready && earlier + 1 === version);
  const { rules } = routes.find(isReady) ?? routes[0]!;
  const isAlike = (other: Rules | undefined): boolean =>
    other?.strip_prefix === rules?.strip_prefix &&
    (rules?.redirect_to !== undefined || other?.redirect_to === undefined);
  return byVersion.map((one) => (isAlike(one?.rules) ? one : undefined));
}

/**
 * Returns a backend's policy. `byVersion` has each version's route, the current one first, and `serving` is what
 * `withOnePrefix` keeps of it. The newest rules apply to all instances. An access or rate limit that only an earlier
 * version has applies until that version's last instance has gone.
 */
export function decidePolicy(
  byVersion: readonly (BalancerRoute | undefined)[],
  serving: readonly (BalancerRoute | undefined)[],
  options: PolicyOptions,
): BackendPolicy | undefined {
  const routes = byVersion.filter((one) => one !== undefined);
  const newest = routes[0]!;
  if (evadesNewGuard(newest))
    return { closed: 'only an earlier version has it, and it would lead around a new rule' };
  if (routes.every(({ rules }) => rules === undefined)) return undefined;
  if (!routes.every(({ rules }) => rules === undefined || inspected(rules).isSafe))
    return { closed: 'its rules have characters that are not allowed' };
  const { service, portName, redirects } = newest;
  const { headers = {}, compress, timeout_ms, sticky, strip_authorization } = newest.rules ?? {};
  const { strip_prefix, redirect_to } = serving.find(Boolean)!.rules ?? {};
  const httpsPort = redirects ? options.httpsPort : undefined;
  if (redirect_to !== undefined) return { headers, redirect_to, ...(httpsPort && { httpsPort }) };
  const name = `tepui-${shortHash([service.name, portName]).slice(0, 8)}`;
  return {
    headers,
    ...guards(routes, options),
    ...(strip_authorization && { strip_authorization }),
    ...(strip_prefix && { strip_prefix }),
    ...(compress && { compress }),
    ...(timeout_ms && { timeout_ms }),
    ...(sticky && {
      cookie: { name, key: shortHash(service.created_ms), isSecure: httpsPort !== undefined },
    }),
  };
}

function guards(routes: readonly BalancerRoute[], options: PolicyOptions): BackendPolicy {
  const allow = routes.find(({ rules }) => rules?.allow.length)?.rules!.allow;
  const secret = routes.find(({ rules }) => rules?.basic_auth)?.rules!.basic_auth!.secret;
  const passwords =
    secret === undefined ? undefined : (options.passwords?.get(secret) ?? 'it has not been fetched');
  if (typeof passwords === 'string') return { closed: `the secret ${secret} cannot be used: ${passwords}` };
  const limited = routes.find(({ rules }) => rules?.rate_limit);
  const rate = limited && {
    ...limited.rules!.rate_limit!,
    id: shortHash([limited.service.name, limited.port, limited.firstHost, limited.path]),
  };
  return { ...(allow && { allow }), ...(passwords && { passwords }), ...(rate && { rate }) };
}

/**
 * Whether the route could bypass a new access rule: it is an unrestricted route of an earlier version, and the current
 * version restricts more routes than that version does.
 */
function evadesNewGuard({ service, version, rules }: BalancerRoute): boolean {
  if (version === 0 || limitsAccess(rules)) return false;
  const counts = accessRuleCounts(service);
  return counts[0]! > counts[version]!;
}

const accessRuleCounts = remembered((service: api.DiscoveredService) =>
  [service, ...service.earlier].map(
    ({ ports }) =>
      declaredRoutes({ ...service, ports, earlier: [] }).filter(({ rules }) => limitsAccess(rules)).length,
  ),
);

/** Checks that rules have only safe characters. Masters validate them too, but they go into HAProxy's configuration. */
const inspected = remembered(({ allow, headers, strip_prefix = '', redirect_to }: Rules) => ({
  isSafe:
    allow.every((one) => /^[\da-f:.]+(?:\/\d{1,3})?$/i.test(one) && isIP(one.split('/')[0]!) !== 0) &&
    Object.entries(headers).every(([name, value]) => /^[\w-]+$/.test(name) && /^[ -~]*$/.test(value)) &&
    SAFE.path.test(strip_prefix) &&
    (redirect_to === undefined || SAFE.host.test(redirect_to)),
}));
