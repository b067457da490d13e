import { appendFile, mkdir, open, readdir, rm, stat } from 'node:fs/promises';
import path from 'node:path';
import { appendAt } from '../../../../base/primitives/index.js';
import type { api } from '../../../../protocol/wire/index.js';
import { lineTimeMs } from '../../../../workloads/display/index.js';

export interface LogLimits {
  readonly totalBytes: number;
  readonly segmentBytes: number;
  /** The most bytes of lines that may wait for the disk. */
  readonly pendingBytes: number;
}

/** One file of a service's log, named `OWNER.OFFSET`: the service's key, and the file's byte offset in the whole log. */
interface Segment {
  readonly offset: number;
  bytes: number;
  /** False if the file may end in an incomplete line. */
  isAppendable: boolean;
}

const LIMITS: LogLimits = { totalBytes: 64 << 20, segmentBytes: 1 << 20, pendingBytes: 8 << 20 };
const FLUSH_MS = 200;

/**
 * Keeps an access log for each service. At the size limit the largest log loses its oldest lines, so a busy service
 * does not displace a quiet one.
 */
export class AccessLog {
  droppedLines = 0;
  private readonly directory: string;
  private readonly warn: (text: string) => void;
  private readonly limits: LogLimits;
  /** Maps each service's key (`Backend.owner`) to the files of its log, the oldest first. */
  private readonly logs: Map<string, Segment[]> = new Map();
  private pending: Map<string, string[]> = new Map();
  private pendingBytes = 0;
  private storedBytes = 0;
  private timer: NodeJS.Timeout | undefined;
  private writing: Promise<void> | undefined;
  private fault = '';

  constructor(directory: string, warn: (text: string) => void, limits: LogLimits = LIMITS) {
    this.directory = directory;
    this.warn = warn;
    this.limits = limits;
  }

  /** Queues lines for the disk, or drops them if the disk is too far behind. */
  append(owner: string, lines: readonly string[]): void {
    const text = `${lines.join('\n')}\n`;
    if (this.pendingBytes + text.length > this.limits.pendingBytes) {
      this.droppedLines += lines.length;
      return;
    }
    this.pendingBytes += text.length;
    appendAt(this.pending, owner, text);
    this.timer ??= setTimeout(() => void this.flush(), FLUSH_MS).unref();
  }

  /** Writes the queued lines. Never rejects. */
  flush(): Promise<void> {
    this.writing = (this.writing ?? this.findSegments()).then(() => this.writePending());
    return this.writing;
  }

  async read(owner: string, query: api.AccessLogQuery): Promise<api.AccessLogPage> {
    await this.flush();
    const segments = (this.logs.get(owner) ?? []).map((one) => ({ ...one }));
    const end = endOffset(segments);
    const wanted = query.offset ?? (await this.findStart(owner, segments, query));
    // An offset beyond the end belongs to a log that was deleted entirely, so start again.
    const start = wanted > end ? 0 : wanted;
    for (const segment of segments.filter((one) => one.offset + one.bytes > start)) {
      const offset = Math.max(start, segment.offset);
      const lines = await this.readLines(owner, segment, offset - segment.offset, query.max_bytes);
      if (lines !== '') return { offset, end, lines };
    }
    return { offset: end, end, lines: '' };
  }

  private async findStart(
    owner: string,
    segments: readonly Segment[],
    query: api.AccessLogQuery,
  ): Promise<number> {
    if (query.tail === undefined && query.since_ms === 0) return 0;
    let left = query.tail ?? Infinity;
    for (const segment of segments.toReversed()) {
      const text = await this.readLines(owner, segment, 0, segment.bytes);
      let offset = segment.offset + text.length;
      for (const line of text.split('\n').slice(0, -1).toReversed()) {
        if (left-- === 0 || lineTimeMs(line) < query.since_ms) return offset;
        offset -= line.length + 1;
      }
    }
    return 0;
  }

  /** Reads whole lines from a segment. Returns an empty string if the segment has just been deleted. */
  private async readLines(
    owner: string,
    segment: Segment,
    position: number,
    maxBytes: number,
  ): Promise<string> {
    const file = await open(this.fileOf(owner, segment)).catch((error: NodeJS.ErrnoException) => {
      if (error.code !== 'ENOENT') throw error;
    });
    if (file === undefined) return '';
    try {
      const buffer = Buffer.allocUnsafe(Math.min(maxBytes, segment.bytes - position));
      const text = buffer.toString(
        'ascii',
        0,
        (await file.read(buffer, 0, buffer.length, position)).bytesRead,
      );
      return text.slice(0, text.lastIndexOf('\n') + 1);
    } finally {
      await file.close();
    }
  }

  private async findSegments(): Promise<void> {
    for (const name of await readdir(this.directory).catch(() => [])) {
      const [, owner, offset] = /^(\w+)\.(\d+)$/.exec(name) ?? [];
      const stats = await stat(path.join(this.directory, name)).catch(() => null);
      if (owner === undefined || stats === null) continue;
      this.segmentsOf(owner).push({ offset: Number(offset), bytes: stats.size, isAppendable: false });
      this.storedBytes += stats.size;
    }
    for (const segments of this.logs.values()) segments.sort((a, b) => a.offset - b.offset);
  }

  private async writePending(): Promise<void> {
    clearTimeout(this.timer);
    const batch = this.pending;
    [this.timer, this.pending] = [undefined, new Map()];
    for (const [owner, texts] of batch) {
      const text = texts.join('');
      await this.write(owner, text).catch(({ code, message }: NodeJS.ErrnoException) => {
        this.droppedLines += text.split('\n').length - 1;
        if (String(code) !== this.fault)
          this.warn(`the access log loses lines, but requests are served: ${message}`);
        this.fault = String(code);
      });
      this.pendingBytes -= text.length;
    }
  }

  private async write(owner: string, text: string): Promise<void> {
    const offset = endOffset(this.logs.get(owner) ?? []);
    while (this.logs.size > 0 && this.storedBytes + text.length > this.limits.totalBytes)
      await this.deleteOldest();
    const last = this.logs.get(owner)?.at(-1);
    const fits = last?.isAppendable === true && last.bytes < this.limits.segmentBytes;
    const segment = fits ? last : { offset, bytes: 0, isAppendable: false };
    if (!fits) await mkdir(this.directory, { recursive: true, mode: 0o700 });
    segment.isAppendable = false;
    await appendFile(this.fileOf(owner, segment), text, {
      encoding: 'latin1',
      mode: 0o600,
      flag: fits ? 'a' : 'w',
    });
    segment.isAppendable = true;
    segment.bytes += text.length;
    this.storedBytes += text.length;
    if (!fits) this.segmentsOf(owner).push(segment);
  }

  private async deleteOldest(): Promise<void> {
    const size = (segments: readonly Segment[]): number => endOffset(segments) - segments[0]!.offset;
    const [owner, segments] = [...this.logs].reduce((a, b) => (size(b[1]) > size(a[1]) ? b : a));
    await rm(this.fileOf(owner, segments[0]!), { force: true });
    this.storedBytes -= segments.shift()!.bytes;
    if (segments.length === 0) this.logs.delete(owner);
  }

  private segmentsOf(owner: string): Segment[] {
    if (!this.logs.has(owner)) this.logs.set(owner, []);
    return this.logs.get(owner)!;
  }

  private fileOf(owner: string, { offset }: Segment): string {
    return path.join(this.directory, `${owner}.${offset}`);
  }
}

function endOffset(segments: readonly Segment[]): number {
  const last = segments.at(-1);
  return last === undefined ? 0 : last.offset + last.bytes;
}
