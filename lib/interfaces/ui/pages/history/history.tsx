import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { MINUTE_MS } from '../../../../base/primitives/text/index.js';
import { Copyable, Prose } from '../../components/basics.js';
import { Choice, useSettled } from '../../components/controls.js';
import { Card, Gaps, Loaded, Notice } from '../../components/page.js';
import { EventSubject, eventTone } from '../../components/timeline.js';
import { message, moment, words } from '../../data/format.js';
import type { api } from '../../data/http.js';
import { useLoad } from '../../data/query.js';
import { setParams } from '../../shell/router.js';
import { HistoryChart } from './chart.js';
import { MARKS, findSubjectEvents, type FoundEvents } from './events.js';
import { SpanLogs } from './lines.js';
import { findCharts } from './series.js';
import { RANGES, fitDefaultRange, selectSpan, usePeriod, zoomParams, type Period } from './span.js';
import { eventLink, type HistorySubject } from './subject.js';
import { TimeAxis } from './time-axis.js';

const SHOWN_EVENTS = 100;
const NO_EVENTS: readonly api.TimelineEvent[] = [];
const REFRESH = { live: false, everyMs: 30_000 };

/** Charts, and the events and logs of the span that is selected on them. A volume has the logs of `logsOf`. */
export function History({ of: subject, logsOf = subject }: { of: HistorySubject; logsOf?: HistorySubject }) {
  const period = usePeriod();
  const { shown, selected } = period;
  // The passing of time must not cancel a slow load.
  const key = period.follows ? period.range.id : JSON.stringify(shown);
  const latest = useRef(shown);
  latest.current = shown;
  const found = useLoad(key, (signal) => findCharts(subject, latest.current, signal), REFRESH);
  const marked = useLoad(key, (signal) => findSubjectEvents(subject, latest.current, signal), REFRESH);
  const chosen = useLoad(
    useSettled(selected && JSON.stringify(selected)),
    (signal) => findSubjectEvents(subject, selected ?? shown, signal),
    REFRESH,
  );
  const events = marked.data?.events ?? NO_EVENTS;
  const axis = { period, events };
  useEffect(() => {
    const starts = found.data?.charts.flatMap(({ lines }) => lines.map(({ points }) => points[0]![0])) ?? [];
    if (starts.length > 0 && marked.data)
      fitDefaultRange(Math.min(...starts, events[0]?.time_ms ?? Infinity));
  }, [found.data, events]);
  return (
    <>
      <RangeBar period={period} />
      <Loaded query={found}>
        {({ enabled, charts, gaps }) => (
          <>
            {!enabled && (
              <Notice tone="quiet">
                <strong>This cluster keeps no history.</strong> This page has only the events and logs that
                the masters and agents still have. For charts, and for the logs of lost hosts, an admin runs{' '}
                <Copyable text="tepui install history" />
              </Notice>
            )}
            <Gaps of={found.error ? [...gaps, `The charts are out of date: ${found.error.message}`] : gaps} />
            {charts.length > 0 ? (
              <div class="history-charts">
                {charts.map((chart) => (
                  <HistoryChart key={chart.title} chart={chart} {...axis} />
                ))}
              </div>
            ) : (
              <Card
                title="Events over time"
                aside={enabled && gaps.length === 0 && <small class="muted">No metrics for this time</small>}
              >
                <TimeAxis {...axis} label="Events over time" />
              </Card>
            )}
          </>
        )}
      </Loaded>
      <SpanForm period={period} />
      <Card title="Events">
        <Loaded query={selected ? chosen : marked}>
          {(data) => <SpanEvents {...data} gaps={[...data.gaps, ...(marked.data?.gaps ?? [])]} />}
        </Loaded>
      </Card>
      <SpanLogs subject={logsOf} period={period} />
    </>
  );
}

