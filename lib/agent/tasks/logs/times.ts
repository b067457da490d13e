// Records when a task's output was written. Each output file has an index, named after its inode to survive rotation. A mark
// in it has 16 bytes: offset and Unix time in ms (6 bytes each, little-endian), the type, and 3 zeros.
import fs from 'node:fs';
import { fileNumber } from '../../../workloads/history/index.js';
import {
  continueFile,
  openConfined,
  readAt,
  removeFile,
  statEntry,
  type OpenFile,
  type Sandbox,
} from '../../common/confined/index.js';
import type { ProcessUser } from '../supervisor/port.js';
import type { api } from '../../../protocol/wire/index.js';

const MARK_BYTES = 16;
const TYPES = { write: 0, restart: 1 } as const;
/** The longest time between a write and the mark that covers it. */
const LONGEST_GAP_MS = 1000;
/** While the index is smaller than this plus a 32nd of the output, marks may be 1 ms apart. Beyond that, 1 s apart. */
const FREE_BYTES = 16 << 10;
const MARKS_PER_READ = 2048;
/** How much of the newest index data one call searches for restarts. The task can make its indexes arbitrarily large. */
const SEARCHED_BYTES = 32 << 20;
const RESTARTS_PER_FILE = 1024;

/** An output file's stats. Its inode and size are enough to use its index. */
type OutputFile = Pick<OpenFile, 'stats'>;

export function timesFile(ino: number): string {
  return `.tepui-times.${ino}`;
}

export function isTimesFile(name: string): boolean {
  return /^\.tepui-times\.\d+$/.test(name);
}

/** Appends the times of writes to the index of one output file. It never throws, since output matters more than its times. */
export class TimesWriter {
  private readonly open: () => number;
  private fd: number | null = null;
  private sizeBytes = 0;
  private lastMs = 0;

  constructor(sandbox: string, outputFd: number, owner: ProcessUser | undefined) {
    this.open = () => continueFile(sandbox, timesFile(fs.fstatSync(outputFd).ino), owner);
  }

  /** Marks a write if a mark is due. Call it before the write, so that a reader finds no output without its mark. */
  writing(offset: number, nowMs: number): void {
    const gapMs = this.sizeBytes < FREE_BYTES + offset / 32 ? 1 : LONGEST_GAP_MS;
    if (Math.abs(nowMs - this.lastMs) >= gapMs) this.mark(offset, nowMs, TYPES.write);
  }

  mark(offset: number, nowMs: number, type: number): void {
    this.lastMs = nowMs;
    const mark = Buffer.alloc(MARK_BYTES);
    mark.writeUIntLE(offset, 0, 6);
    mark.writeUIntLE(nowMs, 6, 6);
    mark[12] = type;
    try {
      if (this.fd === null) this.sizeBytes = fs.fstatSync((this.fd = this.open())).size;
      this.sizeBytes += fs.writeSync(this.fd, mark);
    } catch {
      // The disk is full, or the task has put a directory in the way.
    }
  }

  close(): void {
    if (this.fd !== null) fs.closeSync(this.fd);
    this.fd = null;
  }
}

/** Notes that what follows in the output file is from a new process. */
export function markRestart(
  sandbox: string,
  outputFd: number,
  owner: ProcessUser | undefined,
  nowMs: number,
): void {
  const output = { stats: fs.fstatSync(outputFd) };
  trimTimes(sandbox, output, owner);
  const writer = new TimesWriter(sandbox, outputFd, owner);
  writer.mark(output.stats.size, nowMs, TYPES.restart);
  writer.close();
}

/**
 * Truncates an index to its valid marks. A power cut can leave zeros, a partial mark, or marks of lost output, and new
 * marks behind those would be out of order.
 */
function trimTimes(sandbox: string, output: OutputFile, owner: ProcessUser | undefined): void {
  let [times, fd]: [OutputTimes?, number?] = [];
  try {
    times = new OutputTimes({ directory: fs.realpathSync(sandbox), volumes: [] });
    const validBytes = times.validBytes(output);
    if (validBytes === null) return;
    fd = continueFile(sandbox, timesFile(output.stats.ino), owner);
    if (fs.fstatSync(fd).size > validBytes) fs.ftruncateSync(fd, validBytes);
  } catch {
    // The task has put a directory at the index's path.
  } finally {
    times?.close();
    if (fd !== undefined) fs.closeSync(fd);
  }
}

/** Deletes the time index of an output file. A new file needs that too, since it may reuse a deleted file's inode. */
export function removeTimes(sandbox: string, name: string): void {
  try {
    const stats = statEntry(sandbox, name);
    if (stats !== undefined) removeFile(sandbox, timesFile(stats.ino));
  } catch {
    // The task has put a directory in the way.
  }
}

/** Reads the time indexes of a sandbox. The task can forge them, so they must affect only how its own output is shown. */
export class OutputTimes {
  private readonly sandbox: Sandbox;
  private readonly indexes: Map<number, OpenFile | null> = new Map();
  private unsearchedBytes = SEARCHED_BYTES;

  constructor(sandbox: Sandbox) {
    this.sandbox = sandbox;
  }

