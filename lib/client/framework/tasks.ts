import { TepuiError } from '../../base/primitives/index.js';
import type { CommandInfo, Offer, Resource, TaskInfo, TaskState } from './mesos.js';
import { OfferPool, offeredVolume, ordinaryResources } from './offer-pool.js';

/** A simple description of a task. `taskInfo` and `taskInfos` turn it into a Mesos `TaskInfo`. */
export interface TaskSpec {
  /** The task's id, of at most 255 bytes. It must be unique within the framework. */
  readonly id: string;
  /** The name that operators see. Default: the id. */
  readonly name?: string;
  /** A string is a command line for /bin/sh. An array is a program and its arguments, which run without a shell. */
  readonly command: string | readonly [string, ...string[]];
  /** A container image to run the command in, such as `redis:7`. The command replaces the image's entrypoint. */
  readonly image?: string;
  /**
   * The user to run the task as, who must exist on the agent's host. Default: the image's user, or the framework's
   * `user` if there is no image.
   */
  readonly user?: string;
  readonly cpus: number;
  readonly memMb: number;
  /** The task's environment variables. */
  readonly env?: Readonly<Record<string, string>>;
  /**
   * Environment variables whose values come from the cluster's secrets, each with its secret's name: `{ PGPASSWORD:
   * 'team-a/db' }`.
   */
  readonly secrets?: Readonly<Record<string, string>>;
  /** Other scalar resources by name, such as `{ gpus: 1, disk: 512 }`. */
  readonly scalars?: Readonly<Record<string, number>>;
  /**
   * The host ports that the task takes from the offer (see `offeredPorts`). The task finds them in the variables
   * `PORT0`, `PORT1`, …, `PORT` and `PORTS`.
   */
  readonly ports?: readonly number[];
  /**
   * The ids of the offer's persistent volumes that the task uses. Each appears in the sandbox at its `container_path`.
   */
  readonly volumes?: readonly string[];
}

/** A task that runs in a container image, and therefore needs no command of its own. */
export interface ImageTaskSpec extends Omit<TaskSpec, 'command' | 'image'> {
  readonly image: string;
  /** The command to run, as in `TaskSpec`. Default: the image's entrypoint and command. */
  readonly command?: TaskSpec['command'];
  /**
   * The TCP ports inside the container. Setting them puts the task on the agent's bridge network, and maps each host
   * port in `ports` to the container port at the same position.
   */
  readonly containerPorts?: readonly number[];
}

/** The resources that one task needs, for `timesFitting`. `cpus` is in processors, and `memMb` is in megabytes. */
export interface Demand {
  readonly cpus: number;
  readonly memMb: number;
  /** Other scalar resources by name. */
  readonly scalars?: Readonly<Record<string, number>>;
  /** How many ports each task needs. */
  readonly portCount?: number;
  /** The ids of the persistent volumes that each task needs. */
  readonly volumes?: readonly string[];
}

/** Returns an unreserved scalar resource, such as `scalar('cpus', 0.5)`. */
export function scalar(name: string, value: number): Resource {
  return { name, type: 'SCALAR', scalar: { value } };
}

/**
 * Returns how much of the scalar resource `name` an offer has, reserved or not. Volumes, additional disks and revocable
 * resources do not count.
 */
export function amount(offer: Pick<Offer, 'resources'>, name: string): number {
  let sum = 0;
  for (const resource of ordinaryResources(offer)) {
    if (resource.name === name) sum += resource.scalar?.value ?? 0;
  }
  return Math.round(sum * 1000) / 1000;
}

/** Returns the first `count` ports of an offer, or all of its ports if it has fewer. */
export function offeredPorts(offer: Pick<Offer, 'resources'>, count: number): number[] {
  const ranges = (offer.resources ?? []).flatMap(({ name, ranges }) =>
    name === 'ports' ? (ranges?.range ?? []) : [],
  );
  const ports: number[] = [];
  for (const { begin, end } of ranges) {
    for (let port = Number(begin); port <= Number(end) && ports.length < count; port++) ports.push(port);
  }
  return ports;
}

/** The most tasks that the masters accept in one ACCEPT call. */
export const TASKS_PER_LAUNCH = 500;

/** Returns how many tasks with this demand fit into the offer, up to the 500 that one ACCEPT may launch. */
export function timesFitting(offer: Pick<Offer, 'resources'>, demand: Demand): number {
  const { portCount = 0 } = demand;
  // Calculate in thousandths, because the masters round each task's amounts to thousandths.
  const times = (have: number, want: number): number => {
    const each = Math.round(want * 1000);
    return each === 0 ? Infinity : Math.floor(Math.round(have * 1000) / each);
  };
  return Math.min(
    TASKS_PER_LAUNCH,
    ...scalarsOf(demand).map(([name, want]) => times(amount(offer, name), want)),
    times(offeredPorts(offer, TASKS_PER_LAUNCH * portCount).length, portCount),
    ...(demand.volumes ?? []).map((id) => timesUsable(offeredVolume(offer, id))),
  );
}

