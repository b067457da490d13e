import fs from 'node:fs';
import { promisify } from 'node:util';
import type { FileContent } from '../../protocol/files/index.js';

const read = promisify(fs.read);

/** Returns a `FileContent` that reads the first `size` bytes of an open file. */
export function descriptorContent(fd: number, size: number): FileContent {
  let buffer = Buffer.alloc(0);
  return {
    size,
    async read(offset, length) {
      const wanted = Math.max(0, Math.min(length, size - offset));
      if (buffer.length < wanted) buffer = Buffer.allocUnsafe(wanted);
      for (let done = 0; done < wanted;) {
        const { bytesRead } = await read(fd, buffer, done, wanted - done, offset + done);
        if (bytesRead === 0) throw new Error('it shrank while it was read');
        done += bytesRead;
      }
      return buffer.subarray(0, wanted);
    },
  };
}
