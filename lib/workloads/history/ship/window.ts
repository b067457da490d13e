// Splits a stretch of a log into lines, at the same places as `LineSplitter` in the client.
import { LONGEST_LINE_BYTES } from '../../../protocol/wire/index.js';
import type { ShippingPosition } from './log.js';

export interface Mark {
  readonly offset: number;
  /** The time at which the bytes from `offset` on were written, or 0 if that is unknown. */
  readonly time_ms: number;
  readonly restart: boolean;
}

/** An open file of a log, which is not empty. */
export interface LogFileSegment {
  readonly file: number;
  readonly size: number;
  readonly changedMs: number;
  /** Reads up to `maxBytes`, and may return fewer. The offsets of the marks are relative to `offset`. */
  read(offset: number, maxBytes: number): { readonly data: Buffer; readonly marks?: readonly Mark[] };
}

export const LINE_FEED = 0x0a;
/** The most reads for one window. A task can forge its index of timestamps, and so make each read return one byte. */
const MOST_READS = 40;

/**
 * A stretch of bytes from consecutive files of a log, since a rotation may split a line. Callers must move through it
 * forwards only.
 */
export class LogWindow {
  readonly data: Buffer;
  readonly reachesEnd: boolean;
  private readonly pieces: { readonly at: number; readonly file: number; readonly offset: number }[] = [];
  private readonly marks: Mark[] = [];
  private readonly restarts: number[];
  private mark = -1;
  private restart = 0;

  /** Reads up to `maxBytes`, beginning at `offset` in the first segment. */
  constructor(segments: readonly LogFileSegment[], offset: number, maxBytes: number) {
    const chunks: Buffer[] = [];
    let [i, at] = [0, 0];
    while (i < segments.length && at < maxBytes && chunks.length < MOST_READS) {
      const segment = segments[i]!;
      const { data, marks = [] } = segment.read(offset, maxBytes - at);
      this.pieces.push({ at, file: segment.file, offset });
      for (const mark of marks) this.marks.push({ ...mark, offset: at + mark.offset });
      chunks.push(data);
      at += data.length;
      offset += data.length;
      if (offset >= segment.size || data.length === 0) [i, offset] = [i + 1, 0];
    }
    this.data = chunks.length === 1 ? chunks[0]! : Buffer.concat(chunks);
    this.reachesEnd = i === segments.length;
    this.restarts = this.marks.filter(({ restart }) => restart).map((mark) => mark.offset);
  }

  /** Returns the index just after the line that begins at `start`, or 0 if the line goes on beyond the window. */
  endOfLine(start: number): number {
    const { data, restarts } = this;
    while ((restarts[this.restart] ?? Infinity) <= start) this.restart++;
    const end = Math.min(data.indexOf(LINE_FEED, start) + 1 || Infinity, restarts[this.restart] ?? Infinity);
    const longest = start + LONGEST_LINE_BYTES;
    if (end <= longest) return end;
    if (data.length <= longest) return start === 0 && !this.reachesEnd ? data.length : 0;
    let splitAt = longest;
    while (splitAt > longest - 3 && (data[splitAt]! & 0xc0) === 0x80) splitAt--;
    return splitAt;
  }

  /** Returns the log position of the byte at `index`. The position's time is 0 if the byte has no timestamp. */
  positionAt(index: number): ShippingPosition {
    const { at, file, offset } = this.pieces.findLast((piece) => piece.at <= index)!;
    while ((this.marks[this.mark + 1]?.offset ?? Infinity) <= index) this.mark++;
    return [file, offset + index - at, this.mark < 0 ? 0 : this.marks[this.mark]!.time_ms];
  }
}
