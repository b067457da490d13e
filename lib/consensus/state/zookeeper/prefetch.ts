import type { SubBatch } from '../entry.js';
import { afterAccount, afterUint, COMMAND_NUMBERS } from '../registry.js';
import type { ColumnTable } from '../store/column-table.js';
import { hashKey } from '../store/key-index.js';
import { PREFETCH_FROM_ROWS, PREFETCH_GROUP } from '../store/prefetch.js';

const WRITE = COMMAND_NUMBERS['coordination-write'];
const HASHES = new Int32Array(PREFETCH_GROUP);

/**
 * Loads the znodes that the next `PREFETCH_GROUP` commands, starting at `first`, will probably change into the CPU
 * cache. It does not decode the commands. No result depends on it, so a wrong guess only costs time.
 */
export function prefetchNodes(
  nodes: ColumnTable,
  { bytes, bounds, count: commands }: SubBatch,
  first: number,
): void {
  const end = Math.min(commands, first + PREFETCH_GROUP);
  if (end - first < 2 || nodes.rowLimit < PREFETCH_FROM_ROWS) return;
  let count = 0;
  for (let i = first; i < end; i++) {
    const from = afterAccount(bytes, bounds[2 * i], bounds[2 * i + 1]);
    if (bytes[from] === WRITE) HASHES[count++] = firstPathHash(bytes, from, bounds[2 * i + 1]!);
  }
  nodes.prefetch(HASHES, count);
}

/**
 * Returns the key hash of the first op's path in an encoded `coordination-write`. It assumes that the path's length
 * takes one byte, so the hash is wrong for paths of 128 bytes or more. The command's layout is:
 *
 *     number │ version │ session │ attachment │ multi │ count │ op │ path
 */
export function firstPathHash(bytes: Uint8Array, from: number, to: number): number {
  const multiAt = afterUint(bytes, from + 3 + (bytes[from + 2] ?? 0));
  const pathAt = afterUint(bytes, multiAt + 1) + 2;
  return hashKey(bytes, pathAt, Math.min(to, pathAt + (bytes[pathAt - 1] ?? 0)));
}
