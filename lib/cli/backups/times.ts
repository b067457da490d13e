// The times of recoveries, as people type and read them. Unlike `pastTimeFlag`, it guesses nothing, since data is at stake.
import { TepuiError, UNITS, parseQuantity } from '../../base/index.js';

const DAY_MS = 86_400_000;
const TIME =
  /^(?:(?<date>\d{4}-\d\d-\d\d|today|yesterday)[T ]+)?(?<hour>\d\d?):(?<minute>\d\d)(?::(?<second>\d\d)(?:[.,](?<fraction>\d+))?)? *(?<zone>Z|UTC|GMT|[+-]\d\d(?::?[0-5]\d)?)?$/i;

/** Without a zone, the time is in this host's. Throws USAGE, also for a time that is ambiguous or in the future. */
export function parseRecoveryTime(text: string, nowMs: number): number {
  const duration = text.trim().replace(/ +ago$/, '');
  const seconds =
    duration === 'now' ? 0 : /[a-z]$/.test(duration) ? parseQuantity(duration, UNITS.seconds) : null;
  const timeMs =
    typeof seconds === 'number' ? nowMs - Math.round(seconds * 1000) : parseClockTime(text, nowMs);
  if (timeMs > nowMs)
    refuse(text, `means ${formatLocalTime(timeMs)}, which is in the future; add the date or the zone`);
  return Math.max(1, timeMs);
}

/** `2030-01-31 13:00:00 +01:00`, which `parseRecoveryTime` reads. */
export function formatLocalTime(timeMs: number): string {
  const offsetMs = localOffsetMs(timeMs);
  const zone = offsetMs === 0 ? 'UTC' : (offsetMs < 0 ? '-' : '+') + iso(Math.abs(offsetMs)).slice(11, 16);
  return `${iso(timeMs + offsetMs)
    .replace('T', ' ')
    .replace(/(?:\.000)?Z/, '')} ${zone}`;
}

function parseClockTime(text: string, nowMs: number): number {
  const {
    date = 'today',
    hour,
    minute,
    second = '00',
    fraction = '',
    zone,
  } = TIME.exec(text.trim())?.groups ?? {};
  if (hour === undefined)
    refuse(
      text,
      "is not a time; write 14:05, 'yesterday 14:05:30', '2030-01-31 14:05:30 +01:00', or 10m for ten minutes ago",
    );
  const givenMs = zone === undefined ? undefined : zoneOffsetMs(zone);
  const todayMs = nowMs + (givenMs ?? localOffsetMs(nowMs));
  const day = /^\d/.test(date) ? date : iso(todayMs - (/^y/i.test(date) ? DAY_MS : 0)).slice(0, 10);
  const written = `${day}T${hour.padStart(2, '0')}:${minute}:${second}.${fraction.padEnd(3, '0').slice(0, 3)}Z`;
  const wallMs = Date.parse(written);
  if (Number.isNaN(wallMs) || iso(wallMs) !== written)
    refuse(text, 'does not exist; check the day and the hour');
  if (givenMs !== undefined) return wallMs - givenMs;
  const offsets = new Set([wallMs - DAY_MS, wallMs + DAY_MS].map(localOffsetMs));
  const fitting = [...offsets].filter((one) => localOffsetMs(wallMs - one) === one);
  if (fitting.length !== 1) refuse(text, 'falls into a change of the clocks; add the offset, such as +01:00');
  return wallMs - fitting[0]!;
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

function refuse(text: string, why: string): never {
  throw new TepuiError('USAGE', `--at ${JSON.stringify(text)} ${why}`);
}
