import fs from 'node:fs';
import { TepuiError, lineHasText } from '../../../../base/primitives/index.js';
import { endOfLine, LONGEST_LINE_BYTES } from '../../../../protocol/wire/index.js';
import { sortKey } from '../../../../workloads/history/index.js';
import { readAt, type OpenFile } from '../../../common/confined/index.js';
import { cursorOf, openNewestFirst } from '../output.js';
import { OutputTimes } from '../times.js';

/** How far back to look for the start of a line, at first and at most. A longer line may be split unlike in the history. */
const LOOK_BACK_BYTES = [4 << 10, 2 << 20];
const OPEN_ATTEMPTS = 5;
const ESCAPE = 0x1b;
/** The most time marks to read at once, since a task can write to its time index and fill it. */
const MOST_MARKS = 300_000;

interface Piece {
  readonly file: OpenFile;
  readonly start: number;
  readonly id: number;
}

/** The stdout or stderr of one sandbox, which a search has selected. */
export interface SelectedLog {
  readonly directory: string;
  readonly stream: string;
  readonly origin: number;
  readonly task: string;
  readonly taskName: string;
  /** When the task started. Set only for a task that has ended. */
  readonly startedMs?: number | undefined;
}

export interface OutputLine {
  readonly key: string;
  readonly timeMs: number;
  readonly data: Buffer;
}

/** Reads the rotated files of one stdout or stderr as one sequence of bytes, with the sizes that they had when opened. */
export class OutputLog {
  size = 0;
  /** The time that stands in for an unknown one in the lines' sort keys. */
  untimedMs = 0;
  readonly files: OpenFile[] = [];
  private readonly origin: number;
  private readonly times: OutputTimes;
  private readonly pieces: Piece[] = [];

  private constructor(times: OutputTimes, origin: number) {
    this.origin = origin;
    this.times = times;
  }

  static async with<T>(
    { directory, stream, origin }: SelectedLog,
    use: (log: OutputLog) => T | Promise<T>,
  ): Promise<T> {
    const sandbox = { directory, volumes: [] };
    for (let attempt = 0; attempt < OPEN_ATTEMPTS; attempt++) {
      const log = new OutputLog(new OutputTimes(sandbox), origin);
      try {
        if (!openNewestFirst(sandbox, stream, () => false, log.files)) continue;
        for (const file of log.files.toReversed().filter(({ stats }) => stats.size > 0)) {
          log.pieces.push({ file, start: log.size, id: log.times.fileId(file) });
          log.size += file.stats.size;
        }
        return await use(log);
      } finally {
        log.times.close();
        for (const { fd } of log.files) fs.closeSync(fd);
      }
    }
    throw new TepuiError('OVERLOADED', 'its output rotates too fast');
  }

  /** Returns when the byte at `position` was written, or 0 if that is unknown. */
  timeAt(position: number): number {
    const { file, start } = this.pieceAt(position);
    return this.times.timeAt(file, position - start);
  }

  /** Returns the sort key that a line would have if it began at `position`. */
  keyAt(position: number, timeMs: number = this.timeAt(position)): string {
    const { id, start } = this.pieceAt(position);
    return sortKey(timeMs || this.untimedMs, this.origin, id, position - start);
  }

  /** Returns the first byte position whose sort key is not below `key`. */
  seek(key: string): number {
    if (this.keyAt(0) >= key) return 0;
    if (this.keyAt(this.size - 1) < key) return this.size;
    let [low, high] = [0, this.size];
    while (low < high) {
      const middle = low + Math.floor((high - low) / 2);
      if (this.keyAt(middle) >= key) high = middle;
      else low = middle + 1;
    }
    return low;
  }

  /** Returns the key and the cursor at the end of the last complete line. */
  end(): { key: string; cursor: string } {
    const position = this.lineStart(this.size);
    if (position === 0) return { key: '', cursor: '' };
    const { file, start } = this.pieceAt(position);
    return { key: this.keyAt(position - 1), cursor: cursorOf(file, position - start) };
  }

  /** The lines that begin in `[from, to)` and contain `text`, split as `LineSplitter` splits them. */
  lines(from: number, to: number, text: Buffer): OutputLine[] {
    const start = this.lineStart(from);
    const bytes = this.read(start, to + LONGEST_LINE_BYTES + 1);
    if (text.length > 0 && bytes.includes(ESCAPE)) {
      // Colours may interrupt the text. Latin-1 keeps each byte as it is, and decodes fastest.
      const wanted = text.toString('latin1');
      const hasText = (data: Buffer): boolean => lineHasText(data.toString('latin1'), wanted);
      return hasText(bytes) ? this.lines(from, to, Buffer.alloc(0)).filter(({ data }) => hasText(data)) : [];
    }
    let hit = bytes.indexOf(text);
    if (hit < 0) return [];
    const marks = this.marks(start, start + bytes.length);
    const restarts = marks.filter(({ restart }) => restart);
    const lines: OutputLine[] = [];
    for (let at = 0, mark = -1, restart = 0; hit >= 0 && at < Math.min(bytes.length, to - start);) {
      // No line spans a line feed, so the lines before that of the hit can be skipped.
      if (hit > at) at += bytes.subarray(at, hit).lastIndexOf(0x0a) + 1;
      while ((marks[mark + 1]?.at ?? Infinity) <= at) mark++;
      while ((restarts[restart]?.at ?? Infinity) <= at) restart++;
      const rest = bytes.subarray(at, restarts[restart]?.at);
      const data = rest.subarray(0, endOfLine(rest) || rest.length);
      const timeMs = marks[mark]?.timeMs ?? 0;
      if (start + at >= from && start + at < to && hit + text.length <= at + data.length)
        lines.push({ key: this.keyAt(start + at, timeMs), timeMs, data });
      at += data.length;
      if (hit < at) hit = bytes.indexOf(text, at);
    }
    return lines;
  }

  private lineStart(position: number): number {
    for (const back of LOOK_BACK_BYTES) {
      const from = Math.max(0, position - back);
      const found = this.read(from, position).lastIndexOf(0x0a);
      if (found >= 0 || from === 0) return from + found + 1;
    }
    return position;
  }

  /** Returns the time marks between `from` and `to`, with offsets relative to `from`. */
  private marks(from: number, to: number): { at: number; timeMs: number; restart: boolean }[] {
    const found = [];
    for (let position = from; position < to && found.length < MOST_MARKS;) {
      const { file, start } = this.pieceAt(position);
      const { length, marks } = this.times.span(file, position - start, to - position);
      for (const { offset, time_ms: timeMs, restart } of marks)
        found.push({ at: position - from + offset, timeMs, restart });
      position += length;
    }
    return found;
  }

  private read(from: number, to: number): Buffer {
    const parts = this.pieces
      .filter(({ file, start }) => start < to && start + file.stats.size > from)
      .map(({ file, start }) => readAt(file, Math.max(0, from - start), to - Math.max(from, start)));
    return parts.length === 1 ? parts[0]! : Buffer.concat(parts);
  }

  private pieceAt(position: number): Piece {
    return this.pieces.findLast(({ start }) => start <= position)!;
  }
}
