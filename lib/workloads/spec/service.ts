import { z } from 'zod';
import { isRecord } from '../../base/documents/index.js';
import {
  MOST_EXTRA_CHECKS,
  healthCheck,
  imageCheck,
  type HealthCheck,
  type ReadinessCheck,
} from './checks.js';
import { checkFields, container, type ContainerSpec } from './container.js';
import { dependency, label, listOf, megabytes, sandboxPath, seconds, serviceName, share } from './fields.js';
import { checkDependsOnStart, dependsOnStart } from './depends-on-start.js';
import { onChange } from './lookups.js';
import { CLUSTER_NETWORK, checkNameFields, nameFields } from './names.js';
import type { PortSpec } from './ports.js';
import { writesSharedVolume } from './shared-volumes.js';
import { DEFAULT_REPLACE_AFTER, hasReplicas } from './unreachable.js';
import {
  checkProcess,
  checkWorkload,
  refuseRepeats,
  issueReporter,
  workloadFields,
  type Refuse,
} from './workload.js';
import { backup } from './backup.js';
import { importFields } from './volume.js';
import { checkStoredForm } from './compat/volume-form.js';
import { checkCopyFields, copyFields } from './copies.js';
import { defaultRole } from './default-roles.js';

const MOST_INSTANCES = 100_000;
export const MOST_DEPENDENCIES = 256;

const count = z.int().min(0).max(MOST_INSTANCES);
const never = z.literal('never');

/**
 * The default `drainDelay` of a service with `lb` or in the cluster network. It gives load balancers and agents time to
 * stop sending traffic to an instance.
 */
export const BALANCED_DRAIN_SECONDS = 2;

/** The most instances of a stateful service. The limit is lower because each instance is told where all the others are. */
const MOST_STATEFUL = 1000;

export function mostInstances({ stateful }: { readonly stateful: boolean }): number {
  return stateful ? MOST_STATEFUL : MOST_INSTANCES;
}

/** The default of `update.deadline`, in seconds. */
export const DEFAULT_DEADLINE = 600;
/** The keys of `update` that are shares of the instances, with their defaults. `…Count` keys can replace them. */
const SHARES = { minHealthy: 1, maxSurge: 0.25 } as const;

const countOrAuto = z.union([count, z.literal('auto')]).default('auto');

const update = z.strictObject({
  strategy: z
    .enum(['rolling', 'canary', 'blue-green'])
    .default('rolling')
    .describe(
      '`rolling` replaces a few instances at a time. `canary` first starts `canaries` new ones, and `blue-green` a whole new set; both then wait for promotion.',
    ),
  minHealthy: share
    .default(SHARES.minHealthy)
    .describe('The share of `instances` that stays healthy throughout, rounded up.'),
  minHealthyCount: countOrAuto.describe(
    'In place of `minHealthy`: how many instances stay healthy throughout, or all if there are fewer.',
  ),
  maxSurge: share
    .default(SHARES.maxSurge)
    .describe('The share of `instances` that may run in addition, rounded up. `1` is 100%.'),
  maxSurgeCount: countOrAuto.describe('In place of `maxSurge`: how many instances may run in addition.'),
  stopFirst: z
    .boolean()
    .default(false)
    .describe(
      "Whether a service's only instance ends before its successor starts, in a `rolling` update and in a drain. With `restart.keepFiles`, replicas do so at a restart.",
    ),
  canaries: count.min(1).default(1).describe('How many instances a canary deployment starts first.'),
  autoPromote: z.boolean().default(false).describe('Promotes as soon as the new instances are ready.'),
  autoRollback: z
    .boolean()
    .default(true)
    .describe('Returns to the last good version if the deployment fails.'),
  autoResume: z
    .boolean()
    .default(false)
    .describe('A deployment that failed with a service of `dependsOn` goes on when that service recovers.'),
  stableFor: seconds
    .default(0)
    .describe(
      'How long a new instance must stay ready before it counts. With 0: 1s if it has a check, otherwise 5s.',
    ),
  watchFor: seconds
    .default(60)
    .describe(
      'How long a deployed version must run without a failure. Until then `maxFailures` can still fail it.',
    ),
  maxFailures: count
    .default(3)
    .describe('The deployment fails once this many new instances have failed; with 0, never.'),
  deadline: seconds
    .default(DEFAULT_DEADLINE)
    .describe(
      'The deployment fails if it makes no progress for this long; with 0, never. With the default, it fails sooner if the service is down and a new instance without a check does not listen.',
    ),
});

