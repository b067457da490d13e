import { TepuiError, assert, errorMessage } from '../../../base/primitives/index.js';
import { diskIo, type FileIo } from './file-io.js';
import { encodeFrame, scanFrames } from './frames.js';

export interface RecordLogOptions {
  readonly file: string;
  /** The kind of log, such as `agent`, which the header records. A file of another kind is refused. */
  readonly kind: string;
  /** The format to write. A file of an older format is read, and rewritten before anything is appended. */
  readonly format: number;
  /**
   * Returns the records that rebuild the current state, including unfinished appends. Compaction writes them as the new
   * file. Called between batches.
   */
  readonly snapshot: () => readonly unknown[];
  /** The file is compacted once it exceeds both this size and four times its size after the last compaction. */
  readonly compactBytes?: number;
  readonly io?: FileIo;
}

/** Called once the record is durable, or with the error that prevented it. */
export type Appended = (error: TepuiError | null) => void;

interface Header {
  readonly kind: string;
  readonly format: number;
}

const COMPACT_BYTES = 1 << 20;
const REWRITE_BATCH = 256;
/** The longest that a record waits for another record to share its sync with. */
const WITH_NEXT_MS = 20;

/**
 * An append-only file of JSON records with group commit. The records of one turn of the event loop, and those that are
 * appended during a sync, form a batch, which takes one frame and one sync.
 *
 * LevelDB would serve as well, but a plain file has three advantages. The task supervisor needs the same log and must
 * stay small (LevelDB brings a thread, a cache and 4 MiB of write buffer). One sync per batch is the whole cost. After
 * a failed write, the state on disk is known again as soon as a rewrite succeeds.
 */
export class RecordLog {
  private readonly options: RecordLogOptions;
  private readonly io: FileIo;
  private fd: number;
  private sizeBytes: number;
  private compactAtBytes: number;
  private pending: { records: unknown[]; done: Appended[] } = { records: [], done: [] };
  private state: 'idle' | 'writing' | 'closed' = 'idle';
  /** True after a failed write or sync. The file's content is then unknown, so the next batch rewrites it. */
  private broken = false;
  /** Whether a pending record must be written as soon as possible. */
  private isDue = false;
  private waitTimer: NodeJS.Timeout | undefined;
  private whenIdle: (() => void)[] = [];

  private constructor(options: RecordLogOptions, fd: number, sizeBytes: number, format: number) {
    this.options = options;
    this.io = options.io ?? diskIo;
    this.fd = fd;
    this.sizeBytes = sizeBytes;
    // Ignore the file's current size: it includes obsolete records, and each start would postpone the compaction.
    this.compactAtBytes = format < options.format ? 0 : nextCompaction(options, 0);
  }

  /** Opens or creates the file. Errors: NEWER_FORMAT, DAMAGED, STORAGE. */
  static open(options: RecordLogOptions): { log: RecordLog; records: unknown[]; tornBytes: number } {
    try {
      return openLog(options, (fd, size, format) => new RecordLog(options, fd, size, format));
    } catch (error) {
      throw error instanceof TepuiError ? error : storageError(options.file, error);
    }
  }

  /** Appends a record, in order. `now` starts a sync at once; `with-next` waits up to 20 ms to share another record's sync. */
  append(record: unknown, done: Appended, when: 'now' | 'with-next' = 'now'): void {
    assert(this.state !== 'closed', () => `append to ${this.options.file} after it was closed`);
    this.pending.records.push(record);
    this.pending.done.push(done);
    if (when === 'now') this.flush();
    else this.waitTimer ??= setTimeout(() => this.flush(), WITH_NEXT_MS);
  }

  /** Calls back when every append made so far has been answered. */
  flushed(callback: () => void): void {
    this.flush();
    if (this.state !== 'writing') callback();
    else this.whenIdle.push(callback);
  }

  /** Waits for pending appends, then closes the file. */
  close(): Promise<void> {
    return new Promise((resolve) => {
      this.flushed(() => {
        if (this.state !== 'closed') this.io.close(this.fd);
        this.state = 'closed';
        resolve();
      });
    });
  }

  private flush(): void {
    if (this.pending.done.length === 0) return;
    this.isDue = true;
    if (this.state !== 'idle') return;
    this.state = 'writing';
    setImmediate(() => this.writeBatch());
  }

