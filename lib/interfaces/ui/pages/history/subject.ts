import { MINUTE_MS } from '../../../../base/primitives/text/index.js';
import type { ApiRequest, api } from '../../data/http.js';
import { can } from '../../data/identity.js';
import { links } from '../../shell/links.js';
import { href, withQuery } from '../../shell/router.js';
import { RANGES, zoomParams } from './span.js';

const BEFORE_MS = 5 * MINUTE_MS;
const AFTER_MS = 5000;

/** What a history is of. An agent's name is its id. */
export interface HistorySubject {
  readonly kind: 'cluster' | 'project' | 'service' | 'job' | 'agent' | 'volume';
  readonly name: string;
}

export const WHOLE_CLUSTER: HistorySubject = { kind: 'cluster', name: '' };

/** The link to what led up to an event. The span ends soon after, so that the last lines are the relevant ones. */
export function historyAround(page: string, timeMs: number): string {
  return withQuery(
    page,
    zoomParams({ since_ms: timeMs - BEFORE_MS, until_ms: timeMs + AFTER_MS }, RANGES[1]),
  );
}

export function eventScope({ kind, name }: HistorySubject): ApiRequest<'Diagnostics/Timeline'> {
  if (kind === 'cluster') return {};
  if (kind === 'volume') return { kind: 'service', name: name.split(':')[0]! };
  return kind === 'project' ? { name: `${name}/` } : { kind, name };
}

export function lineScope({ kind, name }: HistorySubject): ApiRequest<'Diagnostics/SearchLogs'> {
  if (kind === 'agent') return { host: name };
  return { name: kind === 'project' ? `${name}/` : name };
}

/** The history that explains an event. */
export function eventLink({ kind, id, owner = '', time_ms: timeMs }: api.TimelineEvent): string {
  if (kind === 'agent' && can('agent.read')) return historyAround(`${links.agent(id)}/history`, timeMs);
  const name = kind === 'service' || kind === 'job' ? id : owner;
  return historyAround(name === '' ? href('history') : href('history', name), timeMs);
}
