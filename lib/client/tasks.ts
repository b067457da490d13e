import type { CommandInfo, Offer, Resource, TaskInfo, TaskState } from './mesos.js';

/** A task in the terms people think in. */
export interface TaskSpec {
  readonly id: string;
  /** Default: the id. */
  readonly name?: string;
  /** A command line for /bin/sh, or the program and its arguments, which no shell touches. */
  readonly command: string | readonly [string, ...string[]];
  readonly cpus: number;
  readonly memMb: number;
  readonly env?: Readonly<Record<string, string>>;
  /** Other scalar resources by name, such as `{ gpus: 1, disk: 512 }`. */
  readonly scalars?: Readonly<Record<string, number>>;
  /** Ports of the offer (see `offeredPorts`). The task finds them in `PORT0`, `PORT1`, …, `PORT` and `PORTS`. */
  readonly ports?: readonly number[];
}

export interface Demand {
  readonly cpus: number;
  readonly memMb: number;
  /** Other scalar resources by name. */
  readonly scalars?: Readonly<Record<string, number>>;
  /** How many ports each task needs. */
  readonly portCount?: number;
}

export function scalar(name: string, value: number): Resource {
  return { name, type: 'SCALAR', scalar: { value } };
}

/** The sum of an offer's scalar resource `name`; 0 if it has none. */
export function amount(offer: Pick<Offer, 'resources'>, name: string): number {
  let sum = 0;
  for (const resource of offer.resources ?? []) {
    if (resource.name === name) sum += resource.scalar?.value ?? 0;
  }
  return Math.round(sum * 1000) / 1000;
}

/** The first `count` ports of an offer; fewer if it has fewer. */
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

/** More in one ACCEPT are refused. */
const TASKS_PER_LAUNCH = 500;

/** How many such tasks can be launched on the offer: as many as fit, and as one ACCEPT may launch. */
export function timesFitting(offer: Pick<Offer, 'resources'>, demand: Demand): number {
  const { portCount = 0 } = demand;
  // In thousandths, to which masters round what each task asks for.
  const times = (have: number, want: number): number => {
    const each = Math.round(want * 1000);
    return each === 0 ? Infinity : Math.floor(Math.round(have * 1000) / each);
  };
  return Math.min(
    TASKS_PER_LAUNCH,
    ...scalarsOf(demand).map(([name, want]) => times(amount(offer, name), want)),
    times(offeredPorts(offer, TASKS_PER_LAUNCH * portCount).length, portCount),
  );
}

function scalarsOf({ cpus, memMb, scalars }: Demand): [string, number][] {
  return Object.entries({ cpus, mem: memMb, ...scalars });
}

function portResources(ports: readonly number[]): Resource[] {
  const range = ports.map((port) => ({ begin: String(port), end: String(port) }));
  return range.length === 0 ? [] : [{ name: 'ports', type: 'RANGES', ranges: { range } }];
}

/** The variables that Marathon sets. */
function portVariables(ports: readonly number[]): Record<string, string> {
  if (ports.length === 0) return {};
  const each = Object.fromEntries(ports.map((port, i) => [`PORT${i}`, String(port)]));
  return { ...each, PORT: String(ports[0]), PORTS: ports.join(',') };
}

/** A task for the agent of an offer, out of the offer's role. */
export function taskInfo(offer: Offer, spec: TaskSpec): TaskInfo {
  const role = offer.allocation_info?.role;
  const allocated = role === undefined ? {} : { allocation_info: { role } };
  const scalars = scalarsOf(spec).map(([name, value]) => scalar(name, value));
  return {
    name: spec.name ?? spec.id,
    task_id: { value: spec.id },
    agent_id: offer.agent_id,
    resources: [...scalars, ...portResources(spec.ports ?? [])].map((one) => ({ ...one, ...allocated })),
    command: commandInfo(spec),
  };
}

function commandInfo({ command, env, ports = [] }: TaskSpec): CommandInfo {
  const variables = Object.entries({ ...portVariables(ports), ...env }).map(([name, value]) => ({
    name,
    value,
  }));
  const environment = variables.length === 0 ? {} : { environment: { variables } };
  if (typeof command === 'string') return { shell: true, value: command, ...environment };
  return { shell: false, value: command[0], arguments: command, ...environment };
}

/** States after which a task never runs again, for frameworks that tell partitions apart (as the SDK's do). */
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

export function hasEnded(state: TaskState): boolean {
  return ENDED.has(state);
}
