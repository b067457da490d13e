import type { Access } from '../../../protocol/auth/index.js';
import { TepuiError } from '../../../base/primitives/index.js';
import {
  MOST_TASKS,
  mergeMatches,
  type LogMatch,
  type Matches,
  type HistoryStore,
} from '../../../workloads/history/index.js';
import { eachInSlices, inSlice } from '../../../base/offload/index.js';
import type { api } from '../../../protocol/wire/index.js';
import { replacedAtMs } from '../history/ages.js';
import type { TrafficSurvey } from '../routes/traffic-survey.js';
import type { ObservedMaster } from '../source.js';
import { AgentSearch } from './agents.js';
import { balancerLines } from './balancers.js';
import { NO_STORE_ANSWERED, historyStartMs, storesGap } from './logsql.js';
import { parseSearch, type Search } from './request.js';
import { storedLines, storedTasks } from './stores.js';

const PAGE_BYTES = 1 << 20;

export async function searchLogs(
  source: ObservedMaster,
  traffic: TrafficSurvey,
  request: api.SearchLogsRequest,
  access: Access,
  signal: AbortSignal,
): Promise<api.SearchLogsReply> {
  const search = parseSearch(source, request, access, signal);
  const { kind, range } = search;
  const stores = source.history.stores('logs');
  const history = stores.length > 0;
  if (source.history.problem !== undefined)
    search.gaps.push({
      cause: 'store',
      message: 'this master cannot find the log stores; `tepui doctor` says why',
    });
  else if (kind === 'system' && !history)
    throw new TepuiError(
      'USAGE',
      'only the package history collects the logs of masters and agents: run `tepui install history`, or `tepui debug` for their newest lines',
    );
  if (
    search.host !== '' &&
    search.agents.length === 0 &&
    kind === 'output' &&
    access.allows('agent.read', {})
  )
    search.gaps.push({
      cause: 'agent',
      message: `the masters know no agent called ${JSON.stringify(search.host)}; see \`tepui agents\``,
    });
  const agents = new AgentSearch(source, search);
  const gaps = (isStored: boolean): api.LogGap[] => {
    // If a store has answered, drop the warnings about log rotation: the stores have those lines, or report their own gap.
    const isKept = isStored && stores.some(({ address }) => (address.installedMs ?? 0) <= search.concernsMs);
    const all = [...search.gaps, ...agents.gaps(isStored)].filter(
      ({ cause }) => !isStored || cause !== 'rotation',
    );
    if (
      isStored &&
      !isKept &&
      [...search.gaps.filter(({ cause }) => cause === 'rotation'), ...agents.gaps(false)].some(
        ({ cause }) => cause === 'rotation' || cause === 'retention',
      )
    )
      all.push({
        cause: 'retention',
        message: `history was installed at ${new Date(stores[0]!.address.installedMs!).toISOString()}, so it lacks what the agents had deleted by then`,
      });
    if (!isStored && (history || source.history.problem !== undefined)) all.push(NO_STORE_ANSWERED);
    return [...new Map(all.map((gap) => [gap.message, gap])).values()];
  };
  if (request.list_tasks === true && kind === 'output') {
    const [stored, live] = await Promise.all([askStores(stores, search, storedTasks), agents.tasks()]);
    const tasks = await mergeTasks([...live, ...stored]);
    return { lines: [], next: '', tasks, gaps: gaps(stored.length > 0), history };
  }
  const [stored, live] = await Promise.all([
    askStores(stores, search, storedLines),
    kind === 'output'
      ? agents.lines(history)
      : kind === 'access'
        ? balancerLines(source, traffic, search)
        : [],
  ]);
  const { lines, reached = '' }: Matches = await inSlice(() =>
    mergeMatches([...stored, ...live], range, PAGE_BYTES),
  );
  const found = await inSlice(() => (range.backward ? lines.toReversed() : lines).map(foundLine));
  return { lines: found, next: reached, tasks: [], gaps: gaps(stored.length > 0), history };
}

/**
 * Asks all stores, and returns the results of those that answer. It adds a gap to the search if stores fail, are full, or
 * do not reach back far enough.
 */
async function askStores<T>(
  stores: readonly HistoryStore[],
  search: Search,
  ask: (store: HistoryStore, search: Search) => Promise<T>,
): Promise<T[]> {
  const { signal, gaps, access } = search;
  const all = await Promise.allSettled(
    stores.map((store) =>
      Promise.all([ask(store, search), search.isFirstPage ? lossUntilMs(store, search) : 0]),
    ),
  );
  const failures = all.flatMap((one, i) =>
    one.status === 'rejected' ? { store: stores[i]!, error: one.reason } : [],
  );
  const troubles = failures.length > 0 ? [storesGap(failures, access, signal).message] : [];
  if (stores.length > 0 && stores.every(({ state }) => state.isFull === true))
    troubles.push('the log stores are full, so recent lines may be missing');
  // Join the messages into one gap, since a client reports only the first gap with the cause `store`.
  if (troubles.length > 0) gaps.push({ cause: 'store', message: troubles.join('; ') });
  const answers = all.flatMap((one) => (one.status === 'fulfilled' ? [one.value] : []));
  const answered = stores.flatMap(({ address }, i) => (all[i]!.status === 'fulfilled' ? address : []));
  const replacedMs = replacedAtMs(answered, search.concernsMs);
  if (replacedMs !== null)
    gaps.push({
      cause: 'retention',
      message: `the oldest log store began empty at ${new Date(replacedMs).toISOString()}, so of older lines it has only those that the hosts still had then`,
    });
  const startMs = Math.min(...answers.map(([, ms]) => ms));
  if (answers.length > 0 && startMs > search.concernsMs)
    gaps.push({
      cause: 'retention',
      message: `history begins at ${new Date(startMs).toISOString()}, so older lines may be missing`,
    });
  return answers.map(([result]) => result);
}

/**
 * Returns the time before which the store may have deleted lines, or 0. A store that still has lines from before its
 * installation has deleted none, and the agents report what they had deleted by then.
 */
async function lossUntilMs(store: HistoryStore, search: Search): Promise<number> {
  const { kind, range } = search;
  const startMs = await historyStartMs(store, 'lines', search);
  // Nothing reports the rotation of Tepui's own logs, so a forward search of them always reports where the stored lines
  // begin.
  if (kind === 'system' && !range.backward) return startMs;
  return startMs <= (store.address.installedMs ?? 0) ? 0 : startMs;
}

/** Merges lists of tasks by id, up to `MOST_TASKS`. A task's later entry wins only if its `ends` is not empty. */
async function mergeTasks(lists: readonly (readonly api.SearchedTask[])[]): Promise<api.SearchedTask[]> {
  const tasks = new Map<string, api.SearchedTask>();
  for (const list of lists)
    await eachInSlices(list, (task) => {
      if (tasks.has(task.id) ? task.ends.length > 0 : tasks.size < MOST_TASKS) tasks.set(task.id, task);
    });
  return [...tasks.values()];
}

function foundLine({ key, timeMs, text, base64, name, source, host = '', stream }: LogMatch): api.FoundLine {
  const isWhole = text.endsWith('\n');
  const line = { time_ms: timeMs, text: isWhole ? text.slice(0, -1) : text, name, source, host, stream, key };
  return isWhole && !base64
    ? line
    : { ...line, raw: base64 ? Buffer.from(base64, 'base64') : Buffer.from(text) };
}
