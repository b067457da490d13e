export type TimelineKind = 'task' | 'service' | 'job' | 'agent' | 'framework' | 'cluster';
export type Severity = 'info' | 'warning' | 'error';

/** One event of the timeline, which is the history of a task, service, job, agent, framework or the cluster. */
export interface TimelineEntry {
  readonly timeMs: number;
  readonly revision: number;
  readonly kind: TimelineKind;
  readonly id: string;
  readonly name: string;
  readonly event: string;
  readonly detail: string;
  readonly severity: Severity;
  readonly frameworkId?: string;
  readonly agentId?: string;
  /** The role of the task, service or job, which decides who may see the event. */
  readonly role?: string;
  /** For a task's event: the name of the task's service or job, or empty if it has none. */
  readonly owner?: string;
  readonly launchedMs?: number;
  /** The reason of the task's last status update, as the state machine numbers it. */
  readonly reason?: number;
  /** For an event about a master: how many times that master had started. */
  readonly boot?: number;
}

/** What happened: the event's name, its text and its severity, without its subject and its time. */
export type EventDescription = readonly [event: string, detail: string, severity?: Severity];

export type TimelineSubject = Pick<TimelineEntry, 'kind' | 'id' | 'name' | 'role'>;

export function eventOf(
  subject: TimelineSubject,
  [event, detail, severity = 'info']: EventDescription,
  timeMs: number,
  revision: number,
): TimelineEntry {
  return { timeMs, revision, ...subject, event, detail: truncateDetail(detail), severity };
}

const DETAIL_LENGTH = 300;

/** Truncates an event's detail. The result is a copy, since a slice would keep the whole text in memory. */
export function truncateDetail(text: string): string {
  return text.length <= DETAIL_LENGTH
    ? text
    : `${Array.from(text.slice(0, DETAIL_LENGTH + 1))
        .slice(0, -2)
        .join('')}…`;
}

/**
 * Returns a key that is equal for all reports of one event, whether from two masters, or from the timeline and the
 * state.
 */
export function eventKey({ kind, id, frameworkId, event, detail, timeMs, revision }: TimelineEntry): string {
  // The key of an election has no time, since each master notes the election by its own clock.
  if (event === 'leader') return `leader ${detail}`;
  return JSON.stringify([kind, id, frameworkId, event, timeMs, kind === 'task' ? revision : 0]);
}
