import { diagnosticsService, type api } from '../../wire/index.js';
import type { Cluster } from './selection.js';
import type { SearchOptions } from './types.js';

export type LogQuery = Partial<api.SearchLogsRequest>;

const PAGE_LINES = 2000;
/** A master takes up to 6 s for a page, after the page has had to wait for its turn. */
const [ATTEMPT_MS, PATIENCE_MS] = [10_000, 30_000];

export function logQuery({
  sinceMs = 0,
  untilMs = 0,
  text = '',
  framework = '',
  streams = [],
}: SearchOptions): LogQuery {
  const stream = streams.length === 1 ? streams[0]! : '';
  return {
    since_ms: Math.max(0, Math.floor(sinceMs)),
    until_ms: Math.ceil(untilMs),
    text,
    framework,
    stream,
  };
}

/** Reads the pages of searches, and reports each gap once. */
export class LogPages {
  private readonly cluster: Pick<Cluster, 'invoke'>;
  private readonly onGap: (gap: api.LogGap) => void;
  private readonly signal: AbortSignal | undefined;
  private readonly reported: Set<string> = new Set();

  constructor(cluster: Pick<Cluster, 'invoke'>, onGap: (gap: api.LogGap) => void, signal?: AbortSignal) {
    this.cluster = cluster;
    this.onGap = onGap;
    this.signal = signal;
  }

  report(gap: api.LogGap): void {
    if (!this.reported.has(gap.message)) this.onGap(gap);
    this.reported.add(gap.message);
  }

  async one(query: LogQuery): Promise<api.SearchLogsReply> {
    const reply = await this.cluster.invoke(
      diagnosticsService.methods.searchLogs,
      { limit: PAGE_LINES, ...query },
      PATIENCE_MS,
      ATTEMPT_MS,
    );
    for (const gap of reply.gaps) this.report(gap);
    return reply;
  }

  async *all(query: LogQuery): AsyncGenerator<readonly api.FoundLine[], void> {
    let cursor = '';
    do {
      const { lines, next } = await this.one({ ...query, cursor });
      yield lines;
      cursor = next;
    } while (cursor !== '' && this.signal?.aborted !== true);
  }

  /** Oldest first. */
  async last(
    query: LogQuery,
    count: number,
    counts: (line: api.FoundLine) => boolean = () => true,
  ): Promise<api.FoundLine[]> {
    if (count === 0) return [];
    let found: api.FoundLine[] = [];
    for await (const lines of this.all({
      ...query,
      backward: true,
      limit: Math.min(PAGE_LINES, count + 200),
    })) {
      found = [...lines.filter(counts), ...found];
      if (found.length >= count) break;
    }
    return found.slice(-count);
  }
}
