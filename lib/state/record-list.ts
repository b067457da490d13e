import { MESSAGE_ARENA, assert, copyWords, wordsOf, type RecordPlace } from '../base/index.js';
import type { StateRecord } from './cut.js';

/** Chunks double up to the larger size: most cuts of a quiet group are small. */
const FIRST_CHUNK_BYTES = 1024;
const CHUNK_BYTES = 64 * 1024;
/** Table in 2 bytes, lengths of key and value in 4 each. */
const HEADER_BYTES = 10;

/** Chunks of cuts that are over: the next one is as large, as a rule. What is more goes back to the system. */
const SPARE_CHUNKS = 128;

/** Memory for the records of one cut after the other, so that a busy member makes no garbage of it. */
export class ChunkPool {
  private readonly spare: Uint8Array[] = [];

  take(): Uint8Array {
    return this.spare.pop() ?? new Uint8Array(CHUNK_BYTES);
  }

  give(chunk: Uint8Array): void {
    if (chunk.length === CHUNK_BYTES && this.spare.length < SPARE_CHUNKS) this.spare.push(chunk);
  }
}

interface Chunk {
  readonly bytes: Uint8Array;
  readonly words: DataView;
  used: number;
}

/**
 * Records one after the other in a few large pieces of memory. A busy cut holds a hundred thousand of them for a second:
 * as objects with arrays of their own they would all be copied by each collection meanwhile, and hold the loop for it.
 * What iterating gives are views that are over as soon as they were used.
 */
export class RecordList implements Iterable<StateRecord> {
  private readonly chunks: Chunk[] = [];
  private readonly pool: ChunkPool;
  private count = 0;
  private cleared = 0;

  constructor(pool: ChunkPool) {
    this.pool = pool;
  }

  get length(): number {
    return this.count;
  }

  /** Copies it in. */
  add(record: RecordPlace): void {
    const { keyAt, valueAt, end } = record;
    const chunk = this.chunkWithRoom(HEADER_BYTES + end - keyAt);
    const { words, used: at } = chunk;
    words.setUint16(at, record.table);
    words.setInt32(at + 2, valueAt - keyAt);
    words.setInt32(at + 6, end - valueAt);
    copyWords(record.words, keyAt, end, words, at + HEADER_BYTES);
    chunk.used += HEADER_BYTES + end - keyAt;
    this.count++;
  }

  *[Symbol.iterator](): Generator<StateRecord, void> {
    const { cleared } = this;
    for (const { words, used } of this.chunks) {
      const { buffer, byteOffset } = words;
      for (let at = 0; at < used;) {
        const keyAt = byteOffset + at + HEADER_BYTES;
        const key = new Uint8Array(buffer, keyAt, words.getInt32(at + 2));
        const value = new Uint8Array(buffer, keyAt + key.length, words.getInt32(at + 6));
        yield { table: words.getUint16(at), key, value };
        assert(
          cleared === this.cleared,
          () => `records were cleared while somebody read them, ${this.cleared} times in all`,
        );
        at += HEADER_BYTES + key.length + value.length;
      }
    }
  }

  /** Nothing of them is needed any more: views of them will show other records. */
  clear(): void {
    for (const { bytes } of this.chunks) this.pool.give(bytes);
    this.chunks.length = 0;
    this.count = 0;
    this.cleared++;
  }

  private chunkWithRoom(size: number): Chunk {
    const last = this.chunks.at(-1);
    if (last !== undefined && size <= last.bytes.length - last.used) return last;
    const next = Math.min(CHUNK_BYTES, Math.max(FIRST_CHUNK_BYTES, (last?.bytes.length ?? 0) * 2));
    const bytes =
      next === CHUNK_BYTES && size <= next ? this.pool.take() : MESSAGE_ARENA.take(Math.max(next, size));
    const chunk = { bytes, words: wordsOf(bytes), used: 0 };
    this.chunks.push(chunk);
    return chunk;
  }
}
