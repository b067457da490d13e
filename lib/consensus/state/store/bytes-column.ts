import { ByteReader, utf8Decode, type ByteWriter } from '../../../base/primitives/index.js';
import type { DerivedColumn, RowChangeListener } from './columns.js';
import { KeyBuffer } from './keys.js';
import type { MemoryPrefetcher } from './prefetch.js';
import type { Slab } from './slab.js';

const NO_BYTES = new Uint8Array(0);
const TEXT = new KeyBuffer();

/** The parts of its table that a `BytesColumn` uses. */
export interface BytesOwner extends RowChangeListener {
  readonly slab: Slab;
  /** Called after each change of a value's length, so that the table can update its byte counts. */
  resized(row: number, before: number, after: number): void;
}

/**
 * A value that `takeOut` has detached from its record, and that is still allocated in the slab. `ref` becomes 0 when
 * the value is put back or freed.
 */
export interface TakenBytes {
  ref: number;
  readonly length: number;
}

/** A stored column of byte strings. The bytes live in the table's slab. */
export class BytesColumn {
  private readonly owner: BytesOwner;
  private readonly refs: DerivedColumn;
  private readonly lengths: DerivedColumn;

  constructor(owner: BytesOwner, refs: DerivedColumn, lengths: DerivedColumn) {
    this.owner = owner;
    this.refs = refs;
    this.lengths = lengths;
  }

  length(row: number): number {
    return this.lengths.get(row);
  }

  /** Returns the value as an array that stays valid when the record changes. The caller must not modify the array. */
  get(row: number): Uint8Array {
    const ref = this.refs.get(row);
    return ref === 0 ? NO_BYTES : this.owner.slab.stableBytes(ref, this.lengths.get(row));
  }

  /** Returns the value without copying it. The view is valid only until any record of the table changes. */
  view(row: number): Uint8Array {
    const ref = this.refs.get(row);
    if (ref === 0) return NO_BYTES;
    const at = this.owner.slab.offsetOf(ref);
    return this.owner.slab.bytesAt(ref).subarray(at, at + this.lengths.get(row));
  }

  /**
   * Returns a reader over the value without copying it. The reader is valid only until any record of the table changes.
   */
  reader(row: number): ByteReader {
    const ref = this.refs.get(row);
    if (ref === 0) return new ByteReader(NO_BYTES);
    const at = this.owner.slab.offsetOf(ref);
    return new ByteReader(this.owner.slab.bytesAt(ref), at, at + this.lengths.get(row));
  }

  text(row: number): string {
    const ref = this.refs.get(row);
    if (ref === 0) return '';
    const at = this.owner.slab.offsetOf(ref);
    return utf8Decode(this.owner.slab.bytesAt(ref), at, at + this.lengths.get(row));
  }

  setText(row: number, text: string): void {
    const { bytes, length } = TEXT.start().text(text);
    this.setRange(row, bytes, 0, length);
  }

  set(row: number, bytes: Uint8Array): void {
    this.setRange(row, bytes, 0, bytes.length);
  }

  setRange(row: number, source: Uint8Array, from: number, to: number): void {
    this.owner.touch(row);
    const before = this.lengths.get(row);
    this.refs.set(row, this.owner.slab.replace(this.refs.get(row), before, source, from, to));
    this.lengths.set(row, to - from);
    this.owner.resized(row, before, to - from);
  }

  /**
   * Empties the field and returns its old value without copying it. The value stays allocated until `putBack` or
   * `freeTaken`.
   */
  takeOut(row: number): TakenBytes {
    this.owner.touch(row);
    const taken = { ref: this.refs.get(row), length: this.lengths.get(row) };
    this.setReference(row, 0, 0);
    return taken;
  }

  /** Replaces the field's current value with a value from `takeOut`. A value may be put back only once. */
  putBack(row: number, taken: TakenBytes): void {
    this.owner.touch(row);
    this.owner.slab.release(this.refs.get(row));
    this.setReference(row, taken.ref, taken.length);
    taken.ref = 0;
  }

  /** Frees a value from `takeOut`. Does nothing if the value was put back. */
  freeTaken(taken: TakenBytes): void {
    this.owner.slab.release(taken.ref);
    taken.ref = 0;
  }

  /**
   * Fills the empty field of a record that is being loaded. It does not mark the row as changed, and the caller updates
   * the table's byte count.
   */
  load(row: number, source: DataView, from: number, to: number): void {
    this.refs.set(row, this.owner.slab.storeWords(source, from, to));
    this.lengths.set(row, to - from);
  }

  /** Frees the value of a record that is being removed. */
  drop(row: number): void {
    this.owner.slab.release(this.refs.get(row));
    this.setReference(row, 0, 0);
  }

  /** Moves the value out of a page that the slab is draining. Returns the number of bytes that it copied. */
  relocate(row: number): number {
    const ref = this.refs.get(row);
    this.refs.set(row, this.owner.slab.relocate(ref, this.lengths.get(row)));
    return this.refs.get(row) === ref ? 0 : this.lengths.get(row);
  }

  prefetch(row: number, soon: MemoryPrefetcher): void {
    this.owner.slab.prefetch(this.refs.get(row), this.lengths.get(row), soon);
  }

  write(row: number, w: ByteWriter): void {
    const length = this.lengths.get(row);
    this.owner.slab.write(this.refs.get(row), length, w.uint(length));
  }

  private setReference(row: number, ref: number, length: number): void {
    const before = this.lengths.get(row);
    this.refs.set(row, ref);
    this.lengths.set(row, length);
    this.owner.resized(row, before, length);
  }
}
