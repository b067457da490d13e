// Computes the times at which a job is due, which are called its slots.
import { Cron } from 'croner';
import { TepuiError } from '../../../base/primitives/index.js';
import { isoSlots } from './iso-schedule.js';
import { timeZoneFault } from './time-zones.js';

/** Returns the first time after `afterMs` at which the job is due, or null if there is none. */
export type NextSlot = (afterMs: number) => number | null;

const LONGEST_SCHEDULE = 256;
const FORMS =
  'write cron ("30 2 * * *", "@hourly"), an ISO 8601 interval ("R/2030-01-01T02:30:00/P1D") or a time ("2030-01-01T02:30:00")';

export function isIsoSchedule(schedule: string): boolean {
  return /^(R-?\d*\/|\d{4}-\d\d-\d\d)/i.test(schedule.trim());
}

/** Parses a cron or ISO 8601 schedule. An interval without a start begins at `anchorMs`. Throws INVALID_ARGUMENT. */
export function parseSchedule(schedule: string, timeZone: string, anchorMs: number): NextSlot {
  const fault = timeZoneFault(timeZone);
  if (fault !== null) throw new TepuiError('INVALID_ARGUMENT', fault);
  if (schedule.length > LONGEST_SCHEDULE)
    throw new TepuiError(
      'INVALID_ARGUMENT',
      `the schedule has ${schedule.length} characters; the limit is ${LONGEST_SCHEDULE}`,
    );
  try {
    const text = schedule.trim();
    return isIsoSchedule(text) ? isoSlots(text.toUpperCase(), timeZone, anchorMs) : cronSlots(text, timeZone);
  } catch (error) {
    const cause = (error as Error).message.replace(/^Cron\w*: /, '').replace(/\.$/, '');
    throw new TepuiError(
      'INVALID_ARGUMENT',
      `${JSON.stringify(schedule)} is not a schedule: ${cause}; ${FORMS}`,
    );
  }
}

/** Returns why the schedule is invalid, or null if it is valid. */
export function scheduleFault(schedule: string, timeZone: string): string | null {
  try {
    parseSchedule(schedule, timeZone, 0);
    return null;
  } catch (error) {
    if (!(error instanceof TepuiError)) throw error;
    return error.message;
  }
}

/** Returns an error text if a valid schedule does not repeat, as a schedule of backups must, and otherwise null. */
export function repetitionFault(schedule: string, timeZone: string, afterMs: number = 0): string | null {
  const next = parseSchedule(schedule, timeZone, 0);
  return next(next(afterMs) ?? afterMs) === null ? 'must repeat; write one such as "0 3 * * *"' : null;
}

const LONG_NAME =
  /\b(?:(?:sun|mon|tues|wednes|thurs|fri|satur)day|tues|weds|thurs?|january|february|march|april|june|july|august|sept(?:ember)?|october|november|december)\b/gi;

/** Rewrites tabs as spaces and `Monday` as `MON`, so that every release can read the schedule. */
export function normalizeSchedule(written: string): string {
  return written
    .replace(/\n$/, '')
    .replaceAll('\t', ' ')
    .replaceAll(LONG_NAME, (name) => name.slice(0, 3).toUpperCase());
}

/** Describes a cron expression in words, such as `at 02:30, on Monday`. */
export function describeCron(pattern: string): string {
  const sentence = new Cron(pattern.trim(), { sloppyRanges: true }).describe() ?? pattern;
  return sentence
    .replace(/^At every/, 'every')
    .replace(/^./, (first) => first.toLowerCase())
    .replace(/\.$/, '');
}

function cronSlots(pattern: string, timeZone: string): NextSlot {
  // Refuse a pattern with a colon, which Croner would read as a date.
  if (pattern.includes(':'))
    throw new RangeError('a date must be written as YYYY-MM-DD, and cron has no colons');
  if (/^(?:CRON_)?TZ=/.test(pattern)) throw new RangeError('the time zone belongs in the key timeZone');
  // Without a function to call, a Cron starts no timer. `no-wildcard` treats clock changes as Vixie cron does.
  const cron = new Cron(pattern, {
    ...(timeZone === 'UTC' ? { utcOffset: 0 } : { timezone: timeZone }),
    sloppyRanges: true,
    fixedTimeRule: 'no-wildcard',
  });
  const next: NextSlot = (afterMs) => cron.nextRun(new Date(afterMs))?.getTime() ?? null;
  if (next(0) === null) throw new RangeError('no date matches it');
  return next;
}

/**
 * Returns the last due time after `afterMs` and up to `untilMs`, or null. It bisects, so it takes some 40 steps however
 * many due times lie between.
 */
export function lastSlot(next: NextSlot, afterMs: number, untilMs: number): number | null {
  let last: number | null = null;
  let high = untilMs;
  for (let probe = afterMs; probe < high; probe = Math.floor(((last ?? high) + high) / 2)) {
    const slot = next(probe);
    if (slot !== null && slot <= untilMs) last = slot;
    else high = probe;
  }
  return last;
}
