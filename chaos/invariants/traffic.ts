// Checks the requests through the load balancer, and the deployments of good and bad versions, against the promises in
// docs/reference/reliability.md.

export type Behaviour = 'good' | 'crash-at-once' | 'crash-soon' | 'crash-late' | 'never-ready';

export interface FailedRequest {
  readonly client: string;
  readonly startMs: number;
  readonly endMs: number;
  readonly error: string;
}

/** The period in which one instance's process served requests. */
export interface ServingPeriod {
  readonly behaviour: Behaviour;
  readonly fromMs: number;
  /**
   * How and when the process exited: `crash` by itself, or `stop` because Tepui stopped it. Null if it still ran at the
   * end of the run.
   */
  readonly end: { readonly how: 'crash' | 'stop'; readonly atMs: number } | null;
}

export interface RecordedDeployment {
  readonly behaviour: Behaviour;
  readonly startMs: number;
  readonly endMs: number;
  /** Whether Tepui reported the deployment as complete at any time. */
  readonly completed: boolean;
  readonly end: 'running' | 'rolled-back' | 'stuck';
  readonly message: string;
}

export interface TrafficEvidence {
  /**
   * The number of instances that must serve. An instance of a bad version counts towards it only after it has served
   * for `stableMs`.
   */
  readonly minimum: number;
  readonly stableMs: number;
  readonly answered: number;
  readonly failed: readonly FailedRequest[];
  readonly lives: readonly ServingPeriod[];
  readonly deployments: readonly RecordedDeployment[];
}

/**
 * How long it may take until a serving instance gets traffic from the load balancer. This allows for one failover of
 * the masters.
 */
const NOTICE_MS = 8000;
/**
 * How long after an instance's crash requests may fail. The instance drops its open requests, and those that are
 * already on their way to it.
 */
const CRASH_MS = 1000;

/** Builds the instances' serving periods from their ledger, whose lines are `EVENT PID BEHAVIOUR TIME`. */
export function servingPeriodsIn(lines: readonly (readonly string[])[]): ServingPeriod[] {
  const lives: ServingPeriod[] = [];
  const open = new Map<string | undefined, number>();
  for (const [event, pid, behaviour, time] of lines) {
    const [at, atMs] = [open.get(pid), Number(time)];
    open.delete(pid);
    if (event === 'serve')
      open.set(pid, lives.push({ behaviour: behaviour as Behaviour, fromMs: atMs, end: null }) - 1);
    else if (at !== undefined) lives[at] = { ...lives[at]!, end: { how: event as 'crash' | 'stop', atMs } };
  }
  return lives;
}

export function checkTraffic(evidence: TrafficEvidence): string[] {
  return [...failedRequests(evidence), ...earlyStops(evidence), ...evidence.deployments.flatMap(wrongEnd)];
}

export function describeTraffic({ answered, failed, deployments }: TrafficEvidence): string {
  const bad = deployments.filter(({ behaviour }) => behaviour !== 'good').length;
  return `The load balancer answered ${answered} requests and failed ${failed.length}, through ${deployments.length - bad} good and ${bad} bad versions.`;
}

/** Describes the failed requests that no crash of an instance explains. Nothing else may make a request fail. */
function failedRequests({ failed, lives, deployments }: TrafficEvidence): string[] {
  const excused = lives.flatMap(({ behaviour, end }) => {
    if (end?.how !== 'crash') return [];
    // A version that crashes late may already have replaced all good instances. Then requests may fail until it is
    // rolled back and a good instance gets traffic.
    const rollback =
      behaviour === 'crash-late' ? deployments.find(({ endMs }) => endMs >= end.atMs) : undefined;
    const relief = lives.find(
      (one) => one.behaviour === 'good' && (one.end?.atMs ?? Infinity) > (rollback?.endMs ?? 0),
    );
    const toMs = rollback === undefined ? 0 : (relief?.fromMs ?? rollback.endMs) + NOTICE_MS;
    return { fromMs: end.atMs, toMs: Math.max(toMs, end.atMs + CRASH_MS) };
  });
  const forbidden = failed.filter(
    ({ startMs, endMs }) => !excused.some(({ fromMs, toMs }) => endMs >= fromMs && startMs <= toMs),
  );
  const groups = new Map<string, FailedRequest[]>();
  for (const one of forbidden) {
    const during = deployments.find(({ endMs }) => endMs >= one.startMs)?.behaviour ?? 'good';
    const key = `${one.client} got "${one.error}" during a ${during} deployment`;
    groups.set(key, [...(groups.get(key) ?? []), one]);
  }
  return [...groups].map(
    ([key, all]) => `failed request: ${key}, ${all.length} times from ${timeText(all[0]!.startMs)}`,
  );
}

/**
 * Checks that a good instance was stopped only when enough other instances had served for long enough. A failover can
 * delay the stop arbitrarily after that decision, so instances that crashed during the same deployment still count.
 */
function earlyStops({ minimum, stableMs, lives, deployments }: TrafficEvidence): string[] {
  return lives.flatMap((life) => {
    if (life.behaviour !== 'good' || life.end?.how !== 'stop') return [];
    const { atMs } = life.end;
    const begunMs = deployments.findLast(({ startMs }) => startMs <= atMs)?.startMs ?? 0;
    const others = lives.filter(({ behaviour, fromMs, end }) => {
      const isThere = end === null || end.atMs > (end.how === 'crash' ? begunMs : atMs);
      const servedMs = Math.min(atMs, end?.atMs ?? atMs) - fromMs;
      return isThere && servedMs >= (behaviour === 'good' ? 0 : stableMs);
    });
    return others.length >= minimum
      ? []
      : `early stop: a good instance was stopped at ${timeText(atMs)}, with ${others.length} of ${minimum} others serving`;
  });
}

function wrongEnd({ behaviour, startMs, completed, end, message }: RecordedDeployment): string[] {
  const which = `the ${behaviour} deployment of ${timeText(startMs)}`;
  if (end === 'stuck') return [`${which} came to no end (${message})`];
  if (behaviour === 'good') return end === 'running' ? [] : [`${which} was rolled back (${message})`];
  return completed && behaviour !== 'crash-late' ? [`${which} was called complete`] : [];
}

function timeText(ms: number): string {
  return new Date(ms).toISOString();
}
