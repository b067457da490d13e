/** How services in the cluster network are spelled as host names. */
import type { Problem } from '../documents/index.js';
import { CLUSTER_NETWORK } from './names.js';
import type { Spec } from './parse.js';
import { serviceLabels } from './views.js';

/** Top-level domains in wide use, on the internet or inside companies. Those of countries have two letters. */
const OUTSIDE_DOMAINS: ReadonlySet<string> = new Set(
  `com net org edu gov mil int arpa info biz name pro app dev cloud tech site online xyz page link
   aws amazon azure google goog microsoft internal local localhost localdomain lan home corp intranet`.split(
    /\s+/,
  ),
);

/** `shop` for `shop/web`; empty for a name without a slash. */
export function groupOf(name: string): string {
  return name.slice(0, Math.max(0, name.lastIndexOf('/')));
}

/** A host name that is meant within the group, as it is written from anywhere. */
export function inGroup(host: string, group: string): string {
  return group === '' ? host : `${host}.${serviceLabels(group)}`;
}

/** The host name of a stateful instance: `db-0.shop`. */
export function instanceHostName(service: string, ordinal: number): string {
  return serviceLabels(`${service}-${ordinal}`);
}

/** Whether a host name is likely to mean something outside the cluster, as `github.com` does. */
export function looksPublic(host: string): boolean {
  const last = host.slice(host.lastIndexOf('.') + 1);
  return last !== host && (/^[a-z]{2}$/.test(last) || OUTSIDE_DOMAINS.has(last));
}

export function nameWarnings(spec: Spec): Problem[] {
  if (spec.kind !== 'service' || spec.network !== CLUSTER_NETWORK) return [];
  const own = serviceLabels(spec.name);
  const hidden = (host: string): string =>
    `${host} looks like a name outside the cluster, and would hide that from the tasks of role ${spec.role}`;
  return [
    ...(looksPublic(own)
      ? [{ path: ['name'], text: `${hidden(own)}. Other roles must write ${own}.virtual.tepui` }]
      : []),
    ...(spec.aliases ?? []).flatMap((alias, i) =>
      looksPublic(alias) ? { path: ['aliases', i], text: hidden(alias) } : [],
    ),
  ];
}
