// Releases the memory that deleted values leave behind in the tables' slabs, which the memory budget does not count.
import { ColumnTable } from './column-table.js';
import type { StoredTable } from './table.js';

/** Returns the range's physical memory to the system. The range stays usable, and its content is undefined. */
export type DiscardMemory = (range: Uint8Array) => void;

/** The values that one run moves in a table. They take memory twice until the run ends. */
const MOVED_BYTES_PER_RUN = 64 << 20;
/** The deleted large values of a table that one run leaves to the garbage collector. */
const DROPPED_BYTES_PER_RUN = 128 << 20;
/** The work of one step of compaction, which takes about a millisecond. */
const STEP_BYTES = 1 << 20;
/** What the visit of a row costs, in copied bytes. */
const ROW_BYTES = 128;
const PAGES_PER_STEP = 64;

function withSlabs(tables: readonly StoredTable[]): ColumnTable[] {
  return tables.filter((table) => table instanceof ColumnTable);
}

/** Yields after each short step. Records may change between the steps. */
export function* releaseSpareMemory(tables: readonly StoredTable[], discard: DiscardMemory): Generator<void> {
  for (const table of withSlabs(tables)) {
    const { slab } = table;
    slab.dropReleased(DROPPED_BYTES_PER_RUN);
    if (slab.drainSparsePages(MOVED_BYTES_PER_RUN)) yield* relocateRows(table);
    for (let count = 1, page; (page = slab.takeEmptyPage()) !== null; count++) {
      discard(page);
      if (count % PAGES_PER_STEP === 0) yield;
    }
  }
}

function* relocateRows(table: ColumnTable): Generator<void> {
  let work = 0;
  for (let row = 0; row < table.rowLimit; row++) {
    work += ROW_BYTES + table.relocate(row);
    if (work < STEP_BYTES) continue;
    work = 0;
    yield;
  }
}

/** Returns the size of the records, plus that of the deleted large values which the slabs still refer to. */
export function referencedBytes(tables: readonly StoredTable[]): number {
  const released = withSlabs(tables).reduce((sum, { slab }) => sum + slab.releasedBytes, 0);
  return tables.reduce((sum, { bytes }) => sum + bytes, released);
}
