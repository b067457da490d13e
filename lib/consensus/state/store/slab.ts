import {
  InvariantError,
  assert,
  compareWords,
  copyWords,
  wordsOf,
  type ByteWriter,
} from '../../../base/primitives/index.js';
import { pageOfBytes } from './pages.js';
import type { MemoryPrefetcher } from './prefetch.js';

/**
 * A slab allocator, which stores many small byte strings without a heap object for each. Sizes are counted in units of
 * 8 bytes. A page has 64 KiB, and holds blocks of one size class:
 *
 *     │ used │ free │ used │ free │ never used ► │
 *
 * A page's free blocks are linked through their first two bytes. A page without used blocks returns to a pool that all
 * size classes share. `spare-memory.ts` empties sparse pages, and returns the pool to the system. A value above 32 KiB gets its own array instead of a block.
 *
 * A value is identified by a 32-bit reference: 0 if it is empty, page · 8192 + unit + 1 for a block, or the top bit
 * plus an index for a separate array.
 */
const UNIT_SHIFT = 3;
const UNIT_BYTES = 1 << UNIT_SHIFT;
const PAGE_UNIT_SHIFT = 13;
const PAGE_UNITS = 1 << PAGE_UNIT_SHIFT;
const PAGE_BYTES = PAGE_UNITS * UNIT_BYTES;
const LARGEST_UNITS = PAGE_UNITS / 2;
const LARGE = 0x8000_0000;
const NONE = -1;
const FINE_UNITS = 16;
/** A page is sparse if at most this share of its blocks is used. */
const SPARSE_SHARE = 0.75;
/** Compaction must free at least this much. It is more than one partly filled page for each size class. */
const LEAST_GAIN_BYTES = 8 << 20;
/** Compaction must also free this share of all pages, since it visits every row of the table. */
const LEAST_GAIN_SHARE = 1 / 16;
/** The number of empty pages that stay in memory for the next writes. */
const SPARE_PAGES = 32;

/**
 * The block sizes of the size classes, in units. Every size up to 16 units has a class, which suits paths and most
 * data. Above that, there are four classes per doubling.
 */
const CLASS_UNITS: readonly number[] = sizeClasses();
const CLASS_OF: Uint8Array = classTable();

function sizeClasses(): number[] {
  const units = Array.from({ length: FINE_UNITS }, (_, i) => i + 1);
  for (let base = FINE_UNITS; base < LARGEST_UNITS; base *= 2) {
    for (let step = 1; step <= 4; step++) units.push(base + (base / 4) * step);
  }
  return units;
}

function classTable(): Uint8Array {
  const table = new Uint8Array(LARGEST_UNITS + 1);
  let size = 0;
  for (let units = 1; units <= LARGEST_UNITS; units++) {
    if (units > CLASS_UNITS[size]!) size++;
    table[units] = size;
  }
  return table;
}

interface Page {
  readonly number: number;
  sizeClass: number;
  /** The number of allocated blocks in the page. */
  used: number;
  /** The first unit of the page that has never been allocated. */
  fresh: number;
  /** The first unit of the first block in the page's free list, or `NONE`. */
  free: number;
  /** The links in the list of this size class's pages that have free blocks. */
  next: Page | null;
  previous: Page | null;
  listed: boolean;
  /** True while compaction moves the page's blocks elsewhere. The page gets no new block meanwhile. */
  draining: boolean;
}

/** Returns the number of blocks that fit in the page. */
function blocksIn(page: Page): number {
  return Math.floor(PAGE_UNITS / CLASS_UNITS[page.sizeClass]!);
}

