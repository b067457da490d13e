import { MEGABYTE, type TimerHandle, type Timers } from '../../../base/primitives/index.js';
import { measureTrees } from '../../common/confined/index.js';

/**
 * A measurement is cached for `KEPT_MS` per `SLOW_MS` that it took, so that an open web page does not keep a disk busy.
 */
const SLOW_MS = 1_000;
const KEPT_MS = 300_000;

/** Measures how much volumes hold, on request and one at a time. */
export class VolumeMeter {
  private readonly timers: Timers;
  private readonly results: Map<string, Promise<number | undefined>> = new Map();
  private readonly expiries: Set<TimerHandle> = new Set();
  private readonly closed: AbortController = new AbortController();
  private queue: Promise<unknown> = Promise.resolve();

  constructor(timers: Timers) {
    this.timers = timers;
  }

  /** Returns the volume's size in MB, or undefined if it cannot be measured. */
  usedMb(directory: string): Promise<number | undefined> {
    const known = this.results.get(directory);
    if (known !== undefined) return known;
    const result = this.queue.then(() => this.measure(directory));
    this.queue = result;
    this.results.set(directory, result);
    return result;
  }

  /** Drops the cached size, as is needed after the volume's content was replaced. */
  forget(directory: string): void {
    this.results.delete(directory);
  }

  close(): void {
    this.closed.abort();
    for (const timer of this.expiries) timer.cancel();
  }

  private async measure(directory: string): Promise<number | undefined> {
    let keptMs = 0;
    const count = (): void => {
      keptMs += KEPT_MS;
      timer = this.timers.after(SLOW_MS, count);
    };
    let timer = this.timers.after(SLOW_MS, count);
    const bytes = (await measureTrees([directory], this.closed.signal).catch(() => null))?.get(directory);
    timer.cancel();
    if (keptMs > 0 && !this.closed.signal.aborted) {
      const expiry = this.timers.after(keptMs, () => {
        this.expiries.delete(expiry);
        this.forget(directory);
      });
      this.expiries.add(expiry);
    } else this.forget(directory);
    return bytes === undefined ? undefined : bytes / MEGABYTE;
  }
}
