/** Runs asynchronous steps one after another. */
export class Serial {
  /** The number of steps that are running or waiting. */
  size = 0;
  private last: Promise<unknown> = Promise.resolve();

  run<T>(step: () => T | Promise<T>): Promise<T> {
    this.size++;
    const result = this.last.then(step).finally(() => this.size--);
    this.last = result.catch(() => {});
    return result;
  }
}
