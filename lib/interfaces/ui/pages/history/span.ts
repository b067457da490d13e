// The time that the charts cover, and the part of it that is selected. Both are in the page's link.
import { useEffect, useState } from 'preact/hooks';
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../../../base/primitives/text/index.js';
import { useStore, visible } from '../../data/store.js';
import { route, setParams } from '../../shell/router.js';

const FOLLOW_EVERY_MS = 15_000;

export const RANGES = [
  { id: '15m', label: '15 min', ms: 15 * MINUTE_MS },
  { id: '1h', label: 'Hour', ms: HOUR_MS },
  { id: '6h', label: '6 hours', ms: 6 * HOUR_MS },
  { id: '1d', label: 'Day', ms: DAY_MS },
  { id: '7d', label: 'Week', ms: 7 * DAY_MS },
  { id: '30d', label: 'Month', ms: 30 * DAY_MS },
] as const;

export interface HistorySpan {
  readonly since_ms: number;
  readonly until_ms: number;
}

export interface Period {
  readonly range: (typeof RANGES)[number];
  readonly shown: HistorySpan;
  /** The charts end at the present, and move with it. */
  readonly follows: boolean;
  readonly selected: HistorySpan | null;
}

/** Null for what is no time, or is too early to have a month before it. */
function parseTime(text: string | null): number | null {
  return /^[1-9]\d{10,12}$/.test(text ?? '') ? Number(text) : null;
}

export function usePeriod(): Period {
  const { query } = useStore(route);
  const [nowMs, setNow] = useState(Date.now());
  useEffect(() => {
    const timer = setInterval(() => visible.value && setNow(Date.now()), FOLLOW_EVERY_MS);
    return () => clearInterval(timer);
  }, []);
  const range = RANGES.find(({ id }) => id === query.get('range')) ?? RANGES[3];
  const [from, to] = [parseTime(query.get('from')), parseTime(query.get('to'))];
  const endMs = Math.min(nowMs, parseTime(query.get('end')) ?? nowMs);
  return {
    range,
    shown: { since_ms: endMs - range.ms, until_ms: endMs },
    follows: endMs === nowMs,
    selected: from !== null && to !== null && from < to ? { since_ms: from, until_ms: to } : null,
  };
}

/** Unless the link names a time, it shortens the range to what a young history fills. */
export function fitDefaultRange(oldestMs: number): void {
  const range = RANGES.find(({ ms }) => ms >= HOUR_MS && ms < DAY_MS && oldestMs > Date.now() - ms);
  if (range && !['range', 'end', 'from'].some((key) => route.value.query.has(key)))
    setParams({ range: range.id });
}

function selectionParams({ since_ms: since, until_ms: until }: HistorySpan): Record<string, string> {
  return { from: String(Math.floor(since / 1000) * 1000), to: String(Math.ceil(until / 1000) * 1000) };
}

/** Selects the span, in the middle of the range. Default: the shortest range that holds it. */
export function zoomParams(
  span: HistorySpan,
  range = RANGES.find(({ ms }) => ms >= span.until_ms - span.since_ms) ?? RANGES[5],
): Record<string, string> {
  const end = String(Math.round((span.since_ms + span.until_ms + range.ms) / 2));
  return { range: range.id, end, ...selectionParams(span) };
}

/** A selection holds the charts still, so that its link shows the same on another day. */
export function selectSpan(span: HistorySpan | null, shown: HistorySpan): void {
  const isRecent = shown.until_ms > Date.now() - (shown.until_ms - shown.since_ms) / 4;
  if (span === null) setParams({ from: null, to: null, ...(isRecent && { end: null }) });
  else setParams({ end: String(shown.until_ms), ...selectionParams(span) });
}
