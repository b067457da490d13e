import { createHash } from 'node:crypto';
import { closeSync, openSync, readSync } from 'node:fs';
import type { Task } from '../../offload/index.js';

/** The SHA-256 checksum of the file at a path. */
export const CHECKSUM_FILE: Task<string, string> = {
  name: 'software.checksum',
  run(file) {
    const [hash, buffer, fd] = [createHash('sha256'), Buffer.allocUnsafe(1 << 20), openSync(file, 'r')];
    try {
      for (let bytes = readSync(fd, buffer); bytes > 0; bytes = readSync(fd, buffer))
        hash.update(buffer.subarray(0, bytes));
      return hash.digest('hex');
    } finally {
      closeSync(fd);
    }
  },
};
