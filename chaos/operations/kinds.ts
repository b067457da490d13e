// The events of the scenario `operations`, and the pauses that each may cause for clients. chaos/DESIGN.md
// lists the same limits.

/** The streams of requests that the clients send throughout a run, each with its description for the report. */
export const STREAMS = {
  https: 'Requests to the floating address, each on a new connection',
  volume: 'Rows from each host into PostgreSQL on a volume with copies',
  package: 'Rows from each host into the package postgres',
  zookeeper: 'Writes of a ZooKeeper client',
} as const;

export type ClientStreamName = keyof typeof STREAMS;
export const STREAM_NAMES = Object.keys(STREAMS) as readonly ClientStreamName[];

/** The longest allowed pause of each stream, in seconds. In a stream that is not listed, no request may fail. */
export type AllowedPauses = Readonly<Partial<Record<ClientStreamName, number>>>;

/** A pause of up to this length is always allowed, because all simulated hosts share one real host. */
export const NOISE_SECONDS = 5;

const HAND_OVER: AllowedPauses = { https: 5, volume: 20, package: 15, zookeeper: 5 };
const FAILOVER: AllowedPauses = { https: 15, volume: 45, package: 60, zookeeper: 15 };
export const UNLIMITED: AllowedPauses = {
  https: Infinity,
  volume: Infinity,
  package: Infinity,
  zookeeper: Infinity,
};

interface Kind {
  readonly planned: boolean;
  /** The estimated duration of the event and its recovery. It decides how many steps fit into a plan. */
  readonly seconds: number;
  readonly pauses: AllowedPauses;
  /**
   * What the event occupies, which limits the events that can share its step. Two `one-host` events can share a step.
   * Otherwise a step has at most one event on the hosts (`one-host` or `hosts`), and one on the Compose `project`.
   */
  readonly occupies?: 'one-host' | 'hosts' | 'project';
  /** Set if the event hits one host, which `PlannedEvent.host` selects. */
  readonly targetsHost?: true;
  /**
   * The durations in seconds from which a plan picks one. With null, the fault lasts until it has been notified and the
   * other hosts serve their clients.
   */
  readonly lengths?: readonly (number | null)[];
}

const BY_NAME = {
  deploy: { planned: true, seconds: 30, pauses: {}, occupies: 'project' },
  'bad-deploy': { planned: true, seconds: 60, pauses: {}, occupies: 'project' },
  'new-secret': { planned: true, seconds: 35, pauses: {}, occupies: 'project' },
  resize: { planned: true, seconds: 20, pauses: { volume: 20 }, occupies: 'project' },
  restore: { planned: true, seconds: 40, pauses: {} },
  recover: { planned: true, seconds: 60, pauses: {} },
  'rotate-secrets-key': { planned: true, seconds: 10, pauses: {} },
  'rotate-ca': { planned: true, seconds: 60, pauses: {}, occupies: 'hosts' },
  // HTTPS may pause because the doctor then advises restarting the load balancers, which moves the floating address.
  upgrade: { planned: true, seconds: 100, pauses: { https: 5, zookeeper: 5 }, occupies: 'hosts' },
  drain: { planned: true, seconds: 50, pauses: HAND_OVER, occupies: 'hosts', targetsHost: true },
  reboot: {
    planned: true,
    seconds: 80,
    pauses: HAND_OVER,
    occupies: 'one-host',
    targetsHost: true,
    lengths: [0, 20],
  },
  'reboot-in-turn': { planned: true, seconds: 230, pauses: HAND_OVER, occupies: 'hosts' },
  'reboot-all': { planned: true, seconds: 110, pauses: UNLIMITED, occupies: 'hosts' },
  'replace-host': { planned: true, seconds: 200, pauses: HAND_OVER, occupies: 'hosts' },
  'power-cut': {
    planned: false,
    seconds: 90,
    pauses: FAILOVER,
    occupies: 'one-host',
    targetsHost: true,
    lengths: [0, 12, null, null],
  },
  blackout: { planned: false, seconds: 100, pauses: UNLIMITED, occupies: 'hosts' },
  partition: {
    planned: false,
    seconds: 70,
    pauses: FAILOVER,
    occupies: 'one-host',
    targetsHost: true,
    lengths: [8, 17, null, null],
  },
  'dead-disk': { planned: false, seconds: 160, pauses: FAILOVER, occupies: 'hosts', targetsHost: true },
  'full-disk': {
    planned: false,
    seconds: 90,
    pauses: FAILOVER,
    occupies: 'one-host',
    targetsHost: true,
    lengths: [10, null],
  },
  'cpu-hog': { planned: false, seconds: 45, pauses: {}, targetsHost: true, lengths: [25] },
  'memory-hog': { planned: false, seconds: 25, pauses: {}, targetsHost: true },
  'registry-outage': { planned: false, seconds: 35, pauses: {}, lengths: [30] },
  'storage-outage': { planned: false, seconds: 90, pauses: {}, lengths: [30, null] },
  'ca-outage': { planned: false, seconds: 40, pauses: {} },
} as const satisfies Record<string, Kind>;

export type EventKindName = keyof typeof BY_NAME;
export const KINDS: Readonly<Record<EventKindName, Kind>> = BY_NAME;
export const KIND_NAMES = Object.keys(KINDS) as readonly EventKindName[];

/**
 * The roles by which an event selects its host when it begins, such as the host of the leading master. Roles are used
 * instead of names, so that a shortened plan still hits the same role.
 */
export const TARGETS = ['leader', 'volume', 'copy', 'primary', 'address'] as const;
export type HostTarget = (typeof TARGETS)[number];

export interface PlannedEvent {
  readonly event: EventKindName;
  readonly host?: HostTarget | undefined;
  readonly seconds?: number | undefined;
  /** The delay from the start of the step until this event begins, in seconds. */
  readonly after?: number | undefined;
}

/** One event, or two that overlap. The cluster recovers fully between steps. */
export type PlanStep = readonly PlannedEvent[];

export function isPlanned(step: PlanStep): boolean {
  return step.every(({ event }) => KINDS[event].planned);
}

export function describeStep(step: PlanStep): string {
  return step.map(({ event }) => event).join(' + ');
}

export function canCoincide(first: EventKindName, second: EventKindName): boolean {
  const [a, b] = [KINDS[first].occupies, KINDS[second].occupies];
  if (a === 'one-host' && b === 'one-host') return true;
  if (first === second) return false;
  return a === undefined || b === undefined || (a === 'project') !== (b === 'project');
}

/** Returns whether the step takes down at least two of the three hosts, so that the masters lose their quorum. */
export function losesQuorum(step: PlanStep): boolean {
  const kinds = step.map(({ event }) => KINDS[event]);
  return (
    kinds.some(({ pauses }) => pauses === UNLIMITED) ||
    kinds.filter(({ occupies }) => occupies === 'one-host').length > 1
  );
}

/** Returns how long the step may pause a stream. Zero means that no request of the stream may fail. */
export function allowedPauseSeconds(step: PlanStep, stream: ClientStreamName): number {
  return losesQuorum(step)
    ? Infinity
    : step.reduce((sum, { event }) => sum + (KINDS[event].pauses[stream] ?? 0), 0);
}
