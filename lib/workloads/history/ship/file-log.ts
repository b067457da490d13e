import fs from 'node:fs';
import type { Clock } from '../../../base/primitives/index.js';
import { LONGEST_LINE_BYTES } from '../../../protocol/wire/index.js';
import { ownerKey, type SourceFields } from '../lines.js';
import { dropMarker, encodeMessage, type ShippingGap } from './encode.js';
import type { ShipmentBatch, ShippedLog, ShippingPosition } from './log.js';
import { LINE_FEED, LogWindow, type LogFileSegment } from './window.js';

export type { LogFileSegment };

/** The files of one log. */
export interface LogFiles {
  readonly origin: number;
  readonly fields: SourceFields;
  /** The size at which a file is rotated. */
  readonly fullBytes?: number | undefined;
  /** Whether `LogFileSegment.file` is the file's offset in the whole log, rather than a file number. */
  readonly hasRunningOffsets?: boolean;
  /**
   * Detects changes: `newest` differs after a rotation, and `size` after a write. It runs every second, so keep it
   * cheap.
   */
  stamp(): { readonly newest: number; readonly size: number };
  /** Returns whether the log is complete, so that nothing more will be written. */
  hasEnded?(): boolean;
  /** Opens the log's files and passes them to `use`, oldest first. Throws if the log is rotated meanwhile. */
  withSegments<T>(use: (segments: readonly LogFileSegment[]) => T): T;
  /** Returns the time that a line contains. Only logs with timestamps in their lines have this method. */
  timeOf?(line: string): number;
}

const SAMPLE_BYTES = 256 << 10;
const FIRST_LINE_BYTES = 4096;
const REMEMBERED = { files: 1000, times: 100, batches: 5 } as const;
const NO_FILE = -1;

export function fileStamp(file: string): ReturnType<LogFiles['stamp']> {
  const { ino = 0, size = 0 } = fs.lstatSync(file, { throwIfNoEntry: false }) ?? {};
  return { newest: ino, size };
}

/** Reads a log from its rotating files. It remembers the sizes of deleted files, to estimate how much a store has missed. */
export class FileLog implements ShippedLog {
  readonly id: string;
  readonly owner: string;
  version = 0;
  start: ShippingPosition | undefined;
  private readonly files: LogFiles;
  private readonly clock: Clock;
  /** The size of each file that has been seen, by file number, oldest first. */
  private readonly sizes: Map<number, number> = new Map();
  /**
   * Records when each file was first seen at a size. Lines without a timestamp take their time from here, so that all
   * stores get the same time for a line.
   */
  private readonly growth: ShippingPosition[] = [];
  /** Caches the batches read since the last poll, because all stores that keep up ask for the same batch. */
  private readonly batches: Map<string, ShipmentBatch> = new Map();
  private stamp = { newest: 0, size: 0, hasEnded: false };
  private bytesPerLine = 100;
  private isDeleted = false;

  constructor(files: LogFiles, clock: Clock) {
    this.files = files;
    this.clock = clock;
    this.id = files.origin.toString(36);
    this.owner = ownerKey(files.fields);
  }

  poll(): void {
    if (this.batches.size > 0) this.batches.clear();
    const { files, stamp: before } = this;
    if (before.hasEnded || this.isDeleted) return;
    const hasEnded = files.hasEnded?.() ?? false;
    const { newest, size } = files.stamp();
    if (newest === before.newest && size === before.size && !hasEnded) return;
    if (newest !== before.newest || this.start === undefined) this.open(() => {});
    this.stamp = { newest, size, hasEnded };
    this.version++;
  }

  /** Records the files' final sizes, and marks the log as deleted. Call it before the files are deleted. */
  deleting(): void {
    try {
      this.open(() => {});
    } catch {
      // The sizes that were seen earlier serve as the estimate.
    }
    this.isDeleted = true;
    this.version++;
  }

