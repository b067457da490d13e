interface Job<T> {
  readonly result: Promise<T>;
  readonly abort: AbortController;
  waiters: number;
}

/**
 * Lets callers with the same key share one run of some work. The work is aborted when all of its callers have given up.
 */
export class SharedWork<T> {
  private readonly jobs: Map<string, Job<T>> = new Map();

  run(key: string, signal: AbortSignal, work: (signal: AbortSignal) => Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      signal.throwIfAborted();
      const job = this.jobs.get(key) ?? this.begin(key, work);
      const leave = (): void => {
        signal.removeEventListener('abort', giveUp);
        if (--job.waiters === 0 && this.jobs.get(key) === job) this.jobs.delete(key);
      };
      const giveUp = (): void => {
        leave();
        if (job.waiters === 0) job.abort.abort();
        reject(signal.reason as Error);
      };
      job.waiters++;
      signal.addEventListener('abort', giveUp);
      job.result.finally(() => signal.aborted || leave()).then(resolve, reject);
    });
  }

  private begin(key: string, work: (signal: AbortSignal) => Promise<T>): Job<T> {
    const abort = new AbortController();
    const job = { result: work(abort.signal), abort, waiters: 0 };
    this.jobs.set(key, job);
    return job;
  }
}
