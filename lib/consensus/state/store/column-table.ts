import { AccountSums, HAS_ACCOUNT } from './accounts.js';
import {
  InvariantError,
  assert,
  ByteReader,
  ByteWriter,
  MalformedError,
  must,
  type Hash64,
  type RecordPlace,
} from '../../../base/primitives/index.js';
import { BytesColumn, type BytesOwner } from './bytes-column.js';
import { DerivedColumn, U32Column, UintColumn } from './columns.js';
import { hashRecord, type Digest } from './digest.js';
import { hashKey, KeyIndex, type KeyOwner } from './key-index.js';
import { PREFETCH_GROUP, MemoryPrefetcher } from './prefetch.js';
import { ROWS_PER_PAGE, RowPages, type RowField } from './row-pages.js';
import { RowSet } from './row-set.js';
import { Slab } from './slab.js';
import { extraEncodeCost, type FlushSink, type StoredTable } from './table.js';

/** Row flag: the row holds a record or a tombstone. */
const USED = 1;
/** Row flag: the record is deleted, but no state flush has included the deletion yet. */
const TOMBSTONE = 2;
/**
 * Row flag: the record was flushed or loaded. Its hash is therefore part of the digest, and its deletion must be
 * flushed.
 */
const PERSISTED = 4;
/**
 * Row flags for changed rows. One marks the rows of the state flush in progress, and the other the rows of the next
 * flush. `freeze` swaps their roles.
 */
const MARK_A = 8;
const MARK_B = 16;

/** A column that is part of the encoded record. `since` is the record version that introduced it. */
type StoredColumn =
  | { readonly type: 'u32'; readonly since: number; readonly column: U32Column }
  | { readonly type: 'uint'; readonly since: number; readonly column: UintColumn }
  | { readonly type: 'bytes'; readonly since: number; readonly column: BytesColumn };

const FIRST_VERSION = 1;

/** Scratch space for the rows that are prefetched together. All tables share it. */
const GROUP = new Int32Array(PREFETCH_GROUP);
const PREFETCHER = new MemoryPrefetcher();

/**
 * Where a column stores its values. `apart` is a separate array, for fields that few records use. `in-row` is next to
 * the other fields of the same row.
 */
export type ColumnLayout = 'apart' | 'in-row';

interface Growing {
  readonly reservedBytes: number;
  grow(): void;
}

export interface ColumnTableOptions {
  readonly number: number;
  readonly name: string;
  /** The newest record version. The first byte of each encoded value states the version of that record. */
  readonly version: number;
  /** The bytes that each record counts against the memory budget, in addition to its key and its byte fields. */
  readonly fixedBytes: number;
  readonly digest: Digest;
}

/**
 * A table for many records, without a heap object for each. Numeric fields live in typed arrays, keys and byte fields
 * live in a slab, and a hash index maps keys to rows.
 *
 * Declare the columns by calling `u32()`, `uint()` and `bytesColumn()` in the order in which they are encoded. Columns
 * that a later record version adds come last, and state that version. Each record is written in the lowest version that
 * can hold its values. Masters of an older and a newer release therefore have the same bytes and digest until a new
 * field is used.
 *
 * Setting a stored field first calls `touch`, which encodes the old record if the state flush in progress still needs
 * it. Callers therefore need not know about flushes.
 */
export class ColumnTable implements StoredTable, KeyOwner, BytesOwner {
  readonly number: number;
  readonly name: string;
  readonly version: number;
  private readonly fixedBytes: number;
  private readonly digest: Digest;
  readonly slab: Slab = new Slab();
  accounts: AccountSums = new AccountSums();

  private readonly index: KeyIndex = new KeyIndex(this);
  private readonly rows: RowPages = new RowPages();
  private readonly growing: Growing[] = [this.rows];
  private readonly flags: DerivedColumn = this.derived('in-row');
  private readonly keyRefs: DerivedColumn = this.derived('in-row');
  private readonly keyLengths: DerivedColumn = this.derived('in-row');
  private readonly hashHighs: DerivedColumn = this.derived('in-row');
  private readonly hashLows: DerivedColumn = this.derived('in-row');
  private readonly accountColumn: DerivedColumn = this.derived();
  private readonly stored: StoredColumn[] = [];
  private readonly byteColumns: BytesColumn[] = [];