  read(from: ShippingPosition, maxCostBytes: number): ShipmentBatch {
    const key = `${this.version} ${from.join()} ${maxCostBytes}`;
    const batch =
      this.batches.get(key) ??
      this.openAt(from, (segments, offset) =>
        this.encodeLines(
          new LogWindow(segments, offset, Math.ceil(maxCostBytes / 2) + LONGEST_LINE_BYTES + 1),
          segments,
          from,
          maxCostBytes,
        ),
      );
    if (this.batches.size < REMEMBERED.batches) this.batches.set(key, batch);
    return batch;
  }

  skip(from: ShippingPosition): ShipmentBatch {
    return this.openAt(from, (segments, offset) => {
      const last = segments.at(-1)!;
      const tailStart = Math.max(segments.length === 1 ? offset : 0, last.size - LONGEST_LINE_BYTES);
      const tail = new LogWindow([last], tailStart, LONGEST_LINE_BYTES).data;
      const end = tailStart + (tail.lastIndexOf(LINE_FEED) + 1 || tail.length);
      const droppedBytes = segments.reduce((sum, { size }) => sum + size, end - last.size - offset);
      const sample = new LogWindow(segments, offset, Math.min(droppedBytes, SAMPLE_BYTES)).data;
      const gap = { reason: 'throttled', droppedBytes, isEstimated: sample.length < droppedBytes } as const;
      return this.marked(from, [last.file, end, this.plausible(last.changedMs)], gap, sample);
    });
  }

  private open<T>(use: (segments: readonly LogFileSegment[]) => T): T {
    if (this.isDeleted) return use([]);
    return this.files.withSegments((segments) => {
      const { sizes } = this;
      const newest = [...sizes.keys()].at(-1);
      // If the newest known file has been rotated away unseen, it must have been full by then.
      if (newest !== undefined && segments.length > 0 && !segments.some(({ file }) => file === newest))
        sizes.set(newest, Math.max(sizes.get(newest)!, this.files.fullBytes ?? 0));
      for (const { file, size } of segments) sizes.set(file, size);
      for (const file of sizes.keys()) if (sizes.size > REMEMBERED.files) sizes.delete(file);
      if (this.start?.[0] !== segments[0]?.file) this.start = segments[0] && this.startOf(segments[0]);
      return use(segments);
    });
  }

  private openAt(
    from: ShippingPosition,
    use: (segments: readonly LogFileSegment[], offset: number) => ShipmentBatch,
  ): ShipmentBatch {
    return this.open((segments) => {
      const index = segments.findIndex(({ file }) => file === from[0]);
      if (index < 0) return this.afterLoss(from, segments);
      // A file that is shorter than the offset has been truncated, so read it from its start.
      return use(segments.slice(index), from[1] > segments[index]!.size ? 0 : from[1]);
    });
  }

  private encodeLines(
    window: LogWindow,
    segments: readonly LogFileSegment[],
    from: ShippingPosition,
    maxCostBytes: number,
  ): ShipmentBatch {
    const { data, reachesEnd } = window;
    const { fields, origin, hasRunningOffsets } = this.files;
    const prefix = JSON.stringify({ ...fields, origin }).slice(0, -1);
    const latestMs = this.latestMs();
    let [text, lines, costBytes, start, lastMs] = ['', 0, 0, 0, from[2]];
    let unfinished: string | undefined;
    while (start < data.length && costBytes < maxCostBytes) {
      const found = window.endOfLine(start);
      if (found === 0 && !reachesEnd) break;
      const end = found || data.length;
      const [file, offset, markedMs] = window.positionAt(start);
      const line = data.toString('utf8', start, end);
      lastMs = this.files.timeOf?.(line) ?? markedMs;
      if (!(lastMs > 1e12 && lastMs <= latestMs)) lastMs = this.firstSeenMs(segments, file, offset);
      const place = hasRunningOffsets
        ? `"file":0,"offset":${file + offset}`
        : `"file":${file},"offset":${offset}`;
      const message = encodeMessage(line, data, start, end);
      const entry = `${prefix},${place},"_time":${lastMs},${message}}\n`;
      if (found === 0 && !this.stamp.hasEnded) {
        unfinished = entry;
        break;
      }
      text += entry;
      lines++;
      costBytes += message.length + prefix.length / 4;
      start = end;
    }
    if (lines > 0) this.bytesPerLine = start / lines;
    const [file, offset] = window.positionAt(start);
    const hasMore = !reachesEnd || (start < data.length && unfinished === undefined);
    return { text, lines, dropped: 0, costBytes, next: [file, offset, lastMs], hasMore, unfinished };
  }

