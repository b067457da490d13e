// Finds the claims (of routes, ports and names) that overlap. Each is indexed under a few keys, and looks up a few to find others.
import { marathonLabel } from '../../../workloads/dns/index.js';
import type { SpecClaim, PortUse } from './claim.js';

/** The load balancer's shared ports, as the lb package sets them by default. Masters do not know the real ones. */
export const SHARED_PORTS = { http: 80, https: 443 };
const USES: readonly PortUse[] = ['http', 'tcp', 'https'];
/** Only this many last labels of a host name are matched against wildcards. This limit and the next bound the keys of one claim. */
const DOMAIN_LABELS = 8;
const NUMBERS_IN_NAME = 4;

export interface Overlap {
  readonly key: string;
  readonly reason: 'port' | 'route' | 'certificate' | 'name' | 'instance' | 'package';
  /** The key of a route with this port, host and path. If that route exists, overlaps with shorter paths do not count. */
  readonly covered?: string;
}

export function portNumberOf({ port, use }: Extract<SpecClaim, { kind: 'port' }>): number {
  return port || (use === 'https' ? SHARED_PORTS.https : SHARED_PORTS.http);
}

export function isSharedPort(port: number): boolean {
  return port === 0 || port === SHARED_PORTS.http || port === SHARED_PORTS.https;
}

/** Returns the keys under which the index stores the claim. */
export function keysOf(claim: SpecClaim): string[] {
  switch (claim.kind) {
    case 'port':
      return [`port ${portNumberOf(claim)} ${claim.use}`];
    case 'route': {
      const { port, host, path } = claim;
      const exact = routeKey(port, host, path.prefixes[0]!);
      return host === '' ? [exact] : [exact, `path ${host} ${path.prefixes[0]}`, ...hostKeys('routed', host)];
    }
    case 'certificate':
      return hostKeys('certified', claim.host);
    case 'other-paths':
      return [];
    case 'marathon-name':
      return [`marathon-name ${marathonLabel(claim.name)}`];
    case 'alias':
      return [claim.name, ...patternsOf(claim.name)].map((one) => `alias ${one}`);
    default:
      return [`${claim.kind} ${claim.name}`];
  }
}

/** Returns the keys of the claims from which this one could take requests. The caller must be allowed to change their services. */
export function overlapsOf(claim: SpecClaim): Overlap[] {
  switch (claim.kind) {
    case 'port': {
      // Give a claim of the shared port (0) no overlaps. It yields to numbered ports, since masters do not know its number.
      const uses = claim.port === 0 ? [] : USES.filter((use) => use === 'tcp' || use !== claim.use);
      return uses.map((use) => ({ key: `port ${claim.port} ${use}`, reason: 'port' }));
    }
    case 'route':
      return routeOverlaps(claim);
    case 'certificate':
      return because('certificate', matchedHostKeys('routed', claim.host));
    case 'other-paths':
      return because('certificate', wildcardKeys('routed', claim.host));
    case 'name':
      return [
        ...because('name', [`name ${claim.name}`, `alias ${claim.name}`]),
        ...because('instance', [`port-name ${claim.name}`, ...numberedKeys('ordinals', claim.name)]),
      ];
    case 'virtual':
    case 'alias':
      return [
        ...because('name', [`name ${claim.name}`, `alias ${claim.name}`]),
        ...because('instance', numberedKeys('instances', claim.name)),
      ];
    case 'instances':
      return because('name', [`alias ${claim.name}`]);
    case 'package':
      return because('package', keysOf(claim));
    // These names yield to the names of other services, so they overlap nothing.
    case 'marathon-name':
    case 'port-name':
    case 'ordinals':
      return [];
  }
}

/** Returns the keys of the claims that cannot be in force together with this one. */
export function rivalKeysOf(claim: SpecClaim): string[] {
  switch (claim.kind) {
    case 'port':
      return USES.map((use) => `port ${portNumberOf(claim)} ${use}`);
    case 'port-name':
      return [`name ${claim.name}`];
    case 'alias':
      return [`virtual ${claim.name}`, `alias ${claim.name}`];
    case 'virtual':
    case 'ordinals':
    case 'instances':
      return [];
    default:
      return keysOf(claim).slice(0, 1);
  }
}

function routeOverlaps({ port, host, path: { prefixes } }: Extract<SpecClaim, { kind: 'route' }>): Overlap[] {
  // Find the overlaps with routes that name no host. On a shared port, such a route is only a default, which routes with host names
  // may override. On any other port, it owns the whole port.
  const ofAnyHost = isSharedPort(port) ? prefixes.slice(0, host === '' ? 1 : 0) : prefixes;
  const onPort = ofAnyHost.map((prefix) => routeKey(port, '', prefix));
  const taken = because(isSharedPort(port) ? 'route' : 'port', onPort);
  if (host === '') return taken;
  // A host name has one owner on all ports, so look for its routes on every port. Also look for certificates of the host, which
  // cover all its paths.
  const onHost = prefixes.map((prefix): Overlap => ({
    key: `path ${host} ${prefix}`,
    reason: 'route',
    covered: routeKey(port, host, prefix),
  }));
  const certified = [...matchedHostKeys('certified', host), ...wildcardKeys('certified', host)];
  return [...taken, ...onHost, ...because('certificate', certified)];
}

function because(reason: Overlap['reason'], keys: readonly string[]): Overlap[] {
  return keys.map((key) => ({ key, reason }));
}

function routeKey(port: number, host: string, path: string): string {
  return `route ${port || SHARED_PORTS.http} ${host} ${path}`;
}

function hostKeys(set: string, host: string): string[] {
  const domains = domainsAbove(host);
  const wildcard = host.startsWith('*') ? [`${set} wildcard ${domains.at(-1)}`] : [];
  return [`${set} host ${host}`, ...wildcard, ...domains.map((domain) => `${set} below ${domain}`)];
}

/** Returns the keys that find the same host, and for a wildcard the hosts that it matches. */
function matchedHostKeys(set: string, host: string): string[] {
  const below = host.startsWith('*') ? [`${set} below ${domainsAbove(host).at(-1)}`] : [];
  return [`${set} host ${host}`, ...below];
}

/** Returns the keys that find the wildcards which match the host. */
function wildcardKeys(set: string, host: string): string[] {
  return domainsAbove(host).map((domain) => `${set} wildcard ${domain}`);
}

/** Returns a host's parent domains, such as `com` and `example.com` for `www.example.com`. */
function domainsAbove(host: string): string[] {
  const domains: string[] = [];
  let dot = host.lastIndexOf('.');
  for (; dot > 0 && domains.length < DOMAIN_LABELS; dot = host.lastIndexOf('.', dot - 1))
    domains.push(host.slice(dot + 1));
  return domains;
}

function numberedKeys(kind: SpecClaim['kind'], name: string): string[] {
  return patternsOf(name).map((pattern) => `${kind} ${pattern}`);
}

/** Returns a name with each of its numbers in turn replaced by `#`, such as `db-#.shop` for `db-0.shop`, and `#.db` for `0.db`. */
function patternsOf(name: string): string[] {
  return [...name.matchAll(/(?<=^|-)\d+(?=\.|$)/g)]
    .slice(0, NUMBERS_IN_NAME)
    .map(({ 0: digits, index }) => `${name.slice(0, index)}#${name.slice(index + digits.length)}`);
}
