// Times, as people type and read them.
import { DAY_MS, UNITS, parseQuantity } from '../../base/primitives/index.js';

const TIME =
  /^(?:(?<date>\d{4}-\d\d-\d\d|today|yesterday)[T ]+)?(?<hour>\d\d?):(?<minute>\d\d)(?::(?<second>\d\d)(?:[.,](?<fraction>\d+))?)? *(?<zone>Z|UTC|GMT|[+-]\d\d(?::?[0-5]\d)?)?$/i;

/** The groups of `TIME`. */
type ClockTime = Readonly<Record<string, string | undefined>>;

export interface ParsedTime {
  /** NaN if the text is not a time. */
  readonly timeMs: number;
  /** Why `timeMs` is only a guess, with the remedy. It follows the text in a message. */
  readonly doubt?: string;
}

/** A time, or how long ago it was. Without a zone it is local, and without a day it is the last one that has passed. */
export function parseTime(text: string, nowMs: number): ParsedTime {
  const clock = TIME.exec(text)?.groups;
  if (clock !== undefined) return parseClockTime(text, clock, nowMs);
  if (/^now$/i.test(text)) return { timeMs: nowMs };
  const doubt = "is not a time; write 14:05, '2030-01-31 14:05:30 +01:00', or 10m for ten minutes ago";
  if (/^\d{4}-\d\d-\d\d/.test(text)) return { timeMs: Date.parse(text), doubt };
  if (/^(?:today|yesterday)$/i.test(text)) return { ...parseTime(`${text} 0:00`, nowMs), doubt };
  if (!/^\d/.test(text)) return { timeMs: NaN };
  const duration = text.replace(/ +ago$/, '');
  const timeMs = nowMs - Math.round(1000 * (parseQuantity(duration, UNITS.seconds) ?? Number(duration)));
  return /\d$/.test(duration) ? { timeMs, doubt } : { timeMs };
}

/** The first such time of day from `sinceMs` on. Undefined unless the text is a time without a day. */
export function nextTimeOfDay(text: string, sinceMs: number): number | undefined {
  const clock = TIME.exec(text)?.groups;
  if (clock === undefined || clock['date'] !== undefined) return undefined;
  return [0, 1]
    .map((days) => timeOnDay(dayAfter(sinceMs, days, clock), clock).timeMs)
    .find((timeMs) => timeMs >= sinceMs);
}

/** `2030-01-31 13:00:00 +01:00`, which `parseTime` reads. */
export function formatLocalTime(timeMs: number): string {
  const offsetMs = localOffsetMs(timeMs);
  const zone = offsetMs === 0 ? 'UTC' : (offsetMs < 0 ? '-' : '+') + iso(Math.abs(offsetMs)).slice(11, 16);
  return `${iso(timeMs + offsetMs)
    .replace('T', ' ')
    .replace(/(?:\.000)?Z/, '')} ${zone}`;
}

function parseClockTime(text: string, clock: ClockTime, nowMs: number): ParsedTime {
  const { date = '' } = clock;
  const day = /^\d/.test(date) ? date : dayAfter(nowMs, /^y/i.test(date) ? -1 : 0, clock);
  const parsed = timeOnDay(day, clock);
  if (Number.isNaN(parsed.timeMs))
    return {
      timeMs: day === date ? Date.parse(text) : NaN,
      doubt: 'does not exist; check the day and the hour',
    };
  if (parsed.timeMs <= nowMs) return parsed;
  return {
    ...(date === '' ? timeOnDay(dayAfter(nowMs, -1, clock), clock) : parsed),
    doubt: `means ${formatLocalTime(parsed.timeMs)}, which is in the future; add the date or the zone`,
  };
}

function dayAfter(baseMs: number, days: number, { zone }: ClockTime): string {
  const offsetMs = zone === undefined ? localOffsetMs(baseMs) : zoneOffsetMs(zone);
  return iso(baseMs + offsetMs + days * DAY_MS).slice(0, 10);
}

function timeOnDay(day: string, { hour, minute, second = '00', fraction = '', zone }: ClockTime): ParsedTime {
  const written = `${day}T${hour!.padStart(2, '0')}:${minute}:${second}.${fraction.padEnd(3, '0').slice(0, 3)}`;
  const wallMs = Date.parse(`${written}Z`);
  if (Number.isNaN(wallMs) || iso(wallMs) !== `${written}Z`) return { timeMs: NaN };
  if (zone !== undefined) return { timeMs: wallMs - zoneOffsetMs(zone) };
  const timeMs = Date.parse(written);
  const offsets = new Set([wallMs - DAY_MS, wallMs + DAY_MS].map(localOffsetMs));
  if ([...offsets].filter((one) => localOffsetMs(wallMs - one) === one).length === 1) return { timeMs };
  return { timeMs, doubt: 'falls into a change of the clocks; add the offset, such as +01:00' };
}

function zoneOffsetMs(zone: string): number {
  const [, sign, hours = 0, minutes = 0] = /^([+-])(\d\d):?(\d\d)?$/.exec(zone) ?? [];
  return (sign === '-' ? -60_000 : 60_000) * (60 * Number(hours) + Number(minutes));
}

function localOffsetMs(timeMs: number): number {
  return -60_000 * new Date(timeMs).getTimezoneOffset();
}

function iso(timeMs: number): string {
  return new Date(timeMs).toISOString();
}
