import fs from 'node:fs';
import net from 'node:net';
import path from 'node:path';
import { closeOnExec, libc } from '../platform/libc.js';
import type { Owner, Rotation } from './port.js';

const { O_APPEND, O_CREAT, O_EXCL, O_NOFOLLOW, O_NONBLOCK, O_WRONLY } = fs.constants;

/** Opens what a task gets as its stdout or stderr. The caller closes it after the spawn. */
export function openOutput(file: string, owner: Owner | undefined, rotation: Rotation | undefined): number {
  const fd = openFile(file, owner, 0);
  if (rotation === undefined) return fd;
  try {
    return pipeInto(new RotatingFile(file, fd, owner, rotation), owner);
  } catch (error) {
    fs.closeSync(fd);
    throw error;
  }
}

/** Never through a link. O_NONBLOCK: a pipe that a task left there would keep the supervisor waiting for a reader. */
function openFile(file: string, owner: Owner | undefined, flags: number): number {
  return owned(
    fs.openSync(file, O_WRONLY | O_APPEND | O_CREAT | O_NOFOLLOW | O_NONBLOCK | flags, 0o644),
    owner,
  );
}

function owned(fd: number, owner: Owner | undefined): number {
  try {
    if (owner !== undefined) fs.fchownSync(fd, owner.uid, owner.gid);
    return fd;
  } catch (error) {
    fs.closeSync(fd);
    throw error;
  }
}

/** A real pipe that belongs to the task's user. Node's "pipes" are sockets, which `> /dev/stdout` cannot open. */
function pipeInto(file: RotatingFile, owner: Owner | undefined): number {
  const ends = new Int32Array(2);
  libc('pipe', ends);
  for (const fd of ends) closeOnExec(fd, true);
  new net.Socket({ fd: ends[0]!, readable: true, writable: false })
    .on('data', (chunk) => file.write(chunk))
    .on('error', () => {})
    .on('close', () => file.close());
  // The pipes of macOS have no owner.
  if (owner !== undefined && process.platform === 'linux') fs.fchownSync(ends[1]!, owner.uid, owner.gid);
  return ends[1]!;
}

/** `stdout` is the newest file, `stdout.1` the one before it. Each older file has exactly `maxBytes`. */
class RotatingFile {
  private readonly file: string;
  private readonly owner: Owner | undefined;
  private readonly rotation: Rotation;
  private fd: number;
  private sizeBytes: number;

  constructor(file: string, fd: number, owner: Owner | undefined, rotation: Rotation) {
    this.file = file;
    this.fd = fd;
    this.owner = owner;
    this.rotation = rotation;
    this.sizeBytes = fs.fstatSync(fd).size;
  }

  write(chunk: Buffer): void {
    const { maxBytes } = this.rotation;
    try {
      for (let at = 0; at < chunk.length;) {
        if (this.sizeBytes >= maxBytes) this.rotate();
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
    fs.closeSync(this.fd);
  }

  /** The new file is created first, so a failure shifts nothing. The task may have put anything under these names. */
  private rotate(): void {
    const next = path.join(path.dirname(this.file), `.${path.basename(this.file)}.next`);
    fs.rmSync(next, { force: true });
    const fd = openFile(next, this.owner, O_EXCL);
    const name = (age: number): string => (age === 0 ? this.file : `${this.file}.${age}`);
    for (let age = this.rotation.maxFiles - 1; age > 0; age--) move(name(age - 1), name(age));
    move(next, this.file);
    fs.closeSync(this.fd);
    this.fd = fd;
    this.sizeBytes = 0;
  }
}

function move(from: string, to: string): void {
  try {
    fs.renameSync(from, to);
  } catch {
    // There is no file of that age yet, or the task has put a directory in the way.
  }
}
