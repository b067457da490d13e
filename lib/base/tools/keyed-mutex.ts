/** Runs the work for each key one piece at a time, in the order of the calls. Work for different keys runs side by side. */
export class KeyedMutex {
  /** For each key with unfinished work, a promise that resolves after its last piece. */
  private readonly last: Map<string, Promise<unknown>> = new Map();

  run<T>(key: string, work: () => Promise<T>): Promise<T> {
    const result = this.settled(key).then(work);
    const done: Promise<unknown> = result
      .catch(() => undefined)
      .then(() => this.last.get(key) === done && this.last.delete(key));
    this.last.set(key, done);
    return result;
  }

  /** Resolves when the work that has been queued for this key so far has ended. */
  settled(key: string): Promise<unknown> {
    return this.last.get(key) ?? Promise.resolve();
  }
}