  private rowCount = 0;
  private rowSpace = 0;
  private readonly freeRows: number[] = [];
  private recordCount = 0;
  private byteCount = 0;

  /** The number of rows, counted from row 0, that were loaded in ascending key order. */
  private loadedInOrder = 0;

  private mark = MARK_A;
  private changed: RowSet = new RowSet();
  private changedByteCount = 0;
  private frozenRows: RowSet = new RowSet();
  private sink: FlushSink | null = null;
  private readonly writer: ByteWriter = new ByteWriter(1024);
  private readonly hash: Hash64 = { high: 0, low: 0 };

  constructor(options: ColumnTableOptions) {
    this.number = options.number;
    this.name = options.name;
    this.version = options.version;
    this.fixedBytes = options.fixedBytes;
    this.digest = options.digest;
  }

  // Declaring columns.

  u32(place: ColumnLayout = 'apart', since: number = FIRST_VERSION): U32Column {
    const column = new U32Column(this, this.derived(place));
    this.declare({ type: 'u32', since, column });
    return column;
  }

  uint(place: ColumnLayout = 'apart', since: number = FIRST_VERSION): UintColumn {
    const column = this.placeColumn(new UintColumn(this), place);
    this.declare({ type: 'uint', since, column });
    return column;
  }

  bytesColumn(place: ColumnLayout = 'apart', since: number = FIRST_VERSION): BytesColumn {
    const column = new BytesColumn(this, this.derived(place), this.derived(place));
    this.declare({ type: 'bytes', since, column });
    this.byteColumns.push(column);
    return column;
  }

  derived(place: ColumnLayout = 'apart'): DerivedColumn {
    return this.placeColumn(new DerivedColumn(), place);
  }

  // Reading and changing records.

  get records(): number {
    return this.recordCount;
  }

  get bytes(): number {
    return this.byteCount;
  }

  get changedBytes(): number {
    return this.changedByteCount;
  }

  get changedRecords(): number {
    return this.changed.size;
  }

  /** The memory that the table has allocated, not counting the key index and the sets of rows. */
  get reservedBytes(): number {
    let bytes = this.slab.reservedBytes;
    for (const column of this.growing) bytes += column.reservedBytes;
    return bytes;
  }

  /** The number of rows ever allocated. Every row number is below this. */
  get rowLimit(): number {
    return this.rowCount;
  }

  /** Returns whether the row holds a record that is not deleted. */
  isLive(row: number): boolean {
    return (this.flags.get(row) & (USED | TOMBSTONE)) === USED;
  }

  /** Returns the row of the record whose key is `key[from, to)`, or -1. */
  find(key: Uint8Array, from: number, to: number): number {
    const row = this.index.find(hashKey(key, from, to), key, from, to);
    return row < 0 || (this.flags.get(row) & TOMBSTONE) !== 0 ? -1 : row;
  }

  /**
   * Loads the index slots, rows and bytes of the records with these key hashes into the CPU cache. `count` must not
   * exceed `PREFETCH_GROUP`.
   */
  prefetch(hashes: Int32Array, count: number): void {
    for (let i = 0; i < count; i++) this.index.prefetch(hashes[i]!, PREFETCHER);
    PREFETCHER.fetch();
    let found = 0;
    for (let i = 0; i < count; i++) {
      const row = this.index.guessRow(hashes[i]!);
      if (row >= 0) GROUP[found++] = row;
    }
    this.prefetchGroup(found);
  }

  /** Adds a record in which every stored field is 0 or empty, and returns its row. The key must not exist. */
  insert(key: Uint8Array, from: number, to: number): number {
    const hash = hashKey(key, from, to);
    let row = this.index.find(hash, key, from, to);
    if (row < 0) row = this.claimRow(hash, key, from, to);
    else this.revive(row);
    this.recordCount++;
    this.byteCount += to - from + this.fixedBytes;
    this.touch(row);
    this.setAccount(row, this.accounts.payer.account);
    return row;
  }

  accountOf(row: number): number {
    return this.accountColumn.get(row);
  }

  setAccount(row: number, account: number): void {
    const before = this.accountColumn.get(row);
    if (account === before) return;
    this.touch(row);
    const size = this.sizeOf(row);
    this.accounts.add(before, -size, -1);
    this.accounts.add(account, size, 1);
    this.accountColumn.set(row, account);
  }

