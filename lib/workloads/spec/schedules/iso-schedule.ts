// Parses ISO 8601 repeating intervals (`R5/2030-01-01T02:30:00/P1D`) and single times.
import { Temporal } from 'temporal-polyfill';
import { DAY_MS } from '../../../base/primitives/index.js';

const SHORTEST_PERIOD_MS = 1000;
const LONGEST_PERIOD_MS = 1000 * 366 * DAY_MS;
/** The end of the year 9999. */
const LATEST_MS = 253_402_300_799_999;
const INTERVAL = /^R(\d*|-1)\/([^/]*)\/([^/]*)$/;

/** Returns a function that gives an ISO 8601 schedule's next due time. Throws a RangeError for an invalid schedule. */
export function isoSlots(
  text: string,
  timeZone: string,
  anchorMs: number,
): (afterMs: number) => number | null {
  if (!text.startsWith('R')) {
    const { epochMilliseconds } = startOf(text, timeZone).zoned;
    return (afterMs) => (afterMs < epochMilliseconds ? epochMilliseconds : null);
  }
  const [, repeats, written, periodText] = INTERVAL.exec(text) ?? [];
  if (periodText === undefined) throw new RangeError('an interval has three parts, R[count]/start/period');
  const count = repeats === '' || repeats === '-1' ? Infinity : Number(repeats);
  const { zoned, plain } = startOf(written || new Date(anchorMs).toISOString(), timeZone);
  const { months, days, ms, aboutMs } = periodOf(periodText);
  // Count each slot from the start, so that a short month or a skipped hour does not shift the later slots.
  const slot = (n: number): number => {
    if (n === 0 || months + days === 0) return zoned.epochMilliseconds + n * ms;
    const date = plain.add({ months: n * months, days: n * days });
    return date.toZonedDateTime(zoned.timeZoneId).epochMilliseconds + n * ms;
  };
  return (afterMs) => {
    let n = Math.max(0, Math.floor((afterMs - zoned.epochMilliseconds) / aboutMs) - 1);
    while (n < count && slot(n) <= afterMs) n++;
    return n < count && slot(n) <= LATEST_MS ? slot(n) : null;
  };
}

const UNITS = ['years', 'months', 'weeks', 'days', 'hours', 'minutes', 'seconds', 'milliseconds'] as const;

/** Describes a valid schedule in words, such as `every 15 minutes from Tue 2030-01-01 02:30, 5 times`. */
export function describeIso(text: string, timeZone: string, formatTime: (ms: number) => string): string {
  const start = (written: string): string => formatTime(startOf(written, timeZone).zoned.epochMilliseconds);
  const [, repeats, written, periodText] = INTERVAL.exec(text) ?? [];
  if (periodText === undefined) return `once, at ${start(text)}`;
  const duration = Temporal.Duration.from(periodText);
  const period = UNITS.filter((unit) => duration[unit] !== 0)
    .map((unit) => `${duration[unit]} ${duration[unit] === 1 ? unit.slice(0, -1) : unit}`)
    .join(' ')
    .replace(/^1 (\w+)$/, '$1');
  const count = repeats === '' || repeats === '-1' ? '' : repeats === '1' ? ', once' : `, ${repeats} times`;
  return `every ${period} from ${written ? start(written) : 'when it is applied'}${count}`;
}

/** Parses a schedule's start. A time with an offset is that instant, and a time without one is local to `timeZone`. */
function startOf(
  text: string,
  timeZone: string,
): { zoned: Temporal.ZonedDateTime; plain: Temporal.PlainDateTime } {
  const offset = /[T ][\d:.,]+(Z|[+-]\d\d(?::?\d\d)?)$/.exec(text)?.[1];
  try {
    if (!/^\d{4}[^[]*$/.test(text)) throw new RangeError('it has no four-digit year, or has an annotation');
    if (offset === undefined) {
      const plain = Temporal.PlainDateTime.from(text);
      return { plain, zoned: plain.toZonedDateTime(timeZone) };
    }
    const zone = timeZone === 'UTC' && offset !== 'Z' ? offset : timeZone;
    const zoned = Temporal.Instant.from(text).toZonedDateTimeISO(zone);
    return { zoned, plain: zoned.toPlainDateTime() };
  } catch (cause) {
    throw new RangeError(`${text} is not a date and time such as 2030-01-01T02:30:00`, { cause });
  }
}

interface Period {
  readonly months: number;
  readonly days: number;
  readonly ms: number;
  /** The period's approximate length, with months of average length. */
  readonly aboutMs: number;
}

function periodOf(text: string): Period {
  const period = durationOf(text);
  if (period === null) throw new RangeError(`${JSON.stringify(text)} is not a period such as PT15M or P1D`);
  if (period.aboutMs < SHORTEST_PERIOD_MS || period.aboutMs > LONGEST_PERIOD_MS)
    throw new RangeError(`the period ${text} is not between one second and 1000 years`);
  return period;
}

/** Parses an ISO 8601 duration, or returns null if the text is not one. */
export function durationOf(text: string): Period | null {
  let duration: Temporal.Duration;
  try {
    duration = Temporal.Duration.from(text);
  } catch {
    return null;
  }
  const months = 12 * duration.years + duration.months;
  const days = 7 * duration.weeks + duration.days;
  const ms =
    ((duration.hours * 60 + duration.minutes) * 60 + duration.seconds) * 1000 + duration.milliseconds;
  return { months, days, ms, aboutMs: (months * 30.436875 + days) * DAY_MS + ms };
}
