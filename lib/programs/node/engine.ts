import { performance } from 'node:perf_hooks';
import { setFlagsFromString } from 'node:v8';
import { every } from './every.js';

/** Above what is alive after a collection, in percent. V8's own choice for a heap of this size is about 100. */
const GROWTH_PERCENT = { fast: 400, small: 40 } as const;
/** Services, jobs and their tasks are on the heaps of two threads. With this many, fast growth would take hundreds of MiB. */
const MANY_WORKLOADS = 500;
/** A master is busy while its event loop works for more than this share of the time. */
const BUSY_UTILIZATION = 0.25;
const LOAD_SAMPLE_MS = 1000;

const load = { workloads: 0, isBusy: true };
let growthPercent: number | null = null;

export function sizeHeapFor(workloads: number): void {
  load.workloads = workloads;
  sizeHeap();
}

/** From now on, the heap grows fast only under load. A quiet master would slowly fill it with garbage. */
export function sizeHeapByLoad(): void {
  sizeHeap();
  let before = performance.eventLoopUtilization();
  every(LOAD_SAMPLE_MS, () => {
    load.isBusy = performance.eventLoopUtilization(before).utilization > BUSY_UTILIZATION;
    before = performance.eventLoopUtilization();
    sizeHeap();
  });
}

/**
 * Lets the heap grow further between two full collections. What is alive there is small (some 30 MiB: nodes, their data and the
 * log are outside of it), and what goes through is much. V8 reads the flag whenever it needs it, so a running process may set it.
 */
function sizeHeap(): void {
  const percent = GROWTH_PERCENT[load.isBusy && load.workloads < MANY_WORKLOADS ? 'fast' : 'small'];
  if (percent !== growthPercent) setFlagsFromString(`--heap-growing-percent=${percent}`);
  growthPercent = percent;
}