/** Allocates, reads and frees byte strings by reference, in the layout that the top of this file describes. */
export class Slab {
  private readonly pages: Page[] = [];
  /**
   * The memory of each page, by page number. These arrays are separate from `pages`, so that reading or overwriting a
   * block does not load the `Page` object.
   */
  private readonly pageBytes: Uint8Array[] = [];
  private readonly pageWords: DataView[] = [];
  private readonly pageInts: Int32Array[] = [];
  private readonly pageStarts: number[] = [];
  private readonly pool: Page[] = [];
  /** Empty pages whose memory has been returned to the system. */
  private readonly discarded: Page[] = [];
  /** For each size class, the first page that has a free block. */
  private readonly roomy: (Page | null)[] = CLASS_UNITS.map(() => null);
  private readonly large: (Uint8Array | null)[] = [];
  private readonly largeFree: number[] = [];
  /**
   * The arrays of released large values. They go to the garbage collector in portions, because returning gigabytes to
   * the system at once would stall the event loop.
   */
  private readonly releasedArrays: Uint8Array[] = [];
  private releasedArrayBytes = 0;

  /** The memory that the slab has allocated, including free blocks. */
  get reservedBytes(): number {
    let large = this.releasedArrayBytes;
    for (const bytes of this.large) large += bytes === null ? 0 : bytes.length;
    return (this.pages.length - this.discarded.length) * PAGE_BYTES + large;
  }

  /** The size of the large values that were released, and that `dropReleased` has yet to drop. */
  get releasedBytes(): number {
    return this.releasedArrayBytes;
  }

  /** Stores a copy of `source[from, to)`, and returns its reference. The reference of an empty value is 0. */
  store(source: Uint8Array, from: number, to: number): number {
    const ref = this.take(to - from);
    if (ref !== 0) copy(source, from, to, this.bytesAt(ref), this.offsetOf(ref));
    return ref;
  }

  /** Like `store`, but faster for a source that is a `DataView` of a buffer with many records. */
  storeWords(source: DataView, from: number, to: number): number {
    const ref = this.take(to - from);
    if (ref !== 0) copyWords(source, from, to, this.wordsAt(ref), this.offsetOf(ref));
    return ref;
  }

  /**
   * Replaces the value at `ref`, which has `length` bytes, and returns the new reference. The block is reused if the
   * size class stays the same.
   */
  replace(ref: number, length: number, source: Uint8Array, from: number, to: number): number {
    const size = to - from;
    const inPlace =
      ref !== 0 &&
      ref < LARGE &&
      size > 0 &&
      size <= LARGEST_UNITS * UNIT_BYTES &&
      CLASS_OF[(size + UNIT_BYTES - 1) >>> UNIT_SHIFT] === CLASS_OF[(length + UNIT_BYTES - 1) >>> UNIT_SHIFT];
    if (!inPlace) {
      const fresh = this.store(source, from, to);
      this.release(ref);
      return fresh;
    }
    copy(source, from, to, this.bytesAt(ref), this.offsetOf(ref));
    return ref;
  }

  release(ref: number): void {
    if (ref === 0) return;
    if (ref >= LARGE) {
      this.releasedArrays.push(this.bytesAt(ref));
      this.releasedArrayBytes += this.bytesAt(ref).length;
      this.large[ref - LARGE] = null;
      this.largeFree.push(ref - LARGE);
      return;
    }
    const page = this.pages[(ref - 1) >>> PAGE_UNIT_SHIFT]!;
    this.wordsAt(ref).setInt16(this.offsetOf(ref), page.free);
    page.free = (ref - 1) & (PAGE_UNITS - 1);
    page.used--;
    if (page.used < 0)
      throw new InvariantError(`slab page ${page.number}: released more blocks than it gave out`);
    if (page.used === 0) this.retire(page);
    else if (!page.listed && !page.draining) this.list(page);
  }

  /**
   * Chooses sparse pages that hold about `mostBytes` of values in all. Returns false if that would free too little.
   * Otherwise the caller must pass every reference to `relocate`, which empties those pages.
   */
  drainSparsePages(mostBytes: number): boolean {
    const sparse = this.pages.filter((page) => page.listed && page.used <= SPARSE_SHARE * blocksIn(page));
    const gain = sparse.reduce((sum, page) => sum + PAGE_BYTES * (1 - page.used / blocksIn(page)), 0);
    const resident = (this.pages.length - this.discarded.length) * PAGE_BYTES;
    if (gain < Math.max(LEAST_GAIN_BYTES, LEAST_GAIN_SHARE * resident)) return false;
    let bytes = 0;
    for (const page of sparse) {
      if (bytes >= mostBytes) break;
      bytes += (PAGE_BYTES * page.used) / blocksIn(page);
      this.unlist(page);
      page.draining = true;
    }
    return true;
  }

