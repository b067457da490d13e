// The events of the scenario `operations`, and what each may cost. docs/reference/chaos.md has the same limits.

/** What the clients do all the time. */
export const STREAMS = {
  https: 'Requests to the floating address, each on a new connection',
  volume: 'Rows from each host into PostgreSQL on a volume with copies',
  package: 'Rows from each host into the package postgres',
  zookeeper: 'Writes of a ZooKeeper client',
} as const;

export type Stream = keyof typeof STREAMS;
export const STREAM_NAMES = Object.keys(STREAMS) as readonly Stream[];

/** The longest pause of each stream, in seconds. In a stream that is left out, nothing may fail. */
export type Pauses = Readonly<Partial<Record<Stream, number>>>;

/** A pause that counts as none, since all hosts share one machine. */
export const NOISE_SECONDS = 5;

const HAND_OVER: Pauses = { https: 5, volume: 20, package: 15, zookeeper: 5 };
const FAILOVER: Pauses = { https: 15, volume: 45, package: 60, zookeeper: 15 };
export const UNLIMITED: Pauses = {
  https: Infinity,
  volume: Infinity,
  package: Infinity,
  zookeeper: Infinity,
};

interface Kind {
  readonly planned: boolean;
  /** An estimate with the recovery, by which a plan is filled. */
  readonly seconds: number;
  readonly pauses: Pauses;
  /** Two events of `one-host` can share a step. Otherwise `hosts` and `project` are for one event at a time. */
  readonly takes?: 'one-host' | 'hosts' | 'project';
  /** It has a `host`. */
  readonly aimed?: true;
  /** The lengths from which one is drawn. With null, it lasts until it is notified and the other hosts serve. */
  readonly lengths?: readonly (number | null)[];
}

const BY_NAME = {
  deploy: { planned: true, seconds: 30, pauses: {}, takes: 'project' },
  'bad-deploy': { planned: true, seconds: 60, pauses: {}, takes: 'project' },
  'new-secret': { planned: true, seconds: 35, pauses: {}, takes: 'project' },
  resize: { planned: true, seconds: 20, pauses: { volume: 20 }, takes: 'project' },
  restore: { planned: true, seconds: 40, pauses: {} },
  recover: { planned: true, seconds: 60, pauses: {} },
  'rotate-secrets-key': { planned: true, seconds: 10, pauses: {} },
  'rotate-ca': { planned: true, seconds: 60, pauses: {}, takes: 'hosts' },
  // The doctor then has the load balancers restarted, which moves the floating address.
  upgrade: { planned: true, seconds: 100, pauses: { https: 5, zookeeper: 5 }, takes: 'hosts' },
  drain: { planned: true, seconds: 50, pauses: HAND_OVER, takes: 'hosts', aimed: true },
  reboot: { planned: true, seconds: 80, pauses: HAND_OVER, takes: 'one-host', aimed: true, lengths: [0, 20] },
  'reboot-in-turn': { planned: true, seconds: 230, pauses: HAND_OVER, takes: 'hosts' },
  'reboot-all': { planned: true, seconds: 110, pauses: UNLIMITED, takes: 'hosts' },
  'replace-host': { planned: true, seconds: 200, pauses: HAND_OVER, takes: 'hosts' },
  'power-cut': {
    planned: false,
    seconds: 90,
    pauses: FAILOVER,
    takes: 'one-host',
    aimed: true,
    lengths: [0, 12, null, null],
  },
  blackout: { planned: false, seconds: 100, pauses: UNLIMITED, takes: 'hosts' },
  partition: {
    planned: false,
    seconds: 70,
    pauses: FAILOVER,
    takes: 'one-host',
    aimed: true,
    lengths: [8, 17, null, null],
  },
  'dead-disk': { planned: false, seconds: 160, pauses: FAILOVER, takes: 'hosts', aimed: true },
  'full-disk': {
    planned: false,
    seconds: 90,
    pauses: FAILOVER,
    takes: 'one-host',
    aimed: true,
    lengths: [10, null],
  },
  'cpu-hog': { planned: false, seconds: 45, pauses: {}, aimed: true, lengths: [25] },
  'memory-hog': { planned: false, seconds: 25, pauses: {}, aimed: true },
  'registry-outage': { planned: false, seconds: 35, pauses: {}, lengths: [30] },
  'storage-outage': { planned: false, seconds: 90, pauses: {}, lengths: [30, null] },
  'ca-outage': { planned: false, seconds: 40, pauses: {} },
} as const satisfies Record<string, Kind>;

export type KindName = keyof typeof BY_NAME;
export const KINDS: Readonly<Record<KindName, Kind>> = BY_NAME;
export const KIND_NAMES = Object.keys(KINDS) as readonly KindName[];

/** A host is named by what it has when the event begins, so a shortened plan still hits the same thing. */
export const TARGETS = ['leader', 'volume', 'copy', 'primary', 'address'] as const;
export type Target = (typeof TARGETS)[number];

export interface PlannedEvent {
  readonly event: KindName;
  readonly host?: Target | undefined;
  readonly seconds?: number | undefined;
  /** Seconds from the start of its step. */
  readonly after?: number | undefined;
}

/** One event, or two at once. The cluster recovers between steps. */
export type Step = readonly PlannedEvent[];

export function isPlanned(step: Step): boolean {
  return step.every(({ event }) => KINDS[event].planned);
}

export function describeStep(step: Step): string {
  return step.map(({ event }) => event).join(' + ');
}

export function canCoincide(first: KindName, second: KindName): boolean {
  const [a, b] = [KINDS[first].takes, KINDS[second].takes];
  if (a === 'one-host' && b === 'one-host') return true;
  if (first === second) return false;
  return a === undefined || b === undefined || (a === 'project') !== (b === 'project');
}

/** Without two of the three hosts, there is no quorum. */
export function losesQuorum(step: Step): boolean {
  const kinds = step.map(({ event }) => KINDS[event]);
  return (
    kinds.some(({ pauses }) => pauses === UNLIMITED) ||
    kinds.filter(({ takes }) => takes === 'one-host').length > 1
  );
}

/** Zero if nothing may fail. */
export function allowedPauseSeconds(step: Step, stream: Stream): number {
  return losesQuorum(step)
    ? Infinity
    : step.reduce((sum, { event }) => sum + (KINDS[event].pauses[stream] ?? 0), 0);
}
