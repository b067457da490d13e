import type { ContainerSpec } from '../container.js';
import type { Spec } from '../parse.js';
import type { ServiceSpec } from '../service.js';

/** The annotation of services that were written as Marathon's JSON. Its value is `app` or `pod`. */
export const MARATHON_ANNOTATION = 'marathon';

/** Returns the name of the annotation that says which container declared a port. In a spec, ports belong to the pod. */
export function endpointAnnotation(port: string): string {
  return `marathon/endpoint/${port}`;
}

const RESOURCES = ['cpus', 'mem', 'disk', 'gpus'] as const;
type Resource = (typeof RESOURCES)[number];

/** Formats a resource as Marathon prints a double, since start scripts split the value at the decimal point. */
function printAmount(amounts: Readonly<Record<Resource, number>>, name: Resource): string {
  return name !== 'gpus' && Number.isInteger(amounts[name])
    ? amounts[name].toFixed(1)
    : String(amounts[name]);
}

/**
 * Returns the variables that a container of a Marathon pod gets besides `marathonVariables`. `hostPorts` has the
 * published ports by name.
 */
export function podVariables(
  spec: Spec,
  container: Pick<ContainerSpec, Resource> & { readonly name: string },
  hostPorts: ReadonlyMap<string, number>,
): Record<string, string> {
  if (spec.annotations[MARATHON_ANNOTATION] !== 'pod') return {};
  const endpoints = spec.ports.flatMap(({ name, containerPort }) => {
    const hostPort = hostPorts.get(name);
    const numbers = {
      ENDPOINT: spec.network === 'host' ? hostPort : (containerPort ?? hostPort),
      EP_HOST: hostPort,
      EP_CONTAINER: containerPort,
    };
    const suffix = name.toUpperCase().replaceAll(/\W+/g, '_');
    return Object.entries(numbers).flatMap(([prefix, port]) =>
      port === undefined ? [] : [[`${prefix}_${suffix}`, String(port)] as const],
    );
  });
  const amounts = RESOURCES.map(
    (name) => [`MARATHON_CONTAINER_RESOURCE_${name.toUpperCase()}`, printAmount(container, name)] as const,
  );
  return { MARATHON_CONTAINER_ID: container.name, ...Object.fromEntries([...amounts, ...endpoints]) };
}

/** Returns the variables that programs under Marathon rely on, besides `HOST` and the ports. */
export function marathonVariables(
  spec: ServiceSpec,
  versionMs: number,
  ports: Readonly<Record<string, number>>,
): Record<string, string> {
  if (spec.annotations[MARATHON_ANNOTATION] === undefined) return {};
  const labels = Object.entries(spec.labels).map(
    ([key, value]) => [key.toUpperCase().replaceAll(/\W+/g, '_'), value] as const,
  );
  const declared = spec.ports.flatMap(({ name, containerPort, lb }) => {
    const number = containerPort ?? lb?.port;
    return number === undefined ? [] : [[`PORT_${number}`, String(ports[name])] as const];
  });
  return {
    MARATHON_APP_ID: `/${spec.name}`,
    MARATHON_APP_VERSION: new Date(versionMs).toISOString(),
    ...(spec.image === undefined ? {} : { MARATHON_APP_DOCKER_IMAGE: spec.image }),
    ...Object.fromEntries(
      RESOURCES.map((name) => [`MARATHON_APP_RESOURCE_${name.toUpperCase()}`, printAmount(spec, name)]),
    ),
    MARATHON_APP_LABELS: labels.map(([key]) => key).join(' '),
    ...Object.fromEntries([
      ...labels.map(([key, value]) => [`MARATHON_APP_LABEL_${key}`, value] as const),
      ...declared,
    ]),
  };
}
