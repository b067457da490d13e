// Returns the memory of a master's deleted data to the kernel. Without this, the slabs and malloc would each keep as
// much as they have ever held, and together far more than the memory budget.
import { createRequire } from 'node:module';
import { setImmediate } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import type * as Koffi from 'koffi';
import type { StateMachine } from '../../consensus/state/index.js';
import { every } from './every.js';

const INTERVAL_MS = 1000;
/** The state must shrink by this much before a garbage collection is worth its pause. */
const SHRUNK_BYTES = 64 << 20;
const MADV_DONTNEED = 4;

interface SystemMemory {
  discard(range: Uint8Array): void;
  /** Returns the free memory of malloc to the kernel. */
  trim(): void;
}

let loaded: SystemMemory | undefined;

/** Loads Koffi at the first call, so that a master whose state never shrinks does not pay for it. */
function systemMemory(): SystemMemory {
  if (loaded !== undefined) return loaded;
  const koffi = createRequire(import.meta.url)('koffi') as typeof Koffi;
  const libc = koffi.load(null);
  const madvise = libc.func('int madvise(uintptr_t address, size_t length, int advice)');
  const pageBytes = libc.func('int getpagesize()')() as number;
  loaded = {
    discard(range) {
      // The kernel discards whole pages, and the bytes around the range belong to other values.
      const address = Number(koffi.address(range));
      const from = Math.ceil(address / pageBytes) * pageBytes;
      const to = Math.floor((address + range.length) / pageBytes) * pageBytes;
      if (from < to) madvise(from, to - from, MADV_DONTNEED);
    },
    trim() {
      try {
        libc.func('int malloc_trim(size_t pad)')(0);
      } catch {
        // Only glibc has this function, and needs it.
      }
    },
  };
  return loaded;
}

function collectGarbage(): void {
  setFlagsFromString('--expose-gc');
  (runInNewContext('gc') as () => void)();
}

/** Returns a function that stops it. */
export function keepReturningMemory(stateMachine: () => StateMachine): () => void {
  let peakBytes = 0;
  let isRunning = false;
  let hasCollected = false;

  async function run(): Promise<void> {
    // V8 frees buffers in another thread, so malloc is trimmed one interval after the collection.
    if (hasCollected) systemMemory().trim();
    const machine = stateMachine();
    peakBytes = Math.max(peakBytes, machine.referencedBytes());
    for (const _ of machine.releaseSpareMemory((range) => systemMemory().discard(range)))
      await setImmediate();
    await setImmediate();
    const bytes = machine.referencedBytes();
    hasCollected = peakBytes - bytes >= SHRUNK_BYTES;
    if (!hasCollected) return;
    peakBytes = bytes;
    collectGarbage();
  }

  return every(INTERVAL_MS, () => {
    if (isRunning) return;
    isRunning = true;
    void run().then(() => (isRunning = false));
  });
}