  remove(row: number): void {
    this.touch(row);
    this.setAccount(row, 0);
    this.recordCount--;
    this.byteCount -= this.keyLengths.get(row) + this.fixedBytes;
    for (const column of this.byteColumns) column.drop(row);
    if ((this.flags.get(row) & PERSISTED) === 0) this.releaseRow(row);
    else this.flags.set(row, this.flags.get(row) | TOMBSTONE);
  }

  /** Marks the row as changed. If the state flush in progress still needs the row, encodes it first. */
  touch(row: number): void {
    if ((this.flags.get(row) & this.mark) === 0) this.markChanged(row);
  }

  key(row: number): Uint8Array {
    const at = this.slab.offsetOf(this.keyRefs.get(row));
    return this.slab.bytesAt(this.keyRefs.get(row)).slice(at, at + this.keyLengths.get(row));
  }

  keyLength(row: number): number {
    return this.keyLengths.get(row);
  }

  /**
   * Calls `visit` with the key's bytes in place, because copying would dominate a scan of many keys. The bytes are
   * valid only during the call.
   */
  viewKey(row: number, visit: (bytes: Uint8Array, from: number, to: number) => void): void {
    const ref = this.keyRefs.get(row);
    const at = this.slab.offsetOf(ref);
    visit(this.slab.bytesAt(ref), at, at + this.keyLengths.get(row));
  }

  keyEquals(row: number, key: Uint8Array, from: number, to: number): boolean {
    const length = this.keyLengths.get(row);
    if (length !== to - from) return false;
    const ref = this.keyRefs.get(row);
    const bytes = this.slab.bytesAt(ref);
    const at = this.slab.offsetOf(ref);
    for (let i = length - 1; i >= 0; i--) if (bytes[at + i] !== key[from + i]) return false;
    return true;
  }

  /** Compares the row's key with `words[from, to)`, like `compareBytes`. */
  compareKey(row: number, words: DataView, from: number, to: number): number {
    return this.slab.compare(this.keyRefs.get(row), this.keyLengths.get(row), words, from, to);
  }

  /**
   * Updates the byte counts after a byte column has changed a value. Admission and the triggers for state flushes use
   * these counts.
   */
  resized(row: number, before: number, after: number): void {
    this.byteCount += after - before;
    if (after !== before) this.accounts.add(this.accountColumn.get(row), after - before, 0);
    if (after > before) {
      this.changedByteCount += after - before;
      if (this.accounts.payer.account !== 0) this.setAccount(row, this.accounts.payer.account);
    }
    // Avoid `assert` here, because it would allocate a closure for every field that is written.
    if ((this.flags.get(row) & USED) === 0)
      throw new InvariantError(`${this.name}: row ${row} is not in use`);
  }

  /**
   * Moves the row's key and byte fields out of the pages that the slab is draining. The record does not change. Returns
   * an upper bound for the number of bytes that it copied.
   */
  relocate(row: number): number {
    if ((this.flags.get(row) & USED) === 0) return 0;
    let copied = this.keyLengths.get(row);
    this.keyRefs.set(row, this.slab.relocate(this.keyRefs.get(row), copied));
    for (const column of this.byteColumns) copied += column.relocate(row);
    return copied;
  }

  // Flushing and loading.

  get frozen(): number {
    return this.frozenRows.size;
  }

  freeze(sink: FlushSink): void {
    assert(this.frozen === 0, () => `${this.name}: ${this.frozen} records of the cut before are not encoded`);
    this.sink = sink;
    [this.frozenRows, this.changed] = [this.changed, this.frozenRows];
    this.changedByteCount = 0;
    this.mark ^= MARK_A | MARK_B;
  }

  encodeFrozen(budget: number): number {
    let spent = 0;
    while (spent < budget && this.frozen > 0) spent += this.encodeGroup(budget - spent);
    return spent;
  }

  touchRows(from: number, to: number): boolean {
    const end = Math.min(to, this.rowCount);
    for (let row = from; row < end; row++) if (this.isLive(row)) this.touch(row);
    return end < this.rowCount;
  }

