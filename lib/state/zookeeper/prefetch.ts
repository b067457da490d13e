import { afterUint, COMMAND_NUMBERS } from '../registry.js';
import type { ColumnTable } from '../store/column-table.js';
import { hashKey } from '../store/key-index.js';
import { PREFETCH_FROM_ROWS, PREFETCH_GROUP } from '../store/prefetch.js';

const WRITE = COMMAND_NUMBERS['coordination-write'];
const HASHES = new Int32Array(PREFETCH_GROUP);

/**
 * Brings near the nodes that the next `PREFETCH_GROUP` commands, from `first` on, will change. Nothing is decoded and nothing
 * depends on it: a wrong guess costs time only.
 */
export function prefetchNodes(nodes: ColumnTable, commands: readonly Uint8Array[], first: number): void {
  const end = Math.min(commands.length, first + PREFETCH_GROUP);
  if (end - first < 2 || nodes.rowLimit < PREFETCH_FROM_ROWS) return;
  let count = 0;
  for (let i = first; i < end; i++) {
    const command = commands[i]!;
    if (command[0] === WRITE) HASHES[count++] = firstPathHash(command);
  }
  nodes.prefetch(HASHES, count);
}

/** As a key, of the first op's path: number │ version │ session │ attachment │ multi │ count │ op │ path. Short ones are right. */
export function firstPathHash(write: Uint8Array): number {
  const multiAt = afterUint(write, 3 + (write[2] ?? 0));
  const pathAt = afterUint(write, multiAt + 1) + 2;
  return hashKey(write, pathAt, Math.min(write.length, pathAt + (write[pathAt - 1] ?? 0)));
}
