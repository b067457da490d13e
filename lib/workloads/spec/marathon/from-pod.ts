import type { KeyPath } from '../../../base/documents/index.js';
import type { ServiceSpec } from '../service.js';
import * as common from './common.js';
import { environmentOf, resolveId, timingOf, type MarathonNotes } from './common.js';
import { MARATHON_ANNOTATION, endpointAnnotation } from './environment.js';
import { podSchema, type MarathonPod } from './pod-schema.js';
import { isEmpty } from './reading.js';
import { plainPod } from './to-marathon.js';
import { translate, type FieldNames, type Translated } from './translate.js';
import { checkPortLabels, networkOf, udpTwins } from './networks.js';
import { checkPullConfig, readLinuxInfo, warnOfIgnored } from './without-effect.js';

/** Returns whether Marathon's API shows the service as a pod: it has sidecars, or it was created as a pod. */
export function isPod(spec: ServiceSpec): boolean {
  return spec.sidecars.length > 0 || spec.annotations[MARATHON_ANNOTATION] === 'pod';
}

const MAIN_KEYS = [
  'containerName',
  'command',
  'args',
  'image',
  'cpus',
  'mem',
  'disk',
  'gpus',
  'limits',
  'env',
  'uris',
  'mounts',
  'health',
  'secretFiles',
  'shmSize',
  'stopGrace',
];

export const POD_FIELDS: FieldNames = {
  ...Object.fromEntries(MAIN_KEYS.map((key) => [key, ['containers', 0]])),
  ...Object.fromEntries(Array.from({ length: 15 }, (_, i) => [`sidecars.${i}`, ['containers', i + 1]])),
  name: ['id'],
  sidecars: ['containers'],
  ports: ['containers'],
  instances: ['scaling', 'instances'],
  network: ['networks'],
  constraints: ['scheduling', 'placement', 'constraints'],
  restart: ['scheduling', 'backoff'],
  update: ['scheduling', 'upgrade'],
  unreachable: ['scheduling', 'unreachableStrategy'],
};

type Container = MarathonPod['containers'][number];

function healthOf(check: Container['healthCheck']): object | undefined {
  if (check === undefined) return undefined;
  const { http, tcp, exec } = check;
  const timing = timingOf(check);
  if (http !== undefined)
    return {
      ...timing,
      type: http.scheme.toLowerCase(),
      port: http.endpoint,
      path: http.path?.replace(/^\/?/, '/'),
    };
  return { ...timing, port: tcp?.endpoint, command: exec?.command.shell ?? exec?.command.argv };
}

function mountsOf(
  pod: MarathonPod,
  { volumeMounts }: Container,
  at: KeyPath,
  { refuse }: MarathonNotes,
): object {
  const mounts: object[] = [];
  const files = new Map<string, { secret: string }>();
  for (const [i, { name, mountPath, readOnly }] of volumeMounts.entries()) {
    const volume = pod.volumes.find((each) => each.name === name);
    if (volume === undefined) refuse([...at, 'volumeMounts', i, 'name'], "is not one of the pod's volumes");
    else if (volume.secret !== undefined) files.set(mountPath, { secret: volume.secret });
    else mounts.push({ source: volume.host ?? name, path: mountPath, readOnly });
  }
  const { secrets } = environmentOf(Object.fromEntries(files), pod.secrets, [...at, 'volumeMounts'], refuse);
  return { mounts, ...(files.size > 0 && { secretFiles: secrets }) };
}

function containerOf(pod: MarathonPod, one: Container, index: number, notes: MarathonNotes): object {
  const { exec, image } = one;
  const at = ['containers', index];
  const { shell, argv } = exec?.command ?? {};
  const { cpus, mem, disk, gpus } = one.resources;
  const keepsEntrypoint = image !== undefined && argv !== undefined && exec?.overrideEntrypoint !== true;
  if (exec === undefined && image === undefined) notes.refuse(at, 'needs exec or an image');
  warnOfIgnored({ check: one.check, tty: one.tty }, at, notes);
  checkPullConfig(image?.pullConfig, pod.secrets, [...at, 'image'], notes);
  if (!isEmpty(one.labels))
    notes.warn([...at, 'labels'], "have no effect: tasks carry only the pod's labels");
  if (!isEmpty(image?.labels)) notes.warn([...at, 'image', 'labels'], 'have no effect');
  return {
    ...(keepsEntrypoint ? { args: argv } : { command: shell ?? argv }),
    cpus,
    mem,
    disk,
    gpus,
    ...environmentOf(
      { ...pod.environment, ...one.environment },
      pod.secrets,
      [...at, 'environment'],
      notes.refuse,
    ),
    ...mountsOf(pod, one, at, notes),
    image: image?.id,
    pull: image?.forcePull === true ? 'always' : 'missing',
    user: one.user ?? pod.user,
    limits: common.limitsOf(one.resourceLimits),
    shmSize: readLinuxInfo(one.linuxInfo, image !== undefined, at, notes),
    uris: common.urisOf(one.artifacts, [...at, 'artifacts'], notes),
    health: healthOf(one.healthCheck),
    stopGrace: one.lifecycle.killGracePeriodSeconds,
  };
}

