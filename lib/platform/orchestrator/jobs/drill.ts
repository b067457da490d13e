// Renders the spec of a drill, the job that tests a restored backup. The job has no ports, peers or lookups, but the templates and
// scripts that it takes from its service may expect them.
import { portVariable, renderSpec, type JobSpec } from '../../../workloads/spec/index.js';

export interface DrillScope {
  readonly service: string;
  readonly ordinal: number;
  readonly ports: Readonly<Record<string, number>>;
  readonly lookups: readonly string[];
}

/** Renders a drill's templates and variables as for a lone instance on the loopback address. Throws as `renderSpec` does. */
export function renderDrill(spec: JobSpec, scope: DrillScope, limitMs: number | undefined): JobSpec {
  const { service, ordinal, ports } = scope;
  const instance = `${service.split('/').at(-1)}-${ordinal}`;
  const self = { ordinal, host: 'localhost', ip: '127.0.0.1', ports };
  const lookups = Object.fromEntries(scope.lookups.map((name) => [name, []]));
  const context = { ...self, instance, peers: [{ ...self, name: instance }], lookups };
  const { env, files } = renderSpec({ ...spec, name: service }, context, limitMs);
  const variables = Object.entries(spec.portVariables ? ports : {}).flatMap(([name, port], i) =>
    [portVariable(name), `PORT${i}`, ...(i === 0 ? ['PORT'] : [])].map((one) => [one, String(port)] as const),
  );
  return {
    ...spec,
    envTemplates: undefined,
    files: files.map((file) => ({ ...file, template: false })),
    env: {
      ...Object.fromEntries(variables),
      TEPUI_HOST_IP: self.ip,
      TEPUI_SERVICE: service,
      TEPUI_ORDINAL: String(ordinal),
      TEPUI_INSTANCE_NAME: instance,
      TEPUI_DRILL: '1',
      ...env,
    },
  };
}
