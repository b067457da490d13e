import { channel } from 'node:diagnostics_channel';

const BULK_WORK = channel('tepui:bulk-work');

/** For each large part of a transfer. bin/small-heap.js then lets the heap grow for a while, which saves most of the garbage collection. */
export function announceBulkWork(): void {
  BULK_WORK.publish(null);
}

/** So many steps within `STEADY_MS` are bulk work. An idle process takes minutes for them. */
const STEADY_STEPS = 100;
const STEADY_MS = 2000;

/** Announces bulk work while small steps follow each other quickly. */
export class SteadyWork {
  private steps = 0;
  private sinceMs = 0;

  count(): void {
    if (this.steps++ === 0) this.sinceMs = performance.now();
    if (this.steps < STEADY_STEPS) return;
    this.steps = 0;
    if (performance.now() - this.sinceMs < STEADY_MS) announceBulkWork();
  }
}
