/** Handles Marathon's service ports. The masters store assigned ports beside the spec, so assigning one changes no spec. */
import { remembered } from '../../../base/primitives/index.js';
import { isRecord } from '../../../base/documents/index.js';
import type { PortSpec } from '../ports.js';
import { BALANCED_DRAIN_SECONDS, type ServiceSpec } from '../service.js';
import { MARATHON_ANNOTATION } from './environment.js';
import { findWritten } from './written.js';

/** The service ports that the masters have assigned, by the name of the spec's port. */
export type AssignedPorts = Readonly<Record<string, number>>;

/**
 * Returns the names of the `HAPROXY_` labels. It is cached, since listing a spec's up to 20,000 labels takes
 * milliseconds.
 */
export const haproxyKeys = remembered((labels: ServiceSpec['labels']): readonly string[] =>
  Object.keys(labels).filter((key) => key.startsWith('HAPROXY_')),
);

export function hasHaproxyLabels({ labels }: ServiceSpec): boolean {
  return haproxyKeys(labels).length > 0;
}

/** Returns the service ports that the client's original JSON had, by the index of the port. */
const writtenPorts = remembered((spec: ServiceSpec): ReadonlyMap<number, unknown> => {
  const ports = new Map<number, unknown>();
  for (const [path, , written] of findWritten(spec)?.differences ?? []) {
    const i = Number(path.at(-2));
    const paths = [`portDefinitions,${i},port`, `container,portMappings,${i},servicePort`];
    if (!ports.has(i) && paths.includes(path.join())) ports.set(i, written);
  }
  return ports;
});

/**
 * Returns whether a service has service ports. Marathon's apps and services with marathon-lb's labels do, but pods do
 * not.
 */
export function hasServicePorts(spec: ServiceSpec): boolean {
  const sort = spec.annotations[MARATHON_ANNOTATION];
  return spec.sidecars.length === 0 && (sort === undefined ? hasHaproxyLabels(spec) : sort === 'app');
}

/** Returns the service port that the spec fixes for a port, as opposed to one that the masters assign, if there is one. */
export function namedServicePort(spec: ServiceSpec, port: PortSpec): number | undefined {
  const named = port.lb?.port ?? (spec.network === 'host' ? port.hostPort : undefined);
  if (named !== undefined || port.protocol !== 'udp') return named;
  // A UDP port has no `lb`, so its service port is only in the annotation that keeps the client's JSON.
  const written = writtenPorts(spec).get(spec.ports.indexOf(port));
  return typeof written === 'number' && written > 0 ? written : undefined;
}

export function assignedServicePort(assigned: AssignedPorts | undefined, name: string): number | undefined {
  return assigned !== undefined && Object.hasOwn(assigned, name) ? assigned[name] : undefined;
}

/** Returns the named or assigned service port for each port of the spec, or 0 where it has none. */
export function servicePortsOf(spec: ServiceSpec, assigned: AssignedPorts | undefined): number[] {
  const own = hasServicePorts(spec) ? assigned : undefined;
  return spec.ports.map((port) => namedServicePort(spec, port) ?? assignedServicePort(own, port.name) ?? 0);
}

/** Returns whether a port's `lb` is a plain TCP route, which is what a service port in Marathon's JSON becomes. */
export function isBareRoute({ lb }: PortSpec): boolean {
  return lb?.mode === 'tcp' && lb.address === undefined && lb.allow === undefined;
}

/** Fills the assigned service ports into the JSON that `toApp` made of the spec, in place of each 0. */
export function withServicePorts(
  app: Record<string, unknown>,
  spec: ServiceSpec,
  assigned: AssignedPorts | undefined,
): Record<string, unknown> {
  if (assigned === undefined) return app;
  const numbers = servicePortsOf(spec, assigned);
  const filled = (holder: Record<string, unknown>, list: string, key: string): Record<string, unknown> => {
    const items = holder[list];
    if (!Array.isArray(items)) return holder;
    const fill = (item: Record<string, unknown>, i: number) => ({
      ...item,
      [key]: item[key] || (numbers[i] ?? 0),
    });
    return { ...holder, [list]: items.map(fill) };
  };
  const { container } = app;
  return {
    ...filled(app, 'portDefinitions', 'port'),
    ...(isRecord(container) && { container: filled(container, 'portMappings', 'servicePort') }),
  };
}

/**
 * Removes the routes that only repeat service ports which the masters assigned, as when a client sends back an app that
 * it has read. Such a port must not become part of the spec, which would open it on every load balancer. A number that
 * the client has moved to another of the app's ports stays.
 */
export function withoutAssignedPorts(spec: ServiceSpec, assigned: AssignedPorts | undefined): ServiceSpec {
  if (assigned === undefined || spec.annotations[MARATHON_ANNOTATION] !== 'app') return spec;
  const free = new Set(Object.values(assigned));
  for (const { name } of spec.ports) free.delete(assignedServicePort(assigned, name) ?? 0);
  const isEcho = (port: PortSpec): boolean =>
    isBareRoute(port) &&
    (assignedServicePort(assigned, port.name) === port.lb!.port || free.has(port.lb!.port!));
  if (!spec.ports.some(isEcho)) return spec;
  const ports = spec.ports.map((port) => {
    const { lb: _, ...rest } = port;
    return isEcho(port) ? rest : port;
  });
  const hadDefault = spec.drainDelay === BALANCED_DRAIN_SECONDS && ports.every((port) => !('lb' in port));
  return { ...spec, ports, drainDelay: hadDefault ? 0 : spec.drainDelay };
}
