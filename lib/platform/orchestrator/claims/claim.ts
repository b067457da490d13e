// What a spec claims of the things that teams share: ports, routes and certificates of the load balancer, and names.
import { ACME_CERTIFICATES } from '../../../workloads/spec/ingress/index.js';
import {
  expandRoutes,
  groupOf,
  inGroup,
  labelRoutes,
  serviceLabels,
  type AssignedPorts,
  type LabelRoute,
  type Problem,
  type RouteSpec,
  type ServiceSpec,
} from '../../../workloads/spec/index.js';
import { CLAIM_IDS, CLUSTER_NETWORK, shortPath } from '../../../protocol/wire/index.js';

/** Paths that agree in this many segments count as the same path, which bounds the look-ups for one route. */
const PATH_SEGMENTS = 16;
const PACKAGE_MANAGER = 'package:';

export type PortUse = 'http' | 'tcp' | 'https';

interface Path {
  readonly text: string;
  /** The path and its parents, longest first and shortened by `shortPath`. They find the routes that this route overlaps. */
  readonly prefixes: readonly string[];
}

/** One claim of a spec. A `port` of 0 is the load balancer's shared port, and an empty `host` is a route for all host names. */
export type SpecClaim = { readonly id: string; readonly at: Problem['path'] } & (
  | { readonly kind: 'port'; readonly port: number; readonly use: PortUse }
  | { readonly kind: 'route'; readonly port: number; readonly host: string; readonly path: Path }
  | { readonly kind: 'certificate'; readonly host: string; readonly secret: string }
  /** The other paths of a host name whose certificate comes with a route for one path. That certificate covers them too. */
  | { readonly kind: 'other-paths'; readonly host: string }
  | { readonly kind: NameKind; readonly name: string }
);

/** The kinds of claimed names. A name of the kind `ordinals` or `instances` has a `#` that stands for any number. */
type NameKind =
  'name' | 'marathon-name' | 'port-name' | 'ordinals' | 'virtual' | 'instances' | 'alias' | 'package';

/**
 * Yields a spec's claims, some ids more than once. Routes in labels count whatever load balancer group they name, since masters do
 * not know which groups are served.
 */
export function* claimsOf(spec: ServiceSpec, assigned: AssignedPorts | undefined): Generator<SpecClaim> {
  yield* nameClaims(spec);
  const labelled = labelRoutes(spec, assigned);
  for (const [i, { lb }] of spec.ports.entries()) {
    for (const route of expandRoutes(lb))
      yield* routeClaims(
        route,
        ['ports', i, 'lb', ...route.at],
        route.acme === true ? ACME_CERTIFICATES : route.certificate,
      );
    for (const route of labelled[i]?.routes ?? []) yield* routeClaims(route, ['ports', i]);
  }
}

export function packageClaims(manager: string): SpecClaim[] {
  if (!manager.startsWith(PACKAGE_MANAGER)) return [];
  return [{ kind: 'package', id: manager, at: [], name: manager.slice(PACKAGE_MANAGER.length) }];
}

function* nameClaims(spec: ServiceSpec): Generator<SpecClaim> {
  const [name, at] = [serviceLabels(spec.name), ['name']];
  yield { kind: 'name', id: CLAIM_IDS.name, at, name };
  yield { kind: 'marathon-name', id: CLAIM_IDS.name, at, name };
  for (const [i, port] of spec.ports.entries())
    yield { kind: 'port-name', id: `dns port ${port.name}`, at: ['ports', i], name: `${port.name}.${name}` };
  if (spec.stateful) yield { kind: 'ordinals', id: 'dns ordinals', at, name: `#.${name}` };
  if (spec.network !== CLUSTER_NETWORK) return;
  yield { kind: 'virtual', id: CLAIM_IDS.virtual, at, name };
  for (const pattern of spec.stateful ? [serviceLabels(`${spec.name}-#`), `#.${name}`] : [])
    yield { kind: 'instances', id: CLAIM_IDS.instances, at, name: pattern };
  const moreNames = { aliases: spec.aliases ?? [], subsets: (spec.subsets ?? []).map((one) => one.name) };
  for (const [key, aliases] of Object.entries(moreNames))
    for (const [i, alias] of aliases.entries())
      yield {
        kind: 'alias',
        id: CLAIM_IDS.alias(alias),
        at: [key, i],
        name: inGroup(alias, groupOf(spec.name)),
      };
}

function* routeClaims(
  route: LabelRoute | RouteSpec,
  at: Problem['path'],
  certificate?: string,
): Generator<SpecClaim> {
  const { mode, port = 0, hosts } = route;
  yield { kind: 'port', id: CLAIM_IDS.port(port, mode), at, port, use: mode };
  if (mode === 'tcp') return;
  const path = parsePath(route.path ?? '');
  const short = shortPath(path.text);
  for (const host of hosts.length === 0 ? [''] : hosts)
    yield { kind: 'route', id: CLAIM_IDS.route(port, host, short), at, port, host, path };
  if (certificate === undefined) return;
  yield { kind: 'port', id: CLAIM_IDS.https, at, port: 0, use: 'https' };
  const secret = certificate.replace(/^\//, '');
  for (const host of hosts) yield { kind: 'certificate', id: CLAIM_IDS.certificate(host), at, host, secret };
  for (const host of path.text === '' ? [] : hosts)
    yield { kind: 'other-paths', id: `other-paths ${host}`, at, host };
}

function parsePath(written: string): Path {
  const text = written.replace(/(?<!\/)\/+$/, '');
  const segments = text.split('/', PATH_SEGMENTS + 1);
  return { text, prefixes: segments.map((_, i) => shortPath(segments.slice(0, i + 1).join('/'))).reverse() };
}