const restart = z.strictObject({
  delay: seconds
    .default(1)
    .describe('The wait before a start after the second failure in a row. The first is made up for at once.'),
  factor: z.number().min(1).max(100).default(2).describe('Each further failure multiplies the wait by this.'),
  maxDelay: seconds.default(300).describe('The longest wait.'),
  afterSuccess: z
    .boolean()
    .default(true)
    .describe(
      'With `false`, an instance that exits with 0 has finished. It runs again after a restart or an update.',
    ),
  maxRestarts: count
    .optional()
    .describe(
      'After this many restarts, an instance whose process exits stays down until the service is restarted or updated. Default: no limit.',
    ),
  keepFiles: z
    .boolean()
    .default(false)
    .describe(
      "Whether a container's changes to its image's files survive a restart on the same agent, also after a reboot or a stop. An instance that keeps failing then stays on its agent.",
    ),
});

const unreachableFields = z.strictObject({
  replaceAfter: z
    .union([seconds, never])
    .default(DEFAULT_REPLACE_AFTER)
    .describe(
      'How long an instance may be unreachable before another is started. Stateful instances are never replaced this way. The only writer of a network share is replaced only if you set this key.',
    ),
  replaceWhenGone: z
    .union([z.boolean(), z.literal('auto')])
    .optional()
    .describe(
      'Whether an instance is replaced within seconds if neither the masters nor other hosts reach its host. Default: `auto`, which is true for a new service that does not set `replaceAfter`.',
    ),
  forgetAfter: z
    .union([seconds, never])
    .default(600)
    .describe('How long an instance that was replaced stays listed as unreachable.'),
});

/**
 * The schema of `unreachable`. It sets `replaceWhenGone: auto` if the user has written neither that key nor
 * `replaceAfter`, which cannot be told once the defaults are filled in.
 */
const unreachable = z.preprocess(
  (given: z.input<typeof unreachableFields>) =>
    isRecord(given) && given.replaceAfter === undefined && given.replaceWhenGone === undefined
      ? { ...given, replaceWhenGone: 'auto' }
      : given,
  unreachableFields,
);

const autoscale = z.strictObject({
  min: count.min(1).default(1).describe('The fewest instances.'),
  max: count.min(1).describe('The most instances.'),
  cpu: share.gt(0).optional().describe('The share of `cpus` that an instance should use on average.'),
  mem: share.gt(0).optional().describe('The share of `mem` that an instance should use on average.'),
  interval: seconds.min(0.1).default(15).describe('The least time between two changes of the number.'),
  cooldown: seconds.default(300).describe('How long use must stay low before instances are removed.'),
});

const volume = z
  .strictObject({
    path: sandboxPath.describe('Where the volume appears in the sandbox, such as `data`.'),
    size: megabytes.min(1).describe('The disk space that is reserved.'),
    unlimited: z.boolean().default(false).describe('With `shared`: the volume may hold more than its size.'),
    backup,
    ...copyFields,
    ...importFields,
  })
  .superRefine(checkCopyFields);

