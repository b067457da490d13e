import { createHash } from 'node:crypto';
import type { FileHandle } from 'node:fs/promises';
import { TepuiError } from '../../base/primitives/index.js';
import { FILE_PART_BYTES } from './transfer.js';

/** Bytes that can be read from any offset, since a transfer may go back when it changes masters. */
export interface FileContent {
  readonly size: number;
  /** Resolves with `length` bytes, or with fewer at the end. They are valid until the next call. */
  read(offset: number, length: number): Promise<Uint8Array>;
}

export function bytesContent(bytes: Uint8Array): FileContent {
  return {
    size: bytes.length,
    read: (offset, length) => Promise.resolve(bytes.subarray(offset, offset + length)),
  };
}

export function handleContent(handle: FileHandle, size: number): FileContent {
  let buffer = Buffer.alloc(0);
  return {
    size,
    async read(offset, length) {
      const wanted = Math.max(0, Math.min(length, size - offset));
      if (buffer.length < wanted) buffer = Buffer.allocUnsafe(wanted);
      return readExactly(handle, buffer.subarray(0, wanted), offset);
    },
  };
}

export async function readExactly(handle: FileHandle, into: Buffer, position: number): Promise<Buffer> {
  for (let done = 0; done < into.length;) {
    const { bytesRead } = await handle.read(into, done, into.length - done, position + done);
    if (bytesRead === 0)
      throw new TepuiError('INVALID_ARGUMENT', 'a file shrank while it was read. Wait until it is complete');
    done += bytesRead;
  }
  return into;
}

export async function contentChecksum(content: FileContent, signal?: AbortSignal): Promise<string> {
  const hash = createHash('sha256');
  for (let offset = 0; offset < content.size; offset += FILE_PART_BYTES) {
    signal?.throwIfAborted();
    hash.update(await content.read(offset, FILE_PART_BYTES));
  }
  return hash.digest('hex');
}