  /** Adds an encoded record without marking it as changed, and returns its row. Throws `MalformedError`. */
  load(record: RecordPlace): number {
    const { bytes, words, keyAt, valueAt } = record;
    const r = new ByteReader(bytes, valueAt, record.end);
    const first = r.u8();
    const version = first & ~HAS_ACCOUNT;
    if (version < FIRST_VERSION || version > this.version) {
      throw new MalformedError(`${this.name}: record version ${version}`);
    }
    const hash = hashKey(bytes, keyAt, valueAt);
    // The data directory returns records in key order. While the keys ascend, none can be a duplicate, so the lookup is
    // skipped.
    if (this.continuesInOrder(record)) this.loadedInOrder++;
    else if (this.index.find(hash, bytes, keyAt, valueAt) >= 0)
      throw new MalformedError(`${this.name}: a key comes twice`);
    const row = this.nextRow();
    this.occupyRow(row, this.slab.storeWords(words, keyAt, valueAt), valueAt - keyAt);
    this.index.load(hash, row);
    this.recordCount++;
    this.byteCount += valueAt - keyAt + this.fixedBytes + this.decodeRow(row, r, version, words);
    if (first !== version) {
      this.accountColumn.set(row, r.u32());
      this.accounts.add(this.accountOf(row), this.sizeOf(row), 1);
    }
    r.expectEnd(this.name);
    hashRecord(this.hash, record);
    this.digest.add(this.hash.high, this.hash.low);
    this.hashHighs.set(row, this.hash.high);
    this.hashLows.set(row, this.hash.low);
    this.flags.set(row, USED | PERSISTED);
    return row;
  }

  // Private helpers.

  private declare(field: StoredColumn): void {
    const before = this.stored.at(-1)?.since ?? FIRST_VERSION;
    assert(
      field.since >= before && field.since <= this.version,
      () =>
        `${this.name}: a field of version ${field.since} after one of ${before}, in a table of ${this.version}`,
    );
    this.stored.push(field);
  }

  private placeColumn<Column extends RowField & Growing>(column: Column, place: ColumnLayout): Column {
    if (place === 'apart') this.growing.push(column);
    else this.rows.add(column);
    return column;
  }

  private claimRow(hash: number, key: Uint8Array, from: number, to: number): number {
    const row = this.freeRows.pop() ?? this.nextRow();
    this.occupyRow(row, this.slab.store(key, from, to), to - from);
    this.index.add(hash, row);
    this.clearFields(row);
    return row;
  }

  private occupyRow(row: number, keyRef: number, keyLength: number): void {
    this.keyRefs.set(row, keyRef);
    this.keyLengths.set(row, keyLength);
    this.flags.set(row, USED);
  }

  /** Returns whether all rows so far were loaded in key order, and this record's key sorts after the last one. */
  private continuesInOrder({ words, keyAt, valueAt }: RecordPlace): boolean {
    if (this.loadedInOrder !== this.rowCount) return false;
    const last = this.rowCount - 1;
    return last < 0 || (this.isLive(last) && this.compareKey(last, words, keyAt, valueAt) < 0);
  }

  private nextRow(): number {
    if (this.rowCount === this.rowSpace) {
      for (const column of this.growing) column.grow();
      this.rowSpace += ROWS_PER_PAGE;
    }
    return this.rowCount++;
  }

  private clearFields(row: number): void {
    for (const field of this.stored) {
      if (field.type !== 'bytes') field.column.set(row, 0);
    }
  }

  /** Reuses a tombstone's row for a new record with the same key. */
  private revive(row: number): void {
    assert((this.flags.get(row) & TOMBSTONE) !== 0, () => `${this.name}: row ${row} is inserted twice`);
    this.touch(row);
    this.flags.set(row, this.flags.get(row) & ~TOMBSTONE);
    this.clearFields(row);
  }

  private releaseRow(row: number): void {
    this.viewKey(row, (bytes, from, to) => this.index.remove(hashKey(bytes, from, to), row));
    this.slab.release(this.keyRefs.get(row));
    this.flags.set(row, 0);
    this.freeRows.push(row);
  }

  /** The flag that marks the rows that the state flush in progress has yet to encode. */
  private get frozenMark(): number {
    return this.mark ^ (MARK_A | MARK_B);
  }

  private markChanged(row: number): void {
    if ((this.flags.get(row) & this.frozenMark) !== 0) this.encodeRow(row);
    this.flags.set(row, this.flags.get(row) | this.mark);
    this.changed.add(row);
    this.changedByteCount += this.sizeOf(row);
  }

  private sizeOf(row: number): number {
    let size = this.keyLengths.get(row) + this.fixedBytes;
    for (const column of this.byteColumns) size += column.length(row);
    return size;
  }

