import { TepuiError } from '../../../base/primitives/index.js';
import type { SampleLabels, SampleSource, HistoryStore } from '../../../workloads/history/index.js';
import { SAMPLE_MS } from '../../../cluster/metrics/index.js';
import { eachInSlices, inSlice } from '../../../base/offload/index.js';
import type { api } from '../../../protocol/wire/index.js';
import { replacedAtMs } from '../history/ages.js';
import { LONGEST_SEARCH_MS } from '../search/turns.js';
import { GROUP_LABELS, listingSelector, rangeQuery } from './queries.js';
import { divideSpan, type Metric, type SeriesRequest, type Steps } from './request.js';
import type { SubjectNamer } from './subjects.js';

const MOST = { listed: 5000, points: 20_000, subjectsPerQuery: 30, answerBytes: 4 << 20 } as const;
/**
 * The most samples that one query reads. A store needs 16 bytes for each, and gives all queries a quarter of its
 * memory.
 */
const SAMPLES_PER_QUERY = 100_000;
const TIMEOUT_MS = { listing: 5000, query: 8000 } as const;

export interface SeriesWait {
  readonly signal: AbortSignal;
  /** The timeout that the caller has set, if any. */
  readonly timeoutMs: number | undefined;
}

interface Subject {
  readonly name: string;
  readonly route: string;
  /** The label sets of the stored series that make up this subject, each keyed by its JSON. */
  readonly members: Map<string, SampleLabels>;
}

type Rollups = Record<'sum_over_time' | 'count_over_time' | 'max_over_time', number>;
/** Maps each step's end, in seconds, to the sum, count and maximum of the step's samples. */
type RollupsByTime = Map<number, Rollups>;

interface Matrix {
  readonly result: readonly { readonly metric: SampleLabels; readonly values: readonly [number, string][] }[];
}

/**
 * Answers one request for series from all stores. It lists the stored series, and then reads those that the caller may
 * see.
 */
export class SeriesReader {
  private readonly request: SeriesRequest;
  private readonly nameSubject: SubjectNamer;
  private readonly wait: SeriesWait;
  /** The stores that have not failed during this request. */
  private readonly stores: Set<HistoryStore>;
  private readonly gaps: Set<string> = new Set();

  constructor(
    request: SeriesRequest,
    stores: readonly HistoryStore[],
    nameSubject: SubjectNamer,
    wait: SeriesWait,
  ) {
    this.request = request;
    this.nameSubject = nameSubject;
    this.wait = wait;
    this.stores = new Set(stores);
  }

  async read(): Promise<api.QuerySeriesReply> {
    const { metrics, kind } = this.request;
    for (const store of this.stores) {
      if (store.state.problem !== undefined && this.stores.size > 1) this.giveUp(store);
      else if (store.state.isFull)
        this.gaps.add(`the metrics store on ${store.host} is full, and takes no new samples`);
    }
    const points = this.usefulPoints();
    const subjects = new Map<SampleSource, Subject[]>();
    for (const { source } of metrics)
      if (!subjects.has(source)) subjects.set(source, await this.list(source));
    const count = metrics.reduce((sum, { source }) => sum + subjects.get(source)!.length, 0);
    const steps = divideSpan(this.request, Math.max(1, Math.min(points, Math.floor(MOST.points / count))));
    const series: api.TimeSeries[] = [];
    for (const metric of metrics)
      for (const batch of batches(
        subjects.get(metric.source)!,
        steps,
        kind === 'project' ? 1 : MOST.subjectsPerQuery,
      ))
        series.push(...(await this.readBatch(metric, batch, steps)));
    const { sinceMs, untilMs, stepMs } = steps;
    const replacedMs = replacedAtMs(
      Array.from(this.stores, ({ address }) => address),
      this.request.sinceMs,
    );
    if (replacedMs !== null)
      this.gaps.add(
        `the oldest metrics store began empty at ${isoTime(replacedMs)}, so older samples are missing`,
      );
    return {
      enabled: true,
      since_ms: sinceMs,
      until_ms: untilMs,
      step_ms: stepMs,
      series,
      gaps: [...this.gaps],
    };
  }