function timesUsable(volume: Resource | null): number {
  if (volume === null) return 0;
  return volume.shared === undefined ? 1 : Infinity;
}

function scalarsOf({ cpus, memMb, scalars }: Demand): [string, number][] {
  return Object.entries({ cpus, mem: memMb, ...scalars });
}

/** Returns the environment variables that name a task's ports, as Marathon sets them. */
function portVariables(ports: readonly number[]): Record<string, string> {
  if (ports.length === 0) return {};
  const each = Object.fromEntries(ports.map((port, i) => [`PORT${i}`, String(port)]));
  return { ...each, PORT: String(ports[0]), PORTS: ports.join(',') };
}

/**
 * Builds the `TaskInfo` of one task for an offer's agent and role. It uses reserved resources only where the unreserved
 * ones do not suffice. For several tasks on the same offer, use `taskInfos`. Throws INVALID_ARGUMENT if the offer lacks
 * one of the `volumes`.
 */
export function taskInfo(offer: Offer, spec: TaskSpec | ImageTaskSpec): TaskInfo {
  return taskOf(offer, new OfferPool(offer, 'unreserved'), spec);
}

/**
 * Builds the `TaskInfo` of several tasks that share one offer. The tasks use the offer's reserved resources first.
 * Throws INVALID_ARGUMENT if the offer lacks one of the `volumes`.
 */
export function taskInfos(offer: Offer, specs: readonly (TaskSpec | ImageTaskSpec)[]): TaskInfo[] {
  const pool = new OfferPool(offer, 'reserved');
  return specs.map((spec) => taskOf(offer, pool, spec));
}

function taskOf(offer: Offer, pool: OfferPool, spec: TaskSpec | ImageTaskSpec): TaskInfo {
  const role = offer.allocation_info?.role;
  const allocated = role === undefined ? {} : { allocation_info: { role } };
  const resources = [
    ...scalarsOf(spec).flatMap(([name, value]) => pool.scalar(name, value)),
    ...pool.ports(spec.ports ?? []),
    ...(spec.volumes ?? []).map((id) => pool.volume(id)),
  ];
  return {
    name: spec.name ?? spec.id,
    task_id: { value: spec.id },
    agent_id: offer.agent_id,
    resources: resources.map((one) => ({ ...one, ...allocated })),
    command: commandInfo(spec),
    ...(spec.image === undefined ? {} : { container: containerInfo({ ...spec, image: spec.image }) }),
  };
}

function containerInfo({
  image,
  ports = [],
  containerPorts,
}: ImageTaskSpec): NonNullable<TaskInfo['container']> {
  if (containerPorts === undefined) return { type: 'DOCKER', docker: { image } };
  if (containerPorts.length > ports.length)
    throw new TepuiError(
      'INVALID_ARGUMENT',
      `${containerPorts.length} containerPorts need as many ports, not ${ports.length}`,
    );
  const port_mappings = containerPorts.map((container_port, i) => ({ host_port: ports[i]!, container_port }));
  return { type: 'DOCKER', docker: { image, network: 'BRIDGE', port_mappings } };
}

function commandInfo({
  command,
  env,
  secrets = {},
  ports = [],
  image,
  user,
}: TaskSpec | ImageTaskSpec): CommandInfo {
  const variables = [
    ...Object.entries({ ...portVariables(ports), ...env }).map(([name, value]) => ({ name, value })),
    ...Object.entries(secrets).map(
      ([name, secret]) =>
        ({ name, type: 'SECRET', secret: { type: 'REFERENCE', reference: { name: secret } } }) as const,
    ),
  ];
  const environment = variables.length === 0 ? {} : { environment: { variables } };
  const common = { ...environment, ...(user === undefined ? {} : { user }) };
  if (command === undefined) return { shell: false, ...common };
  if (typeof command === 'string') return { shell: true, value: command, ...common };
  // In a container of type DOCKER, the arguments do not begin with the program's name.
  return {
    shell: false,
    value: command[0],
    arguments: image === undefined ? command : command.slice(1),
    ...common,
  };
}

/**
 * The terminal task states. TASK_LOST is terminal here, because the SDK's frameworks are partition-aware and get
 * TASK_UNREACHABLE for a task that may return.
 */
const ENDED: ReadonlySet<TaskState> = new Set<TaskState>([
  'TASK_FINISHED',
  'TASK_FAILED',
  'TASK_KILLED',
  'TASK_LOST',
  'TASK_ERROR',
  'TASK_DROPPED',
  'TASK_GONE',
  'TASK_GONE_BY_OPERATOR',
]);

/** Returns whether a task state is terminal. TASK_UNREACHABLE and TASK_UNKNOWN are not. */
export function hasEnded(state: TaskState): boolean {
  return ENDED.has(state);
}
