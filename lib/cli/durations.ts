import { TepuiError, UNITS, parseQuantity } from '../base/index.js';

/** Milliseconds stay exact integers when a date is added. */
const LONGEST_SECONDS = 1e12;

/** A flag's duration in milliseconds; a plain number is seconds. Throws USAGE. */
export function durationFlag(flag: string, text: string, leastMs = 0): number {
  const seconds = parseQuantity(text, UNITS.seconds) ?? (text.trim() === '' ? NaN : Number(text));
  const ms = Math.round(seconds * 1000);
  if (seconds >= 0 && seconds <= LONGEST_SECONDS && ms >= leastMs) return ms;
  throw new TepuiError(
    'USAGE',
    `${flag} must be seconds, or a duration such as 90s, 10m, 2h or 30d, not "${text}"`,
  );
}

/** A duration that is not zero. */
export function lifetimeFlag(flag: string, text: string): number {
  return durationFlag(flag, text, 1);
}

const CLOCK_TIME = /^([01]?\d|2[0-3]):([0-5]\d)(?::([0-5]\d))?$/;

/** A time, or how long ago it was. A time of day is local, and without a day it is the last one that has passed. */
export function pastTimeFlag(flag: string, text: string, nowMs: number = Date.now()): number {
  const timeMs = parseTime(flag, text.trim(), nowMs);
  if (!Number.isNaN(timeMs)) return Math.max(1, timeMs);
  throw new TepuiError(
    'USAGE',
    `${flag} must be a duration such as 10m, or a time such as 02:00, "yesterday 23:00" or 2030-01-31T12:00:00Z, not "${text}"`,
  );
}

/** `--since` and `--until`. After a `--since` that names a time, a time of day is the next one. */
export function spanFlags(
  since: string | undefined,
  until: string | undefined,
  nowMs: number = Date.now(),
): { sinceMs?: number; untilMs?: number } {
  const start = since === undefined ? {} : { sinceMs: pastTimeFlag('--since', since, nowMs) };
  if (until === undefined) return start;
  const { sinceMs = 0 } = start;
  const untilMs =
    CLOCK_TIME.test(until) && since?.includes(':') === true
      ? localTime(sinceMs, localTime(sinceMs, 0, until) < sinceMs ? 1 : 0, until)
      : pastTimeFlag('--until', until, nowMs);
  if (untilMs > sinceMs) return { ...start, untilMs };
  const [from, to] = [sinceMs, untilMs].map((ms) => new Date(ms).toISOString());
  throw new TepuiError('USAGE', `--until (${to}) must be later than --since (${from})`);
}

function parseTime(flag: string, text: string, nowMs: number): number {
  if (/^now$/i.test(text)) return nowMs;
  if (/^\d{4}-\d\d-\d\d/.test(text)) return Date.parse(text);
  const [, day, clock = '0:00'] = /^(today|yesterday)(?: +(.+))?$/.exec(text.toLowerCase()) ?? [];
  if (day !== undefined) return localTime(nowMs, day === 'today' ? 0 : -1, clock);
  if (text.includes(':')) return localTime(nowMs, localTime(nowMs, 0, text) > nowMs ? -1 : 0, text);
  return /^\d/.test(text) ? nowMs - durationFlag(flag, text.replace(/ +ago$/, '')) : NaN;
}

/** That time of day, so many calendar days after `baseMs`. NaN if `clock` is no time of day. */
function localTime(baseMs: number, days: number, clock: string): number {
  const [, hours, minutes, seconds = 0] = CLOCK_TIME.exec(clock) ?? [];
  const base = new Date(baseMs);
  const day = [base.getFullYear(), base.getMonth(), base.getDate() + days] as const;
  return new Date(...day, Number(hours), Number(minutes), Number(seconds)).getTime();
}
