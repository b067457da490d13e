import { compareWords, wordsOf, type RecordPlace } from '../../base/index.js';
import { HEAD_BYTES, TABLE_BYTES, isDeletion, itemEnd, nameEnd, type Pack } from './pack.js';

/** How far a pack was read. */
interface Cursor {
  readonly pack: Pack;
  /** Higher in newer packs. */
  readonly rank: number;
  /** The next item, and where its name lies. */
  item: number;
  from: number;
  to: number;
}

const NO_BYTES = new Uint8Array(0);
const NO_WORDS = wordsOf(NO_BYTES);

/** Goes through the items of several packs in the order of their names. Of those with one name only the newest is seen. */
export class Merge implements RecordPlace {
  bytes: Uint8Array = NO_BYTES;
  words: DataView = NO_WORDS;
  /** Where the present item begins. */
  start = 0;
  valueAt = 0;
  end = 0;
  /** A binary heap by `compare`, of the packs that have items left. */
  private readonly heap: Cursor[];

  /** `packs`: the oldest first, none of them empty. */
  constructor(packs: readonly Pack[]) {
    this.heap = packs.map((pack, rank) => aim({ pack, rank, item: 0, from: 0, to: 0 })).sort(compare);
  }

  get table(): number {
    return this.words.getUint16(this.start + HEAD_BYTES);
  }

  get keyAt(): number {
    return this.start + HEAD_BYTES + TABLE_BYTES;
  }

  get deleted(): boolean {
    return isDeletion(this.words, this.start);
  }

  /** Goes to the next item, at first to the first; false when there is none. */
  next(): boolean {
    const { heap } = this;
    if (heap.length === 0) return false;
    const { pack, from, to } = heap[0]!;
    this.bytes = pack.bytes;
    this.words = pack.words;
    this.start = from - HEAD_BYTES;
    this.valueAt = to;
    this.end = itemEnd(pack.words, this.start);
    do this.advance();
    while (heap.length > 0 && this.compareName(heap[0]!.pack.words, heap[0]!.from, heap[0]!.to) === 0);
    return true;
  }

  /** Below 0: the name of the present item sorts before `words[from, to)`. */
  compareName(words: DataView, from: number, to: number): number {
    return compareWords(this.words, this.start + HEAD_BYTES, this.valueAt, words, from, to);
  }

  private advance(): void {
    const { heap } = this;
    const top = heap[0]!;
    const sinking = ++top.item < top.pack.starts.length ? aim(top) : heap.pop()!;
    if (heap.length === 0) return;
    let at = 0;
    for (let child = 1; child < heap.length; child = 2 * at + 1) {
      if (child + 1 < heap.length && compare(heap[child + 1]!, heap[child]!) < 0) child++;
      if (compare(sinking, heap[child]!) < 0) break;
      heap[at] = heap[child]!;
      at = child;
    }
    heap[at] = sinking;
  }
}

function aim(cursor: Cursor): Cursor {
  const start = cursor.pack.starts[cursor.item]!;
  cursor.from = start + HEAD_BYTES;
  cursor.to = nameEnd(cursor.pack.words, start);
  return cursor;
}

function compare(a: Cursor, b: Cursor): number {
  return compareWords(a.pack.words, a.from, a.to, b.pack.words, b.from, b.to) || b.rank - a.rank;
}
