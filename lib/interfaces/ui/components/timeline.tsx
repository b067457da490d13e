import type { ComponentChildren } from 'preact';
import { words } from '../data/format.js';
import type { ApiRequest, api } from '../data/http.js';
import { useQuery } from '../data/query.js';
import { links } from '../shell/links.js';
import { Ago, toneOf, type Tone } from './basics.js';
import { Card, Loaded } from './page.js';

const TONES: Readonly<Record<string, Tone>> = { error: 'bad', warning: 'warn' };

export function eventTone({ severity, event }: api.TimelineEvent): Tone {
  return TONES[severity] ?? toneOf(event);
}

export function isAboutMaster({ kind, id }: api.TimelineEvent): boolean {
  return kind === 'cluster' && id !== '';
}

/** Says what kind of thing an event is about, since a name alone may be that of a host, a master or a service. */
export function EventSubject({ event, to }: { event: api.TimelineEvent; to: string }) {
  const name = event.name || event.id;
  return (
    <>
      {name !== '' && `${isAboutMaster(event) ? 'master' : event.kind} `}
      <a href={to}>{name || event.kind}</a>
    </>
  );
}

/** The page of what an event or finding is about. */
export function subjectLink(kind: string, id: string, frameworkId = ''): string {
  if (kind === 'task')
    return frameworkId === '' ? `#/tasks?show=all&q=${encodeURIComponent(id)}` : links.task(frameworkId, id);
  if (kind === 'agent' || kind === 'framework' || kind === 'service' || kind === 'job' || kind === 'volume')
    return links[kind](id);
  return '#/masters';
}

interface TimelineProps {
  readonly title?: string;
  readonly aside?: ComponentChildren;
  readonly of: ApiRequest<'Diagnostics/Timeline'>;
}

/** What happened, newest first. */
export function Timeline({ title = 'Timeline', aside, of }: TimelineProps) {
  const query = useQuery('Diagnostics/Timeline', of);
  const isOther = ({ kind, id }: api.TimelineEvent): boolean => kind !== of.kind || id !== of.name;
  return (
    <Card title={title} aside={aside}>
      <Loaded query={query}>
        {({ events, truncated }) => (
          <>
            <ol class="timeline" hidden={events.length === 0}>
              {events.toReversed().map((event) => (
                <li class={eventTone(event)}>
                  <p>
                    <strong>{words(event.event)}</strong>{' '}
                    {isOther(event) && (
                      <EventSubject
                        event={event}
                        to={subjectLink(event.kind, event.id, event.framework_id)}
                      />
                    )}{' '}
                    <span class="muted">{event.detail}</span>
                  </p>
                  <Ago ms={event.time_ms} />
                </li>
              ))}
            </ol>
            {events.length === 0 && <p class="muted">Nothing has happened yet.</p>}
            {truncated && of.name !== undefined && (
              <p class="muted">
                <code>tepui timeline</code> shows older events.
              </p>
            )}
          </>
        )}
      </Loaded>
    </Card>
  );
}
