import type { Service } from '../../client/index.js';
import { managerOf } from './installation.js';
import type { Head } from './schema.js';

export interface OpenPort {
  readonly service: string;
  readonly port: string;
  /** `IP:PORT` of each instance. */
  readonly addresses: readonly string[];
}

/**
 * Lists the ports on which an installation accepts connections without authentication, except in the cluster network.
 * `services` must include their specs and instances.
 */
export function openPortsOf(
  { unauthenticated, binds }: Head,
  installation: string,
  services: readonly Service[],
): OpenPort[] {
  if (unauthenticated === false) return [];
  return services
    .filter(({ manager }) => manager === managerOf(installation))
    .flatMap(({ name: service, spec, instances }) =>
      spec!.ports.map(({ name: port }) => {
        const addresses = instances.flatMap(({ ip, ports, clusterNetwork }) => {
          if (clusterNetwork === true) return [];
          const host = Object.hasOwn(binds, port) ? binds[port]! : ip;
          return ports
            .filter(({ name }) => name === port)
            .map((one) => `${host.includes(':') ? `[${host}]` : host}:${one.port}`);
        });
        return { service, port, addresses };
      }),
    )
    .filter(({ addresses }) => addresses.length > 0)
    .filter(({ port }) => unauthenticated === true || unauthenticated.includes(port));
}
