import {
  keyAfter,
  keyBefore,
  keyTimeMs,
  requestKey,
  sortKey,
  type LogMatch,
  type Matches,
  type PageRange,
  type HistoryStore,
  type StoredLine,
} from '../../../workloads/history/index.js';
import { eachInSlices } from '../../../base/offload/index.js';
import { during, queryRows, type StoreWait } from './logsql.js';
import type { Search } from './request.js';
import { shownSystemLine, showsText, textFilter } from './shown-text.js';

const FIELDS = '_time, _msg, base64, source, name, host, task, taskName, stream, origin, file, "offset"';
/** The row limit for repeating a failed query. A store sorts in a fifth of its memory, which long lines can fill. */
const FEW_ROWS = 50;
/** Rows read beyond the page's limit, to allow for duplicates and for the millisecond in which the page begins. */
const SPARE_ROWS = 200;
/** A page is searched in ever longer windows of time, since a store reads every row in the window to sort it. */
const WINDOW = { firstMs: 2000, growth: 6 };
/** After this long, a page ends with the lines found so far. */
const ENOUGH_MS = 1000;
const ENOUGH_CHARACTERS = 1 << 20;

/**
 * Reads one page of log lines from one store. A store sorts fastest by time alone, so this reads whole milliseconds, and
 * leaves the order within a millisecond to the later merge.
 */
export class StoreLines {
  private readonly store: HistoryStore;
  private readonly kind: Search['kind'];
  private readonly filter: string;
  private readonly range: PageRange;
  private readonly wait: StoreWait;
  private readonly lines: LogMatch[] = [];
  private readonly startedMs: number = performance.now();
  private characters = 0;

  constructor(store: HistoryStore, filter: string, search: Search) {
    const { kind, range } = search;
    this.kind = kind;
    this.store = store;
    this.filter = `${filter} ${textFilter(kind, range.text)}`;
    this.range = range;
    this.wait = search;
  }

  /** Reads the page. All lines that match the filter lie in `[fromMs, toMs)`. */
  async read(fromMs: number, toMs: number): Promise<Matches> {
    const { lines, range } = this;
    const { backward } = range;
    const upTo = (timeMs: number): string => (backward ? keyBefore(timeMs) : keyAfter(timeMs));
    for (let widthMs = WINDOW.firstMs; fromMs < toMs; widthMs *= WINDOW.growth) {
      const [startMs, endMs] = backward
        ? [Math.max(fromMs, toMs - widthMs), toMs]
        : [fromMs, Math.min(toMs, fromMs + widthMs)];
      const { found, isTruncated } = await this.sorted(during(startMs, endMs), ['_time']);
      if (isTruncated) {
        const { timeMs, source } = found.at(-1)!;
        this.keep(found.filter((line) => line.timeMs !== timeMs));
        if (lines.length >= range.limit) return { lines, reached: upTo(timeMs + (backward ? 1 : -1)) };
        return { lines, reached: (await this.readMillisecond(timeMs, source === '')) ?? upTo(timeMs) };
      }
      this.keep(found);
      [fromMs, toMs] = backward ? [fromMs, startMs] : [endMs, toMs];
      if (fromMs < toMs && this.hasEnough()) return { lines, reached: upTo(backward ? startMs : endMs - 1) };
    }
    return { lines };
  }

  /**
   * Reads the lines of one millisecond, which can be more than a page. Returns the key at which it stopped early, if
   * any.
   */
  private async readMillisecond(timeMs: number, hasRequests: boolean): Promise<string | undefined> {
    const { above, below, backward } = this.range;
    const when = during(timeMs, timeMs + 1);
    // The store cannot sort access log lines by their keys, but a millisecond has few of them, so fetch them all.
    if (hasRequests) {
      this.keep((await this.fetch(when)).found);
      return undefined;
    }
    const [cursorMs, origin, file, offset] = (backward ? below : above).split('.').map(Number);
    const past = (field: string, value: number): string => `-${field}:${backward ? '>=' : '<='}${value}`;
    const rest =
      cursorMs === timeMs && origin !== undefined
        ? `(${past('origin', origin)} or origin:=${origin} (${past('file', file!)} or file:=${file} ${past('"offset"', offset!)}))`
        : '';
    const { found, isTruncated } = await this.sorted(`${when} ${rest}`, ['origin', 'file', '"offset"']);
    this.keep(found);
    // Stop before the last line, since a longer copy of that line may lie beyond the limit.
    return isTruncated
      ? (found.findLast(({ key }) => key !== found.at(-1)!.key) ?? found[0]!).key
      : undefined;
  }

  private async sorted(
    filter: string,
    fields: readonly string[],
    limit: number = Math.max(0, this.range.limit - this.lines.length) + SPARE_ROWS,
  ): Promise<{ found: LogMatch[]; isTruncated: boolean }> {
    try {
      const order = fields.map((field) => (this.range.backward ? `${field} desc` : field));
      const { found, isTruncated } = await this.fetch(`${filter} | sort by (${order.join()}) limit ${limit}`);
      return { found, isTruncated: isTruncated || found.length === limit };
    } catch (error) {
      if (limit === FEW_ROWS || this.store.state.problem !== undefined) throw error;
      return this.sorted(filter, fields, FEW_ROWS);
    }
  }

  private async fetch(query: string): Promise<{ found: LogMatch[]; isTruncated: boolean }> {
    const { rows, isTruncated } = await queryRows<StoredLine>(
      this.store,
      `${this.filter} ${query} | fields ${FIELDS}`,
      this.wait,
    );
    const found: LogMatch[] = [];
    await eachInSlices(rows, (row) => found.push(this.match(row)));
    return { found, isTruncated };
  }

  private keep(found: readonly LogMatch[]): void {
    for (const line of found.filter(({ key }) => key > this.range.above && key < this.range.below)) {
      if (!showsText(this.kind, line.text, this.range.text)) continue;
      this.lines.push(line);
      this.characters += line.text.length;
    }
  }

  private hasEnough(): boolean {
    return (
      this.lines.length > this.range.limit ||
      this.characters > ENOUGH_CHARACTERS ||
      performance.now() - this.startedMs > ENOUGH_MS
    );
  }

  private match(row: StoredLine): LogMatch {
    const { _msg: text, base64, source, host = '', stream = '', file } = row;
    const [timeMs, offset] = [Date.parse(row._time), Number(row.offset) || 0];
    if (source === 'access')
      return {
        key: requestKey(timeMs, text, offset),
        timeMs,
        text,
        name: row.name ?? '',
        source: '',
        stream,
        host,
      };
    const key = sortKey(timeMs, Number(row.origin) || 0, Number(file) || 0, offset);
    if (source !== 'task')
      return { key, timeMs, text: shownSystemLine(text), name: source, source: host, stream, host };
    return { key, timeMs, text, base64, name: row.taskName ?? '', source: row.task ?? host, stream, host };
  }
}

/** Returns the span of milliseconds between a page's two bounding sort keys. The end is exclusive. */
export function rangeSpan({ above, below }: PageRange): [fromMs: number, toMs: number] {
  const [fromMs, toMs] = [keyTimeMs(above), keyTimeMs(below)];
  return [above === keyAfter(fromMs) ? fromMs + 1 : fromMs, below === keyBefore(toMs) ? toMs : toMs + 1];
}
