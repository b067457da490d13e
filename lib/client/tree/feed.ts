import type { TepuiError } from '../../base/primitives/index.js';
import { Deferred } from '../connection/deferred.js';
import { closedError } from '../connection/requests.js';

/** Produces the values of a {@link Feed}, and decides how many of them it buffers. */
export interface FeedSource<T> {
  start(): void;
  /** Removes and returns the next value, or returns undefined if there is none yet. */
  take(): T | undefined;
  stop(): void;
}

export interface FeedSink {
  /** Called when `take` may have a value. */
  wake(): void;
  /** Called when the source has stopped with an error. The feed throws it after the buffered values. */
  fail(error: TepuiError): void;
}

type FeedState =
  { readonly kind: 'new' | 'running' | 'ended' } | { readonly kind: 'failed'; readonly error: TepuiError };

/**
 * An async iterator over a source, which starts at the first `next`. Unlike an async generator, it can be ended while a
 * `next` is waiting.
 */
export class Feed<T> implements AsyncIterableIterator<T, undefined> {
  private readonly source: FeedSource<T>;
  private readonly signals: readonly AbortSignal[];
  private readonly closed: AbortSignal;
  private readonly waiting: Deferred<IteratorResult<T, undefined>>[] = [];
  private state: FeedState = { kind: 'new' };

  /** The iteration ends when `closed` or `signal` aborts. It fails if it only begins after `closed` has aborted. */
  constructor(createSource: (sink: FeedSink) => FeedSource<T>, closed: AbortSignal, signal?: AbortSignal) {
    this.closed = closed;
    this.signals = signal === undefined ? [closed] : [closed, signal];
    this.source = createSource({
      wake: () => this.deliver(),
      fail: (error) => {
        this.state = { kind: 'failed', error };
        this.deliver();
      },
    });
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  next(): Promise<IteratorResult<T, undefined>> {
    const next = new Deferred<IteratorResult<T, undefined>>();
    this.waiting.push(next);
    if (this.state.kind === 'new') this.start();
    this.deliver();
    return next.promise;
  }

  return(): Promise<IteratorResult<T, undefined>> {
    this.end();
    return Promise.resolve({ done: true, value: undefined });
  }

  private start(): void {
    if (this.closed.aborted) this.state = { kind: 'failed', error: closedError() };
    else if (this.signals.some(({ aborted }) => aborted)) this.state = { kind: 'ended' };
    else {
      this.state = { kind: 'running' };
      for (const signal of this.signals) signal.addEventListener('abort', this.end);
      this.source.start();
    }
  }

  private readonly end = (): void => {
    this.state = { kind: 'ended' };
    for (const signal of this.signals) signal.removeEventListener('abort', this.end);
    this.source.stop();
    for (const next of this.waiting.splice(0)) next.resolve({ done: true, value: undefined });
  };

  private deliver(): void {
    while (this.waiting.length > 0) {
      const { state } = this;
      const value = state.kind === 'ended' ? undefined : this.source.take();
      if (value !== undefined) this.waiting.shift()!.resolve({ done: false, value });
      else if (state.kind === 'running') return;
      else {
        if (state.kind === 'failed') this.waiting.shift()!.reject(state.error);
        this.end();
      }
    }
  }
}

/** Resolves with a feed's first value, and ends the feed. */
export async function firstValue<T>(feed: Feed<T>): Promise<T> {
  for await (const value of feed) return value;
  throw closedError();
}