function portsOf({ containers }: MarathonPod, network: string, notes: MarathonNotes): object[] {
  const all = containers.flatMap(({ endpoints }, index) =>
    endpoints.map(({ name, labels, containerPort, hostPort, protocol }, i) => {
      const at = ['containers', index, 'endpoints', i];
      const isUdp = protocol.map((one) => one.toLowerCase() === 'udp');
      const port = {
        name,
        labels,
        containerPort,
        hostPort: hostPort || undefined,
        protocol: isUdp.includes(true) && !isUdp.includes(false) ? 'udp' : 'tcp',
      };
      checkPortLabels(labels, at, notes);
      return { port, at, hasBoth: isUdp.includes(true) && isUdp.includes(false) };
    }),
  );
  const both = all
    .filter(({ hasBoth }) => hasBoth)
    .map(({ port, at }) => [port, [...at, 'protocol']] as const);
  return [...all.map(({ port }) => port), ...udpTwins(both, network, notes)];
}

/** Fills in a pod's id, network and host ports, as Marathon's PodNormalization does. */
function normalize(pod: MarathonPod): MarathonPod {
  const { networks } = pod;
  const anyHostPort = networks[0]?.mode === 'container' ? undefined : 0;
  return {
    ...pod,
    id: `/${resolveId(pod.id, '')}`,
    networks: networks.length > 0 ? networks : [{ mode: 'host', labels: {} }],
    containers: pod.containers.map((one) => ({
      ...one,
      endpoints: one.endpoints.map((endpoint) => ({
        ...endpoint,
        hostPort: endpoint.hostPort ?? anyHostPort,
      })),
    })),
  };
}

function build(pod: MarathonPod, notes: MarathonNotes): object {
  const { backoff, placement, upgrade, unreachableStrategy } = pod.scheduling;
  const [main, ...others] = pod.containers as [Container, ...Container[]];
  const owners = others.flatMap(({ name, endpoints }) =>
    endpoints.map((one) => [endpointAnnotation(one.name), name]),
  );
  const network = networkOf(pod.networks, notes);
  warnOfIgnored({ executorResources: pod.executorResources }, [], notes);
  warnOfIgnored({ killSelection: pod.scheduling.killSelection }, ['scheduling'], notes);
  readLinuxInfo(pod.linuxInfo, false, [], notes);
  if (pod.legacySharedCgroups === true)
    notes.warn(['legacySharedCgroups'], 'has no effect: each container has its own limits');
  return {
    ...containerOf(pod, main, 0, notes),
    name: pod.id,
    containerName: main.name,
    sidecars: others.map((one, i) => ({ ...containerOf(pod, one, i + 1, notes), name: one.name })),
    annotations: Object.fromEntries([[MARATHON_ANNOTATION, 'pod'], ...owners]),
    role: common.roleOf(
      placement.acceptedResourceRoles,
      pod.role,
      ['scheduling', 'placement', 'acceptedResourceRoles'],
      notes,
    ),
    labels: pod.labels,
    instances: pod.scaling.instances,
    network,
    ports: portsOf(pod, network, notes),
    volumes: pod.volumes.flatMap(({ name, persistent }, i) =>
      persistent ? common.volumeOf(name, persistent, ['volumes', i], notes) : [],
    ),
    startOrder: 'parallel',
    constraints: placement.constraints.map(({ fieldName, operator, value }) => ({
      field: fieldName,
      operator: operator.toUpperCase(),
      value: value || undefined,
    })),
    restart: { delay: backoff.backoff, factor: backoff.backoffFactor, maxDelay: backoff.maxLaunchDelay },
    update: common.updateOf(upgrade),
    unreachable: common.unreachableOf(unreachableStrategy),
  };
}

export function fromPod(json: unknown): Translated {
  return translate(podSchema, json, { names: POD_FIELDS, normalize, build, plain: plainPod });
}