  /** Returns the time marks for up to `maxBytes` of output from `offset`, with relative offsets, and the length they cover. */
  span(
    file: OpenFile,
    offset: number,
    maxBytes: number,
  ): { length: number; marks: api.AgentReplyOutputMark[] } {
    const first = this.search(file, (mark) => mark.offset >= offset);
    const from = Math.max(0, first - 1);
    const found = this.marks(file, from, MARKS_PER_READ);
    const covered = found.length === MARKS_PER_READ ? found.at(-1)!.offset - offset : 0;
    const length = Math.min(
      covered > 0 ? covered : Infinity,
      maxBytes,
      Math.max(0, file.stats.size - offset),
    );
    let last = 0;
    const marks = found
      .filter((mark) => length > 0 && mark.offset < offset + length)
      .map((mark) => ({
        offset: (last = Math.max(last, mark.offset - offset)),
        // Output that goes straight to its file has only the marks of restarts, which do not say when it was written.
        time_ms: mark.restart ? 0 : mark.time_ms,
        restart: mark.restart && mark.offset >= offset,
      }));
    return { length, marks };
  }

  /** Returns an id that survives rotation, and sorts after those of older files. The file must not be empty. */
  fileId(file: OpenFile): number {
    return fileNumber(
      this.marks(file, 0, 1).find(({ offset }) => offset === 0)?.time_ms ?? 0,
      file.stats.ino,
    );
  }

  /** Returns the offset of the first output since `sinceMs`. Output without times counts if its file has changed since. */
  offsetSince(file: OpenFile, sinceMs: number): number {
    // The margin allows for an mtime that lags the clock.
    if (file.stats.mtimeMs + LONGEST_GAP_MS < sinceMs) return file.stats.size;
    const at = this.search(file, ({ time_ms }) => time_ms >= sinceMs);
    const [before] = at === 0 ? [] : this.marks(file, at - 1, 1);
    if (before === undefined) return 0;
    if (before.restart) return before.offset;
    return this.marks(file, at, 1)[0]?.offset ?? file.stats.size;
  }

  /** Returns when the byte at `offset` was written, or 0 if that is unknown. */
  timeAt(file: OpenFile, offset: number): number {
    const after = this.search(file, (mark) => mark.offset > offset);
    const [mark] = after === 0 ? [] : this.marks(file, after - 1, 1);
    return mark?.restart === false ? mark.time_ms : 0;
  }

  /** Returns the offsets at which a restarted process began, newest first. Calls share a budget, so pass newer files first. */
  restarts(file: OpenFile): number[] {
    const index = this.indexOf(file);
    if (index === null) return [];
    const sizeBytes = this.count(file) * MARK_BYTES;
    const length = Math.min(sizeBytes, this.unsearchedBytes);
    this.unsearchedBytes -= length;
    const bytes = readAt(index, sizeBytes - length, length);
    const offsets: number[] = [];
    for (let at = bytes.length - MARK_BYTES; at >= 0 && offsets.length < RESTARTS_PER_FILE; at -= MARK_BYTES)
      if (bytes[at + 12] === TYPES.restart) offsets.push(Math.min(bytes.readUIntLE(at, 6), file.stats.size));
    return offsets;
  }

  /** Returns how many bytes of the index describe output that exists, or null without an index. */
  validBytes(file: OutputFile): number | null {
    if (this.indexOf(file) === null) return null;
    return this.search(file, ({ offset }) => offset > file.stats.size) * MARK_BYTES;
  }

  close(): void {
    for (const index of this.indexes.values()) if (index !== null) fs.closeSync(index.fd);
  }

  /** Binary-searches for the first mark that satisfies `holds`, which must then hold for all later marks. */
  private search(file: OutputFile, holds: (mark: api.AgentReplyOutputMark) => boolean): number {
    let [low, high] = [0, this.count(file)];
    while (low < high) {
      const middle = Math.floor((low + high) / 2);
      if (this.marks(file, middle, 1).every(holds)) high = middle;
      else low = middle + 1;
    }
    return low;
  }

  private marks(file: OutputFile, first: number, most: number): api.AgentReplyOutputMark[] {
    const index = this.indexOf(file);
    const bytes = index === null ? Buffer.alloc(0) : readAt(index, first * MARK_BYTES, most * MARK_BYTES);
    const all = Array.from({ length: Math.floor(bytes.length / MARK_BYTES) }, (_, i) => ({
      offset: bytes.readUIntLE(i * MARK_BYTES, 6),
      time_ms: bytes.readUIntLE(i * MARK_BYTES + 6, 6),
      restart: bytes[i * MARK_BYTES + 12] === TYPES.restart,
    }));
    // After a power cut, an index may end in zeros. `search` takes them for its end.
    return all.filter(({ time_ms, restart }) => time_ms > 0 || restart);
  }

  private count(file: OutputFile): number {
    return Math.floor((this.indexOf(file)?.stats.size ?? 0) / MARK_BYTES);
  }

  private indexOf({ stats: { ino } }: OutputFile): OpenFile | null {
    if (!this.indexes.has(ino)) this.indexes.set(ino, openConfined(this.sandbox, timesFile(ino)));
    const index = this.indexes.get(ino) ?? null;
    return index?.stats.isFile() === true ? index : null;
  }
}
