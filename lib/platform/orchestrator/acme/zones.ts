// The DNS zones whose names are validated by DNS-01, and the rules for which roles may use those names.
import { isSubrole } from '../../../base/resources/index.js';

/** A DNS zone. The command that edits it is in the zone's secret, where a forged record cannot set it. */
export interface Zone {
  readonly name: string;
  /** The roles that may have names in the zone. Each includes the roles below it. */
  readonly roles: readonly string[];
  /** The DNS resolvers to ask for the zone's name servers. Empty to use those of the master's host. */
  readonly resolvers: readonly string[];
  /** The name servers that must have a TXT record before the CA is asked. Empty for those of the zone's NS records. */
  readonly nameServers: readonly string[];
  readonly commandTimeoutMs: number;
  readonly propagationTimeoutMs: number;
  readonly updatedMs: number;
}

/** A challenge's TXT record that may exist in DNS. It is stored before it is created, so that any leader can remove it. */
export interface TxtRecord {
  readonly zone: string;
  readonly host: string;
  readonly name: string;
  readonly value: string;
  readonly createdMs: number;
  /** Why the last attempt to remove the record failed. */
  readonly failure?: { readonly atMs: number; readonly message: string };
}

/** The innermost zone that contains the host. */
export function findZone(zones: readonly Zone[], host: string): Zone | undefined {
  return zones
    .filter(({ name }) => host === name || host.endsWith(`.${name}`))
    .sort((a, b) => b.name.length - a.name.length)[0];
}

/**
 * Returns why the role may not use the host name for a route or a certificate, or null. A wildcard in a plain route is only a
 * default, so it may cover other roles' zones.
 */
export function zoneFault(
  zones: readonly Zone[],
  host: string,
  role: string,
  use: 'route' | 'certificate' | 'acme',
): string | null {
  const excludes = ({ roles }: Zone): boolean => !roles.some((one) => one === role || isSubrole(role, one));
  const refusal = (relation: string, { name }: Zone): string =>
    `${host} ${relation} the DNS zone ${name}, in which the role ${role} may have no names; use a role that \`tepui dns-zones\` lists for it, or have an admin set the roles with \`tepui dns-zones add ${name} --role\``;
  const own = findZone(zones, host);
  if (own !== undefined && excludes(own)) return refusal('is in', own);
  if (!host.startsWith('*') || use === 'route') return null;
  if (own === undefined && use === 'acme')
    return `the wildcard ${host} needs a DNS challenge; have an admin run \`tepui dns-zones add ${host.slice(2)}\`, list each name, or use lb.certificate`;
  const covered = zones.find((zone) => zone.name.endsWith(host.slice(1)) && excludes(zone));
  return covered === undefined ? null : refusal('covers', covered);
}
