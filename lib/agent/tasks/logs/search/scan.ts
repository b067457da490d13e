import { isUtf8 } from 'node:buffer';
import { setImmediate as nextTurn } from 'node:timers/promises';
import {
  keyBefore,
  keyTimeMs,
  mergeMatches,
  type Matches,
  type SearchQuestion,
} from '../../../../workloads/history/index.js';
import type { api } from '../../../../protocol/wire/index.js';
import { OutputLog, type SelectedLog } from './output-log.js';
import { findSpan, type LogSpan } from './spans.js';

/** The bytes to read at once, without and with a text to search for. The agent's other work runs between such blocks. */
const BLOCK_BYTES = { all: 64 << 10, withText: 256 << 10 };
/** The most bytes that are read for one page of results, besides a block or two of each log. */
const PAGE_BYTES = 256 << 20;
const MOST_GAPS = 20;
/** After this long, the search returns its page of results, and leaves the unread logs to the next page. */
const ENOUGH_MS = 1500;
const SPANS_PER_TURN = 200;
/** The most matches that are gathered before they are merged. */
const MERGE_LINES = 500;

/** Searches many logs for one page of matching lines. Only one log is open at a time. */
export class LogScan {
  private readonly question: Extract<SearchQuestion, { step: 'lines' }>;
  private readonly maxFiles: number;
  private readonly signal: AbortSignal;
  private readonly gaps: Map<string, api.LogGap> = new Map();
  private found: Matches = { lines: [] };
  private unmerged: Matches['lines'] = [];

  /** Once `signal` aborts, each log is read only as far as the search needs to make progress. */
  constructor(question: Extract<SearchQuestion, { step: 'lines' }>, maxFiles: number, signal: AbortSignal) {
    this.question = question;
    this.maxFiles = maxFiles;
    this.signal = signal;
  }

  async run(logs: readonly SelectedLog[]): Promise<Matches & { gaps: api.LogGap[] }> {
    const large: SelectedLog[] = [];
    const { above, below, backward } = this.question.range;
    const untilMs = performance.now() + ENOUGH_MS;
    for (const [i, { log, fromMs, toMs }] of (await this.inOrder(logs)).entries()) {
      // This log and the following ones have no line that comes before this key in the search's direction.
      const edge = keyBefore(backward ? Math.min(toMs, keyTimeMs(below)) + 1 : fromMs);
      const { reached } = this.found;
      if (reached !== undefined && (backward ? edge < reached : edge > reached)) break;
      if (i > 0 && edge > above && edge < below && (this.signal.aborted || performance.now() > untilMs)) {
        this.merge(edge);
        break;
      }
      if (!(await this.attempt(log, 0))) large.push(log);
    }
    for (const one of large) await this.attempt(one, PAGE_BYTES / large.length);
    this.merge();
    return { ...this.found, gaps: [...this.gaps.values()] };
  }

  /** Returns the logs that may have lines in the range: oldest first, or newest first for a backward search. */
  private async inOrder(logs: readonly SelectedLog[]): Promise<LogSpan[]> {
    const { above, below, backward } = this.question.range;
    const spans: LogSpan[] = [];
    for (const [i, log] of logs.entries()) {
      if (i % SPANS_PER_TURN === 0) await nextTurn();
      // Output that is not rotated has no times.
      const span = findSpan(this.maxFiles === Infinity ? { ...log, startedMs: undefined } : log);
      if (span !== null && span.toMs >= keyTimeMs(above) && span.fromMs <= keyTimeMs(below)) spans.push(span);
    }
    return spans.sort((a, b) => (backward ? b.toMs - a.toMs : a.fromMs - b.fromMs) || 0);
  }

  private async attempt(selected: SelectedLog, shareBytes: number): Promise<boolean> {
    await nextTurn();
    try {
      return await OutputLog.with(
        selected,
        (log) => !this.prepare(log, selected) || this.read(log, selected, shareBytes),
      );
    } catch (error) {
      this.note('agent', `the output of ${selected.task} cannot be read: ${(error as Error).message}`);
      return true;
    }
  }

  /** Notes what is missing from the log, such as rotated output or times. Returns false if the search should skip it. */
  private prepare(log: OutputLog, { task, stream }: SelectedLog): boolean {
    const { selector, skipsUntimed } = this.question;
    if (log.size === 0) return false;
    if (log.timeAt(log.size - 1) === 0) {
      if (skipsUntimed || log.files[0]!.stats.mtimeMs + 1000 < selector.sinceMs) return false;
      log.untimedMs = selector.sinceMs;
      this.note(
        'untimed',
        `${task} has output without times, which is searched in full: its task supervisor is too old, or does not rotate logs`,
      );
    } else if (log.files.length >= this.maxFiles && log.timeAt(0) >= selector.sinceMs)
      this.note(
        'rotation',
        `rotation may have deleted the ${stream} of ${task} before ${new Date(log.timeAt(0)).toISOString()}`,
      );
    return true;
  }

  /** Reads about `shareBytes` of a log. If that is 0, it reads only a small log, and returns false for a large one. */
  private async read(log: OutputLog, selected: SelectedLog, shareBytes: number): Promise<boolean> {
    const { above, below, backward, text } = this.question.range;
    const blockBytes = text === '' ? BLOCK_BYTES.all : BLOCK_BYTES.withText;
    let [from, to] = [log.seek(above), log.seek(below)];
    if (shareBytes === 0 && to - from > blockBytes) return false;
    for (let readBytes = 0; from < to;) {
      const { reached } = this.found;
      if (reached !== undefined && (backward ? log.keyAt(to - 1) < reached : log.keyAt(from) > reached))
        break;
      const block = Math.floor((backward ? to - 1 : from) / blockBytes) * blockBytes;
      this.add(log, selected, block, block + blockBytes);
      readBytes += Math.min(to, block + blockBytes) - Math.max(from, block);
      [from, to] = backward ? [from, block] : [block + blockBytes, to];
      if (from < to && readBytes >= blockBytes && (readBytes >= shareBytes || this.signal.aborted)) {
        const key = log.keyAt(backward ? to : from - 1);
        if (key > above && key < below) this.merge(key);
        else
          this.note(
            'untimed',
            `the times of the output of ${selected.task} are out of order, so a part of it was not searched`,
          );
        break;
      }
      await nextTurn();
    }
    return true;
  }

  private add(log: OutputLog, { task, taskName, stream }: SelectedLog, from: number, to: number): void {
    const { above, below, backward, text, limit } = this.question.range;
    const all = log.lines(from, to, Buffer.from(text)).filter(({ key }) => key > above && key < below);
    const lines = (backward ? all.slice(-limit - 1) : all.slice(0, limit + 1)).map(
      ({ key, timeMs, data }) => ({
        key,
        timeMs,
        text: data.toString(),
        base64: isUtf8(data) ? undefined : data.toString('base64'),
        name: taskName,
        source: task,
        stream,
      }),
    );
    if (lines.length === 0) return;
    this.unmerged = [...this.unmerged, ...lines];
    const length = this.unmerged.reduce((sum, line) => sum + line.text.length, 0);
    if (this.unmerged.length > Math.min(limit, MERGE_LINES) || length > this.question.maxBytes) this.merge();
  }

  private merge(reached?: string): void {
    const { range, maxBytes } = this.question;
    this.found = mergeMatches([this.found, { lines: this.unmerged, reached }], range, maxBytes);
    this.unmerged = [];
  }

  private note(cause: string, given: string): void {
    const message = this.gaps.size < MOST_GAPS ? given : 'the output of further tasks is incomplete too';
    this.gaps.set(message, { cause, message });
  }
}
