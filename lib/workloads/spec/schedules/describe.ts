import { describeIso } from './iso-schedule.js';
import { describeCron, isIsoSchedule, parseSchedule } from './schedule.js';

const RUNS_SHOWN = 3;

export interface ScheduleDescription {
  /** The schedule in words, such as `at 02:30, on Monday`. */
  readonly words: string;
  /** The times of the next runs, up to three. */
  readonly nextRunsMs: readonly number[];
  /** The whole description, such as `at 02:30, on Monday (Europe/Berlin); next: Mon 2027-01-04 02:30, …`, in that zone. */
  readonly text: string;
}

/** Describes a schedule and its next runs. An interval without a start begins at `anchorMs`. Throws INVALID_ARGUMENT. */
export function describeSchedule(
  schedule: string,
  timeZone: string,
  nowMs: number,
  anchorMs = nowMs,
): ScheduleDescription {
  const next = parseSchedule(schedule, timeZone, anchorMs);
  const nextRunsMs: number[] = [];
  for (let ms = next(nowMs - 1); ms !== null; ms = next(ms)) if (nextRunsMs.push(ms) === RUNS_SHOWN) break;
  const local = (ms: number): string => formatLocalTime(ms, timeZone);
  const words = isIsoSchedule(schedule)
    ? describeIso(schedule.trim().toUpperCase(), timeZone, local)
    : describeCron(schedule);
  const runs = nextRunsMs.length === 0 ? 'no run is left' : `next: ${nextRunsMs.map(local).join(', ')}`;
  return { words, nextRunsMs, text: `${words} (${timeZone}); ${runs}` };
}

const formats = new Map<string, Intl.DateTimeFormat>();

/** Formats a time as `Mon 2027-01-04 02:30`, and adds the seconds unless they are 0. */
function formatLocalTime(ms: number, timeZone: string): string {
  const format =
    formats.get(timeZone) ??
    new Intl.DateTimeFormat('en', {
      timeZone,
      weekday: 'short',
      year: 'numeric',
      month: '2-digit',
      day: '2-digit',
      hour: '2-digit',
      minute: '2-digit',
      second: '2-digit',
      hourCycle: 'h23',
    });
  formats.set(timeZone, format);
  const { weekday, year, month, day, hour, minute, second } = Object.fromEntries(
    format.formatToParts(ms).map(({ type, value }) => [type, value]),
  );
  return `${weekday} ${year}-${month}-${day} ${hour}:${minute}${second === '00' ? '' : `:${second}`}`;
}
