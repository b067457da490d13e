// Reads the timeline's events from the history stores.
import type { Access } from '../../../protocol/auth/index.js';
import type { HistoryStore } from '../../../workloads/history/index.js';
import { eachInSlices } from '../../../base/offload/index.js';
import type { api } from '../../../protocol/wire/index.js';
import { eventKey, type TimelineEntry } from '../timeline/event.js';
import { matchesQuery, type TimelineQuery } from '../timeline/query.js';
import {
  during,
  historyStartMs,
  oneOf,
  queryRows,
  quote,
  storesGap,
  type StoreFailure,
  type StoreWait,
} from './logsql.js';
import { LAST_MS } from './request.js';

/** How many rows are read for each wanted event. A store has several, since every master sends each event. */
const ROWS_PER_EVENT = 5;
const LEAST_ROWS = 1000;
const MOST_PAGES = 10;
/** With more ids than this, the master filters the events instead of the store, since a query has at most 16 KiB. */
const MOST_IDS = 100;

export interface EventSearch extends StoreWait {
  readonly query: TimelineQuery;
  readonly limit: number;
  readonly visible: (event: TimelineEntry) => boolean;
  readonly access: Access;
  readonly gaps: api.LogGap[];
}

/** Returns the newest `limit` matching events of each store. A store that fails is removed from `stores`. */
export async function storedEvents(
  stores: Set<HistoryStore>,
  search: EventSearch,
): Promise<{ events: TimelineEntry[]; completeSinceMs: number }> {
  const { access, signal, gaps } = search;
  const failures: StoreFailure[] = [];
  const answers = await Promise.all(
    [...stores].map((store) =>
      Promise.all([readEvents(store, search), historyStartMs(store, 'events', search)]).catch(
        (error: unknown) => {
          stores.delete(store);
          failures.push({ store, error });
          return [[], Infinity] as const;
        },
      ),
    ),
  );
  if (failures.length > 0) gaps.push(storesGap(failures, access, signal));
  return {
    events: answers.flatMap(([events]) => events),
    completeSinceMs: Math.min(...answers.map(([, ms]) => ms)),
  };
}

async function readEvents(store: HistoryStore, search: EventSearch): Promise<TimelineEntry[]> {
  const { query, limit, visible, gaps } = search;
  const isContext = query.of === 'context';
  const fromMs = Math.max(query.sinceMs ?? 0, isContext ? query.fromMs : 0);
  let toMs = Math.min(query.untilMs ?? LAST_MS, isContext ? query.toMs + 1 : LAST_MS, LAST_MS);
  const most = Math.max(LEAST_ROWS, limit * ROWS_PER_EVENT);
  const events = new Map<string, TimelineEntry>();
  for (let page = 0; fromMs < toMs && events.size < limit; page++) {
    if (page === MOST_PAGES) {
      gaps.push({
        cause: 'limit',
        message:
          'the span has too many events to search, so older ones may be missing; name a service, a group or a shorter span',
      });
      break;
    }
    const text = `${eventFilter(query)} ${during(fromMs, toMs)} | sort by (_time desc) limit ${most} | fields _time, _msg`;
    const { rows, isTruncated } = await queryRows<{ _time: string; _msg: string }>(store, text, search);
    await eachInSlices(rows, ({ _msg }) => {
      const event = JSON.parse(_msg) as TimelineEntry;
      if (matchesQuery(query, event) && visible(event)) events.set(eventKey(event), event);
    });
    if (!isTruncated && rows.length < most) break;
    toMs = Math.min(toMs - 1, Date.parse(rows.at(-1)!._time) + 1);
  }
  return [...events.values()].slice(0, limit).reverse();
}

/** Returns the LogsQL filter for a query. The filter may select more events than `matchesQuery` accepts. */
function eventFilter(query: TimelineQuery): string {
  const routine =
    query.troubles === true
      ? '-severity:="info"'
      : 'notable' in query && query.notable
        ? '-(kind:="task" severity:="info")'
        : '';
  return `{source="event"} -dropped:* ${routine} ${subjectFilter(query)}`;
}

function subjectFilter(query: TimelineQuery): string {
  switch (query.of) {
    case 'cluster':
      return '';
    case 'task':
      return `kind:="task" (id:=${quote(query.name)} or subject:=${quote(query.name)})`;
    case 'service':
    case 'job':
      return `(id:=${quote(query.name)} or owner:=${quote(query.name)})`;
    case 'group':
      return `(id:=${quote(query.name)}* or owner:=${quote(query.name)}*)`;
    case 'agent':
    case 'framework':
      return query.ids.length > MOST_IDS
        ? ''
        : `(${oneOf('id', query.ids)} or ${oneOf(`${query.of}Id`, query.ids)})`;
    case 'context':
      return oneOf('kind', ['cluster', 'agent', 'framework']);
  }
}
