// Each part of a transfer leaves two buffers behind, which V8 counts towards the old generation's limit. With a small
// heap, that limit is only 8 MiB away, and the full collections would take half of the transfer's CPU time.
import { getHeapStatistics, setFlagsFromString } from 'node:v8';

const MARGIN_BYTES = 40 << 20;
/** A larger heap would gain little. */
const LARGEST_HEAP_BYTES = 128 << 20;

let transfers = 0;

/** Lets V8 wait for more garbage, until the returned function is called. The process is a user's, so its own setting wins. */
export function widenHeapMargin(): () => void {
  const { used_heap_size: usedBytes } = getHeapStatistics();
  if (usedBytes > LARGEST_HEAP_BYTES || process.execArgv.some((flag) => /heap.growing.percent/.test(flag)))
    return () => {};
  transfers++;
  setFlagsFromString(`--heap-growing-percent=${Math.ceil((100 * MARGIN_BYTES) / usedBytes)}`);
  return () => {
    if (--transfers === 0) setFlagsFromString('--heap-growing-percent=0');
  };
}
