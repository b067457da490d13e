// Searches the history stores. Each line's field `targets` says who may read it, and queries return only the caller's
// lines.
import {
  MOST_TASKS,
  type Matches,
  type HistoryStore,
  type StoredLine,
} from '../../../workloads/history/index.js';
import { filterInSlices } from '../../../base/offload/index.js';
import type { api } from '../../../protocol/wire/index.js';
import { during, oneOf, queryRows, quote } from './logsql.js';
import { LAST_MS, type Search } from './request.js';
import { StoreLines, rangeSpan } from './store-lines.js';

/** The most bytes of `targets` values in one query's access filter. A store takes queries of at most 16 KiB. */
const TARGETS_BYTES = 9000;
const MOST_DROPS = 20;
const DROP_REASONS: Readonly<Record<string, string>> = {
  throttled: 'they exceeded their share of the store',
  rotated: 'rotation deleted them before they were sent',
  deleted: 'their sandbox was deleted before they were sent',
};

interface Readable {
  readonly filter: string;
  readonly fromMs: number;
  readonly toMs: number;
}

export async function storedLines(store: HistoryStore, search: Search): Promise<Matches> {
  const [readable] = await Promise.all([
    findReadable(store, search),
    search.isFirstPage && noteDrops(store, search),
  ]);
  if (readable === null) return { lines: [] };
  return new StoreLines(store, `${readable.filter} -dropped:*`, search).read(readable.fromMs, readable.toMs);
}

export async function storedTasks(store: HistoryStore, search: Search): Promise<api.SearchedTask[]> {
  const [readable] = await Promise.all([findReadable(store, search), noteDrops(store, search)]);
  if (readable === null) return [];
  const { filter, fromMs, toMs } = readable;
  const query = `${filter} ${during(fromMs, toMs)} | uniq by (task, taskName) limit ${MOST_TASKS}`;
  const { rows } = await queryRows<StoredLine>(store, query, search);
  return rows.map(({ task = '', taskName = '' }) => ({
    id: task,
    name: taskName,
    on_agent: false,
    ends: [],
  }));
}

/**
 * Returns a filter and a time span for the lines that the caller may read, or null if there are none. The search text
 * is ignored here, so that neither the cost nor the result reveals what other users' lines contain.
 */
async function findReadable(store: HistoryStore, search: Search): Promise<Readable | null> {
  const [fromMs, toMs] = rangeSpan(search.range);
  if (fromMs >= toMs) return null;
  const subject = subjectFilter(search);
  const query = `${subject} ${during(fromMs, toMs)} | stats by (targets) min(_time) oldest, max(_time) newest`;
  const { rows, isTruncated } = await queryRows<{ targets?: string; oldest: string; newest: string }>(
    store,
    query,
    search,
  );
  const allowed = await filterInSlices(rows, ({ targets = '' }) => search.mayRead(targets));
  const readsAll =
    search.kind === 'system' || (search.access.allowsAll('sandbox.read') && allowed.length === rows.length);
  const listed: string[] = [];
  let bytes = 0;
  for (const { targets = '' } of readsAll ? [] : allowed)
    if ((bytes += Buffer.byteLength(quote(targets))) <= TARGETS_BYTES) listed.push(targets);
  if (isTruncated || bytes > TARGETS_BYTES)
    search.gaps.push({
      cause: 'limit',
      message: 'the search covers too many roles and users, so some are missing; name a service or group',
    });
  if (allowed.length === 0) return null;
  return {
    filter: readsAll ? subject : `${subject} ${oneOf('targets', listed)}`,
    fromMs: Math.min(...allowed.map(({ oldest }) => Date.parse(oldest))),
    toMs: Math.max(...allowed.map(({ newest }) => Date.parse(newest))) + 1,
  };
}

function subjectFilter(search: Search): string {
  const { kind, host, agents, selector } = search;
  const filters = [
    { output: '{source="task"}', access: '{source="access"}', system: '{source=~"master|agent"}' }[kind],
  ];
  if (selector.name !== '') filters.push(nameFilter(search));
  if (host !== '')
    filters.push(
      `(host:=${quote(host)} or ${oneOf('agentId', [host, ...agents.map((one) => one.agentId)])})`,
    );
  if (selector.frameworkIds.length > 0) filters.push(oneOf('frameworkId', selector.frameworkIds));
  if (selector.stream !== '') filters.push(`stream:=${quote(selector.stream)}`);
  return filters.join(' ');
}

function nameFilter({ kind, selector: { name, isWorkload } }: Search): string {
  const quoted = quote(name);
  if (kind === 'system') return `(host:=${quoted} or agentId:=${quoted})`;
  if (name.endsWith('/')) return `name:=${quoted}*`;
  if (isWorkload) return `{name=${quoted}}`;
  return kind === 'access'
    ? `(name:=${quoted} or name:=${quote(`${name}/`)}*)`
    : `(name:=${quoted} or task:=${quoted} or taskName:=${quoted})`;
}

async function noteDrops(store: HistoryStore, search: Search): Promise<void> {
  const { selector, access, gaps } = search;
  const group = 'targets, source, name, taskName, reason';
  const query =
    `${subjectFilter(search)} dropped:* ${during(selector.sinceMs, LAST_MS + 1)} sinceMs:<${selector.untilMs}` +
    // A marker of dropped lines may have been sent twice, so merge the duplicates before summing.
    ` | stats by (${group}, origin, file, "offset") max(dropped) dropped, min(sinceMs) sinceMs, max(untilMs) untilMs, max(estimated) estimated` +
    ` | stats by (${group}) sum(dropped) dropped, min(sinceMs) sinceMs, max(untilMs) untilMs, max(estimated) estimated`;
  const { rows } = await queryRows<StoredLine>(store, query, search);
  const drops = await filterInSlices(rows, ({ targets = '' }) => search.mayRead(targets));
  const where = access.allows('agent.read', {}) ? `the log store on ${store.host}` : 'a log store';
  for (const { source, name, taskName, dropped, estimated, reason, sinceMs, untilMs } of drops.slice(
    0,
    MOST_DROPS,
  )) {
    const [from, to] = [sinceMs, untilMs].map((ms) => new Date(Number(ms)).toISOString());
    const what = `${estimated ? 'about ' : ''}${dropped} lines of ${taskName || name || `the ${source}s`}`;
    gaps.push({
      cause: 'dropped',
      message: `${what} from ${from} to ${to} were dropped from ${where}: ${DROP_REASONS[reason!] ?? reason}`,
    });
  }
  if (drops.length > MOST_DROPS)
    gaps.push({ cause: 'dropped', message: 'lines of further services were dropped too; name one' });
}