  /** Moves the value at `ref`, which has `length` bytes, if its page is being drained. Returns its reference. */
  relocate(ref: number, length: number): number {
    if (ref === 0 || ref >= LARGE || !this.pages[(ref - 1) >>> PAGE_UNIT_SHIFT]!.draining) return ref;
    const at = this.offsetOf(ref);
    const moved = this.store(this.bytesAt(ref), at, at + length);
    this.release(ref);
    return moved;
  }

  /**
   * Returns the memory of one empty page, whose content the caller may discard until the slab next changes. The range
   * includes adjacent empty pages, because the kernel's pages straddle their borders. Returns null if only the spare
   * pages are left.
   */
  takeEmptyPage(): Uint8Array | null {
    if (this.pool.length <= SPARE_PAGES) return null;
    const page = this.pool.pop()!;
    this.discarded.push(page);
    const bytes = this.pageBytes[page.number]!;
    const at = this.pageStarts[page.number]!;
    const emptyBytesAt = (step: number): number =>
      this.pages[page.number + step]?.used === 0 &&
      this.pageBytes[page.number + step] === bytes &&
      this.pageStarts[page.number + step] === at + step * PAGE_BYTES
        ? PAGE_BYTES
        : 0;
    return bytes.subarray(at - emptyBytesAt(-1), at + PAGE_BYTES + emptyBytesAt(1));
  }

  /** Leaves about `bytes` of the released large values to the garbage collector. */
  dropReleased(bytes: number): void {
    const target = Math.max(0, this.releasedArrayBytes - bytes);
    while (this.releasedArrayBytes > target) this.releasedArrayBytes -= this.releasedArrays.pop()!.length;
  }

  /**
   * Returns the value at `ref` as an array that the caller may keep. A small value is copied. A large value is not,
   * because its array is never overwritten. `ref` must not be 0.
   */
  stableBytes(ref: number, length: number): Uint8Array {
    const bytes = this.bytesAt(ref);
    const at = this.offsetOf(ref);
    return ref >= LARGE ? bytes : bytes.slice(at, at + length);
  }

  /** Compares the value at `ref`, which has `length` bytes, with `words[from, to)`, like `compareBytes`. */
  compare(ref: number, length: number, words: DataView, from: number, to: number): number {
    if (ref === 0) return from - to;
    const at = this.offsetOf(ref);
    return compareWords(this.wordsAt(ref), at, at + length, words, from, to);
  }

  /** Appends the value at `ref`, which has `length` bytes, to the writer. */
  write(ref: number, length: number, w: ByteWriter): void {
    if (ref !== 0) w.rawWords(this.wordsAt(ref), this.offsetOf(ref), this.offsetOf(ref) + length);
  }

  /** Returns the array that contains the value at `ref`. `ref` must not be 0. */
  bytesAt(ref: number): Uint8Array {
    return ref >= LARGE ? this.large[ref - LARGE]! : this.pageBytes[(ref - 1) >>> PAGE_UNIT_SHIFT]!;
  }

  private wordsAt(ref: number): DataView {
    return ref >= LARGE ? wordsOf(this.bytesAt(ref)) : this.pageWords[(ref - 1) >>> PAGE_UNIT_SHIFT]!;
  }

  /** Returns the offset of the value at `ref` in the array that `bytesAt` returns. */
  offsetOf(ref: number): number {
    if (ref >= LARGE) return 0;
    return this.pageStarts[(ref - 1) >>> PAGE_UNIT_SHIFT]! + (((ref - 1) & (PAGE_UNITS - 1)) << UNIT_SHIFT);
  }

