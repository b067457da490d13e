import type { ServiceSpec } from '../service.js';
import type { Refuse } from '../workload.js';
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
import { podSchema, type Pod } from './pod-schema.js';

/** Marathon has pods of one container too. */
export function isPod(spec: ServiceSpec): boolean {
  return spec.sidecars.length > 0 || spec.annotations[MARATHON_ANNOTATION] === 'pod';
}

/** Ports belong to the whole instance, so an annotation remembers which container declared each. */
export function endpointAnnotation(port: string): string {
  return `marathon/endpoint/${port}`;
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

type Container = Pod['containers'][number];

function healthOf(check: Container['healthCheck']): object | undefined {
  if (check === undefined) return undefined;
  const { http, tcp, exec } = check;
  const timing = timingOf(check, true);
  if (http !== undefined)
    return { ...timing, type: http.scheme.toLowerCase(), port: http.endpoint, path: http.path };
  return { ...timing, port: tcp?.endpoint, command: exec?.command.shell ?? exec?.command.argv };
}

function containerOf(pod: Pod, one: Container, index: number, refuse: Refuse): object {
  const { exec, image } = one;
  const { shell, argv } = exec?.command ?? {};
  const keepsEntrypoint = image !== undefined && argv !== undefined && exec?.overrideEntrypoint !== true;
  if (exec === undefined && image === undefined) refuse(['containers', index], 'needs exec or an image');
  return {
    ...(keepsEntrypoint ? { args: argv } : { command: shell ?? argv }),
    ...one.resources,
    ...environmentOf(
      { ...pod.environment, ...one.environment },
      pod.secrets,
      ['containers', index, 'environment'],
      refuse,
    ),
    image: image?.id,
    pull: image?.forcePull === true ? 'always' : 'missing',
    user: one.user ?? pod.user,
    limits: one.resourceLimits,
    uris: one.artifacts,
    health: healthOf(one.healthCheck),
    stopGrace: one.lifecycle.killGracePeriodSeconds,
    mounts: one.volumeMounts.map(({ name, mountPath, readOnly }, i) => {
      const volume = pod.volumes.find((each) => each.name === name);
      if (volume === undefined)
        refuse(['containers', index, 'volumeMounts', i, 'name'], "is not one of the pod's volumes");
      return { source: volume?.host ?? name, path: mountPath, readOnly };
    }),
  };
}

export function fromPod(json: unknown): Translated {
  return translate(podSchema, json, POD_FIELDS, (pod, refuse) => {
    const { backoff, placement, upgrade, unreachableStrategy } = pod.scheduling;
    checkAcceptedRoles(
      placement.acceptedResourceRoles,
      pod.role,
      ['scheduling', 'placement', 'acceptedResourceRoles'],
      refuse,
    );
    const [main, ...others] = pod.containers as [Container, ...Container[]];
    const owners = others.flatMap(({ name, endpoints }) =>
      endpoints.map((one) => [endpointAnnotation(one.name), name]),
    );
    return {
      ...containerOf(pod, main, 0, refuse),
      name: resolveId(pod.id, ''),
      containerName: main.name,
      sidecars: others.map((one, i) => ({ ...containerOf(pod, one, i + 1, refuse), name: one.name })),
      annotations: Object.fromEntries([[MARATHON_ANNOTATION, 'pod'], ...owners]),
      role: pod.role,
      labels: pod.labels,
      instances: pod.scaling.instances,
      network: pod.networks[0] ?? 'host',
      ports: pod.containers
        .flatMap(({ endpoints }) => endpoints)
        .map(({ name, labels, containerPort, hostPort, protocol }) => ({
          name,
          labels,
          containerPort,
          hostPort: hostPort || undefined,
          protocol: protocol[0] === 'udp' ? 'udp' : 'tcp',
        })),
      volumes: pod.volumes.flatMap(({ name, persistent }) =>
        persistent ? [{ path: name, size: persistent.size }] : [],
      ),
      startOrder: 'parallel',
      constraints: placement.constraints.map(({ fieldName, ...rest }) => ({ field: fieldName, ...rest })),
      restart: { delay: backoff.backoff, factor: backoff.backoffFactor, maxDelay: backoff.maxLaunchDelay },
      update: upgrade,
      unreachable: unreachableStrategy,
    };
  });
}
