import {
  close,
  existsSync,
  fstatSync,
  openSync,
  readSync,
  renameSync,
  rmSync,
  write,
  writeSync,
} from 'node:fs';
import path from 'node:path';
import type { LogFileConfig } from './config/monitoring.js';
import { withdraw } from './process-directory.js';

/** Kept of lines that could not be written, as on a full disk: they go out with the next one that can. */
const UNWRITTEN_BYTES = 1 << 20;
/** Tasks of every user can enter an agent's data directory. The group is for a log shipper. */
const MODE = 0o640;
const IN_FLIGHT_WAIT_MS = 100;

export function logFileOf(directory: string): string {
  return path.join(directory, 'log.jsonl');
}

/** `log.jsonl`, which becomes `log.jsonl.1` when it is full, and so on. No failure to write or rotate is thrown. */
export class LogFile {
  private readonly file: string;
  private readonly config: LogFileConfig;
  private fd: number;
  private size: number;
  private unwritten = Buffer.alloc(0);
  private inBackground = false;
  /** The size of the file once the background write in flight is done, or null if there is none. */
  private writingTo: number | null = null;

  constructor(directory: string, config: LogFileConfig) {
    this.file = logFileOf(directory);
    this.config = config;
    this.fd = openSync(this.file, 'a+', MODE);
    for (let n = 0; n < config.maxFiles; n++) withdraw(n === 0 ? this.file : `${this.file}.${n}`, 0o007);
    this.size = fstatSync(this.fd).size;
    // A power cut can leave NULs, or a part of a line, which the next line must not join.
    const last = Buffer.from('\n');
    if (this.size > 0) readSync(this.fd, last, 0, 1, this.size - 1);
    if (last.toString() !== '\n') this.write('\n');
  }

  write(line: string): void {
    const bytes = Buffer.from(line);
    if (this.unwritten.length === 0 && !this.inBackground) this.makeSpace(bytes.length);
    if (this.unwritten.length + this.bytesInFlight() < UNWRITTEN_BYTES)
      this.unwritten = Buffer.concat([this.unwritten, bytes]);
    if (this.inBackground) this.startWrite();
    else this.writeNow();
  }

  /** From now on, lines are written on the thread pool, so that a stalled disk does not stall the event loop. */
  writeInBackground(): void {
    this.inBackground = true;
  }

  /** Writes the waiting lines, and all later ones, before it returns. Call it when the process exits. */
  writeInForeground(): void {
    this.inBackground = false;
    const pause = new Int32Array(new SharedArrayBuffer(4));
    // The write in flight holds earlier lines, so it should land first.
    for (let ms = 0; ms < IN_FLIGHT_WAIT_MS && this.isWriteInFlight(); ms++) Atomics.wait(pause, 0, 0, 1);
    this.writeNow();
  }

  private bytesInFlight(): number {
    return this.writingTo === null ? 0 : this.writingTo - this.size;
  }

  private isWriteInFlight(): boolean {
    return this.writingTo !== null && fstatSync(this.fd).size < this.writingTo;
  }

  private startWrite(): void {
    if (this.writingTo !== null || this.unwritten.length === 0) return;
    const bytes = this.unwritten;
    this.unwritten = Buffer.alloc(0);
    this.writingTo = this.size + bytes.length;
    write(this.fd, bytes, (error, count) => {
      const written = error === null ? count : 0;
      this.writingTo = null;
      this.size += written;
      if (written < bytes.length) this.unwritten = Buffer.concat([bytes.subarray(written), this.unwritten]);
      // After an error, the next line tries again.
      if (error !== null) return;
      // A rotation blocks the event loop, so it follows a write that has just shown that the disk works.
      if (written === bytes.length) this.makeSpace(Math.max(1, this.unwritten.length));
      this.startWrite();
    });
  }

  private writeNow(): void {
    try {
      while (this.unwritten.length > 0) {
        const written = writeSync(this.fd, this.unwritten);
        this.size += written;
        this.unwritten = this.unwritten.subarray(written);
      }
    } catch {
      // The next line tries again.
    }
  }

  private makeSpace(bytes: number): void {
    const isFull = (): boolean => this.size > 0 && this.size + bytes > this.config.maxFileMb * 2 ** 20;
    if (!isFull()) return;
    try {
      // Another program may have truncated it.
      this.size = fstatSync(this.fd).size;
      if (isFull()) this.rotate();
    } catch {
      // The file grows beyond its size until a rotation works.
    }
  }

  private rotate(): void {
    const name = (n: number): string => (n === 0 ? this.file : `${this.file}.${n}`);
    const last = this.config.maxFiles - 1;
    // Only as far as the first gap, so that a rotation which failed halfway deletes nothing more when it is repeated.
    let free = 0;
    while (free < last && existsSync(name(free))) free++;
    rmSync(name(free), { force: true });
    for (let n = free; n > 0; n--) renameSync(name(n - 1), name(n));
    const fd = openSync(this.file, 'a', MODE);
    // Closing the last descriptor of a deleted file frees its blocks, which can be slow.
    close(this.fd, () => undefined);
    [this.fd, this.size] = [fd, 0];
  }
}
