// Builds and runs LogsQL queries of VictoriaLogs. Every value must enter a query through `quote`.
import type { Access } from '../../../protocol/auth/index.js';
import type { HistoryStore } from '../../../workloads/history/index.js';
import { inSlice } from '../../../base/offload/index.js';
import type { api } from '../../../protocol/wire/index.js';
import { LONGEST_SEARCH_MS } from './turns.js';

const ANSWER_BYTES = 4 << 20;
/** The timeout for a store that failed its last probe. That store may be back, but must not hold up every page. */
const DOUBTFUL_MS = 1000;

/**
 * Quotes text for LogsQL, which reads Go's string literals. Those accept JSON strings except for lone surrogates, which
 * the conversion to UTF-8 replaces.
 */
export function quote(text: string): string {
  return JSON.stringify(Buffer.from(text).toString());
}

export function oneOf(field: string, values: readonly string[]): string {
  return `${field}:in(${values.map(quote).join(',')})`;
}

/** Returns the LogsQL filter for the time from `fromMs` up to, but not including, `toMs`. */
export function during(fromMs: number, toMs: number): string {
  return `_time:[${new Date(fromMs).toISOString()},${new Date(toMs).toISOString()})`;
}

export interface Rows<Row> {
  readonly rows: readonly Row[];
  /** The answer was too large, so `rows` has only its first rows. */
  readonly isTruncated: boolean;
}

/** How long a search waits for its stores. */
export interface StoreWait {
  readonly signal: AbortSignal;
  /** Whether a store that failed its last probe gets the search's full time, instead of `DOUBTFUL_MS`. */
  readonly awaitsDoubtful: boolean;
}

/**
 * Whether to give stores that failed their last probe the search's full time, since they may only be slow. That is so if
 * the caller has set a timeout and no store is healthy.
 */
export function awaitsDoubtful(stores: readonly HistoryStore[], timeoutMs: number = 0): boolean {
  return timeoutMs > 0 && stores.every(({ state }) => state.problem !== undefined);
}

export async function queryRows<Row>(
  store: HistoryStore,
  query: string,
  wait: StoreWait,
): Promise<Rows<Row>> {
  const timeoutMs =
    store.state.problem === undefined || wait.awaitsDoubtful ? LONGEST_SEARCH_MS : DOUBTFUL_MS;
  const response = await store.open('/select/logsql/query', { query }, { signal: wait.signal, timeoutMs });
  const rows: Row[] = [];
  let [rest, length] = ['', 0];
  for await (const chunk of response.setEncoding('utf8') as AsyncIterable<string>) {
    const lines = (rest + chunk).split('\n');
    rest = lines.pop()!;
    await inSlice(() => lines.forEach((line) => rows.push(JSON.parse(line) as Row)));
    if ((length += chunk.length) > ANSWER_BYTES) return { rows, isTruncated: true };
  }
  return { rows, isTruncated: false };
}

/**
 * Returns roughly when the store's data begins. For events, masters' log lines do not count, since a master's log file can
 * be much older than the events in its memory.
 */
export async function historyStartMs(
  store: HistoryStore,
  of: 'events' | 'lines',
  wait: StoreWait,
): Promise<number> {
  const query = `{source=~"${of === 'events' ? 'event' : 'event|master'}"} | stats min(_time) oldest`;
  const { rows } = await queryRows<{ oldest?: string }>(store, query, wait);
  return Date.parse(rows[0]?.oldest ?? '') || Date.now();
}

export interface StoreFailure {
  readonly store: HistoryStore;
  readonly error: unknown;
}

/** Returns one warning that names all stores that failed. Their errors may contain addresses, and need `support.read`. */
export function storesGap(
  failures: readonly StoreFailure[],
  access: Access,
  signal: AbortSignal,
): api.LogGap {
  const hosts = failures.map(({ store }) => store.host).join(' and ');
  const [named, unnamed] =
    failures.length === 1
      ? [`the log store on ${hosts}`, 'a log store']
      : [`the log stores on ${hosts}`, `${failures.length} log stores`];
  const causes = failures.map(({ store, error }) =>
    (store.state.problem ?? (error as Error).message).replace(
      /^the logs store on \S+ (does not answer: )?/,
      '',
    ),
  );
  const detail = access.allows('support.read') ? ` (${[...new Set(causes)].join('; ')})` : '';
  const subject = access.allows('agent.read', {}) ? named : unnamed;
  return {
    cause: 'store',
    message: `${subject} did not answer${signal.aborted ? ' in time' : detail}, so lines and events that no other store has are missing`,
  };
}

export const NO_STORE_ANSWERED: api.LogGap = {
  cause: 'unanswered',
  message:
    'no log store answered, so the result is incomplete; see `tepui doctor`, or try again if a store is slow (CLI: --timeout allows it more time)',
};
