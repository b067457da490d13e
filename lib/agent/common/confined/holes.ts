// Finds the data between the holes of a sparse file. Linux only.
import { setImmediate } from 'node:timers/promises';
import { libc } from '../platform/libc.js';
import { hasCode } from './directory.js';
import type { Extent } from './tree.js';

const SEEK_DATA = 3;
const SEEK_HOLE = 4;
export const SECTOR_BYTES = 512;
/** The most extents per file. The last extent takes the rest of the file, including its holes. */
const MAX_EXTENTS = 100_000;
const EXTENTS_PER_TURN = 1_000;

/** Returns the offset of the next data, or Infinity if only a hole follows. */
export function nextData(fd: number, offset: number): number {
  return seek(fd, offset, SEEK_DATA);
}

/** Returns a file's extents, or undefined if it has no holes. Except at the end, they are whole sectors, as GNU tar needs. */
export async function findExtents(fd: number, size: number): Promise<Extent[] | undefined> {
  const extents: Extent[] = [];
  for (let data = nextData(fd, 0); data < size;) {
    const offset = data - (data % SECTOR_BYTES);
    // A task may punch a hole at `data` between the two calls.
    const hole = extents.length + 1 < MAX_EXTENTS ? Math.max(data + 1, seek(fd, data, SEEK_HOLE)) : size;
    const end = Math.min(size, Math.ceil(hole / SECTOR_BYTES) * SECTOR_BYTES);
    extents.push({ offset, length: end - offset });
    if (extents.length % EXTENTS_PER_TURN === 0) await setImmediate();
    data = nextData(fd, end);
  }
  return extents[0]?.length === size ? undefined : extents;
}

function seek(fd: number, offset: number, whence: number): number {
  try {
    return libc('lseek', fd, offset, whence);
  } catch (error) {
    if (hasCode(error, 'ENXIO')) return Infinity;
    throw error;
  }
}
