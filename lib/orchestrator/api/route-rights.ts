// A new route of the load balancer must not take the requests of a service that the caller may not change.
import type { Access } from '../../auth/index.js';
import { TepuiError, index } from '../../base/index.js';
import type { Spec } from '../../spec/index.js';
import { labelRoutesOf } from './digest.js';
import { mayWrite } from './rights.js';

interface Route {
  /** The host name, on whichever port: the masters do not know the balancer's shared port. Without one, the port. */
  readonly entrance: string | number;
  readonly path: string;
  /** 0 for the shared port. */
  readonly port: number;
  readonly mode: 'http' | 'tcp';
  readonly hasCertificate: boolean;
}

/** `changes` pairs each given service with its stored spec. Throws PERMISSION_DENIED. */
export function checkRoutes(
  access: Access,
  changes: readonly (readonly [Spec, Spec | undefined])[],
  all: Iterable<Spec>,
): void {
  const added = changes.flatMap(([spec, stored]) => {
    const had = new Set(stored === undefined ? [] : routesOf(stored).map(routeKey));
    return routesOf(spec).flatMap((route) => (had.has(routeKey(route)) ? [] : { ...route, name: spec.name }));
  });
  if (added.length === 0) return;
  const foreign = new Map<Route['entrance'], Set<string>>();
  const foreignModes = new Map<number, Set<string>>();
  const foreignHosts = { any: new Hosts(), certified: new Hosts() };
  for (const spec of all) {
    for (const { entrance, path, port, mode, hasCertificate } of mayWrite(access, spec)
      ? []
      : routesOf(spec)) {
      if (typeof entrance === 'string') foreignHosts.any.add(entrance);
      if (typeof entrance === 'string' && hasCertificate) foreignHosts.certified.add(entrance);
      index(foreign, entrance, path);
      index(foreignModes, port, mode);
    }
  }
  for (const route of added) {
    const { name, entrance, path, port, mode } = route;
    // A route for any host is a default, which others may refine.
    const takes = (other: string): boolean =>
      other === path || (typeof entrance === 'string' && path.startsWith(`${other}/`));
    // A port serves one mode.
    const clashes = foreignModes.get(port)?.has(mode === 'tcp' ? 'http' : 'tcp') === true;
    if (clashes || [...(foreign.get(entrance) ?? [])].some(takes))
      throw new TepuiError(
        'PERMISSION_DENIED',
        `service ${name}: ports: the route ${routeText(route)} would take requests from a service that you may not change; ` +
          `use ${clashes || mode === 'tcp' ? 'another lb.port' : 'other lb.hosts'}, or have someone apply it who may change both`,
      );
    // A certificate speaks for a whole host, whatever the path.
    if (
      typeof entrance === 'string' &&
      foreignHosts[route.hasCertificate ? 'any' : 'certified'].overlaps(entrance)
    )
      throw new TepuiError(
        'PERMISSION_DENIED',
        `service ${name}: ports: ${entrance} would share a host name and a certificate with a service that you may not change; ` +
          'use other lb.hosts, or have someone apply it who may change both',
      );
  }
}

/** Host names and wildcards. */
class Hosts {
  private readonly hosts: Set<string> = new Set();
  /** Every wildcard that would match one of them. */
  private readonly above: Set<string> = new Set();

  add(host: string): void {
    this.hosts.add(host);
    for (const wildcard of wildcardsAbove(host)) this.above.add(wildcard);
  }

  overlaps(host: string): boolean {
    return this.above.has(host) || [host, ...wildcardsAbove(host)].some((one) => this.hosts.has(one));
  }
}

function wildcardsAbove(host: string): string[] {
  const labels = host.split('.');
  return labels.slice(1).map((_, i) => ['*', ...labels.slice(i + 1)].join('.'));
}

/** Those of labels count in every group: the masters do not know which groups a load balancer serves. */
function routesOf(spec: Spec): Route[] {
  const labelled = spec.kind === 'service' ? labelRoutesOf(spec) : [];
  return [...spec.ports.flatMap(({ lb }) => lb ?? []), ...labelled].flatMap((lb) => {
    const path = (lb.path ?? '').replace(/\/+$/, '');
    const { port = 0, mode } = lb;
    const hasCertificate = 'certificate' in lb && lb.certificate !== undefined;
    return (lb.hosts.length === 0 ? [port] : lb.hosts).map((entrance) => ({
      entrance,
      path,
      port,
      mode,
      hasCertificate,
    }));
  });
}

function routeKey({ entrance, path, port, mode, hasCertificate }: Route): string {
  return `${mode} ${port} ${entrance} ${path} ${hasCertificate}`;
}

function routeText({ entrance, path }: Route): string {
  return `${typeof entrance === 'string' ? entrance : entrance === 0 ? '*' : `*:${entrance}`}${path || '/'}`;
}