const fields = z.strictObject({
  kind: z.literal('service').default('service').describe('What the document describes.'),
  name: serviceName.describe('The name. Slashes make groups, as in `shop/web`.'),
  instances: z
    .union([count, z.literal('per-agent')])
    .default(1)
    .describe('How many instances run, or `per-agent` for one on each agent that meets the constraints.'),
  ...workloadFields,
  ...nameFields,
  ...checkFields,
  extraHealth: listOf(healthCheck, MOST_EXTRA_CHECKS)
    .default([])
    .describe(
      'More checks like `health`. The instance is healthy if all pass, and each counts its own failures.',
    ),
  imageCheck: imageCheck
    .optional()
    .describe(
      "In place of `health`: the image's `HEALTHCHECK`, if it has one. An unhealthy instance gets no traffic, and is not restarted.",
    ),
  containerName: label.default('main').describe('The name of the first container of a pod.'),
  sidecars: listOf(container, 15)
    .default([])
    .describe('More containers, which make each instance a pod. They share its ports, network and fate.'),
  dependsOn: z
    .array(dependency)
    .max(MOST_DEPENDENCIES)
    .default([])
    .describe(
      'Services that must be deployed before a version of this one starts, and jobs that then run once for that version, written as `job:NAME`.',
    ),
  dependsOnStart,
  idle: z
    .boolean()
    .optional()
    .describe(
      "The container runs no program, and waits for `tepui exec`. Without `command`, those commands go through the image's entrypoint.",
    ),
  keepHostname: z
    .boolean()
    .default(false)
    .describe('Whether a container without `hostname` gets the host name of the one that it replaces.'),
  onChange: onChange
    .optional()
    .describe('What happens to running instances when a lookup or a secret changes.'),
  update: update.prefault({}).describe('How a new version replaces the old one.'),
  restart: restart.prefault({}).describe('The back-off after failures.'),
  unreachable: unreachable.prefault({}).describe("What happens when an instance's agent cannot be reached."),
  rebalance: z
    .boolean()
    .optional()
    .describe(
      'Whether instances that share an agent are moved to agents that have fewer. Default: true, except with `affinity`, a writable mount from the host or `replaceAfter: never`, and for Marathon apps.',
    ),
  drainDelay: seconds
    .optional()
    .describe(
      `How long an instance runs on after it left discovery, before it is stopped. Default: ${BALANCED_DRAIN_SECONDS}s if a port has \`lb\` or the network is \`cluster\`, otherwise 0.`,
    ),
  maxUnavailable: count
    .default(1)
    .describe(
      'The disruption budget: how many instances agent drains may take down at once. 1 does not cover the only instance of a service.',
    ),
  autoscale: autoscale.optional().describe('Sets the number of instances by their use of CPU or memory.'),
  stateful: z
    .boolean()
    .optional()
    .describe(
      'Gives each instance a stable ordinal and name, and updates them in order. Default: true with `volumes`.',
    ),
  startOrder: z
    .enum(['ordered', 'parallel'])
    .default('ordered')
    .describe('Whether a stateful instance starts only once the one before it is ready.'),
  volumes: listOf(volume, 16)
    .default([])
    .describe('Persistent volumes. Each instance has its own, and returns to them.'),
  shared: z
    .boolean()
    .default(false)
    .describe('The older way to write `kind: volume`: the service runs nothing, and has one volume.'),
});

type Fields = z.output<typeof fields>;

const ONLY_REPLICAS =
  'does not go with stateful, volumes, sharedVolumes or per-agent, whose instances stay on their agents: remove it';

/** Validates `replaceWhenGone`, and drops an `auto` that has no effect. */
function checkedUnreachable(
  given: Fields['unreachable'],
  isReplicated: boolean,
  refuse: Refuse,
): Fields['unreachable'] {
  const { replaceWhenGone, ...rest } = given;
  if (replaceWhenGone === 'auto')
    return isReplicated && rest.replaceAfter === DEFAULT_REPLACE_AFTER ? given : rest;
  if (replaceWhenGone === true && !isReplicated) refuse(['unreachable', 'replaceWhenGone'], ONLY_REPLICAS);
  else if (replaceWhenGone === true && rest.replaceAfter === 'never')
    refuse(['unreachable', 'replaceWhenGone'], 'does not go with replaceAfter: never: remove one');
  return given;
}

