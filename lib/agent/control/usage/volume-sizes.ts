import type { Clock } from '../../../base/primitives/index.js';
import { measureTrees } from '../../common/confined/index.js';

const LEAST_PAUSE_MS = 10 * 60_000;
/** Walking the volumes' directories takes at most this share of the time. */
const DUTY = 0.005;

/** Measures, in the background, the sizes of the volumes that have no limit. The disk isolator measures the others. */
export class VolumeSizes {
  private readonly clock: Clock;
  private readonly closed: AbortController = new AbortController();
  private sizes: ReadonlyMap<string, number> = new Map();
  private last = { startMs: -Infinity, tookMs: 0 };

  constructor(clock: Clock) {
    this.clock = clock;
  }

  /** Returns the last measured sizes, and starts a new measurement in the background if one is due. */
  read(directories: readonly string[]): ReadonlyMap<string, number> {
    const pauseMs = Math.max(
      this.last.tookMs / DUTY,
      directories.every((one) => this.sizes.has(one)) ? LEAST_PAUSE_MS : 0,
    );
    if (directories.length > 0 && this.clock.monotonicMs() >= this.last.startMs + pauseMs)
      void this.walk(directories);
    return this.sizes;
  }

  close(): void {
    this.closed.abort();
  }

  private async walk(directories: readonly string[]): Promise<void> {
    const startMs = this.clock.monotonicMs();
    this.last = { startMs, tookMs: Infinity };
    this.sizes = await measureTrees(directories, this.closed.signal).catch(() => new Map<string, number>());
    this.last = { startMs, tookMs: this.clock.monotonicMs() - startMs };
  }
}
