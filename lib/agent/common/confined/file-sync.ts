// Makes one open file equal to another by writing only the pages that differ. Linux only.
import fs from 'node:fs';
import { nextData } from './holes.js';

const CHUNK_BYTES = 256 << 10;
const PAGE_BYTES = 4096;

export class FileSync {
  private readonly wanted: Buffer = Buffer.alloc(CHUNK_BYTES);
  private readonly present: Buffer = Buffer.alloc(CHUNK_BYTES);
  private readonly beforeWrite: (bytes: number) => void;

  constructor(beforeWrite: (bytes: number) => void) {
    this.beforeWrite = beforeWrite;
  }

  /** Makes `copy` equal to `source`. Holes are not read, and stay holes. If the source shrinks, zeros fill the rest. */
  sync(source: number, copy: number, size: number): void {
    fs.ftruncateSync(copy, size);
    for (let offset = 0; offset < size; offset += CHUNK_BYTES) {
      const dataInCopy = nextData(copy, offset);
      offset = Math.min(nextData(source, offset), dataInCopy);
      if (offset >= size) return;
      const length = Math.min(CHUNK_BYTES, size - offset);
      const [wanted, present] = [this.wanted.subarray(0, length), this.present.subarray(0, length)];
      readFully(source, wanted, offset);
      if (dataInCopy < offset + length) readFully(copy, present, offset);
      else present.fill(0);
      if (!wanted.equals(present)) this.writeDifferences(copy, offset, length);
    }
  }

  private writeDifferences(copy: number, offset: number, length: number): void {
    const pageEnd = (at: number): number => Math.min(at + PAGE_BYTES, length);
    const differs = (at: number): boolean =>
      this.wanted.compare(this.present, at, pageEnd(at), at, pageEnd(at)) !== 0;
    for (let start = 0; start < length; start += PAGE_BYTES) {
      let end = start;
      while (end < length && differs(end)) end = pageEnd(end);
      this.beforeWrite(end - start);
      while (start < end) start += fs.writeSync(copy, this.wanted, start, end - start, offset + start);
    }
  }
}

function readFully(fd: number, buffer: Buffer, offset: number): void {
  let filled = 0;
  while (filled < buffer.length) {
    const count = fs.readSync(fd, buffer, filled, buffer.length - filled, offset + filled);
    if (count === 0) break;
    filled += count;
  }
  buffer.fill(0, filled);
}
