import { isRecord } from '../../documents/index.js';
import type { Refuse } from '../workload.js';
import { appSchema, type App } from './app-schema.js';
import {
  checkAcceptedRoles,
  environmentOf,
  resolveId,
  timingOf,
  translate,
  type FieldNames,
  type Translated,
} from './common.js';
import { MARATHON_ANNOTATION } from './environment.js';

const APP_FIELDS: FieldNames = {
  name: ['id'],
  command: ['cmd'],
  image: ['container', 'docker', 'image'],
  limits: ['resourceLimits'],
  uris: ['fetch'],
  'dependsOn[]': ['dependencies'],
  mounts: ['container', 'volumes'],
  volumes: ['container', 'volumes'],
  network: ['networks'],
  health: ['healthChecks', 0],
  ready: ['readinessChecks', 0],
  'ready.port': ['readinessChecks', 0, 'portName'],
  dependsOn: ['dependencies'],
  stopGrace: ['taskKillGracePeriodSeconds'],
  'restart.delay': ['backoffSeconds'],
  'restart.factor': ['backoffFactor'],
  'restart.maxDelay': ['maxLaunchDelaySeconds'],
  'update.minHealthy': ['upgradeStrategy', 'minimumHealthCapacity'],
  'update.maxSurge': ['upgradeStrategy', 'maximumOverCapacity'],
  unreachable: ['unreachableStrategy'],
};

export function appFields(json: unknown): FieldNames {
  const places = [
    ['container', 'portMappings'],
    ['container', 'docker', 'portMappings'],
  ];
  const has = (place: string[]): boolean =>
    place.reduce((node, key) => (isRecord(node) ? node[key] : undefined), json) !== undefined;
  const ports = places.find(has) ?? ['portDefinitions'];
  return { ...APP_FIELDS, ports, 'ports[]': ports };
}

interface Port {
  readonly name: string;
  readonly protocol: string;
  readonly labels: object;
  readonly hostPort: number | undefined;
  readonly containerPort?: number | undefined;
  readonly lb: object | undefined;
}

/** A service port is where marathon-lb listened, and so is where `tepui lb` listens. */
function balancer(servicePort: number, protocol: string): object | undefined {
  return servicePort === 0 || protocol !== 'tcp' ? undefined : { mode: 'tcp', port: servicePort };
}

/** Before Marathon 1.5, the network was in `docker.network` and `ipAddress`. */
function networkOf({ networks, ipAddress, container }: App, refuse: Refuse): string {
  const older = container?.docker?.network;
  const named = networks[0] ?? ipAddress?.networkName;
  if (named === undefined && (older === 'USER' || ipAddress !== undefined))
    refuse(['ipAddress', 'networkName'], 'is required, since there is no default CNI network');
  return named ?? older?.toLowerCase() ?? 'host';
}

function portsOf(app: App, network: string, refuse: Refuse): Port[] {
  const mappings = app.container?.portMappings ?? app.container?.docker?.portMappings ?? [];
  if (network !== 'host') {
    if (app.portDefinitions?.length && mappings.length === 0)
      refuse(['portDefinitions'], 'need the host network: use container.portMappings');
    return mappings.map(({ name, protocol, labels, hostPort, containerPort, servicePort }, i) => ({
      name: name ?? `port${i}`,
      protocol,
      labels,
      hostPort: hostPort || undefined,
      containerPort: containerPort || undefined,
      lb: balancer(servicePort, protocol),
    }));
  }
  if (mappings.length > 0)
    refuse(['container', 'portMappings'], 'need a network of mode container/bridge or container');
  const plain = (port: number, name?: string) => ({ port, name, protocol: 'tcp', labels: {} });
  const definitions = app.portDefinitions ?? app.ports?.map((port) => plain(port)) ?? [plain(0, 'default')];
  return definitions.map(({ name, protocol, labels, port }, i) => ({
    name: name ?? `port${i}`,
    protocol,
    labels,
    hostPort: app.requirePorts ? port || undefined : undefined,
    lb: app.requirePorts ? undefined : balancer(port, protocol),
  }));
}

