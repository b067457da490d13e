import { isIPv6 } from 'node:net';
import type { api } from '../../protocol/wire/index.js';

export interface TargetGroup {
  readonly targets: readonly string[];
  readonly labels: Readonly<Record<string, string>>;
}

/**
 * Lists targets in Prometheus's `http_sd` format: one for each TCP port of each instance, or only for the ports named
 * `portName`.
 */
export function prometheusTargets(
  services: readonly api.DiscoveredService[],
  portName: string | null,
): TargetGroup[] {
  return services.flatMap((service) =>
    service.instances.flatMap(({ id, address, agent_id, ready, version, earlier = -1, ports: numbers }) => {
      const declared = service.earlier[earlier] ?? service;
      return declared.ports
        .filter(({ name, protocol }) => protocol === 'tcp' && (portName ?? name) === name)
        .filter(({ name }) => numbers[name] !== undefined)
        .map(({ name, labels }) => ({
          targets: [`${isIPv6(address) ? `[${address}]` : address}:${numbers[name]}`],
          labels: {
            ...prefixed('__meta_tepui_label_', declared.labels),
            ...prefixed('__meta_tepui_port_label_', labels),
            ...prefixed('__meta_tepui_', {
              port: name,
              instance: id,
              agent: agent_id,
              role: service.role,
              ready: String(ready),
              version: String(version),
            }),
            service: service.name,
          },
        }));
    }),
  );
}

function prefixed(prefix: string, labels: Readonly<Record<string, string>>): Record<string, string> {
  return Object.fromEntries(
    Object.entries(labels).map(([key, value]) => [prefix + key.replaceAll(/\W/g, '_'), value]),
  );
}
