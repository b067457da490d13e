import type { TimelineEntry } from './event.js';

/** Selects the events of a timeline request. It is plain data, so that it can be sent to other masters. */
export type TimelineQuery = Subjects & {
  /** The time span of the events. `untilMs` is exclusive. */
  readonly sinceMs?: number | undefined;
  readonly untilMs?: number | undefined;
  readonly troubles?: boolean | undefined;
};

type Subjects =
  | { readonly of: 'cluster'; readonly notable: boolean }
  | { readonly of: 'task'; readonly name: string; readonly frameworkIds: readonly string[] | null }
  | { readonly of: 'service' | 'job' | 'group'; readonly name: string; readonly notable: boolean }
  | { readonly of: 'agent' | 'framework'; readonly ids: readonly string[]; readonly notable: boolean }
  /** Selects the events that may explain another subject's: those of the cluster, and of the agents and frameworks in `ids`. */
  | {
      readonly of: 'context';
      readonly ids: readonly string[];
      readonly fromMs: number;
      readonly toMs: number;
    };

export function passesFilters(
  { sinceMs = 0, untilMs = Infinity, troubles }: TimelineQuery,
  event: TimelineEntry,
): boolean {
  return (
    event.timeMs >= sinceMs && event.timeMs < untilMs && (troubles !== true || event.severity !== 'info')
  );
}

export function matchesQuery(query: TimelineQuery, event: TimelineEntry): boolean {
  const { kind, id } = event;
  if (!passesFilters(query, event)) return false;
  if (kind === 'task' && 'notable' in query && query.notable && event.severity === 'info') return false;
  switch (query.of) {
    case 'cluster':
      return true;
    case 'task':
      return (
        kind === 'task' &&
        (id === query.name || event.name === query.name) &&
        (query.frameworkIds?.includes(event.frameworkId!) ?? true)
      );
    case 'service':
    case 'job':
      return kind === 'task' ? event.owner === query.name : kind === query.of && id === query.name;
    case 'group':
      return (kind === 'service' || kind === 'job' ? id : (event.owner ?? '')).startsWith(query.name);
    case 'agent':
      return kind === 'task'
        ? query.ids.includes(event.agentId!)
        : kind === 'agent' && query.ids.includes(id);
    case 'framework':
      return kind === 'task'
        ? query.ids.includes(event.frameworkId!)
        : kind === 'framework' && query.ids.includes(id);
    case 'context':
      if (kind === 'task' || event.timeMs < query.fromMs || event.timeMs > query.toMs) return false;
      return kind === 'cluster' || ((kind === 'agent' || kind === 'framework') && query.ids.includes(id));
  }
}