  private async list(source: SampleSource): Promise<Subject[]> {
    const { request } = this;
    const params = {
      'match[]': listingSelector(request, source),
      start: isoTime(request.sinceMs),
      end: isoTime(request.untilMs),
      limit: String(MOST.listed),
    };
    const listings = await this.askStores<SampleLabels[]>('/api/v1/series', params, TIMEOUT_MS.listing);
    const subjects = new Map<string, Subject>();
    await eachInSlices(listings.flat(), (labels) => {
      const name = this.nameSubject(labels);
      if (name === undefined) return;
      const route = request.kind === 'route' ? (labels['route'] ?? '') : '';
      const subject = subjects.get(`${name} ${route}`) ?? { name, route, members: new Map() };
      subjects.set(`${name} ${route}`, subject);
      subject.members.set(JSON.stringify(labels), labels);
    });
    const most = Math.floor(MOST.points / request.metrics.length);
    if (subjects.size > most || listings.some(({ length }) => length >= MOST.listed))
      this.gaps.add('too many series match, so some are left out; name a project or a host');
    return [...subjects.keys()]
      .sort()
      .slice(0, most)
      .map((key) => subjects.get(key)!);
  }

  /**
   * Returns how many points to read. If all stores thin their samples, shorter steps would be empty and look like an
   * outage.
   */
  private usefulPoints(): number {
    const { points, sinceMs, untilMs } = this.request;
    const everyMs = Math.min(...Array.from(this.stores, ({ state }) => state.sampleEveryMs ?? 0));
    if (everyMs === 0 || this.stores.size === 0) return points;
    this.gaps.add(
      `the metrics stores are short of disk, so recent samples are ${everyMs / 60_000} minutes apart and can miss a peak; see \`tepui doctor\``,
    );
    return Math.min(points, Math.floor((untilMs - sinceMs) / everyMs));
  }

  private async readBatch(
    metric: Metric,
    batch: readonly Subject[],
    { sinceMs, untilMs, stepMs }: Steps,
  ): Promise<api.TimeSeries[]> {
    if (this.stores.size === 0) return [];
    const members = batch.flatMap((one) => [...one.members.values()]);
    const query = rangeQuery(this.request, metric, members, stepMs);
    const samplesPerStep = members.length * (metric.combination === 'each' ? 1 : stepMs / SAMPLE_MS);
    const chunkMs = stepMs * Math.max(1, Math.floor(SAMPLES_PER_QUERY / samplesPerStep));
    const groupKey = (labels: SampleLabels): string =>
      JSON.stringify(GROUP_LABELS[this.request.kind].map((name) => labels[name]));
    const series = batch.map(({ name, route }) => ({
      name,
      route,
      metric: metric.name,
      points: [] as api.SeriesPoint[],
    }));
    const keys = batch.map((one) => groupKey([...one.members.values()][0]!));
    for (let endMs = untilMs; endMs > sinceMs && this.stores.size > 0; endMs -= chunkMs) {
      const span = {
        start: isoTime(Math.max(sinceMs, endMs - chunkMs) + stepMs),
        end: isoTime(endMs),
        step: `${stepMs}ms`,
      };
      // A store's cache would shift the steps, and its default offset would hide the newest samples.
      const answers = await this.askStores<Matrix>('/api/v1/query_range', {
        query,
        ...span,
        nocache: '1',
        latency_offset: '1ms',
      });
      await eachInSlices([...series.entries()], ([i, { points }]) => {
        const ofStores = answers.map(({ result }) =>
          rollupsByTime(result.filter((one) => groupKey(one.metric) === keys[i])),
        );
        points.unshift(...mergePoints(ofStores, metric, stepMs));
      });
    }
    return series.filter(({ points }) => points.length > 0);
  }

