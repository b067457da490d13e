/** One virtual clock and the events planned on it. Times are whole microseconds since the start of the run. */

import { check } from './violation.js';

interface Planned {
  readonly at: number;
  /** Breaks ties: of two events at one instant the one planned first runs first. */
  readonly order: number;
  readonly run: () => void;
}

export const MS = 1000;
export const SECOND = 1_000_000;

/** Events that plan each other without end would keep a run from ever being over. */
const MOST_IN_ONE_INSTANT = 500_000;

function before(a: Planned, b: Planned): boolean {
  return a.at < b.at || (a.at === b.at && a.order < b.order);
}

/** A binary heap of events. Nothing moves unless `step` is called: a run is a function of its seed. */
export class Schedule {
  now = 0;
  private readonly heap: Planned[] = [];
  private planned = 0;
  private inThisInstant = 0;
  /** Planned at this instant for this instant, as half of all are: their order needs no heap. */
  private readonly instant: (() => void)[] = [];

  /** Runs `run` after `delayUs`; a delay of 0 runs after everything already planned for this instant. */
  after(delayUs: number, run: () => void): void {
    const at = this.now + Math.round(delayUs);
    if (at <= this.now) return void this.instant.push(run);
    const event: Planned = { at, order: this.planned++, run };
    const heap = this.heap;
    let i = heap.length;
    heap.push(event);
    while (i > 0) {
      const parent = (i - 1) >> 1;
      if (!before(event, heap[parent]!)) break;
      heap[i] = heap[parent]!;
      i = parent;
    }
    heap[i] = event;
  }

  /** Runs the next event; false when none is left. */
  step(): boolean {
    const next = this.heap[0];
    if (this.instant.length > 0 && next?.at !== this.now) {
      check(++this.inThisInstant < MOST_IN_ONE_INSTANT, 'livelock', () => `time stands at ${this.now} µs`);
      this.instant.shift()!();
      return true;
    }
    if (next === undefined) return false;
    this.removeTop();
    this.now = next.at;
    this.inThisInstant = 0;
    next.run();
    return true;
  }

  private removeTop(): void {
    const heap = this.heap;
    const last = heap.pop()!;
    if (heap.length === 0) return;
    let i = 0;
    for (;;) {
      let child = 2 * i + 1;
      if (child >= heap.length) break;
      if (child + 1 < heap.length && before(heap[child + 1]!, heap[child]!)) child++;
      if (!before(heap[child]!, last)) break;
      heap[i] = heap[child]!;
      i = child;
    }
    heap[i] = last;
  }
}
