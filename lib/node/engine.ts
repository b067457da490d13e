import { setFlagsFromString } from 'node:v8';

/** Above what is alive after a collection, in percent. V8's own choice for a heap of this size is about 100. */
const GROWTH_PERCENT = 400;
/** Services, jobs and their tasks are on the heaps of two threads. With many of them, that growth would take hundreds of MiB. */
const MANY_WORKLOADS = { count: 500, growthPercent: 40 } as const;

let growthPercent: number | null = null;

/** Sets V8 up for the work of a master. It looks at these flags whenever it needs them, so they may be set in a process that runs. */
export function tuneEngine(): void {
  sizeHeapFor(0);
  plainByteArrays();
}

/**
 * Lets the heap grow further between two full collections. What is alive there is small (some 30 MiB: nodes, their data and the
 * log are outside of it), and what goes through is much, so that collections took a fifth of all processor time under load:
 * `npm run bench -- zookeeper --rows set` has 5 to 15 % more with this.
 */
export function sizeHeapFor(workloads: number): void {
  const percent = workloads < MANY_WORKLOADS.count ? GROWTH_PERCENT : MANY_WORKLOADS.growthPercent;
  if (percent !== growthPercent) setFlagsFromString(`--heap-growing-percent=${percent}`);
  growthPercent = percent;
}

/**
 * The compiler of Node 20 makes slower code for all byte arrays because a buffer might be resizable; no buffer of a master is.
 * That is a tenth of apply. Later releases of V8 have no such flag, and complain of one that they do not know.
 */
function plainByteArrays(): void {
  if (process.versions.v8.startsWith('11.')) setFlagsFromString('--no-harmony-rab-gsab');
}