  /**
   * Sends a request to each store, and returns the answers. A store that fails is named in the gaps, and not asked
   * again.
   */
  private async askStores<Data>(
    path: string,
    params: Record<string, string>,
    usualMs: number = TIMEOUT_MS.query,
  ): Promise<Data[]> {
    const { signal, timeoutMs = 0 } = this.wait;
    // Divide the caller's timeout among the stores, so that a hanging store leaves time for the further queries.
    const limitMs = Math.max(
      usualMs,
      Math.floor(Math.min(timeoutMs, LONGEST_SEARCH_MS) / (this.stores.size || 1)),
    );
    const answers: Data[] = [];
    const ask = async (store: HistoryStore): Promise<void> => {
      const body = await store.read(
        path,
        { ...params, timeout: `${limitMs}ms` },
        { signal, timeoutMs: limitMs, maxBytes: MOST.answerBytes },
      );
      const { data } = await inSlice(() => JSON.parse(body.toString()) as { data?: Data });
      if (data === undefined) throw new TepuiError('UNREACHABLE', 'the answer has no data');
      answers.push(data);
    };
    await Promise.all(Array.from(this.stores, (store) => ask(store).catch(() => this.giveUp(store))));
    return answers;
  }

  /** Stops asking a store, and adds a gap. The store's error is left out, since it may quote other teams' series. */
  private giveUp(store: HistoryStore): void {
    this.stores.delete(store);
    this.gaps.add(
      this.wait.signal.aborted
        ? 'the query took too long, so some series are cut short or left out; ask for a shorter span'
        : `the metrics store on ${store.host} did not answer, so samples that no other store has are missing`,
    );
  }
}

/** Splits the hosts, workloads or volumes into batches so small that one time step of a batch fits into one query. */
function batches(subjects: readonly Subject[], { stepMs }: Steps, mostSubjects: number): Subject[][] {
  const all: Subject[][] = [];
  let samples = Infinity;
  for (const subject of subjects) {
    const own = (subject.members.size * stepMs) / SAMPLE_MS;
    if (samples + own > SAMPLES_PER_QUERY || all.at(-1)!.length === mostSubjects) {
      all.push([]);
      samples = 0;
    }
    all.at(-1)!.push(subject);
    samples += own;
  }
  return all;
}

function rollupsByTime(results: Matrix['result']): RollupsByTime {
  const all: RollupsByTime = new Map();
  for (const { metric, values } of results)
    for (const [seconds, value] of values) {
      const rollups = all.get(seconds) ?? { sum_over_time: 0, count_over_time: 0, max_over_time: 0 };
      rollups[metric['rollup'] as keyof Rollups] = Number(value);
      all.set(seconds, rollups);
    }
  return all;
}

/**
 * Merges the stores' points. Each step gets the mean from the store with the most samples, and the highest peak of any
 * store. For a `count` metric, both are the largest total of any store.
 */
function mergePoints(
  ofStores: readonly RollupsByTime[],
  { combination }: Metric,
  stepMs: number,
): api.SeriesPoint[] {
  const times = [...new Set(ofStores.flatMap((one) => [...one.keys()]))].sort((a, b) => a - b);
  return times.flatMap((seconds) => {
    const all = ofStores
      .flatMap((one) => one.get(seconds) ?? [])
      .sort((a, b) => b.count_over_time - a.count_over_time || b.sum_over_time - a.sum_over_time);
    const peak = Math.max(
      ...all.map((one) => (combination === 'count' ? one.sum_over_time : one.max_over_time)),
    );
    const mean = combination === 'count' ? peak : all[0]!.sum_over_time / all[0]!.count_over_time;
    return Number.isFinite(mean + peak) ? { time_ms: Math.round(seconds * 1000) - stepMs, mean, peak } : [];
  });
}

function isoTime(timeMs: number): string {
  return new Date(timeMs).toISOString();
}
