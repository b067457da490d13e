/** Translates a spec to a Marathon app or pod. Clients decode seconds as integers, so they are rounded up. */
import { shellQuote } from '../../../base/primitives/index.js';
import type { HealthCheck } from '../checks.js';
import type { ContainerSpec } from '../container.js';
import { CLUSTER_NETWORK } from '../names.js';
import type { ServiceSpec } from '../service.js';
import { containersOf } from '../views.js';
import { toParameters } from './docker-parameters.js';
import { endpointAnnotation } from './environment.js';
import type { JsonRecord } from './written.js';

const { ceil } = Math;

/** Returns the secret files sorted by path. Storing a spec sorts its keys, and the list must be the same before and after. */
function sorted(files: ContainerSpec['secretFiles'] = {}): [string, string][] {
  return Object.entries(files).sort(([a], [b]) => (a < b ? -1 : 1));
}

function variablesOf({ env, secrets }: ContainerSpec): JsonRecord {
  return {
    ...env,
    ...Object.fromEntries(Object.entries(secrets).map(([name, secret]) => [name, { secret }])),
  };
}

function secretsOf(spec: ServiceSpec): JsonRecord {
  const names = containersOf(spec).flatMap(({ secrets, secretFiles = {} }) => [
    ...Object.values(secrets),
    ...Object.values(secretFiles),
  ]);
  return Object.fromEntries(names.map((source) => [source, { source }]));
}

function artifactsOf({ uris }: ContainerSpec): JsonRecord[] {
  return uris.map(({ path, ...rest }) => ({ ...rest, destPath: path }));
}

function limitsOf({ limits }: ContainerSpec): JsonRecord | undefined {
  return Object.keys(limits).length === 0 ? undefined : limits;
}

function timingOf(check: HealthCheck): JsonRecord {
  return {
    gracePeriodSeconds: ceil(check.grace),
    intervalSeconds: ceil(check.interval),
    timeoutSeconds: ceil(check.timeout),
    delaySeconds: ceil(check.delay),
    maxConsecutiveFailures: check.failures,
  };
}

function networksOf({ network }: ServiceSpec): JsonRecord[] {
  if (network === 'host') return [{ mode: 'host' }];
  return [network === 'bridge' ? { mode: 'container/bridge' } : { mode: 'container', name: network }];
}

/** Returns Marathon's `hostPort` for a port without one: 0 (any free port), or undefined in the cluster network. */
function anyHostPort({ network }: ServiceSpec): 0 | undefined {
  return network === CLUSTER_NETWORK ? undefined : 0;
}

/** Translates `update` to an upgrade strategy. Marathon has only shares, so a count is shown as its current share. */
function upgradeOf({ update, instances }: ServiceSpec): JsonRecord {
  const shareFor = (key: 'minHealthy' | 'maxSurge'): number => {
    const count = update[`${key}Count`];
    return count === 'auto' || instances === 'per-agent'
      ? update[key]
      : Math.min(1, count / (instances || 1));
  };
  return { minimumHealthCapacity: shareFor('minHealthy'), maximumOverCapacity: shareFor('maxSurge') };
}

function unreachableOf({ unreachable: { replaceAfter, forgetAfter } }: ServiceSpec): unknown {
  if (replaceAfter === 'never') return 'disabled';
  return {
    inactiveAfterSeconds: ceil(replaceAfter),
    expungeAfterSeconds: ceil(forgetAfter === 'never' ? replaceAfter : forgetAfter),
  };
}

function shellLine(command: string | readonly string[]): string {
  return typeof command === 'string' ? command : command.map(shellQuote).join(' ');
}

function appHealthOf({ health, extraHealth, ports }: ServiceSpec): JsonRecord[] {
  return (health === undefined ? [] : [health, ...extraHealth]).map((check, i) => {
    const { type, command, path, port, portNumber } = check;
    if (command !== undefined)
      return { protocol: 'COMMAND', command: { value: shellLine(command) }, ...timingOf(check) };
    const target =
      portNumber === undefined
        ? { portIndex: ports.findIndex(({ name }) => name === port) }
        : { port: portNumber };
    // Only the first check gets a MESOS_ protocol, because Marathon allows only one such check.
    return {
      protocol: `${i === 0 ? 'MESOS_' : ''}${type.toUpperCase()}`,
      path,
      ...target,
      ...timingOf(check),
    };
  });
}

