import { MESSAGE_ARENA, TepuiError, compareWords, copyWords, crc32c, wordsOf } from '../../base/index.js';
import type { Change } from './layout.js';

/**
 * A pack: records and deletions in one piece of memory, and so in one value of the database.
 *
 *   pack    CRC-32C 4 │ item │ item …
 *   item    size of the name 4 │ size of the value 4, or -1: deleted │ name │ value          little-endian
 *   name    table 2, big-endian │ key
 */
export interface Pack {
  readonly bytes: Uint8Array;
  readonly words: DataView;
  /** Where its items begin, in the order of their names; of equal ones the newest first. */
  readonly starts: readonly number[];
}

const CHECKSUM_BYTES = 4;
export const HEAD_BYTES = 8;
export const TABLE_BYTES = 2;
const DELETED = -1;

/** Of the item that begins at `start`. */
export function nameEnd(words: DataView, start: number): number {
  return start + HEAD_BYTES + words.getInt32(start, true);
}

export function itemEnd(words: DataView, start: number): number {
  return nameEnd(words, start) + Math.max(0, words.getInt32(start + 4, true));
}

export function isDeletion(words: DataView, start: number): boolean {
  return words.getInt32(start + 4, true) === DELETED;
}

/** The value to store under `key`, which the checksum covers too. Its items must lie in the order of their names. */
export function sealPack(key: Uint8Array, { bytes, words }: Pack): Uint8Array {
  words.setUint32(0, crc32c(bytes, crc32c(key), CHECKSUM_BYTES), true);
  return bytes;
}

/** Throws DAMAGED unless `value` is what was stored under `key`. */
export function unsealPack(key: Uint8Array, value: Uint8Array): Pack {
  const bytes = new Uint8Array(value.buffer, value.byteOffset, value.length);
  const words = wordsOf(bytes);
  if (
    bytes.length <= CHECKSUM_BYTES ||
    words.getUint32(0, true) !== crc32c(bytes, crc32c(key), CHECKSUM_BYTES)
  ) {
    throw damagedPack(key, `wrong checksum (${bytes.length} bytes)`);
  }
  const starts: number[] = [];
  for (let at = CHECKSUM_BYTES; at < bytes.length; at = itemEnd(words, at)) starts.push(at);
  return { bytes, words, starts };
}

export function damagedPack(key: Uint8Array, why: string): TepuiError {
  return new TepuiError(
    'DAMAGED',
    `state pack ${JSON.stringify(Buffer.from(key).toString('latin1'))}: ${why}`,
  );
}

/** Makes one pack after the other. */
export class PackWriter {
  private bytes: Uint8Array = MESSAGE_ARENA.take(1024);
  private words: DataView = wordsOf(this.bytes);
  private starts: number[] = [];
  private at = CHECKSUM_BYTES;

  /** Of the items since the last pack was taken. */
  get sizeBytes(): number {
    return this.at - CHECKSUM_BYTES;
  }

  add({ table, key, value }: Change): void {
    const nameBytes = TABLE_BYTES + key.length;
    const start = this.begin(HEAD_BYTES + nameBytes + (value?.length ?? 0));
    this.words.setInt32(start, nameBytes, true);
    this.words.setInt32(start + 4, value?.length ?? DELETED, true);
    this.words.setUint16(start + HEAD_BYTES, table);
    this.bytes.set(key, start + HEAD_BYTES + TABLE_BYTES);
    if (value !== null) this.bytes.set(value, start + HEAD_BYTES + nameBytes);
  }

  /** Adds the item `words[start, end)` of another pack. */
  copy(words: DataView, start: number, end: number): void {
    const at = this.begin(end - start);
    copyWords(words, start, end, this.words, at);
  }

  /** Of items that were added in the order of their names. */
  take(): Pack {
    const { starts } = this;
    const bytes = MESSAGE_ARENA.copy(this.bytes.subarray(0, this.at));
    this.starts = [];
    this.at = CHECKSUM_BYTES;
    return { bytes, words: wordsOf(bytes), starts };
  }

  /** Of items in any order. They stay where they lie: such a pack is merged, and never stored. */
  takeSorted(): Pack {
    const { words } = this;
    this.starts.sort(
      (a, b) =>
        compareWords(words, a + HEAD_BYTES, nameEnd(words, a), words, b + HEAD_BYTES, nameEnd(words, b)) ||
        b - a,
    );
    return this.take();
  }

  private begin(sizeBytes: number): number {
    const start = this.at;
    this.at += sizeBytes;
    if (this.at > this.bytes.length) {
      const larger = new Uint8Array(Math.max(2 * this.bytes.length, this.at));
      larger.set(this.bytes);
      this.bytes = larger;
      this.words = wordsOf(larger);
    }
    this.starts.push(start);
    return start;
  }
}
