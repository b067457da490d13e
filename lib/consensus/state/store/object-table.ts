import { AccountSums, HAS_ACCOUNT } from './accounts.js';
import {
  assert,
  ByteReader,
  ByteWriter,
  MalformedError,
  must,
  utf8Decode,
  utf8Encode,
  type RecordPlace,
} from '../../../base/primitives/index.js';
import { hashRecord, type Digest } from './digest.js';
import { extraEncodeCost, type FlushSink, type StoredTable } from './table.js';

/**
 * Encodes and decodes the records of an `ObjectTable`. `write` must be canonical: equal values must give equal bytes.
 */
export interface RecordCodec<T> {
  write(w: ByteWriter, value: T): void;
  read(r: ByteReader, version: number): T;
  /** Returns the record version in which to write this value. Without this method, the table's version is used. */
  versionOf?(value: T): number;
  /** Returns the memory that the value uses besides its record. Its account pays for that too. */
  heapBytesOf?(value: T): number;
}

export interface ObjectTableOptions<T> {
  readonly number: number;
  readonly name: string;
  readonly version: number;
  readonly fixedBytes: number;
  readonly digest: Digest;
  readonly codec: RecordCodec<T>;
}

interface Slot<T> {
  readonly key: Uint8Array;
  /** The record, or null for a tombstone, whose deletion has not been flushed yet. */
  value: T | null;
  /** The encoded size of the value, in bytes. */
  size: number;
  account: number;
  /** Whether the record was flushed or loaded, so that its hash (`high` and `low`) is part of the digest. */
  persisted: boolean;
  /** Whether the id is in `sorted` and has not been deleted since that array was built. */
  listed: boolean;
  high: number;
  low: number;
}

/**
 * A table of immutable objects under string keys, for records that are far fewer than znodes or tasks. Every change
 * goes through `put` or `delete`, which first encode the old record if the state flush in progress still needs it.
 */
export class ObjectTable<T extends object> implements StoredTable {
  readonly number: number;
  readonly name: string;
  readonly version: number;
  accounts: AccountSums = new AccountSums();
  private readonly fixedBytes: number;
  private readonly digest: Digest;
  private readonly codec: RecordCodec<T>;
  private readonly slots: Map<string, Slot<T>> = new Map();
  /**
   * The sorted ids as of the last call of `ids`. Changes do not update the array, because with many sessions or ACLs
   * each change would shift many elements.
   */
  private sorted: readonly string[] = [];
  private isSortedCurrent = true;
  private recordCount = 0;
  private byteCount = 0;
  private changed: Set<Slot<T>> = new Set();
  private changedByteCount = 0;
  private frozenSlots: Set<Slot<T>> = new Set();
  private sink: FlushSink | null = null;
  private readonly writer: ByteWriter = new ByteWriter();
  private readonly hash: { high: number; low: number } = { high: 0, low: 0 };

  constructor(options: ObjectTableOptions<T>) {
    this.number = options.number;
    this.name = options.name;
    this.version = options.version;
    this.fixedBytes = options.fixedBytes;
    this.digest = options.digest;
    this.codec = options.codec;
  }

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

  get frozen(): number {
    return this.frozenSlots.size;
  }

  get(id: string): T | null {
    return this.slots.get(id)?.value ?? null;
  }

  accountOf(id: string): number {
    return this.slots.get(id)?.account ?? 0;
  }

  /** Returns the ids, sorted. Later changes to the table do not affect the returned array. */
  ids(): readonly string[] {
    if (!this.isSortedCurrent) this.sortIds();
    return this.sorted;
  }

  /** Returns the values, sorted by id. */
  list(): T[] {
    return this.ids().map((id) => must(this.get(id), () => `${this.name}: ${id} is listed but absent`));
  }

  put(id: string, value: T, payer: number = this.accounts.payer.account): void {
    const slot = this.slots.get(id) ?? this.addSlot(id);
    this.touch(slot);
    const size = this.encode(slot.key, value, 0).end - slot.key.length;
    this.charge(slot, -1);
    // A framework from before the accounts gets one when it subscribes again.
    if (payer !== 0 && (size > slot.size || slot.account === 0)) slot.account = payer;
    if (slot.value === null) {
      this.isSortedCurrent = false;
      this.recordCount++;
      this.byteCount += slot.key.length + this.fixedBytes;
    }
    this.byteCount += size - slot.size;
    this.changedByteCount += size;
    slot.value = value;
    slot.size = size;
    this.charge(slot, 1);
  }

