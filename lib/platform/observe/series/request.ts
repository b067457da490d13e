// Validates a request for series, and divides its time span into steps.
import { DAY_MS, TepuiError } from '../../../base/primitives/index.js';
import type { SampleSource, SampleValues } from '../../../workloads/history/index.js';
import { SAMPLE_MS } from '../../../cluster/metrics/index.js';
import type { api } from '../../../protocol/wire/index.js';

/**
 * How the stored series of one subject make a point:
 * - `sum`: they are added up at each sample.
 * - `each`: each of their samples counts by itself.
 * - `count`: all their samples are added up.
 * - `per-request`: their sum is divided by that of the requests.
 */
export type Combination = 'sum' | 'each' | 'count' | 'per-request';

export interface Metric {
  readonly name: string;
  readonly source: SampleSource;
  readonly combination: Combination;
}

function metrics<Source extends SampleSource>(
  source: Source,
  combination: Combination,
  names: readonly (keyof SampleValues<Source>)[],
): Metric[] {
  return names.map((name) => ({ name, source, combination }));
}

const USE = ['cpus', 'cpus_reserved', 'memory_bytes', 'memory_reserved_bytes'] as const;
const DISK = ['disk_bytes', 'disk_total_bytes'] as const;
const WORKLOAD = [
  ...metrics('workload', 'sum', [...USE, 'memory_limit_bytes', 'tasks']),
  ...metrics('workload', 'each', [...USE.map((name) => `task_${name}` as const), 'throttled_share']),
  ...metrics('workload', 'count', ['oom_kills']),
];
const TRAFFIC: readonly Metric[] = [
  ...metrics('route', 'sum', ['requests_per_second', 'client_errors_per_second', 'server_errors_per_second']),
  { name: 'response_ms', source: 'route', combination: 'per-request' },
];
const METRICS: Readonly<Record<SeriesKind, readonly Metric[]>> = {
  host: metrics('host', 'each', [...USE, ...DISK, 'cpus_total', 'memory_total_bytes']),
  service: [...WORKLOAD, ...TRAFFIC],
  job: WORKLOAD,
  // A project has no memory limit: some of its services may have none, so the sum of the others' limits would mislead.
  project: [...WORKLOAD.filter(({ name }) => name !== 'memory_limit_bytes'), ...TRAFFIC],
  volume: metrics('volume', 'each', DISK),
  route: TRAFFIC,
};

const MOST = { days: 31, points: 1000, nameLength: 1024 } as const;
const USUAL_POINTS = 240;
/** The time within which the samples of all hosts reach a store. Newer samples are not read. */
const ARRIVAL_MS = 8000;

export type SeriesKind = 'host' | 'service' | 'job' | 'project' | 'volume' | 'route';

export interface SeriesSpan {
  readonly sinceMs: number;
  readonly untilMs: number;
}

export interface Steps extends SeriesSpan {
  readonly stepMs: number;
}

export interface SeriesRequest
  extends SeriesSpan, Pick<api.QuerySeriesRequest, 'name' | 'project' | 'host' | 'points'> {
  readonly kind: SeriesKind;
  readonly metrics: readonly Metric[];
}

/** Validates a request, and fills in its defaults. Throws INVALID_ARGUMENT. */
export function parseRequest(request: api.QuerySeriesRequest, nowMs: number): SeriesRequest {
  const { since_ms: sinceMs, host, points } = request;
  if (!Object.hasOwn(METRICS, request.kind)) refuse(`kind must be one of ${Object.keys(METRICS).join(', ')}`);
  const kind = request.kind as SeriesKind;
  const wanted = new Set(request.metrics);
  const known = METRICS[kind].filter(({ name }) => wanted.has(name));
  if (known.length === 0 || known.length < wanted.size)
    refuse(`the metrics of a ${kind} must be some of ${METRICS[kind].map(({ name }) => name).join(', ')}`);
  for (const field of ['name', 'project', 'host'] as const)
    if (request[field].length > MOST.nameLength || /\p{C}/u.test(request[field]))
      refuse(`${field} must have at most ${MOST.nameLength} printable characters`);
  if (points > MOST.points) refuse(`points must be at most ${MOST.points}`);
  const untilMs = Math.min(request.until_ms || nowMs, nowMs);
  if (sinceMs >= untilMs) refuse('the span must begin in the past, and before its end');
  // Allow a tenth of a day more, since the caller's clock may differ.
  if (untilMs - sinceMs > (MOST.days + 0.1) * DAY_MS)
    refuse(`the span must be at most ${MOST.days} days long`);
  const arrivedMs = Math.min(untilMs, Math.floor((nowMs - ARRIVAL_MS) / SAMPLE_MS) * SAMPLE_MS);
  const plain = (name: string): string => name.replace(/^\/|\/$/g, '');
  return {
    kind,
    name: plain(request.name),
    project: plain(request.project),
    host,
    metrics: known,
    sinceMs: Math.min(sinceMs, arrivedMs - SAMPLE_MS),
    untilMs: arrivedMs,
    points: points || USUAL_POINTS,
  };
}

/**
 * Divides a span into at most `points` steps. The last step ends with the span, and the first may begin before the
 * span.
 */
export function divideSpan(span: SeriesSpan, points: number): Steps {
  const [first, last] = [Math.floor(span.sinceMs / SAMPLE_MS), Math.ceil(span.untilMs / SAMPLE_MS)];
  const step = Math.ceil((last - first) / points);
  const start = last - step * Math.ceil((last - first) / step);
  return { sinceMs: Math.max(0, start * SAMPLE_MS), untilMs: last * SAMPLE_MS, stepMs: step * SAMPLE_MS };
}

function refuse(message: string): never {
  throw new TepuiError('INVALID_ARGUMENT', message);
}
