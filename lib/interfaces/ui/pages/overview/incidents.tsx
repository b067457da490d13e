// What went wrong lately, also if everything is healthy again.
import { useState } from 'preact/hooks';
import { DAY_MS, MINUTE_MS } from '../../../../base/primitives/text/index.js';
import { Ago } from '../../components/basics.js';
import { Choice } from '../../components/controls.js';
import { Card, Loaded } from '../../components/page.js';
import { message, moment, number } from '../../data/format.js';
import type { api } from '../../data/http.js';
import { useLoad } from '../../data/query.js';
import { useParam } from '../../shell/router.js';
import { MARKS, findEvents, markOf } from '../history/events.js';
import { EventGaps } from '../history/history.js';
import { eventLink } from '../history/subject.js';
import { findFailingFrameworks, type FailingFramework } from './failing-frameworks.js';

const SHOWN = 5;
/** Failures this close to a failed deployment, or to the loss of their host, are a part of that incident. */
const RELATED_MS = 10 * MINUTE_MS;

const HEADLINES = {
  host: 'became unreachable',
  master: 'became unreachable',
  memory: 'ran out of memory',
  deployment: 'had a deployment that failed',
  failover: 'failed over',
  lost: 'lost a task with its host',
  failure: 'had a task that failed',
  drill: 'has a backup that failed its drill',
  other: 'reported an error',
} as const;

interface Incident {
  readonly cause: keyof typeof HEADLINES;
  /** Oldest first. */
  readonly events: api.TimelineEvent[];
  readonly framework?: FailingFramework | undefined;
}

function causeOf({ kind, event, detail, severity, owner = '' }: api.TimelineEvent): Incident['cause'] | null {
  // The drill reports its own result.
  if (/^drill-[0-9a-f]{8}$/.test(owner)) return null;
  if (event === 'unreachable' && kind === 'cluster') return 'master';
  if (event === 'unreachable') return kind === 'agent' ? 'host' : 'lost';
  if (event === 'rolled-back' || event === 'deployment-failed') return 'deployment';
  if (event === 'gone') return 'lost';
  if (event === 'drill-failed') return 'drill';
  if (event === 'failed-over') return 'failover';
  if (severity !== 'error') return null;
  if (kind !== 'task') return 'other';
  return /memory limit|out of memory|limitation memory/i.test(detail) ? 'memory' : 'failure';
}

/** One for each subject and cause. Plain failures come last, since they can be many. */
function groupIncidents(events: readonly api.TimelineEvent[]): Incident[] {
  const larger = events.filter((one) => ['host', 'deployment'].includes(causeOf(one) ?? ''));
  const isExplained = ({ time_ms: ms, owner, agent_id: agent }: api.TimelineEvent, cause: string): boolean =>
    (cause === 'lost' || cause === 'failure') &&
    larger.some(
      ({ id, time_ms: atMs }) =>
        Math.abs(atMs - ms) < RELATED_MS &&
        (id === agent ? cause === 'lost' || ms >= atMs : id === owner && cause === 'failure'),
    );
  const incidents = new Map<string, Incident>();
  for (const event of events) {
    const cause = causeOf(event);
    if (cause === null || isExplained(event, cause)) continue;
    const key = `${cause} ${event.owner || event.framework_id || event.id}`;
    (incidents.get(key) ?? incidents.set(key, { cause, events: [] }).get(key)!).events.push(event);
  }
  return [...incidents.values()].sort(
    (a, b) =>
      Number(a.cause === 'failure') - Number(b.cause === 'failure') ||
      b.events.at(-1)!.time_ms - a.events.at(-1)!.time_ms,
  );
}

function Row({ incident: { cause, events, framework } }: { incident: Incident }) {
  const newest = events.at(-1)!;
  // A failure and its rollback come in either order.
  const last =
    events.findLast((one) => one.event === 'rolled-back' && newest.time_ms - one.time_ms < MINUTE_MS) ??
    newest;
  const times = events.filter(({ event }) => cause !== 'deployment' || event === last.event).length;
  const kind = cause === 'master' ? 'Master ' : last.kind === 'agent' ? 'Host ' : '';
  const name = framework?.title ?? `${kind}${last.owner || last.name || 'The cluster'}`;
  // "7 times" after "had a task that failed" would say that one task failed that often.
  const isCounted = cause === 'failure' && times > 1;
  const headline = isCounted
    ? `had ${number(times)} task failures`
    : `${framework && cause === 'memory' ? 'had tasks that ' : ''}${HEADLINES[cause]}`;
  return (
    <li class={MARKS[markOf(last) ?? 'restart'].tone}>
      <div>
        <a href={framework?.link ?? eventLink(last)}>
          <strong>{name}</strong> {last.event === 'rolled-back' ? 'was rolled back' : headline}
        </a>
        {times > 1 && !isCounted && (
          <small class="muted" title={`Since ${moment(events[0]!.time_ms)}`}>
            {' '}
            {number(times)} times
          </small>
        )}
        <p class="muted clamped" title={last.detail}>
          {message(last.detail.replace(/^version \d+, because |; restarting [^;]*$/g, ''))}
        </p>
      </div>
      <Ago ms={last.time_ms} />
    </li>
  );
}

export function Incidents() {
  const [past, setPast] = useParam('past', 'day');
  const [showsAll, setShowsAll] = useState(false);
  const days = past === 'week' ? 7 : 1;
  const load = async (signal: AbortSignal) => {
    const { events, ...rest } = await findEvents(
      { troubles: true, notable: true, since_ms: Date.now() - days * DAY_MS },
      signal,
    );
    const incidents = groupIncidents(events);
    const frameworks = await findFailingFrameworks(incidents, signal);
    return { incidents: incidents.map((one, i) => ({ ...one, framework: frameworks[i] })), ...rest };
  };
  const query = useLoad(past, load, { live: false, everyMs: 15_000 });
  return (
    <Card
      title="Incidents"
      aside={
        <Choice
          label="Time"
          value={past}
          onChange={setPast}
          options={[
            ['day', '24 hours'],
            ['week', '7 days'],
          ]}
        />
      }
    >
      <Loaded query={query}>
        {({ incidents, gaps, isUnanswered }) => (
          <>
            {incidents.length === 0 ? (
              isUnanswered ? (
                <p class="muted">The masters remember no failure, but the record is incomplete.</p>
              ) : (
                <p class="pulse good">No failure is on record.</p>
              )
            ) : (
              <ol class="timeline" aria-label="Incidents">
                {incidents.slice(0, showsAll ? undefined : SHOWN).map((one) => (
                  <Row incident={one} />
                ))}
              </ol>
            )}
            {!showsAll && incidents.length > SHOWN && (
              <button class="text-button" onClick={() => setShowsAll(true)}>
                Show {number(incidents.length - SHOWN)} more
              </button>
            )}
            <EventGaps gaps={gaps} />
          </>
        )}
      </Loaded>
    </Card>
  );
}
