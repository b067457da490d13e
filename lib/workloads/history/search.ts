// The parts of a log search that masters and agents share: the order of lines, and the questions to an agent.
import { crc32c } from '../../base/primitives/index.js';
import { hasFirstTime } from './lines.js';

export interface LogMatch {
  readonly key: string;
  readonly timeMs: number;
  /** The line's text, with its line feed if it has one. */
  readonly text: string;
  /** The exact bytes, if they are not UTF-8. */
  readonly base64?: string | undefined;
  readonly name: string;
  readonly source: string;
  readonly stream: string;
  readonly host?: string;
}

/** Selects one page of a search. The sort keys of the page's lines lie strictly between `above` and `below`. */
export interface PageRange {
  readonly above: string;
  readonly below: string;
  readonly backward: boolean;
  readonly text: string;
  readonly limit: number;
}

/** The lines that one store or agent has found. If it stopped early, `reached` is the last sort key that it searched. */
export interface Matches {
  readonly lines: readonly LogMatch[];
  readonly reached?: string | undefined;
}

export interface TaskSelector {
  /** The name to select tasks by, or empty for all names. */
  readonly name: string;
  /** Whether `name` is a service's or a job's. If so, other frameworks' tasks with the same name are not selected. */
  readonly isWorkload: boolean;
  /** The frameworks to search, or empty for all. */
  readonly frameworkIds: readonly string[];
  readonly stream: string;
  readonly sinceMs: number;
  readonly untilMs: number;
}

/**
 * One step of a search on an agent. A master first asks for the access-control `targets` of the selected tasks. In
 * later steps it passes the targets that its caller may read.
 */
export type SearchQuestion = { readonly selector: TaskSelector } & (
  | { readonly step: 'targets' }
  | { readonly step: 'tasks'; readonly targets: readonly string[] }
  | {
      readonly step: 'lines';
      readonly targets: readonly string[];
      readonly range: PageRange;
      readonly maxBytes: number;
      /** Leaves out output without timestamps. The stores give such lines another time, so they would appear twice. */
      readonly skipsUntimed: boolean;
    }
);

export interface TargetsAnswer {
  readonly targets: readonly string[];
  /** Tasks that ended at or before this time may no longer have a sandbox to search. */
  readonly deletedUntilMs: number;
}

export const KEY_PATTERN: RegExp = /^\d{16}((\.\d{16}){3}|~)?$/;
export const MOST_TASKS = 5000;

function digits(value: number): string {
  return String(value).padStart(16, '0');
}

/** Returns a key that sorts before the keys of all lines of that millisecond. */
export function keyBefore(timeMs: number): string {
  return digits(timeMs);
}

export function keyAfter(timeMs: number): string {
  return `${digits(timeMs)}~`;
}

export function keyTimeMs(key: string): number {
  return Number(key.slice(0, 16));
}

/** Returns a line's key, which sorts as text by time and then by position. Stores and agents compute the same key. */
export function sortKey(timeMs: number, origin: number, file: number, offset: number): string {
  return `${digits(timeMs)}.${digits(origin)}.${digits(file)}.${digits(offset)}`;
}

/**
 * Returns the key of a line of an access log. A load balancer and the agent that ships its log share no name for the
 * log, so a hash of the text tells logs apart.
 */
export function requestKey(timeMs: number, text: string, offset: number): string {
  return sortKey(timeMs, 0, offset, crc32c(Buffer.from(text.trimEnd())));
}

/**
 * Merges the answers of stores and agents into one page, in the range's direction. The page ends where the least
 * advanced of them stopped searching (`reached`), so that no line is skipped.
 */
export function mergeMatches(parts: readonly Matches[], range: PageRange, maxBytes: number): Matches {
  const compare = (a: string, b: string): number => (a === b ? 0 : a < b === range.backward ? 1 : -1);
  const [reached] = parts.flatMap((part) => part.reached ?? []).sort(compare);
  const sorted = parts
    .flatMap((part) => part.lines)
    .filter(({ key }) => key > range.above && key < range.below && compare(key, reached ?? key) <= 0)
    .sort((a, b) => compare(a.key, b.key) || wholeFirst(a, b));
  const lines: LogMatch[] = [];
  let bytes = 0;
  for (const line of withoutRetimedRepeats(sorted)) {
    const last = lines.at(-1)?.key;
    if (line.key === last) continue;
    if (lines.length === range.limit || bytes >= maxBytes) return { lines, reached: last };
    lines.push(line);
    bytes += sizeBytes(line);
  }
  return { lines, reached };
}

/**
 * Orders two copies of a line so that the more complete comes first. An unfinished line is stored again once it is
 * whole, and a power cut can turn a line's end into NULs.
 */
function wholeFirst(a: LogMatch, b: LogMatch): number {
  const beforeNul = ({ text }: LogMatch): number => (text.indexOf('\0') + 1 || text.length + 1) - 1;
  return beforeNul(b) - beforeNul(a) || b.text.length - a.text.length;
}

/**
 * Drops the repeats of a line that have the same position but another time. A power cut can lose the times of lines
 * that a store already has, and the agent then gives them earlier times. Output without times is left alone, because
 * its task may truncate the file and write the same text again.
 */
function withoutRetimedRepeats(lines: readonly LogMatch[]): readonly LogMatch[] {
  const byPlace = new Map<string, LogMatch>();
  const repeats = new Set<LogMatch>();
  for (const line of lines) {
    const [, origin, file, offset] = line.key.split('.');
    if (line.stream === '' || !hasFirstTime(Number(file))) continue;
    const place = `${origin}.${file}.${offset}`;
    const other = byPlace.get(place) ?? line;
    byPlace.set(place, line);
    if (other === line) continue;
    const [whole, part] =
      (wholeFirst(other, line) || line.timeMs - other.timeMs) > 0 ? [line, other] : [other, line];
    if (!whole.text.startsWith(withoutEndingNuls(part.text))) continue;
    repeats.add(part);
    byPlace.set(place, whole);
  }
  return repeats.size === 0 ? lines : lines.filter((line) => !repeats.has(line));
}

function withoutEndingNuls(text: string): string {
  let end = text.length;
  while (text[end - 1] === '\0') end--;
  return text.slice(0, end);
}

/** Estimates a line's size as JSON, in which a control character takes six bytes. */
function sizeBytes({ text, base64 = '', name, source }: LogMatch): number {
  return Buffer.byteLength(JSON.stringify(text)) + base64.length + name.length + source.length + 140;
}
