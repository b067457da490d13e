import type { api } from '../../wire/index.js';
import type { Endpoint } from './zone.js';

type Service = api.DiscoveredService;
/** Finds a service by how it is spelled in DNS. */
export type FindService = (spelled: string) => Service | null;

function endpoints(instances: Service['instances'], port: string | undefined): Endpoint[] {
  return instances.map(({ address, ports }) => ({
    host: address,
    port: port === undefined ? undefined : ports[port],
  }));
}

function ready(service: Service, port: api.DiscoveredServicePort | undefined): Endpoint[] {
  return endpoints(
    service.instances.filter((instance) => instance.ready),
    port?.name,
  );
}

/** The names below `service`: see docs/reference/discovery.md. */
export function lookUpService(name: string, find: FindService): Endpoint[] | null {
  const whole = find(name);
  if (whole !== null) return ready(whole, whole.ports[0]);
  const [first = '', ...rest] = name.split('.');
  if (first.startsWith('_')) return lookUpUnderscored(name, find);
  const service = find(rest.join('.'));
  if (service === null) return null;
  const port = service.ports.find((one) => one.name === first);
  if (port !== undefined) return ready(service, port);
  // Peers need each other's addresses before they are ready.
  const numbered = service.instances.filter(
    ({ ordinal }) => String(ordinal) === first && ordinal !== undefined,
  );
  return numbered.length === 0 ? null : endpoints(numbered, service.ports[0]?.name);
}

/** `_PORT._PROTOCOL.SERVICE`, or Consul's `_SERVICE._PROTOCOL` and `_SERVICE._PORT`. */
function lookUpUnderscored(name: string, find: FindService): Endpoint[] | null {
  const [, portName, protocol, spelled] = /^(?:_([^.]+)\.)?_(tcp|udp)\.([^_].*)$/.exec(name) ?? [];
  const named = spelled === undefined ? null : find(spelled);
  if (named !== null) {
    if (portName === undefined) return [];
    const port = named.ports.find((one) => one.name === portName && one.protocol === protocol);
    return port === undefined ? null : ready(named, port);
  }
  const [, consulName, tag] = /^_(.+)\._([^.]+)$/.exec(name) ?? [];
  const service = consulName === undefined ? null : find(consulName);
  const port =
    service?.ports.find((one) => one.name === tag) ?? service?.ports.find((one) => one.protocol === tag);
  return service === null || port === undefined ? null : ready(service, port);
}

/** Every port of the ready instances, as Mesos-DNS lists a Marathon app. */
export function marathonEndpoints(
  service: Service,
  protocol: string | null,
  portName: string | null,
): Endpoint[] {
  if (protocol === null) return ready(service, undefined);
  const ports = service.ports.filter(
    (one) => one.protocol === protocol && (portName ?? one.name) === one.name,
  );
  return ports.flatMap((port) => ready(service, port));
}
