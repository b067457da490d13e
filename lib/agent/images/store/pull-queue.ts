import { Semaphore } from '../../../base/tools/index.js';
import type { PullProgress } from './progress.js';
import type { PullReport } from '../../common/types.js';
import type { ImageSource } from './source.js';

const PULLS_PER_REGISTRY = 3;

interface Line {
  readonly permits: Semaphore;
  /** The cache key of each running pull's image, by the pull's progress. */
  readonly active: Map<PullProgress, string>;
  pulls: number;
}

/** Limits concurrent pulls. Each registry has its own queue, so a registry that hangs blocks no other. */
export class PullQueue {
  private readonly lines: Map<string, Line> = new Map();

  async run(
    { registry, key }: ImageSource,
    progress: PullProgress,
    pull: () => Promise<void>,
  ): Promise<void> {
    const line: Line = this.lines.get(registry) ?? {
      permits: new Semaphore(PULLS_PER_REGISTRY),
      active: new Map(),
      pulls: 0,
    };
    this.lines.set(registry, line);
    line.pulls++;
    try {
      await line.permits.run(() => {
        line.active.set(progress, key);
        return pull();
      });
    } finally {
      line.active.delete(progress);
      if (--line.pulls === 0) this.lines.delete(registry);
    }
  }

  isEmpty(): boolean {
    return this.lines.size === 0;
  }

  /** Returns whether a pull from the registry is running and has not timed out. A timed-out pull can hang on a dead disk. */
  isMoving({ registry }: ImageSource): boolean {
    return [...(this.lines.get(registry)?.active.keys() ?? [])].some((progress) => !progress.hasStalled());
  }

  report({ registry, key, name }: ImageSource): PullReport {
    const active = [...(this.lines.get(registry)?.active ?? [])];
    const own = active.findLast(([, one]) => one === key)?.[0];
    const state = own?.describe() ?? `waiting for ${active.length} other pulls from its registry`;
    return {
      message: `Pulling ${name.replace(/(@sha256:.{12}).*/, '$1')}: ${state}`,
      steps: own?.steps ?? active.reduce((sum, [{ steps }]) => sum + steps, 0),
    };
  }
}
