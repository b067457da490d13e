/**
 * Allocates the pages of tables, which are a few KiB each and are never freed; `spare-memory.ts` returns the physical
 * memory of empty ones. Separate allocations would be scattered
 * among the short-lived memory of a load or a burst of writes, and would keep malloc from returning that memory to the
 * system. Pages are therefore carved from blocks that are large enough for glibc always to map them separately
 * (M_MMAP_THRESHOLD in mallopt(3) is at most 32 MiB). The untouched part of a block uses no physical memory.
 */
const FIRST_BLOCK_BYTES = 32 << 20;
/**
 * The size of every block after the first. V8 runs a full garbage collection after each 64 MiB of new buffers, but only
 * one for a single buffer of any size.
 */
const BLOCK_BYTES = 256 << 20;

let block: ArrayBuffer = new ArrayBuffer(0);
let blockBytes: Uint8Array = new Uint8Array(block);
let blockWords: DataView = new DataView(block);
let blockInts: Int32Array = new Int32Array(block);
let used = 0;

/** Allocates `size` zeroed bytes, and returns their offset in the current `block`. `size` must be a multiple of 8. */
function take(size: number): number {
  if (block.byteLength - used < size) {
    block = new ArrayBuffer(Math.max(block.byteLength === 0 ? FIRST_BLOCK_BYTES : BLOCK_BYTES, size));
    blockBytes = new Uint8Array(block);
    blockWords = new DataView(block);
    blockInts = new Int32Array(block);
    used = 0;
  }
  const at = used;
  used += size;
  return at;
}

/**
 * Allocates `count` bytes, which start at offset `at` in the returned views. The views cover the whole block, because a
 * separate view for each page would cost one more cache miss per access.
 */
export function pageOfBytes(count: number): {
  bytes: Uint8Array;
  words: DataView;
  ints: Int32Array;
  at: number;
} {
  const at = take(count);
  return { bytes: blockBytes, words: blockWords, ints: blockInts, at };
}

export function pageOfWords(count: number): Uint32Array {
  const at = take(4 * count);
  return new Uint32Array(block, at, count);
}

export function pageOfFloats(count: number): Float64Array {
  const at = take(8 * count);
  return new Float64Array(block, at, count);
}

/** Allocates `size` bytes, and returns integer and float views of the same memory. `size` must be a multiple of 8. */
export function pageOfRows(size: number): { words: Uint32Array; ints: Int32Array; floats: Float64Array } {
  const at = take(size);
  return {
    words: new Uint32Array(block, at, size / 4),
    ints: new Int32Array(block, at, size / 4),
    floats: new Float64Array(block, at, size / 8),
  };
}
