import { isRecord } from '../../../base/documents/index.js';
import { checksOf } from './app-checks.js';
import { appSchema, type App } from './app-schema.js';
import * as common from './common.js';
import { environmentOf, type MarathonNotes } from './common.js';
import { PARAMETER_KEYS, readParameters, type MarathonDockerOptions } from './docker-parameters.js';
import { MARATHON_ANNOTATION } from './environment.js';
import { normalizeApp } from './normalize-app.js';
import { plainApp } from './to-marathon.js';
import { translate, type FieldNames, type Translated } from './translate.js';
import { checkPortLabels, networkOf, udpTwins } from './networks.js';
import { checkPullConfig, readLinuxInfo, warnOfIgnored } from './without-effect.js';

const PARAMETERS = ['container', 'docker', 'parameters'];

const APP_FIELDS: FieldNames = {
  ...Object.fromEntries(PARAMETER_KEYS.map((key) => [key, PARAMETERS])),
  name: ['id'],
  secretFiles: ['container', 'volumes'],
  extraHealth: ['healthChecks'],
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

/** Returns a TCP route for a Marathon service port, on which marathon-lb would listen. Undefined for UDP or port 0. */
function balancer(servicePort: number, protocol: string): object | undefined {
  return servicePort === 0 || protocol !== 'tcp' ? undefined : { mode: 'tcp', port: servicePort };
}

function portsOf(app: App, network: string, notes: MarathonNotes): { ports: Port[]; twins: object[] } {
  const mappings = app.container?.portMappings;
  const at = mappings === undefined ? ['portDefinitions'] : ['container', 'portMappings'];
  const given =
    mappings ??
    (app.portDefinitions ?? []).map(({ name, protocol, labels, port }) => ({
      name,
      protocol,
      labels,
      containerPort: 0,
      hostPort: app.requirePorts ? port : 0,
      servicePort: app.requirePorts ? 0 : port,
    }));
  const ports = given.map(
    ({ name, protocol: all, labels, hostPort, containerPort, servicePort }, i): Port => {
      const protocol = all === 'udp' ? all : 'tcp';
      checkPortLabels(labels, [...at, i], notes);
      return {
        name: name ?? `port${i}`,
        protocol,
        labels,
        hostPort: hostPort || undefined,
        containerPort: containerPort || undefined,
        lb: balancer(servicePort, protocol),
      };
    },
  );
  const both = ports.flatMap((port, i) =>
    given[i]!.protocol === 'udp,tcp' ? [[port, [...at, i, 'protocol']] as const] : [],
  );
  return { ports, twins: udpTwins(both, network, notes) };
}

function processOf(app: App, { keys, entrypoint }: MarathonDockerOptions, notes: MarathonNotes): object {
  const { cmd, container } = app;
  const { refuse, warn } = notes;
  const docker = container?.docker;
  const args = app.args.length > 0 ? app.args : undefined;
  const shmSize = readLinuxInfo(container?.linuxInfo, docker !== undefined, ['container'], notes);
  const user = app.user || undefined;
  if (cmd !== undefined && args !== undefined) refuse(['args'], 'do not go with cmd: remove one');
  if (docker === undefined) {
    if (cmd === undefined && args === undefined)
      refuse(['cmd'], 'is required, unless there are args or an image');
    return { command: cmd ?? args, user };
  }
  if (container?.type === 'MESOS' && docker.parameters.length > 0)
    refuse(PARAMETERS, 'need type DOCKER, as in Marathon');
  if (container?.type === 'DOCKER' && docker.pullConfig !== undefined)
    refuse(['container', 'docker', 'pullConfig'], 'needs type MESOS, as in Marathon');
  if (entrypoint !== undefined && cmd !== undefined)
    refuse(PARAMETERS, '"entrypoint" does not go with cmd: write args');
  checkPullConfig(docker.pullConfig, app.secrets, ['container', 'docker'], notes);
  const hasImageUser = keys['imageUser'] !== undefined;
  if (hasImageUser && user !== undefined) warn(['user'], 'has no effect beside the parameter "user"');
  return {
    ...(entrypoint === undefined
      ? { command: cmd, args }
      : { command: [entrypoint || [], args ?? []].flat() }),
    image: docker.image,
    pull: docker.forcePullImage ? 'always' : 'missing',
    privileged: docker.privileged,
    user: hasImageUser ? undefined : user,
    shmSize,
    ...keys,
  };
}

function storageOf(app: App, options: MarathonDockerOptions, notes: MarathonNotes): object {
  const volumes = app.container?.volumes ?? [];
  const at = ['container', 'volumes'];
  const files = volumes.flatMap(({ containerPath, secret }) =>
    secret === undefined ? [] : [[containerPath, { secret }] as const],
  );
  const mounts = volumes.flatMap(({ hostPath, containerPath, mode }) =>
    hostPath === undefined ? [] : { source: hostPath, path: containerPath, readOnly: mode === 'RO' },
  );
  if (app.residency?.taskLostBehavior === 'RELAUNCH_AFTER_TIMEOUT')
    notes.warn(
      ['residency', 'taskLostBehavior'],
      'has no effect: an instance waits for the agent that has its volumes',
    );
  return {
    ...(files.length > 0 && {
      secretFiles: environmentOf(Object.fromEntries(files), app.secrets, at, notes.refuse).secrets,
    }),
    mounts: [...mounts, ...options.mounts],
    volumes: volumes.flatMap(({ containerPath, persistent }, i) =>
      persistent === undefined ? [] : common.volumeOf(containerPath, persistent, [...at, i], notes),
    ),
  };
}

/** The memory in MB for an app with `mem: 0`, which is the least that Mesos gives a container. */
const LEAST_MEM = 32;

function build(app: App, notes: MarathonNotes): object {
  const network = networkOf(app.networks, notes);
  const { ports, twins } = portsOf(app, network, notes);
  const options = readParameters(app.container?.docker?.parameters ?? [], network, PARAMETERS, notes);
  const { instances, cpus, mem, disk, gpus, labels } = app;
  warnOfIgnored(app, [], notes);
  if (app.storeUrls?.length)
    notes.warn(['storeUrls'], 'have no effect, as in Marathon 1.5 and later: use fetch');
  if (mem === 0) notes.warn(['mem'], `is 0, so ${LEAST_MEM} MB are set aside`);
  return {
    name: app.id,
    role: common.roleOf(app.acceptedResourceRoles, app.role, ['acceptedResourceRoles'], notes),
    instances,
    cpus,
    mem: mem || LEAST_MEM,
    disk,
    gpus,
    labels,
    network,
    ports: [...ports, ...twins],
    ...processOf(app, options, notes),
    ...environmentOf({ ...app.env, ...options.env }, app.secrets, ['env'], notes.refuse),
    ...storageOf(app, options, notes),
    ...checksOf(app, ports, notes),
    limits: common.limitsOf(app.resourceLimits),
    uris: common.urisOf(app.fetch, ['fetch'], notes),
    annotations: { [MARATHON_ANNOTATION]: 'app' },
    startOrder: 'parallel',
    constraints: app.constraints.map(([field, operator, value]) => ({
      field,
      operator: operator?.toUpperCase(),
      value: value || undefined,
    })),
    dependsOn: app.dependencies,
    restart: { delay: app.backoffSeconds, factor: app.backoffFactor, maxDelay: app.maxLaunchDelaySeconds },
    stopGrace: app.taskKillGracePeriodSeconds,
    update: common.updateOf(app.upgradeStrategy),
    unreachable: common.unreachableOf(app.unreachableStrategy),
  };
}

/** Translates a Marathon app to a service. The app's id and dependencies may be relative to `group`. */
export function fromApp(json: unknown, group = ''): Translated {
  return translate(appSchema, json, {
    names: appFields(json),
    normalize: (app, notes) => normalizeApp(app, group, notes),
    build,
    plain: plainApp,
  });
}
