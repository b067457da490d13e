import { createHash } from 'node:crypto';
import { closeSync, openSync, readSync } from 'node:fs';
import type { OffloadTask } from '../../../base/offload/index.js';

/** The SHA-256 checksum of the file at a path. It is empty if the disk cannot read the file, which then counts as damaged. */
export const CHECKSUM_FILE: OffloadTask<string, string> = {
  name: 'store.checksum',
  run(file) {
    const [hash, buffer, fd] = [createHash('sha256'), Buffer.allocUnsafe(1 << 20), openSync(file, 'r')];
    try {
      for (let bytes = readSync(fd, buffer); bytes > 0; bytes = readSync(fd, buffer))
        hash.update(buffer.subarray(0, bytes));
      return hash.digest('hex');
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'EIO') return '';
      throw error;
    } finally {
      closeSync(fd);
    }
  },
};