  private writeBatch(): void {
    const { records, done } = this.pending;
    this.pending = { records: [], done: [] };
    this.isDue = false;
    clearTimeout(this.waitTimer);
    this.waitTimer = undefined;
    if (this.broken || this.sizeBytes >= this.compactAtBytes)
      return void this.rewrite().then((error) => setImmediate(() => this.finishBatch(done, error)));
    const frame = encodeFrame(records);
    this.io.write(this.fd, frame, this.sizeBytes, (writeError) => {
      if (writeError !== null) return this.finishBatch(done, writeError);
      this.io.sync(this.fd, (syncError) => {
        if (syncError === null) this.sizeBytes += frame.length;
        this.finishBatch(done, syncError);
      });
    });
  }

  private finishBatch(done: readonly Appended[], error: Error | null): void {
    this.broken = error !== null;
    const answer = error === null ? null : storageError(this.options.file, error);
    for (const callback of done) callback(answer);
    if (this.whenIdle.length > 0) this.flush();
    if (this.isDue) return void setImmediate(() => this.writeBatch());
    this.state = 'idle';
    for (const callback of this.whenIdle.splice(0)) callback();
  }

  /** Replaces the file by one that holds the present state; the rename is the commit point. */
  private async rewrite(): Promise<Error | null> {
    try {
      const bytes = encodeWhole(this.options, this.options.snapshot());
      const fd = await this.io.replace(this.options.file, bytes);
      this.io.close(this.fd);
      this.fd = fd;
      this.sizeBytes = bytes.length;
      this.compactAtBytes = nextCompaction(this.options, bytes.length);
      return null;
    } catch (error) {
      return error as Error;
    }
  }
}

function nextCompaction(options: RecordLogOptions, sizeBytes: number): number {
  return Math.max(options.compactBytes ?? COMPACT_BYTES, 4 * sizeBytes);
}

function openLog(
  options: RecordLogOptions,
  make: (fd: number, sizeBytes: number, format: number) => RecordLog,
): { log: RecordLog; records: unknown[]; tornBytes: number } {
  const io = options.io ?? diskIo;
  const fd = openExisting(io, options.file);
  if (fd === undefined) {
    const empty = encodeWhole(options, []);
    io.create(options.file, empty);
    return { log: make(io.open(options.file), empty.length, options.format), records: [], tornBytes: 0 };
  }
  const bytes = io.readAll(fd);
  const { records, goodBytes, tail } = scanFrames(bytes);
  const { format } = checkHeader(options, records.shift() as Header | undefined);
  if (tail === 'damaged') {
    throw new TepuiError('DAMAGED', `${options.file} is damaged at byte ${goodBytes} of ${bytes.length}`);
  }
  if (tail === 'torn') io.truncate(fd, goodBytes);
  // The last frame may be complete but not synced. Sync it before the caller acts on its records.
  io.syncNow(fd);
  return { log: make(fd, goodBytes, format), records, tornBytes: bytes.length - goodBytes };
}

function openExisting(io: FileIo, file: string): number | undefined {
  try {
    return io.open(file);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw error;
  }
}

function checkHeader(options: RecordLogOptions, header: Header | undefined): Header {
  if (header?.kind !== options.kind) {
    throw new TepuiError('DAMAGED', `${options.file} is not a valid ${options.kind} log`);
  }
  if (header.format > options.format) {
    throw new TepuiError(
      'NEWER_FORMAT',
      `${options.file} has format ${header.format}; this release reads up to ${options.format}`,
    );
  }
  return header;
}

function encodeWhole(options: RecordLogOptions, records: readonly unknown[]): Buffer {
  const header: Header = { kind: options.kind, format: options.format };
  const frames = [encodeFrame([header])];
  for (let i = 0; i < records.length; i += REWRITE_BATCH) {
    frames.push(encodeFrame(records.slice(i, i + REWRITE_BATCH)));
  }
  return Buffer.concat(frames);
}

function storageError(file: string, cause: unknown): TepuiError {
  const why = errorMessage(cause);
  return new TepuiError('STORAGE', `cannot write ${file}: ${why}`, { cause });
}