/** Fills in the first port for a check that names none, and refuses a port that does not exist. */
function withPort<T extends HealthCheck | ReadinessCheck>(
  check: T,
  ports: readonly PortSpec[],
  refuse: Refuse,
): T {
  if (check.type === 'command' || ('portNumber' in check && check.portNumber !== undefined)) return check;
  const port = check.port ?? ports[0]?.name;
  const names = ports.map(({ name }) => name);
  if (ports.length === 0)
    refuse([], `is a check of type ${check.type} and needs a port: add \`ports: [http]\``);
  else if (!names.some((name) => name === port))
    refuse(['port'], `must be one of the ports: ${names.join(', ')}`);
  return { ...check, port };
}

function withCheckPorts<T extends Pick<ContainerSpec, 'health' | 'ready'>>(
  one: T,
  ports: readonly PortSpec[],
  refuse: Refuse,
): T {
  const filled = (['health', 'ready'] as const).flatMap((key) => {
    const check = one[key];
    return check === undefined
      ? []
      : [[key, withPort(check, ports, (path, text) => refuse([key, ...path], text))] as const];
  });
  return { ...one, ...Object.fromEntries(filled) };
}

function checkScaling(spec: Fields, stateful: boolean, refuse: Refuse): void {
  const { autoscale, update } = spec;
  const perAgent = spec.instances === 'per-agent';
  if (!stateful && spec.volumes.length > 0) refuse(['stateful'], 'must be true for a service with volumes');
  if (stateful && perAgent) refuse(['instances'], 'must be a number for a stateful service');
  if (stateful && Math.max(Number(spec.instances), autoscale?.max ?? 0) > MOST_STATEFUL)
    refuse(['instances'], `must be at most ${MOST_STATEFUL} for a stateful service`);
  if ((stateful || perAgent) && update.strategy === 'blue-green')
    refuse(
      ['update', 'strategy'],
      `cannot be blue-green for a ${stateful ? 'stateful' : 'per-agent'} service`,
    );
  for (const key of ['minHealthy', 'maxSurge'] as const) {
    if (update[`${key}Count`] !== 'auto' && update[key] !== SHARES[key])
      refuse(['update', `${key}Count`], `does not go with ${key}: remove one`);
  }
  if (!spec.restart.afterSuccess && (stateful || perAgent || autoscale !== undefined))
    refuse(['restart', 'afterSuccess'], 'must be true with stateful, volumes, per-agent or autoscale');
  if (autoscale === undefined) return;
  if (perAgent) refuse(['autoscale'], 'does not go with instances: per-agent');
  if (autoscale.max < autoscale.min) refuse(['autoscale', 'max'], `must be at least min, ${autoscale.min}`);
  if (autoscale.cpu === undefined && autoscale.mem === undefined)
    refuse(['autoscale'], 'needs a target such as cpu: 70%');
}

function checkSharing(spec: Fields, refuse: Refuse): void {
  for (const [i, one] of spec.volumes.entries()) {
    for (const key of ['unlimited', 'awaitImport', 'importDigest'] as const)
      if (one[key]) refuse(['volumes', i, key], 'is only for a document with `kind: volume`');
    if (one.backup && one.backup.service !== undefined)
      refuse(['volumes', i, 'backup', 'service'], 'is only for a document with `kind: volume`');
  }
  if (
    (spec.autoscale?.max ?? spec.instances) === 1 &&
    spec.update.strategy !== 'rolling' &&
    [spec, ...spec.sidecars].some((one) => one.networkShares.some(({ readOnly }) => !readOnly))
  )
    refuse(
      ['update', 'strategy'],
      'must be rolling, since a single instance that writes to a network share stops before its successor starts',
    );
  if (spec.sharedVolumes.length === 0) return;
  for (const [i, { path }] of spec.sharedVolumes.entries()) {
    const own = spec.volumes.find(
      (one) => `${path}/`.startsWith(`${one.path}/`) || one.path.startsWith(`${path}/`),
    );
    if (own !== undefined)
      refuse(['sharedVolumes', i, 'path'], `overlaps the volume ${own.path}: choose another path`);
  }
  if (spec.instances === 'per-agent')
    refuse(['sharedVolumes'], 'are on one agent, so they do not go with instances: per-agent');
  if (writesSharedVolume(spec) && spec.update.strategy !== 'rolling')
    refuse(
      ['update', 'strategy'],
      'must be rolling, since two versions must not write to a shared volume side by side',
    );
}

