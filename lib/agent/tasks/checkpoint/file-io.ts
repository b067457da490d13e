import fs from 'node:fs';
import { promisify } from 'node:util';
import { swapFile, swapFileSync } from '../../../base/tools/index.js';

type Done = (error: Error | null) => void;

/** The file operations that the record log uses. Tests replace them with failing ones. */
export interface FileIo {
  /** Opens an existing file for reading and writing. */
  open(file: string): number;
  close(fd: number): void;
  readAll(fd: number): Buffer;
  truncate(fd: number, sizeBytes: number): void;
  /** Writes all of `bytes` at `position`. */
  write(fd: number, bytes: Uint8Array, position: number, done: Done): void;
  /** Syncs the file. After a callback without an error, what was written survives a power failure. */
  sync(fd: number, done: Done): void;
  syncNow(fd: number): void;
  /** Creates the file with this content, durably and in one step. */
  create(file: string, bytes: Uint8Array): void;
  /** Works like `create` without blocking the event loop, and opens the new file. */
  replace(file: string, bytes: Uint8Array): Promise<number>;
}

const DURABLE = { mode: 0o600, flush: true, flushDirectory: true };

export const diskIo: FileIo = {
  open: (file) => fs.openSync(file, 'r+'),
  // Close asynchronously: closing a replaced file frees its blocks, which waits for the disk.
  close: (fd) => fs.close(fd, () => {}),
  readAll: (fd) => fs.readFileSync(fd),
  truncate: (fd, sizeBytes) => fs.ftruncateSync(fd, sizeBytes),
  write: writeAll,
  sync: (fd, done) => fs.fdatasync(fd, done),
  syncNow: (fd) => fs.fsyncSync(fd),
  create: (file, bytes) => swapFileSync(file, bytes, DURABLE),
  replace: async (file, bytes) => {
    await swapFile(file, bytes, DURABLE);
    return promisify(fs.open)(file, 'r+');
  },
};

function writeAll(fd: number, bytes: Uint8Array, position: number, done: Done): void {
  fs.write(fd, bytes, 0, bytes.length, position, (error, written) => {
    if (error !== null) done(error);
    else if (written === bytes.length) done(null);
    else writeAll(fd, bytes.subarray(written), position + written, done);
  });
}
