// Queries of VictoriaLogs. Every value enters one through `quote`.
import type { Access } from '../../../protocol/auth/index.js';
import type { HistoryStore } from '../../../workloads/history/index.js';
import { inSlice } from '../../../base/offload/index.js';
import type { api } from '../../../protocol/wire/index.js';
import { LONGEST_SEARCH_MS } from './turns.js';

const ANSWER_BYTES = 4 << 20;
/** For a store that failed its last probe. It may be back, but must not hold up every page. */
const DOUBTFUL_MS = 1000;

/** LogsQL reads Go's string literals, which include JSON's but for lone surrogates. UTF-8 has none of those. */
export function quote(text: string): string {
  return JSON.stringify(Buffer.from(text).toString());
}

export function oneOf(field: string, values: readonly string[]): string {
  return `${field}:in(${values.map(quote).join(',')})`;
}

/** The end is exclusive. */
export function during(fromMs: number, toMs: number): string {
  return `_time:[${new Date(fromMs).toISOString()},${new Date(toMs).toISOString()})`;
}

export interface Rows<Row> {
  readonly rows: readonly Row[];
  /** The answer was too large, and these are its first rows. */
  readonly isTruncated: boolean;
}

/** How long a search waits for its stores. */
export interface StoreWait {
  readonly signal: AbortSignal;
  /** Stores that failed their last probe get all of that time too. */
  readonly awaitsDoubtful: boolean;
}

/** A store that failed its probe may only be slow. It is worth a caller's own timeout if there is no better store. */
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

/** About where the store's record begins. A master's log file can be much older than the events in its memory. */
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

/** One gap for all stores that failed. An error may contain a store's address, so only admins see the errors. */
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
