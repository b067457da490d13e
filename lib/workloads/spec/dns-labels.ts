/** Spells services as host names. This file imports no schema, since every agent's resolver loads it. */

/** Top-level domains in wide use, on the internet or inside companies. Country domains are matched by their length. */
const OUTSIDE_DOMAINS: ReadonlySet<string> = new Set(
  `com net org edu gov mil int arpa info biz name pro app dev cloud tech site online xyz page link
   aws amazon azure google goog microsoft internal local localhost localdomain lan home corp intranet`.split(
    /\s+/,
  ),
);

/** Returns a service's name as DNS labels: `shop/web` becomes `web.shop`. */
export function serviceLabels(name: string): string {
  return name.split('/').reverse().join('.');
}

/** Returns the group of a name: `shop` for `shop/web`, and an empty string for a name without a slash. */
export function groupOf(name: string): string {
  return name.slice(0, Math.max(0, name.lastIndexOf('/')));
}

/** Qualifies a host name with its group: `db` in the group `shop` becomes `db.shop`. */
export function inGroup(host: string, group: string): string {
  return group === '' ? host : `${host}.${serviceLabels(group)}`;
}

/** Returns the host name of a stateful instance, such as `db-0.shop`. */
export function instanceHostName(service: string, ordinal: number): string {
  return serviceLabels(`${service}-${ordinal}`);
}

/** Returns whether a host name is likely to mean something outside the cluster, as `github.com` does. */
export function looksPublic(host: string): boolean {
  const last = host.slice(host.lastIndexOf('.') + 1);
  return last !== host && (/^[a-z]{2}$/.test(last) || OUTSIDE_DOMAINS.has(last));
}