function appReadinessOf({ ready }: ServiceSpec): JsonRecord[] {
  if (ready?.path === undefined) return [];
  return [
    {
      name: 'readinessCheck',
      protocol: ready.type.toUpperCase(),
      path: ready.path,
      portName: ready.port,
      intervalSeconds: ceil(ready.interval),
      timeoutSeconds: ceil(ready.timeout),
      httpStatusCodesForReady: ready.statuses ?? [200],
      preserveLastResponse: false,
    },
  ];
}

function appContainerOf(spec: ServiceSpec): JsonRecord | undefined {
  const { image, network, ports } = spec;
  const volumes = [
    ...spec.volumes.map(({ path, size }) => ({
      containerPath: path,
      mode: 'RW',
      persistent: { type: 'root', size: ceil(size) },
    })),
    ...spec.mounts.map(({ source, path, readOnly }) => ({
      containerPath: path,
      hostPath: source,
      mode: readOnly ? 'RO' : 'RW',
    })),
    ...sorted(spec.secretFiles).map(([containerPath, secret]) => ({ containerPath, secret })),
  ];
  if (image === undefined && network === 'host' && volumes.length === 0) return undefined;
  const docker = {
    image,
    forcePullImage: spec.pull === 'always',
    privileged: spec.privileged,
    parameters: toParameters(containersOf(spec)[0]!),
  };
  const portMappings = ports.map(
    ({ name, protocol, labels, containerPort = 0, hostPort = anyHostPort(spec), lb }) => ({
      name,
      protocol,
      labels,
      containerPort,
      hostPort,
      servicePort: lb?.port ?? 0,
    }),
  );
  return {
    ...(image === undefined ? { type: 'MESOS' } : { type: 'DOCKER', docker }),
    volumes,
    portMappings: network === 'host' ? undefined : portMappings,
  };
}

export function plainApp(spec: ServiceSpec, instances: number): JsonRecord {
  const [main] = containersOf(spec) as [ContainerSpec];
  const { command, user, role, cpus, mem, disk, gpus, labels, ports, restart } = spec;
  const requirePorts = spec.network === 'host' && ports.some(({ hostPort }) => hostPort !== undefined);
  const portDefinitions = ports.map(({ name, protocol, labels, hostPort, lb }) => ({
    port: (requirePorts ? hostPort : lb?.port) ?? 0,
    name,
    protocol,
    labels,
  }));
  return {
    id: `/${spec.name}`,
    ...(typeof command === 'string' ? { cmd: command } : { args: command ?? spec.args }),
    user,
    role,
    instances,
    cpus,
    mem,
    disk,
    gpus,
    labels,
    resourceLimits: limitsOf(main),
    env: variablesOf(main),
    secrets: secretsOf(spec),
    fetch: artifactsOf(main),
    container: appContainerOf(spec),
    networks: networksOf(spec),
    portDefinitions: spec.network === 'host' ? portDefinitions : undefined,
    requirePorts,
    healthChecks: appHealthOf(spec),
    readinessChecks: appReadinessOf(spec),
    constraints: spec.constraints.map(({ field, operator, value }) => [
      field,
      operator,
      ...(value === undefined ? [] : [value]),
    ]),
    dependencies: spec.dependsOn.map((name) => `/${name}`),
    backoffSeconds: ceil(restart.delay),
    backoffFactor: restart.factor,
    maxLaunchDelaySeconds: ceil(restart.maxDelay),
    taskKillGracePeriodSeconds: ceil(spec.stopGrace),
    upgradeStrategy: upgradeOf(spec),
    unreachableStrategy: unreachableOf(spec),
    killSelection: 'YOUNGEST_FIRST',
    executor: '',
  };
}

