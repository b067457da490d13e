// The events of a span, and which of them are marked on charts.
import { isAboutMaster } from '../../components/timeline.js';
import { call } from '../../data/connection.js';
import { dateTime } from '../../data/format.js';
import { asApiError, type ApiRequest, type api } from '../../data/http.js';
import type { HistorySpan } from './span.js';
import { eventScope, type HistorySubject } from './subject.js';

const PAGE_EVENTS = 1000;
const MOST_PAGES = 5;

export interface FoundEvents {
  /** Oldest first. */
  readonly events: readonly api.TimelineEvent[];
  readonly gaps: readonly string[];
  /** No store answered, so there may be events even if there are none here. */
  readonly isUnanswered?: boolean;
}

export const MARKS = {
  deployment: { label: 'Deployment', tone: 'busy' },
  restart: { label: 'Failure or restart', tone: 'bad' },
  failover: { label: 'Failover or lost host', tone: 'warn' },
  operation: { label: 'Maintenance, restore or move', tone: 'quiet' },
} as const;

export function markOf({ kind, event, severity }: api.TimelineEvent): keyof typeof MARKS | null {
  if (['failed-over', 'unreachable', 'leader'].includes(event)) return 'failover';
  if (kind === 'task') return severity === 'error' ? 'restart' : null;
  if (kind !== 'service' && kind !== 'job') return null;
  if (['maintenance-on', 'maintenance-off', 'restored', 'moved', 'stopped'].includes(event))
    return 'operation';
  if (['restarted', 'secret-changed'].includes(event)) return 'restart';
  return ['created', 'updated', 'undone', 'rolled-back', 'deployment-failed'].includes(event)
    ? 'deployment'
    : null;
}

/** Reads several pages, so that one crash loop does not hide the rest of the night. */
export async function findEvents(
  request: ApiRequest<'Diagnostics/Timeline'>,
  signal: AbortSignal,
): Promise<FoundEvents> {
  let events: readonly api.TimelineEvent[] = [];
  const gaps: string[] = [];
  for (let page = 0; page < MOST_PAGES; page++) {
    const oldestMs = events[0]?.time_ms ?? 0;
    const reply = await call(
      'Diagnostics/Timeline',
      { ...request, limit: PAGE_EVENTS, ...(page > 0 && { until_ms: oldestMs + 1 }) },
      signal,
    );
    events = [...reply.events, ...events.filter(({ time_ms: ms }) => ms > oldestMs)];
    gaps.push(...(reply.gaps ?? []).map((gap) => gap.message));
    if (reply.truncated && events.length > 0) continue;
    if (reply.complete_since_ms > (request.since_ms ?? 0))
      gaps.push(`The record of events begins on ${dateTime(reply.complete_since_ms)}`);
    return { events, gaps, isUnanswered: (reply.gaps ?? []).some(({ cause }) => cause === 'unanswered') };
  }
  return {
    events,
    gaps: [
      ...gaps,
      `There are too many events, so those before ${dateTime(events[0]!.time_ms)} are left out`,
    ],
  };
}

/** The masters know a removed service or agent only in a span that has one of its own events. */
export async function findSubjectEvents(
  subject: HistorySubject,
  span: HistorySpan,
  signal: AbortSignal,
): Promise<FoundEvents> {
  for (const scope of [eventScope(subject), { kind: 'task', name: subject.name }]) {
    try {
      const { events, ...rest } = await findEvents({ ...scope, ...span, notable: true }, signal);
      // An election or the loss of a master interrupts no service.
      return {
        events: events.filter((event) => !isAboutMaster(event) || subject.kind === 'cluster'),
        ...rest,
      };
    } catch (error) {
      if (!asApiError(error).code.startsWith('UNKNOWN_')) throw error;
    }
  }
  return { events: [], gaps: [] };
}
