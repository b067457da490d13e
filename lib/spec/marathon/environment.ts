import type { ServiceSpec } from '../service.js';

/** Set on the services that were written as Marathon's JSON: `app` or `pod`. */
export const MARATHON_ANNOTATION = 'marathon';

/** Ports belong to the whole instance, so an annotation remembers which container declared each. */
export function endpointAnnotation(port: string): string {
  return `marathon/endpoint/${port}`;
}

/** The variables that programs under Marathon rely on, beside `HOST` and the ports. */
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
      (['cpus', 'mem', 'disk', 'gpus'] as const).map((name) => [
        `MARATHON_APP_RESOURCE_${name.toUpperCase()}`,
        // Marathon prints doubles, and start scripts cut at the point.
        name !== 'gpus' && Number.isInteger(spec[name]) ? spec[name].toFixed(1) : String(spec[name]),
      ]),
    ),
    MARATHON_APP_LABELS: labels.map(([key]) => key).join(' '),
    ...Object.fromEntries([
      ...labels.map(([key, value]) => [`MARATHON_APP_LABEL_${key}`, value] as const),
      ...declared,
    ]),
  };
}
