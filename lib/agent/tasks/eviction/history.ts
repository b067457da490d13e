// Finds the task whose growth caused a shortage of memory, disk space or inodes. The code does no I/O.

/** What a task uses of a resource in one place: its memory, its sandbox, or one of its volumes. */
export interface TaskConsumption<Task> {
  readonly task: Task;
  /** The amount in use, or NaN if it could not be measured. */
  readonly used: number;
  readonly reserved: number;
  /** Whether the use starts at 0. False for a volume, which may already be large when it is first sampled. */
  readonly startsEmpty: boolean;
  /** True if the task may have data to lose. */
  readonly stateful: boolean;
  /** Set if the use is that of the /tmp and /var/tmp of the task's team. */
  readonly teamDirectories?: readonly string[];
}

export interface EvictionSample<Task> {
  readonly atMs: number;
  readonly free: number;
  readonly holdings: ReadonlyMap<string, TaskConsumption<Task>>;
}

export interface Cause<Task> extends TaskConsumption<Task> {
  readonly key: string;
  readonly growth: number;
  readonly withinMs: number;
}

/** A stateful task whose growth took longer than this counts as steady, and is not evicted. */
const STEADY_MS = 600_000;
/** The most samples kept. With `SAMPLES_PER_THRESHOLD` samples for each threshold's amount, they span at least that amount. */
const SAMPLES_KEPT = 128;
const SAMPLES_PER_THRESHOLD = 64;

/** The past samples of one resource. They are spaced by free amount instead of time, so slow leaks show like fast ones. */
export class UsageHistory<Task> {
  /** Oldest first. Each sample has more `free` than all later ones. */
  private samples: EvictionSample<Task>[] = [];

  get latest(): EvictionSample<Task> | undefined {
    return this.samples.at(-1);
  }

  add(sample: EvictionSample<Task>, threshold: number): void {
    const kept = this.samples.filter(({ free }) => free > sample.free);
    if ((kept.at(-2)?.free ?? Infinity) - sample.free < threshold / SAMPLES_PER_THRESHOLD) kept.pop();
    this.samples = [...kept, sample].slice(-SAMPLES_KEPT);
  }

  clear(): void {
    this.samples = [];
  }

  /** Returns what to evict. Undefined if enough is free, or if no task caused the shortage. */
  cause(threshold: number): Cause<Task> | undefined {
    const now = this.latest;
    if (now === undefined || now.free >= threshold) return undefined;
    const amount = Math.min(Math.max(now.free, threshold / 8), threshold / 2);
    // Require growth over both the last `amount` and its last quarter. That spares a task that grew and then settled, and
    // one that is only briefly busy.
    const stillGrowing = new Set(this.takersOfLast(amount / 4, now).map(({ key }) => key));
    const causes = this.takersOfLast(amount, now).filter(
      ({ key, used, reserved }) => stillGrowing.has(key) && used > reserved,
    );
    const stateless = causes.find(({ stateful }) => !stateful);
    if (stateless !== undefined || now.free >= threshold / 2) return stateless;
    return causes.find(({ withinMs }) => withinMs <= STEADY_MS);
  }

  /**
   * Returns the uses that grew most while the last `amount` was lost, largest first. Empty if tasks caused less than half
   * of it.
   */
  private takersOfLast(amount: number, now: EvictionSample<Task>): Cause<Task>[] {
    const before = this.samples.findLast(({ free }) => free >= now.free + amount);
    if (before === undefined) return [];
    const grown = [...now.holdings]
      .map(([key, holding]) => {
        const usedBefore = before.holdings.get(key)?.used ?? (holding.startsEmpty ? 0 : holding.used);
        return { ...holding, key, growth: holding.used - usedBefore, withinMs: now.atMs - before.atMs };
      })
      .filter(({ growth }) => growth > 0)
      .sort((a, b) => b.growth - a.growth);
    const lost = before.free - now.free;
    if (grown.reduce((sum, { growth }) => sum + growth, 0) < lost / 2) return [];
    return grown.filter(({ growth }) => growth >= Math.min(grown[0]!.growth, lost) / 4);
  }
}
