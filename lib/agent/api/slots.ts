/** Lets a limited number of callers work at once. The others wait in the order in which they came. */
export class Slots {
  private free: number;
  private readonly waiting: Set<() => void> = new Set();

  constructor(count: number) {
    this.free = count;
  }

  get isFull(): boolean {
    return this.free === 0;
  }

  /** Resolves with false if `signal` aborts first. After true, call `release` once. */
  async take(signal: AbortSignal): Promise<boolean> {
    if (this.isFull) {
      return new Promise((resolve) => {
        const grant = (): void => resolve(true);
        this.waiting.add(grant);
        signal.addEventListener('abort', () => this.waiting.delete(grant) && resolve(false));
      });
    }
    this.free--;
    return true;
  }

  release(): void {
    const [next] = this.waiting;
    if (next === undefined) return void this.free++;
    this.waiting.delete(next);
    next();
  }
}
