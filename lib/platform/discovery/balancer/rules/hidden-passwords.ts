// Hides the passwords of `basicAuth` from instances. A browser sends the password for `/admin` to the site's other
// paths too.
import { index } from '../../../../base/primitives/index.js';
import type { BalancerRoute } from '../routes.js';
import type { BackendPolicy, PolicyOptions } from './policy.js';

/**
 * Returns a function that says which Basic credentials HAProxy strips from an HTTP route without `stripAuthorization`:
 * all if it has `basicAuth`, and otherwise those that protect another route of its service or host.
 */
export function hiddenPasswords(
  routes: readonly BalancerRoute[],
  { passwords }: PolicyOptions,
): (route: BalancerRoute, host: string) => BackendPolicy | undefined {
  const secrets = new Map<BalancerRoute['service'] | string, Set<string>>();
  for (const { service, host, rules } of routes)
    if (rules?.basic_auth !== undefined)
      for (const key of [service, host]) index(secrets, key, rules.basic_auth.secret);
  return ({ service, mode, rules }, host) => {
    if (mode === 'tcp' || rules?.strip_authorization !== undefined) return undefined;
    if (rules?.basic_auth !== undefined) return { hidden: 'all' };
    const names = new Set([service, host].flatMap((key) => [...(secrets.get(key) ?? [])]));
    if (names.size === 0) return undefined;
    const lists = [...names].sort().map((name) => passwords?.get(name));
    return { hidden: lists.every((one) => typeof one === 'object') ? lists : 'all' };
  };
}
