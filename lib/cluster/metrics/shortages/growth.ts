// Forecasts when a disk or volume will be full. A single jump in usage, such as a data import, or a daily rise and fall
// does not count as a trend.
import { HOUR_MS } from '../../../base/primitives/index.js';

const KEPT_HOURS = 96;
const DAYS_LEFT = { warn: 5, clear: 10 } as const;
/** A warning stays this long after its trend was last seen, so that a night without growth does not clear it. */
const HOLD_HOURS = 18;
const SPAN_HOURS = 2;
const LEAST_SPANS = 4;
/** A rise that has lasted fewer hours than this may still be undone by a daily clean-up. */
const CYCLE_HOURS = 26;

export interface SpaceUsage {
  readonly usedBytes: number;
  readonly capacityBytes: number;
}

type Point = readonly [hour: number, usedBytes: number];

interface Trend {
  readonly bytesPerDay: number;
  /** The usage from which the forecast extrapolates. */
  readonly levelBytes: number;
  /** The number of days into the future for which the trend can be trusted. */
  readonly days: number;
}

export interface GrowthHistory {
  /** The first measurement of each hour, oldest first. */
  readonly points: readonly Point[];
  readonly warning?: SpaceUsage & { readonly bytesPerDay: number; readonly hour: number };
}

/**
 * Adds a measurement to the history of a disk or volume, and updates the warning that it will soon be full. Within the
 * same hour it returns `before` itself, unless the measurement clears the warning.
 */
export function recordSpaceUsage(
  before: GrowthHistory | undefined,
  space: SpaceUsage,
  nowMs: number,
): GrowthHistory {
  const hour = Math.floor(nowMs / HOUR_MS);
  const { capacityBytes, usedBytes } = space;
  const daysLeft = (levelBytes: number, bytesPerDay: number): number =>
    (capacityBytes - levelBytes) / bytesPerDay;
  const held = before?.warning;
  const isSameHour = before?.points.at(-1)?.[0] === hour;
  if (isSameHour && held === undefined) return before;
  const earlier = before?.points.filter(([at]) => at < hour && at >= hour - KEPT_HOURS) ?? [];
  // Count space as freed only below the lowest usage of the last 24 hours, because a daily clean-up reaches that low
  // anyway.
  const lastDay = usesOfDay(earlier, hour - 1);
  const freedBytes = lastDay.length === 0 ? 0 : Math.max(0, Math.min(...lastDay) - usedBytes);
  if (held && daysLeft(held.usedBytes - freedBytes, held.bytesPerDay) > DAYS_LEFT.clear)
    return { points: [[hour, usedBytes]] };
  if (isSameHour) return before;
  const points: Point[] = [...earlier, [hour, usedBytes]];
  const trend = [dailyTrend(points, hour), steadyTrend(points, hour)].find(
    (one) =>
      one &&
      daysLeft(one.levelBytes, one.bytesPerDay) <=
        (held ? DAYS_LEFT.clear : Math.min(one.days, DAYS_LEFT.warn)),
  );
  if (trend === undefined)
    return held && hour - held.hour < HOLD_HOURS ? { points, warning: held } : { points };
  return {
    points,
    warning: { capacityBytes, usedBytes: trend.levelBytes, bytesPerDay: Math.ceil(trend.bytesPerDay), hour },
  };
}

/** Returns whether the last measurement is so old that the history no longer describes the disk or volume. */
export function isOutdated({ points }: GrowthHistory, nowMs: number): boolean {
  return nowMs / HOUR_MS - points.at(-1)![0] > HOLD_HOURS;
}

function usesOfDay(points: readonly Point[], lastHour: number): number[] {
  return points.filter(([at]) => at <= lastHour && at > lastHour - 24).map(([, used]) => used);
}

/**
 * Returns a trend if, on each of the last three days, both the lowest and the highest usage exceeded those of the day
 * before.
 */
function dailyTrend(points: readonly Point[], hour: number): Trend | undefined {
  const days = [72, 48, 24, 0].map((ago) => usesOfDay(points, hour - ago));
  if (days.some((uses) => uses.length < 20)) return undefined;
  const [lows, highs] = [days.map((uses) => Math.min(...uses)), days.map((uses) => Math.max(...uses))];
  const bytesPerDay = Math.min(
    ...[lows, highs].flatMap((uses) => uses.slice(1).map((use, i) => use - uses[i]!)),
  );
  return bytesPerDay > 0 ? { bytesPerDay, levelBytes: highs.at(-1)!, days: Infinity } : undefined;
}

/**
 * Returns a trend if usage rose in each of the last `LEAST_SPANS` spans of `SPAN_HOURS`. The smallest of those rises
 * sets the rate, so a single jump does not inflate it.
 */
function steadyTrend(points: readonly Point[], hour: number): Trend | undefined {
  const useAt = (spansAgo: number): number =>
    points.findLast(([at]) => at <= hour - spansAgo * SPAN_HOURS)?.[1] ?? NaN;
  const rise = (spansAgo: number): number => useAt(spansAgo) - useAt(spansAgo + 1);
  const least = Math.min(...Array.from({ length: LEAST_SPANS }, (_, ago) => rise(ago)));
  if (!(least > 0)) return undefined;
  let spans = LEAST_SPANS;
  while (rise(spans) >= least / 4) spans++;
  const [hours, levelBytes, bytesPerDay] = [spans * SPAN_HOURS, useAt(0), (least * 24) / SPAN_HOURS];
  if (hours >= CYCLE_HOURS) return { bytesPerDay, levelBytes, days: Infinity };
  const wasAsHigh = points.some(([at, used]) => at <= hour - hours && used + least >= levelBytes);
  return wasAsHigh ? undefined : { bytesPerDay, levelBytes, days: (CYCLE_HOURS - hours) / 24 };
}