function healthOf([check]: App['healthChecks'], ports: readonly Port[], refuse: Refuse): object | undefined {
  if (check === undefined) return undefined;
  const type = check.protocol.replace('MESOS_', '').toLowerCase();
  const timing = timingOf(check, /^MESOS_|^COMMAND$/.test(check.protocol));
  if (type === 'command') return { ...timing, type, command: check.command?.value };
  const port =
    check.port === undefined
      ? ports[check.portIndex ?? 0]
      : ports.find((one) => (one.containerPort ?? one.hostPort) === check.port);
  if (port === undefined)
    refuse(
      ['healthChecks', 0, check.port === undefined ? 'portIndex' : 'port'],
      "must name one of the app's ports",
    );
  return {
    ...timing,
    type,
    port: port?.name,
    path: type === 'tcp' ? undefined : check.path?.replace(/^\/?/, '/'),
  };
}

function readinessOf([check]: App['readinessChecks']): object | undefined {
  return (
    check && {
      type: check.protocol.toLowerCase(),
      path: check.path,
      port: check.portName,
      interval: check.intervalSeconds,
      timeout: check.timeoutSeconds,
      statuses: check.httpStatusCodesForReady,
    }
  );
}

function processOf(app: App, refuse: Refuse): object {
  const docker = app.container?.docker;
  const cmd = app.cmd || undefined;
  const args = app.args.length > 0 ? app.args : undefined;
  if (cmd !== undefined && args !== undefined) refuse(['args'], 'do not go with cmd: remove one');
  if (docker === undefined) {
    if (cmd === undefined && args === undefined)
      refuse(['cmd'], 'is required, unless there are args or an image');
    return { command: cmd ?? args };
  }
  const pull = docker.forcePullImage ? 'always' : 'missing';
  return { command: cmd, args, image: docker.image, pull, privileged: docker.privileged };
}

/** The service for one of Marathon's apps, whose id and dependencies may be relative to `group`. */
export function fromApp(json: unknown, group = ''): Translated {
  return translate(appSchema, json, appFields(json), (app, refuse) => {
    const network = networkOf(app, refuse);
    const ports = portsOf(app, network, refuse);
    const volumes = app.container?.volumes ?? [];
    checkAcceptedRoles(app.acceptedResourceRoles, app.role, ['acceptedResourceRoles'], refuse);
    const files = volumes.flatMap(({ containerPath, secret }) =>
      secret === undefined ? [] : [[containerPath, { secret }] as const],
    );
    const { secrets: secretFiles } = environmentOf(
      Object.fromEntries(files),
      app.secrets,
      ['container', 'volumes'],
      refuse,
    );
    const { role, instances, cpus, mem, disk, gpus, labels } = app;
    return {
      name: resolveId(app.id, group),
      user: app.user || undefined,
      role,
      instances,
      cpus,
      mem,
      disk,
      gpus,
      labels,
      network,
      ports,
      ...processOf(app, refuse),
      ...environmentOf(app.env, app.secrets, ['env'], refuse),
      limits: app.resourceLimits,
      uris: app.fetch.length > 0 ? app.fetch : app.uris,
      ...(files.length > 0 && { secretFiles }),
      mounts: volumes
        .filter(({ hostPath }) => hostPath !== undefined)
        .map(({ hostPath, containerPath, mode }) => ({
          source: hostPath,
          path: containerPath,
          readOnly: mode === 'RO',
        })),
      volumes: volumes.flatMap(({ containerPath, persistent }) =>
        persistent === undefined ? [] : [{ path: containerPath, size: persistent.size }],
      ),
      annotations: { [MARATHON_ANNOTATION]: 'app' },
      startOrder: 'parallel',
      health: healthOf(app.healthChecks, ports, refuse),
      ready: readinessOf(app.readinessChecks),
      constraints: app.constraints.map(([field, operator, value]) => ({
        field,
        operator,
        value: value || undefined,
      })),
      dependsOn: app.dependencies.map((id) => resolveId(id, group)),
      restart: { delay: app.backoffSeconds, factor: app.backoffFactor, maxDelay: app.maxLaunchDelaySeconds },
      stopGrace: app.taskKillGracePeriodSeconds,
      update: app.upgradeStrategy,
      unreachable: app.unreachableStrategy,
    };
  });
}
