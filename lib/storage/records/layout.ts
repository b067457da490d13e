import type { Kv, KvOperation, StateDeletion, StateRecord } from '../types.js';
import type { Slice } from './slice.js';

/** A record as it is to be; null: it is to be no more. */
export interface Change {
  readonly table: number;
  readonly key: Uint8Array;
  readonly value: Uint8Array | null;
}

/** A database, or a snapshot of it. */
export type Source = Pick<Kv, 'read'>;

/** How the records of the machine lie in one database. Whatever reads them rejects with DAMAGED when they are. */
export interface Layout {
  /** All records in the order of their keys, verified, `readBytes` read at a time. */
  load(readBytes: number): AsyncIterable<Slice>;
  /** The same from a snapshot of the database, from the slice with this `position` on; null: from the first. */
  slices(source: Source, position: Uint8Array | null, readBytes: number): AsyncIterator<Slice, void>;
  /**
   * One synced batch, with `beside` in it; one call at a time, and none after one that failed. Of two changes with one key
   * the later counts. `whole`: all records from before go.
   */
  write(changes: Iterable<Change>, beside: readonly KvOperation[], whole: boolean): Promise<void>;
}

export function* changesOf(
  records: Iterable<StateRecord>,
  deletions: readonly StateDeletion[],
): Generator<Change, void> {
  for (const { table, key } of deletions) yield { table, key, value: null };
  yield* records;
}