  delete(id: string): void {
    const slot = this.slots.get(id);
    if (slot === undefined || slot.value === null) return;
    this.touch(slot);
    this.isSortedCurrent = false;
    slot.listed = false;
    this.charge(slot, -1);
    slot.account = 0;
    this.recordCount--;
    this.byteCount -= slot.key.length + this.fixedBytes + slot.size;
    slot.value = null;
    slot.size = 0;
    if (slot.persisted) return;
    this.slots.delete(id);
    this.changed.delete(slot);
  }

  freeze(sink: FlushSink): void {
    assert(this.frozen === 0, () => `${this.name}: ${this.frozen} records of the cut before are not encoded`);
    this.sink = sink;
    const none = this.frozenSlots;
    this.frozenSlots = this.changed;
    this.changed = none;
    this.changedByteCount = 0;
  }

  encodeFrozen(budget: number): number {
    let spent = 0;
    for (const slot of this.frozenSlots) {
      if (spent >= budget) break;
      spent += 1 + extraEncodeCost(slot.size);
      this.encodeSlot(slot);
      if (slot.value === null) this.slots.delete(utf8Decode(slot.key));
    }
    return spent;
  }

  touchRows(): boolean {
    for (const slot of this.slots.values()) this.touch(slot);
    return false;
  }

  /** Replaces all records of this table with the records of `other`. */
  replaceWith(other: ObjectTable<T>): void {
    for (const id of this.ids()) this.delete(id);
    for (const id of other.ids())
      this.put(
        id,
        must(other.get(id), () => `${this.name}: ${id} is absent`),
      );
  }

  load(record: RecordPlace): void {
    const { bytes, keyAt, valueAt, end } = record;
    // Copy the value. The codec may keep views into it, which would otherwise retain the whole buffer that the record
    // came in.
    const r = new ByteReader(bytes.slice(valueAt, end));
    const first = r.u8();
    const version = first & ~HAS_ACCOUNT;
    if (version < 1 || version > this.version)
      throw new MalformedError(`${this.name}: record version ${version}`);
    const id = utf8Decode(bytes, keyAt, valueAt);
    if (this.slots.has(id)) throw new MalformedError(`${this.name}: a key comes twice`);
    this.put(id, this.codec.read(r, version), first === version ? 0 : r.u32());
    r.expectEnd(`${this.name} record`);
    const slot = must(this.slots.get(id), () => `${this.name}: ${id} was just loaded`);
    this.setHash(slot, record);
    this.changed.delete(slot);
    this.changedByteCount = 0;
  }

  /** Rebuilds `sorted`. The new ids are appended to the ids that are already in order, which makes the sort fast. */
  private sortIds(): void {
    const ids = this.sorted.filter((id) => this.slots.get(id)?.listed === true);
    for (const [id, slot] of this.slots) {
      if (slot.listed || slot.value === null) continue;
      slot.listed = true;
      ids.push(id);
    }
    this.sorted = ids.sort();
    this.isSortedCurrent = true;
  }

  private addSlot(id: string): Slot<T> {
    const slot = {
      key: utf8Encode(id),
      value: null,
      size: 0,
      account: 0,
      persisted: false,
      listed: false,
      high: 0,
      low: 0,
    };
    this.slots.set(id, slot);
    return slot;
  }

  private touch(slot: Slot<T>): void {
    if (this.frozenSlots.has(slot)) this.encodeSlot(slot);
    this.changed.add(slot);
  }

  private charge({ key, value, size, account }: Slot<T>, sign: 1 | -1): void {
    if (account === 0) return;
    const bytes = key.length + this.fixedBytes + size + (this.codec.heapBytesOf?.(value!) ?? 0);
    this.accounts.add(account, sign * bytes, sign);
  }

  private encode(key: Uint8Array, value: T, account: number): RecordPlace {
    const version = this.codec.versionOf?.(value) ?? this.version;
    this.writer.reset();
    this.writer.raw(key).u8(account === 0 ? version : version | HAS_ACCOUNT);
    this.codec.write(this.writer, value);
    if (account !== 0) this.writer.u32(account);
    return this.writer.asRecord(this.number, key.length);
  }

  private encodeSlot(slot: Slot<T>): void {
    const sink = must(this.sink, () => `${this.name}: a record is frozen outside a cut`);
    this.frozenSlots.delete(slot);
    if (slot.persisted) this.digest.subtract(slot.high, slot.low);
    if (slot.value === null) {
      slot.persisted = false;
      sink.deletion({ table: this.number, key: slot.key });
      return;
    }
    const record = this.encode(slot.key, slot.value, slot.account);
    this.setHash(slot, record);
    sink.record(record);
  }

  private setHash(slot: Slot<T>, record: RecordPlace): void {
    hashRecord(this.hash, record);
    this.digest.add(this.hash.high, this.hash.low);
    slot.high = this.hash.high;
    slot.low = this.hash.low;
    slot.persisted = true;
  }
}