  private firstSeenMs(segments: readonly LogFileSegment[], file: number, offset: number): number {
    const known = this.growth.find((one) => one[0] === file && one[1] > offset);
    if (known !== undefined) return known[2];
    const { size, changedMs } = segments.find((one) => one.file === file)!;
    if (this.growth.push([file, size, this.plausible(changedMs)]) > REMEMBERED.times) this.growth.shift();
    return this.growth.at(-1)![2];
  }

  /** Returns the batch for a position whose file is gone: a marker for the lost lines, and the position to resume at. */
  private afterLoss(from: ShippingPosition, segments: readonly LogFileSegment[]): ShipmentBatch {
    const gone = [...this.sizes].filter(([file]) => !segments.some((one) => one.file === file));
    const index = gone.findIndex(([file]) => file === from[0]);
    const knownBytes = gone.slice(Math.max(0, index)).reduce((sum, [, size]) => sum + size, 0);
    const unknownBytes = index < 0 ? Math.max(this.files.fullBytes ?? 0, from[1] + 1) : 0;
    const droppedBytes = from[0] === NO_FILE ? 0 : knownBytes + unknownBytes - from[1];
    const gap = { reason: this.isDeleted ? 'deleted' : 'rotated', droppedBytes, isEstimated: true } as const;
    if (segments.length === 0)
      return { ...this.marked(from, [NO_FILE, 0, this.clock.wallMs()], gap), hasMore: false };
    return this.marked(from, this.start!, gap, new LogWindow(segments, 0, LONGEST_LINE_BYTES).data);
  }

  private startOf(segment: LogFileSegment): ShippingPosition {
    const { data, marks = [] } = segment.read(0, FIRST_LINE_BYTES);
    const timeMs =
      this.files.timeOf?.(data.toString('utf8', 0, data.indexOf(LINE_FEED))) ?? marks[0]?.time_ms;
    return [segment.file, 0, this.plausible(timeMs || segment.changedMs)];
  }

  private marked(
    from: ShippingPosition,
    next: ShippingPosition,
    gap: Pick<ShippingGap, 'reason' | 'droppedBytes' | 'isEstimated'>,
    sample?: Buffer,
  ): ShipmentBatch {
    const batch = { text: '', lines: 0, dropped: 0, costBytes: 0, next, hasMore: true };
    if (gap.droppedBytes <= 0) return batch;
    const bytesPerLine = sample?.length ? sample.length / Math.max(1, countLines(sample)) : this.bytesPerLine;
    const dropped = Math.max(1, Math.round(gap.droppedBytes / bytesPerLine));
    const { fields, origin, hasRunningOffsets } = this.files;
    const [file, offset] = hasRunningOffsets ? [0, from[0] + from[1]] : from;
    const span = { sinceMs: from[2], untilMs: Math.max(from[2], next[2]) };
    return {
      ...batch,
      dropped,
      text: dropMarker({ ...fields, origin, file, offset }, { ...gap, ...span, dropped }),
    };
  }

  private plausible(timeMs: number): number {
    return timeMs > 1e12 && timeMs <= this.latestMs() ? Math.floor(timeMs) : this.clock.wallMs();
  }

  /**
   * Returns the latest time that a line may have. A task can forge its times, and lines of a future day would make a
   * store delete today's lines first.
   */
  private latestMs(): number {
    return this.clock.wallMs() + 60_000;
  }
}

function countLines(data: Buffer): number {
  let count = 0;
  for (let i = 0; i < data.length; i++) if (data[i] === LINE_FEED) count++;
  return count;
}
