import { isIP, isIPv6 } from 'node:net';
import type { api } from '../../wire/index.js';

/** One port of a service, with its ready instances. */
export interface Backend {
  /** Safe in HAProxy's configuration, and different for every service and port. */
  readonly name: string;
  readonly mode: 'http' | 'tcp';
  /** Each as `address:port`. */
  readonly servers: readonly string[];
}

export interface Rule {
  /** Empty for any. */
  readonly host: string;
  /** Empty for any. */
  readonly path: string;
  readonly backend: string;
}

export interface Frontend {
  readonly port: number;
  readonly mode: 'http' | 'tcp';
  /** The most specific first. */
  readonly rules: Rule[];
}

export interface Plan {
  readonly frontends: readonly Frontend[];
  readonly backends: readonly Backend[];
  /** Routes that were left out, and why. */
  readonly conflicts: readonly string[];
}

/** Masters validate these too. They are checked again because they go into HAProxy's configuration. */
const SAFE = { name: /^[a-z\d./-]+$/, host: /^(?:\*\.)?[a-z\d.-]+$/, path: /^[\w.~%/@:+=-]*$/ };

/**
 * What the load balancer should do. Where two services claim the same route, the older keeps it.
 * `obstacles` says, by port, why the load balancer cannot listen there.
 */
export function planOf(
  services: Iterable<api.DiscoveredService>,
  sharedPort: number,
  obstacles: ReadonlyMap<number, string>,
): Plan {
  const frontends = new Map<number, Frontend>([[sharedPort, { port: sharedPort, mode: 'http', rules: [] }]]);
  const backends: Backend[] = [];
  const conflicts: string[] = [];
  for (const service of [...services].sort(
    (a, b) => a.created_ms - b.created_ms || (a.name < b.name ? -1 : 1),
  )) {
    for (const { name: portName, lb } of service.ports) {
      if (lb === undefined) continue;
      const mode = lb.mode === 'tcp' ? 'tcp' : 'http';
      const port = lb.port || sharedPort;
      const frontend = frontends.get(port) ?? { port, mode, rules: [] };
      const backend = `${service.name.replaceAll('/', '_')}:${portName}`;
      const rules = (lb.hosts.length === 0 ? [''] : lb.hosts).map((host) => ({
        host,
        path: lb.path.replace(/\/+$/, ''),
        backend,
      }));
      const isSafe =
        SAFE.name.test(service.name + portName) &&
        SAFE.path.test(lb.path) &&
        lb.hosts.every((host) => SAFE.host.test(host));
      const fault = isSafe
        ? (obstacles.get(port) ?? conflictOf(frontend, mode, rules))
        : 'it has characters that are not allowed';
      if (fault !== null) {
        conflicts.push(`port ${portName} of ${service.name} is not routed: ${fault}`);
        continue;
      }
      frontend.rules.push(...rules);
      frontends.set(port, frontend);
      backends.push({ name: backend, mode, servers: serversOf(service, portName) });
    }
  }
  for (const { rules } of frontends.values())
    rules.sort((a, b) => hostRank(b.host) - hostRank(a.host) || b.path.length - a.path.length);
  return { frontends: [...frontends.values()], backends, conflicts };
}

function conflictOf(frontend: Frontend, mode: Frontend['mode'], rules: readonly Rule[]): string | null {
  if (frontend.mode !== mode) return `port ${frontend.port} serves ${frontend.mode}; choose another lb.port`;
  const rival = frontend.rules.find((one) =>
    rules.some(({ host, path }) => host === one.host && path === one.path),
  );
  return rival === undefined
    ? null
    : `${rival.backend} has the same route on port ${frontend.port}; give it other lb.hosts, lb.path or lb.port`;
}

/** An exact name goes before every wildcard, and a longer wildcard before a shorter one. */
function hostRank(host: string): number {
  return host === '' || host.startsWith('*') ? host.length : 1000;
}

function serversOf({ instances }: api.DiscoveredService, portName: string): string[] {
  return instances
    .filter(
      ({ ready, address, ports }) =>
        ready && isIP(address) !== 0 && !address.includes('%') && ports[portName] !== undefined,
    )
    .map(({ address, ports }) => `${isIPv6(address) ? `[${address}]` : address}:${ports[portName]}`)
    .sort();
}
