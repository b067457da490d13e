// What all charts of a history share: the times, the marks, and the selection by pointer or keyboard.
import type { ComponentChildren } from 'preact';
import { useMemo, useRef } from 'preact/hooks';
import { MINUTE_MS } from '../../../../base/primitives/text/index.js';
import { words } from '../../data/format.js';
import type { api } from '../../data/http.js';
import { ObservableValue, useStore } from '../../data/store.js';
import { MARKS, markOf } from './events.js';
import { selectSpan, type Period, type HistorySpan } from './span.js';

/** A click or an arrow key selects one of so many equal parts. */
const PARTS = 24;
/** Marks of one kind that are closer than this share of the width are drawn as one. */
const MARK_WIDTH = 1 / 120;
const TICK_MINUTES = [5, 15, 120, 360, 2880, 10_080];
const MOST_TICKS = 5;
const CLOCK = new Intl.DateTimeFormat(undefined, { timeStyle: 'short', hourCycle: 'h23' });
const DATE = new Intl.DateTimeFormat(undefined, { month: 'short', day: 'numeric' });

/** The time under the pointer, and the span that is being dragged. */
export const pointedMs = new ObservableValue<number | null>(null);
const dragged = new ObservableValue<HistorySpan | null>(null);

export interface AxisProps {
  readonly period: Period;
  readonly events: readonly api.TimelineEvent[];
}

export function shareOf(ms: number, { since_ms: since, until_ms: until }: HistorySpan): number {
  return Math.min(1, Math.max(0, (ms - since) / (until - since)));
}

/** At round local times, also across a change of the clocks. */
function ticksOf({ shown, range }: Period): Date[] {
  const minutes = TICK_MINUTES.find((one) => range.ms / (one * MINUTE_MS) <= MOST_TICKS)!;
  const ticks: Date[] = [];
  for (let i = 0; ; i++) {
    const tick = new Date(shown.since_ms);
    const share = shareOf(tick.setHours(0, i * minutes, 0, 0), shown);
    if (share > 0.95) return ticks;
    if (share > 0.05) ticks.push(tick);
  }
}

/** An arrow key moves the selection by one part. With Shift, it widens the selection on that side. */
function afterArrow({ shown, selected, range }: Period, direction: -1 | 1, widens: boolean): HistorySpan {
  const partMs = range.ms / PARTS;
  if (selected === null) return { since_ms: shown.until_ms - partMs, until_ms: shown.until_ms };
  const availableMs = direction < 0 ? selected.since_ms - shown.since_ms : shown.until_ms - selected.until_ms;
  const byMs = direction * Math.max(0, Math.min(partMs, availableMs));
  return {
    since_ms: selected.since_ms + (widens && direction > 0 ? 0 : byMs),
    until_ms: selected.until_ms + (widens && direction < 0 ? 0 : byMs),
  };
}

export function TimeAxis({
  period,
  events,
  label,
  children,
}: AxisProps & { label: string; children?: ComponentChildren }) {
  const { shown, range } = period;
  const box = useRef<HTMLDivElement>(null);
  const anchorMs = useRef<number | null>(null);
  const pointed = useStore(pointedMs);
  const selected = useStore(dragged) ?? period.selected;
  const left = (ms: number): string => `${shareOf(ms, shown) * 100}%`;
  const timeAt = ({ clientX }: PointerEvent): number => {
    const { x, width } = box.current!.getBoundingClientRect();
    return shown.since_ms + Math.min(1, Math.max(0, (clientX - x) / width)) * range.ms;
  };
  const spanTo = (ms: number, anchor: number): HistorySpan => {
    const marginMs = Math.abs(ms - anchor) < range.ms * MARK_WIDTH ? range.ms / PARTS / 2 : 0;
    return { since_ms: Math.min(ms, anchor) - marginMs, until_ms: Math.max(ms, anchor) + marginMs };
  };
  const marks = useMemo(() => {
    const found = new Map<string, ComponentChildren>();
    for (const event of events) {
      const [mark, ms] = [markOf(event), event.time_ms];
      if (mark === null || ms < shown.since_ms || ms > shown.until_ms) continue;
      found.set(
        `${mark} ${Math.floor(shareOf(ms, shown) / MARK_WIDTH)}`,
        <span
          class={`mark ${mark} ${MARKS[mark].tone}`}
          style={{ left: left(ms) }}
          title={`${words(event.event)} ${event.name}: ${event.detail}`}
        />,
      );
    }
    return [...found.values()];
  }, [events, shown.since_ms, shown.until_ms]);
  return (
    <div
      ref={box}
      class="time-axis"
      role="application"
      aria-label={label}
      aria-describedby="how-to-select"
      tabIndex={0}
      onPointerDown={(event) => {
        if (event.button !== 0) return;
        anchorMs.current = timeAt(event);
        box.current!.setPointerCapture(event.pointerId);
      }}
      onPointerMove={(event) => {
        pointedMs.set(timeAt(event));
        if (anchorMs.current !== null) dragged.set(spanTo(timeAt(event), anchorMs.current));
      }}
      onPointerUp={(event) =>
        anchorMs.current !== null && selectSpan(spanTo(timeAt(event), anchorMs.current), shown)
      }
      onLostPointerCapture={() => {
        anchorMs.current = null;
        dragged.set(null);
      }}
      onPointerLeave={() => pointedMs.set(null)}
      onKeyDown={(event) => {
        if (event.key === 'Escape') selectSpan(null, shown);
        if (event.altKey || event.metaKey || (event.key !== 'ArrowLeft' && event.key !== 'ArrowRight'))
          return;
        event.preventDefault();
        selectSpan(afterArrow(period, event.key === 'ArrowLeft' ? -1 : 1, event.shiftKey), shown);
      }}
    >
      {selected && (
        <span
          class="selection"
          style={{ left: left(selected.since_ms), right: `calc(100% - ${left(selected.until_ms)})` }}
        />
      )}
      {children}
      {marks}
      {pointed !== null && <span class="pointer" style={{ left: left(pointed) }} />}
      {ticksOf(period).map((tick) => (
        <small style={{ left: left(tick.getTime()) }}>
          {(tick.getHours() + tick.getMinutes() === 0 ? DATE : CLOCK).format(tick)}
        </small>
      ))}
    </div>
  );
}
