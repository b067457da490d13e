import { diagnosticsService, type Given, type Unary, type api } from '../../../protocol/wire/index.js';
import type { LogClient } from './selection.js';
import type { MergeOptions, SearchOptions } from './types.js';

export type LogQuery = Partial<api.SearchLogsRequest>;

const PAGE_LINES = 2000;
/**
 * The timeouts for one attempt and for all attempts to read a page. A master takes up to 6 s for a page, and the
 * request may be queued before that.
 */
const [ATTEMPT_MS, TIMEOUT_MS] = [10_000, 30_000];
/** The extra time that a master needs to reply after it has waited the whole timeout for a store. */
const REPLY_MS = 2000;

/** Calls a method that queries the history stores, and lets the master wait for them for `timeoutMs`. */
export function queryHistory<Request extends { readonly timeout_ms?: number }, Reply>(
  cluster: Pick<LogClient, 'invoke'>,
  method: Unary<Request, Reply>,
  request: NoInfer<Given<Request>>,
  timeoutMs: number,
): Promise<Reply> {
  const timed = { ...request, timeout_ms: Math.ceil(Math.min(timeoutMs, 2 ** 31)) };
  return cluster.invoke(method, timed, timeoutMs + REPLY_MS, timeoutMs + REPLY_MS);
}

/**
 * Returns whether this gap means that a source of lines did not answer. An empty result then does not prove that there
 * are no lines.
 */
export function isUnanswered({ cause }: api.LogGap): boolean {
  return cause === 'unanswered';
}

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

/** Reads the result pages of log searches, and reports each distinct gap once. */
export class LogPages {
  isUnanswered = false;
  private readonly cluster: Pick<LogClient, 'invoke'>;
  private readonly timeoutMs: number | undefined;
  private readonly onGap: (gap: api.LogGap) => void;
  private readonly signal: AbortSignal | undefined;
  private readonly reported: Set<string> = new Set();

  constructor(cluster: LogClient, onGap: (gap: api.LogGap) => void, { signal, timeoutMs }: MergeOptions) {
    this.cluster = cluster;
    this.timeoutMs = timeoutMs ?? (cluster.timeoutMs > ATTEMPT_MS ? cluster.timeoutMs : undefined);
    this.onGap = onGap;
    this.signal = signal;
  }

  report(gap: api.LogGap): void {
    this.isUnanswered ||= isUnanswered(gap);
    // A failing store is reported with each page, and its error may differ from page to page.
    const key = gap.cause === 'store' ? gap.cause : gap.message;
    if (!this.reported.has(key)) this.onGap(gap);
    this.reported.add(key);
  }

  async readPage(query: LogQuery): Promise<api.SearchLogsReply> {
    const { cluster, timeoutMs } = this;
    const [method, request] = [diagnosticsService.methods.searchLogs, { limit: PAGE_LINES, ...query }];
    const reply = await (timeoutMs === undefined
      ? cluster.invoke(method, request, TIMEOUT_MS, ATTEMPT_MS)
      : queryHistory(cluster, method, request, timeoutMs));
    for (const gap of reply.gaps) this.report(gap);
    return reply;
  }

  async *readAllPages(query: LogQuery): AsyncGenerator<readonly api.FoundLine[], void> {
    let cursor = '';
    do {
      const { lines, next } = await this.readPage({ ...query, cursor });
      yield lines;
      cursor = next;
    } while (cursor !== '' && this.signal?.aborted !== true);
  }

  /** Returns the last `count` matching lines that `counts` accepts, oldest first. */
  async readLastLines(
    query: LogQuery,
    count: number,
    counts: (line: api.FoundLine) => boolean = () => true,
  ): Promise<api.FoundLine[]> {
    if (count === 0) return [];
    let found: api.FoundLine[] = [];
    for await (const lines of this.readAllPages({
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