  /** Loads the first `count` rows in `GROUP`, with their keys and byte fields, into the CPU cache. */
  private prefetchGroup(count: number): void {
    for (let i = 0; i < count; i++) this.rows.prefetch(GROUP[i]!, PREFETCHER);
    PREFETCHER.fetch();
    for (let i = 0; i < count; i++) {
      const row = GROUP[i]!;
      this.slab.prefetch(this.keyRefs.get(row), this.keyLengths.get(row), PREFETCHER);
      for (const column of this.byteColumns) column.prefetch(row, PREFETCHER);
    }
    PREFETCHER.fetch();
  }

  /** Encodes up to `PREFETCH_GROUP` frozen rows, lowest row first. Returns how much of `budget` it used. */
  private encodeGroup(budget: number): number {
    const count = Math.min(budget, this.frozen, PREFETCH_GROUP);
    for (let i = 0; i < count; i++) GROUP[i] = this.frozenRows.takeLowest();
    this.prefetchGroup(count);
    let spent = 0;
    for (let i = 0; i < count; i++) {
      const row = GROUP[i]!;
      if (spent >= budget) {
        this.frozenRows.add(row);
        continue;
      }
      spent++;
      if ((this.flags.get(row) & this.frozenMark) === 0) continue;
      this.encodeRow(row);
      if ((this.flags.get(row) & TOMBSTONE) !== 0) this.releaseRow(row);
      else spent += extraEncodeCost(this.writer.length);
    }
    return spent;
  }

  /**
   * Passes the row's current record, or its deletion, to the state flush. Updates the digest, and clears the row's
   * frozen mark.
   */
  private encodeRow(row: number): void {
    const sink = must(this.sink, () => `${this.name}: row ${row} is frozen outside a cut`);
    const flags = this.flags.get(row) & ~this.frozenMark;
    if ((flags & PERSISTED) !== 0) this.digest.subtract(this.hashHighs.get(row), this.hashLows.get(row));
    if ((flags & TOMBSTONE) !== 0) {
      sink.deletion({ table: this.number, key: this.key(row) });
      this.flags.set(row, flags & ~PERSISTED);
      return;
    }
    const record = this.encodeFields(row);
    hashRecord(this.hash, record);
    this.digest.add(this.hash.high, this.hash.low);
    this.hashHighs.set(row, this.hash.high);
    this.hashLows.set(row, this.hash.low);
    this.flags.set(row, flags | PERSISTED);
    sink.record(record);
  }

  /** Encodes the row's key and fields. The result is a view that is valid until the next record is encoded. */
  private encodeFields(row: number): RecordPlace {
    const w = this.writer;
    w.reset();
    const keyLength = this.keyLengths.get(row);
    this.slab.write(this.keyRefs.get(row), keyLength, w);
    const version = this.versionOf(row);
    const account = this.accountColumn.get(row);
    w.u8(account === 0 ? version : version | HAS_ACCOUNT);
    for (const field of this.stored) {
      if (field.since > version) break;
      if (field.type === 'bytes') field.column.write(row, w);
      else w.uint(field.column.get(row));
    }
    if (account !== 0) w.u32(account);
    return w.asRecord(this.number, keyLength);
  }

  /** Returns the lowest record version that can hold the row. A field that is 0 or empty does not raise the version. */
  private versionOf(row: number): number {
    for (let i = this.stored.length - 1; i >= 0; i--) {
      const { type, since, column } = this.stored[i]!;
      if (since === FIRST_VERSION) break;
      if ((type === 'bytes' ? column.length(row) : column.get(row)) !== 0) return since;
    }
    return FIRST_VERSION;
  }

  /**
   * Decodes the fields into a row that was never used, and so is all zeros. Returns the total length of the byte
   * fields.
   */
  private decodeRow(row: number, r: ByteReader, version: number, words: DataView): number {
    let bytes = 0;
    for (const field of this.stored) {
      if (field.since > version) break;
      const value = r.uint();
      if (value === 0) continue;
      // Each column type has its own call site, so that V8 sees only one class at each call.
      if (field.type === 'uint') field.column.load(row, value);
      else if (field.type === 'u32') field.column.load(row, value);
      else {
        const from = r.offset;
        r.skip(value);
        field.column.load(row, words, from, from + value);
        bytes += value;
      }
    }
    return bytes;
  }
}
