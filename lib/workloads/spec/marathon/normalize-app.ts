/** Rewrites an app's older fields and fills in the defaults that depend on others, as Marathon's AppNormalization does. */
import type { App } from './app-schema.js';
import { resolveId, type MarathonNotes } from './common.js';
import type { MarathonNetwork } from './networks.js';

type Container = NonNullable<App['container']>;
type Mapping = NonNullable<Container['portMappings']>[number];
type Definition = NonNullable<App['portDefinitions']>[number];

const ANY_PORT = { protocol: 'tcp', labels: {} } as const;

/** Returns an app's networks. Before Marathon 1.5, they were written in `docker.network` and `ipAddress`. */
function networksOf({ networks, ipAddress, container }: App): MarathonNetwork[] {
  if (networks.length > 0) return networks;
  const [older, name, labels] = [container?.docker?.network, ipAddress?.networkName, ipAddress?.labels ?? {}];
  if (name !== undefined) return [{ mode: 'container', name, labels }];
  if (older === 'BRIDGE') return [{ mode: 'container/bridge', labels }];
  if (older === 'NONE') return [{ mode: 'container', name: 'none', labels }];
  const isHost = older === 'HOST' || (older === undefined && ipAddress === undefined);
  return [isHost ? { mode: 'host', labels: {} } : { mode: 'container', labels }];
}

function mappingsOf(
  app: App,
  definitions: readonly Definition[],
  mode: MarathonNetwork['mode'],
  notes: MarathonNotes,
): Mapping[] | undefined {
  const { container, ipAddress } = app;
  const given = container?.portMappings ?? container?.docker?.portMappings ?? [];
  const discovered = ipAddress?.discovery?.ports ?? [];
  if (discovered.length > 0 && (given.length > 0 || container?.type === 'DOCKER'))
    notes.refuse(
      ['ipAddress', 'discovery'],
      'does not go with portMappings or type DOCKER: use container.portMappings',
    );
  if (mode === 'host') {
    if (given.length > 0)
      notes.warn(['container', 'portMappings'], "have no effect in the host's network, as in Marathon");
    return undefined;
  }
  const mappings: Mapping[] = [
    ...given,
    ...discovered.map(({ number, ...rest }) => ({ ...rest, containerPort: number, servicePort: 0 })),
  ];
  if (mappings.length === 0 && definitions.length > 0) {
    notes.warn(
      ['portDefinitions'],
      "only count ports outside the host's network, as in Marathon: use container.portMappings",
    );
    for (const i of definitions.keys())
      mappings.push({ ...ANY_PORT, containerPort: 0, servicePort: 0, ...(i === 0 && { name: 'default' }) });
  }
  return mode === 'container' ? mappings : mappings.map((one) => ({ ...one, hostPort: one.hostPort ?? 0 }));
}

function containerOf({ container }: App, portMappings: Mapping[] | undefined): App['container'] {
  if (container === undefined) return portMappings && { type: 'MESOS', volumes: [], portMappings };
  const { docker, type = docker === undefined ? 'MESOS' : 'DOCKER', volumes } = container;
  return {
    ...container,
    type,
    docker: docker && { ...docker, network: undefined, portMappings: undefined },
    volumes: volumes.map((one) => (one.secret === undefined ? { ...one, mode: one.mode ?? 'RW' } : one)),
    portMappings,
  };
}

export function normalizeApp(app: App, group: string, notes: MarathonNotes): App {
  const networks = networksOf(app);
  const { mode } = networks[0]!;
  const definitions = app.portDefinitions ?? app.ports?.map((port) => ({ ...ANY_PORT, port }));
  if (app.ipAddress?.groups?.length) notes.warn(['ipAddress', 'groups'], 'have no effect, as in Marathon');
  return {
    ...app,
    id: `/${resolveId(app.id, group)}`,
    cmd: app.cmd || undefined,
    dependencies: app.dependencies.map((id) => `/${resolveId(id, group)}`),
    fetch:
      app.fetch.length > 0
        ? app.fetch
        : app.uris.map((uri) => ({ uri, extract: true, executable: false, cache: false })),
    uris: [],
    networks,
    ipAddress: undefined,
    container: containerOf(app, mappingsOf(app, definitions ?? [], mode, notes)),
    portDefinitions:
      mode === 'host' ? (definitions ?? [{ ...ANY_PORT, port: 0, name: 'default' }]) : undefined,
    ports: undefined,
    requirePorts: mode === 'host' && app.requirePorts,
    healthChecks: app.healthChecks.map((check) => ({
      ...check,
      portIndex:
        check.portIndex ?? (check.protocol === 'COMMAND' || check.port !== undefined ? undefined : 0),
      // The default delay of 15 s applies only to the checks that Marathon leaves to Mesos.
      delaySeconds: check.delaySeconds ?? (/^MESOS_|^COMMAND$/.test(check.protocol) ? 15 : 0),
    })),
  };
}
