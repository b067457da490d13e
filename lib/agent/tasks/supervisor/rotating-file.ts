import fs from 'node:fs';
import { createFile, renameEntry } from '../../common/confined/index.js';
import { TimesWriter, removeTimes } from '../logs/times.js';
import type { ProcessUser, Rotation } from './port.js';

/** Writes and rotates an output file: `stdout` is the newest, and `stdout.1` the one before. It takes over `fd`. */
export class RotatingFile {
  private readonly sandbox: string;
  private readonly name: string;
  private readonly owner: ProcessUser | undefined;
  private readonly rotation: Rotation;
  private fd: number;
  private sizeBytes: number;
  private times: TimesWriter;

  constructor(sandbox: string, name: string, fd: number, owner: ProcessUser | undefined, rotation: Rotation) {
    this.sandbox = sandbox;
    this.name = name;
    this.fd = fd;
    this.sizeBytes = fs.fstatSync(fd).size;
    this.times = new TimesWriter(sandbox, fd, owner);
    this.owner = owner;
    this.rotation = rotation;
  }

  write(chunk: Buffer): void {
    const { maxBytes } = this.rotation;
    try {
      for (let at = 0; at < chunk.length;) {
        if (this.sizeBytes >= maxBytes) this.rotate();
        this.times.writing(this.sizeBytes, Date.now());
        const written = fs.writeSync(
          this.fd,
          chunk,
          at,
          Math.min(chunk.length - at, maxBytes - this.sizeBytes),
        );
        at += written;
        this.sizeBytes += written;
      }
    } catch {
      // Output that does not fit on the disk is lost. The task runs on, and the next write tries again.
    }
  }

  close(): void {
    this.times.close();
    fs.closeSync(this.fd);
  }

  /** Starts a new file. It is created first, so a failure shifts nothing. The task may have put anything under these names. */
  private rotate(): void {
    const { sandbox, name } = this;
    const next = `.${name}.next`;
    const fd = createFile(sandbox, next, this.owner);
    removeTimes(sandbox, next);
    shiftFiles(sandbox, name, this.rotation.maxFiles);
    move(sandbox, next, name);
    this.close();
    this.fd = fd;
    this.times = new TimesWriter(sandbox, fd, this.owner);
    this.sizeBytes = 0;
  }
}

/** Renames each rotated file to the next higher number, which replaces the oldest file. */
function shiftFiles(sandbox: string, name: string, maxFiles: number): void {
  const nameAt = (age: number): string => (age === 0 ? name : `${name}.${age}`);
  removeTimes(sandbox, nameAt(maxFiles - 1));
  for (let age = maxFiles - 1; age > 0; age--) move(sandbox, nameAt(age - 1), nameAt(age));
}

function move(sandbox: string, from: string, to: string): void {
  try {
    renameEntry(sandbox, from, to);
  } catch {
    // There is no file of that age yet, or the task has put a directory in the way.
  }
}