function podCommand(command: string | readonly string[]): JsonRecord {
  return { command: typeof command === 'string' ? { shell: command } : { argv: command } };
}

function podHealthOf({ health }: ContainerSpec): JsonRecord | undefined {
  if (health === undefined) return undefined;
  const { type, command, path, port: endpoint } = health;
  if (command !== undefined) return { exec: podCommand(command), ...timingOf(health) };
  const probe =
    type === 'tcp' ? { tcp: { endpoint } } : { http: { endpoint, path, scheme: type.toUpperCase() } };
  return { ...probe, ...timingOf(health) };
}

/** Returns the ports that one container of a pod declares. */
export function endpointsOf(spec: ServiceSpec, container: string): ServiceSpec['ports'] {
  return spec.ports.filter(
    ({ name }) => (spec.annotations[endpointAnnotation(name)] ?? spec.containerName) === container,
  );
}

export function plainPod(spec: ServiceSpec, instances: number): JsonRecord {
  const containers = containersOf(spec);
  const mounted = containers.flatMap(({ mounts }) => mounts.map(({ source }) => source));
  const sources = [...new Set([...spec.volumes.map(({ path }) => path), ...mounted])];
  const volumeName = (source: string): string =>
    source.startsWith('/') ? `host${sources.indexOf(source)}` : source;
  const secrets = [
    ...new Set(containers.flatMap(({ secretFiles = {} }) => Object.values(secretFiles))),
  ].sort();
  const secretVolume = (secret: string): string => `secret${secrets.indexOf(secret)}`;
  const { restart } = spec;
  return {
    id: `/${spec.name}`,
    role: spec.role,
    labels: spec.labels,
    secrets: secretsOf(spec),
    containers: containers.map((one) => {
      const { name, user, image, cpus, mem, disk, gpus } = one;
      const command = one.command ?? one.args;
      return {
        name,
        user,
        exec: command && { ...podCommand(command), overrideEntrypoint: one.command !== undefined },
        image: image && { kind: 'DOCKER', id: image, forcePull: one.pull === 'always' },
        resources: { cpus, mem, disk, gpus },
        resourceLimits: limitsOf(one),
        endpoints: endpointsOf(spec, name).map(
          ({ name, containerPort, hostPort = anyHostPort(spec), protocol, labels }) => ({
            name,
            containerPort,
            hostPort,
            protocol: [protocol],
            labels,
          }),
        ),
        environment: variablesOf(one),
        healthCheck: podHealthOf(one),
        volumeMounts: [
          ...one.mounts.map(({ source, path, readOnly }) => ({
            name: volumeName(source),
            mountPath: path,
            readOnly,
          })),
          ...sorted(one.secretFiles).map(([mountPath, secret]) => ({
            name: secretVolume(secret),
            mountPath,
            readOnly: false,
          })),
        ],
        linuxInfo: one.shmSize && { ipcInfo: { mode: 'PRIVATE', shmSize: ceil(one.shmSize) } },
        artifacts: artifactsOf(one),
        lifecycle: { killGracePeriodSeconds: one.stopGrace },
      };
    }),
    volumes: [
      ...sources.map((source) => {
        const size = spec.volumes.find(({ path }) => path === source)?.size;
        const host = source.startsWith('/') ? source : undefined;
        return { name: volumeName(source), host, persistent: size && { type: 'root', size: ceil(size) } };
      }),
      ...secrets.map((secret) => ({ name: secretVolume(secret), secret })),
    ],
    networks: networksOf(spec),
    scaling: { kind: 'fixed', instances },
    scheduling: {
      backoff: { backoff: restart.delay, backoffFactor: restart.factor, maxLaunchDelay: restart.maxDelay },
      upgrade: upgradeOf(spec),
      placement: {
        constraints: spec.constraints.map(({ field, ...rest }) => ({ fieldName: field, ...rest })),
      },
      unreachableStrategy: unreachableOf(spec),
      killSelection: 'YOUNGEST_FIRST',
    },
  };
}
