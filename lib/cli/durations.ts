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

/** A time, or how long ago it was. */
export function pastTimeFlag(flag: string, text: string): number {
  const isTime = /^\d{4}-\d\d-\d\d/.test(text);
  if (!isTime && /^\d/.test(text)) return Math.max(1, Date.now() - durationFlag(flag, text));
  const timeMs = isTime ? Date.parse(text) : NaN;
  if (!Number.isNaN(timeMs)) return Math.max(1, timeMs);
  throw new TepuiError(
    'USAGE',
    `${flag} must be a duration such as 10m, or a time such as 2030-01-31T12:00:00Z, not "${text}"`,
  );
}
