import type { LogEventBatch } from './reader.js';
import type { LogEvent } from './types.js';

interface Input {
  readonly batches: AsyncIterator<LogEventBatch, void>;
  events: readonly LogEvent[];
  next: number;
  /**
   * If true, the merge yields no other input's events while it waits for this input's next batch, which may hold older
   * lines.
   */
  holdsBack: boolean;
}

/**
 * Merges streams of log events by time. It keeps one batch per stream in memory, and requests the next batch only when
 * that batch is used up, so a slow consumer slows down the reading. A stream that has reached the end of its output
 * does not delay the others.
 */
export class LogMerge {
  private readonly inputs: Set<Input> = new Set();
  private wake: () => void = () => {};
  private failure: { readonly error: unknown } | null = null;
  private stopped = false;

  get size(): number {
    return this.inputs.size;
  }

  get isStopped(): boolean {
    return this.stopped;
  }

  add(batches: AsyncIterator<LogEventBatch, void>, holdsBack: boolean): void {
    const input = { batches, events: [], next: 0, holdsBack };
    this.inputs.add(input);
    this.refill(input);
  }

  stop(): void {
    this.stopped = true;
    this.wake();
  }

  /** Yields the merged events until all inputs have ended. Throws if any input throws. */
  async *events(): AsyncGenerator<LogEvent, void> {
    while (!this.stopped && this.inputs.size > 0) {
      if (this.failure !== null) throw this.failure.error;
      const turn = this.nextTurn();
      if (turn === null) {
        await new Promise<void>((resolve) => (this.wake = resolve));
        continue;
      }
      const { input, untilMs } = turn;
      do yield input.events[input.next++]!;
      while (!this.stopped && input.next < input.events.length && headMs(input) <= untilMs);
      if (input.next === input.events.length) this.refill(input);
    }
  }

  /**
   * Returns the input with the oldest event, and the time of the oldest event among the other inputs. Returns null if
   * the merge must wait for a batch.
   */
  private nextTurn(): { input: Input; untilMs: number } | null {
    let first: Input | null = null;
    let untilMs = Infinity;
    for (const input of this.inputs) {
      if (input.next === input.events.length) {
        if (input.holdsBack) return null;
      } else if (first === null || headMs(input) < headMs(first)) {
        if (first !== null) untilMs = headMs(first);
        first = input;
      } else untilMs = Math.min(untilMs, headMs(input));
    }
    return first && { input: first, untilMs };
  }

  private refill(input: Input): void {
    if (this.stopped) return;
    input.batches.next().then(
      ({ done, value }) => {
        if (done === true) this.inputs.delete(input);
        else {
          Object.assign(input, { events: value.events, next: 0, holdsBack: value.more });
          if (value.events.length === 0) this.refill(input);
        }
        this.wake();
      },
      (error: unknown) => {
        this.failure = { error };
        this.wake();
      },
    );
  }
}

function headMs({ events, next }: Input): number {
  const event = events[next]!;
  return event.kind === 'line' ? event.timeMs : -1;
}