  /** Adds the value's first, middle and last byte to the prefetcher, which covers all cache lines of a short value. */
  prefetch(ref: number, length: number, soon: MemoryPrefetcher): void {
    if (ref === 0 || ref >= LARGE) return;
    const ints = this.pageInts[(ref - 1) >>> PAGE_UNIT_SHIFT]!;
    const at = this.offsetOf(ref);
    soon.add(ints, at >>> 2);
    if (length > 64) soon.add(ints, (at + (length >>> 1)) >>> 2);
    soon.add(ints, (at + length - 1) >>> 2);
  }

  /** Allocates a block for `size` bytes, and returns its reference. */
  private take(size: number): number {
    if (size === 0) return 0;
    if (size > LARGEST_UNITS * UNIT_BYTES) return this.takeLarge(size);
    const page = this.pageWithSpace(CLASS_OF[(size + UNIT_BYTES - 1) >>> UNIT_SHIFT]!);
    const unit = this.takeBlock(page);
    if (page.free === NONE && page.fresh + CLASS_UNITS[page.sizeClass]! > PAGE_UNITS) this.unlist(page);
    return page.number * PAGE_UNITS + unit + 1;
  }

  private takeBlock(page: Page): number {
    page.used++;
    const { free, fresh, number } = page;
    if (free === NONE) {
      page.fresh += CLASS_UNITS[page.sizeClass]!;
      return fresh;
    }
    page.free = this.pageWords[number]!.getInt16(this.pageStarts[number]! + (free << UNIT_SHIFT));
    return free;
  }

  private takeLarge(size: number): number {
    this.dropReleased(size);
    const index = this.largeFree.pop() ?? this.large.length;
    this.large[index] = new Uint8Array(size);
    return LARGE + index;
  }

  private pageWithSpace(sizeClass: number): Page {
    const page = this.roomy[sizeClass];
    if (page) return page;
    const fresh = this.pool.pop() ?? this.discarded.pop() ?? this.addPage();
    fresh.sizeClass = sizeClass;
    fresh.fresh = 0;
    fresh.free = NONE;
    this.list(fresh);
    return fresh;
  }

  private addPage(): Page {
    const number = this.pages.length;
    assert(number < LARGE / PAGE_UNITS, () => `slab is full: ${number} pages of ${PAGE_BYTES} bytes`);
    const { bytes, words, ints, at } = pageOfBytes(PAGE_BYTES);
    this.pageBytes.push(bytes);
    this.pageWords.push(words);
    this.pageInts.push(ints);
    this.pageStarts.push(at);
    const page: Page = {
      number,
      sizeClass: 0,
      used: 0,
      fresh: 0,
      free: NONE,
      next: null,
      previous: null,
      listed: false,
      draining: false,
    };
    this.pages.push(page);
    return page;
  }

  private retire(page: Page): void {
    if (page.listed) this.unlist(page);
    page.draining = false;
    this.pool.push(page);
  }

  private list(page: Page): void {
    const first = this.roomy[page.sizeClass]!;
    page.next = first;
    page.previous = null;
    if (first !== null) first.previous = page;
    this.roomy[page.sizeClass] = page;
    page.listed = true;
  }

  private unlist(page: Page): void {
    if (page.previous === null) this.roomy[page.sizeClass] = page.next;
    else page.previous.next = page.next;
    if (page.next !== null) page.next.previous = page.previous;
    page.next = null;
    page.previous = null;
    page.listed = false;
  }
}

/**
 * Copies `source[from, to)` to `target`. Short values are copied in a loop, because `set` needs a view to be allocated.
 * Longer values use a new Uint8Array as the view, because `subarray` is several times slower on a Node Buffer.
 */
function copy(source: Uint8Array, from: number, to: number, target: Uint8Array, at: number): void {
  if (to - from > 64) {
    const whole = from === 0 && to === source.length;
    target.set(whole ? source : new Uint8Array(source.buffer, source.byteOffset + from, to - from), at);
    return;
  }
  for (let i = from; i < to; i++) target[at++] = source[i]!;
}