export const serviceSchema = fields.transform((spec, context) => {
  const refuse = issueReporter(context);
  const network = checkWorkload(spec, refuse);
  const stateful = spec.stateful ?? spec.volumes.length > 0;
  checkScaling(spec, stateful, refuse);
  if (spec.shared) checkStoredForm(spec, refuse);
  else checkSharing(spec, refuse);
  checkNameFields(spec, network, refuse);
  refuseRepeats(
    spec.volumes.map(({ path }) => path),
    (i) => ['volumes', i, 'path'],
    refuse,
  );
  refuseRepeats(
    [spec.containerName, ...spec.sidecars.map(({ name }) => name)],
    (i) => ['sidecars', i - 1, 'name'],
    refuse,
  );
  if (spec.idle === true && spec.image === undefined) refuse(['idle'], 'needs an image');
  if (spec.imageCheck !== undefined && spec.image === undefined) refuse(['imageCheck'], 'needs an image');
  if (spec.imageCheck !== undefined && spec.health !== undefined)
    refuse(['imageCheck'], 'does not go with health: remove one');
  if (spec.extraHealth.length > 0 && spec.health === undefined)
    refuse(['extraHealth'], 'needs health: move the first check there');
  if (spec.dependsOn.includes(spec.name)) refuse(['dependsOn'], 'names the service itself');
  checkDependsOnStart(spec, refuse);
  const sidecars = spec.sidecars.map((one, i) => {
    checkProcess(one, ['sidecars', i], refuse);
    return withCheckPorts(one, spec.ports, (path, message) => refuse(['sidecars', i, ...path], message));
  });
  const role = spec.role ?? defaultRole(stateful || spec.sharedVolumes.length > 0);
  if (stateful && role === '*')
    refuse(['role'], 'cannot be * for a stateful service, since nothing can be reserved for it');
  const isBalanced = network === CLUSTER_NETWORK || spec.ports.some(({ lb }) => lb !== undefined);
  const drainDelay = spec.drainDelay ?? (isBalanced ? BALANCED_DRAIN_SECONDS : 0);
  const isReplicated = hasReplicas({ ...spec, stateful });
  if (spec.rebalance === true && !isReplicated) refuse(['rebalance'], ONLY_REPLICAS);
  else if (spec.rebalance === true && spec.packing === 'binpack')
    refuse(['rebalance'], 'does not go with packing: binpack: remove one');
  const instances = spec.shared ? 0 : spec.instances;
  return {
    ...withCheckPorts(spec, spec.ports, refuse),
    extraHealth: spec.extraHealth.map((check, i) =>
      withPort(check, spec.ports, (path, text) => refuse(['extraHealth', i, ...path], text)),
    ),
    instances,
    role,
    network,
    stateful,
    drainDelay,
    unreachable: checkedUnreachable(spec.unreachable, isReplicated, refuse),
    sidecars,
  };
});

/** A service with its defaults filled in. Durations are in seconds, sizes in megabytes, shares from 0 to 1. */
export type ServiceSpec = z.output<typeof serviceSchema>;

/** A service as a program writes it, before the defaults are filled in. */
export type ServiceInput = z.input<typeof serviceSchema>;