function RangeBar({ period: { range, shown, follows, selected } }: { period: Period }) {
  const moveTo = (endMs: number): void =>
    setParams({ end: endMs < Date.now() ? String(endMs) : null, from: null, to: null });
  const choose = (id: string): void =>
    setParams(
      selected
        ? zoomParams(
            selected,
            RANGES.find((one) => one.id === id),
          )
        : { range: id },
    );
  return (
    <div class="history-bar">
      <div class="actions">
        <Choice
          label="Range"
          options={RANGES.map(({ id, label }) => [id, label])}
          value={range.id}
          onChange={choose}
        />
        <span class="row-actions">
          <button class="button small" onClick={() => moveTo(shown.since_ms)}>
            Earlier
          </button>
          <button class="button small" disabled={follows} onClick={() => moveTo(shown.until_ms + range.ms)}>
            Later
          </button>
          <button class="button small" disabled={follows} onClick={() => moveTo(Infinity)}>
            Now
          </button>
        </span>
      </div>
      <ul class="legend muted" aria-label="Marks">
        {Object.entries(MARKS).map(([mark, { label, tone }]) => (
          <li class={`${mark} ${tone}`}>{label}</li>
        ))}
      </ul>
    </div>
  );
}

function localTime(ms: number): string {
  return new Date(ms - new Date(ms).getTimezoneOffset() * MINUTE_MS).toISOString().slice(0, 19);
}

function SpanForm({ period: { shown, selected } }: { period: Period }) {
  const [typed, setTyped] = useState<readonly [from: string, to: string] | null>(null);
  useLayoutEffect(() => setTyped(null), [selected?.since_ms, selected?.until_ms]);
  const { since_ms: since, until_ms: until } = selected ?? shown;
  const [from, to] = typed ?? [localTime(since), localTime(until)];
  const submit = (event: Event): void => {
    event.preventDefault();
    setParams(
      zoomParams(typed ? { since_ms: Date.parse(from), until_ms: Date.parse(to) } : (selected ?? shown)),
    );
  };
  return (
    <form class="history-bar" aria-label="Span" onSubmit={submit}>
      <div class="actions">
        <label class="field">
          From
          <input
            type="datetime-local"
            step={1}
            required
            value={from}
            onInput={(event) => setTyped([event.currentTarget.value, to])}
          />
        </label>
        <label class="field">
          To
          <input
            type="datetime-local"
            step={1}
            required
            min={from}
            value={to}
            onInput={(event) => setTyped([from, event.currentTarget.value])}
          />
        </label>
        {(typed ?? selected) && <button class="button small">{typed ? 'Show' : 'Zoom in'}</button>}
        {selected && (
          <button type="button" class="button small" onClick={() => selectSpan(null, shown)}>
            Clear
          </button>
        )}
      </div>
      <small id="how-to-select" class="muted">
        Drag on a chart to select a span, or use the arrow keys and Shift. Legends give its highest point.
        CPUs and traffic are means, so a shorter range shows higher peaks.
      </small>
    </form>
  );
}

function SpanEvents({ events, gaps, isUnanswered }: FoundEvents) {
  const [most, setMost] = useState(SHOWN_EVENTS);
  return (
    <>
      {events.length === 0 ? (
        <p class="muted">
          {isUnanswered
            ? 'The search is incomplete, so there may be events in this span.'
            : 'No events in this span.'}
        </p>
      ) : (
        <div class="span-events" role="region" aria-label="Events" tabIndex={0}>
          <ol class="timeline">
            {events
              .slice(-most)
              .reverse()
              .map((event) => (
                <li class={eventTone(event)}>
                  <p>
                    <strong>{words(event.event)}</strong> <EventSubject event={event} to={eventLink(event)} />{' '}
                    <span class="muted">
                      <Prose text={event.detail} />
                    </span>
                  </p>
                  <time>{moment(event.time_ms)}</time>
                </li>
              ))}
          </ol>
          {events.length > most && (
            <button class="text-button" onClick={() => setMost(most + SHOWN_EVENTS)}>
              Show older events
            </button>
          )}
        </div>
      )}
      <EventGaps gaps={gaps} />
    </>
  );
}

export function EventGaps({ gaps }: Pick<FoundEvents, 'gaps'>) {
  return gaps.length === 0 ? null : (
    <p class="muted">
      <small>
        <Prose text={[...new Set(gaps)].map(message).join(' ')} />
      </small>
    </p>
  );
}
