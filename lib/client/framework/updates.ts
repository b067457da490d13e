import { exactBackoffMs, type TimerHandle, type Timers } from '../../base/primitives/index.js';

export interface UpdateHandlerOptions<Status> {
  readonly timers: Timers;
  /** Returns the id of the task or operation that the status is about. */
  subjectOf(status: Status): string;
  /** Asks the masters for the present status of a task or operation. */
  reconcile(subject: string): Promise<unknown>;
  uuidOf(status: Status): Uint8Array | undefined;
  handle(status: Status, index: number): void | Promise<void>;
  acknowledge(status: Status): void;
  failed(error: unknown): void;
  readonly automatic: boolean;
}

/** How many acknowledged updates are remembered, in order to recognise their duplicates. */
const REMEMBERED = 10_000;
const REDELIVERY = { firstMs: 100, maxMs: 30_000 };

/** The failures in a row of one update's handler, and the timer of the next delivery. */
interface Redelivery {
  readonly failures: number;
  readonly timer: TimerHandle;
}

/**
 * Passes each status update to its handler once. The masters resend an update until its acknowledgement is committed,
 * so a duplicate of a handled update is only acknowledged again. If the handler fails, the update is delivered again
 * after a back-off. A status without a uuid may be outdated by then, so the masters are asked for it again.
 */
export class UpdateHandler<Status> {
  private readonly options: UpdateHandlerOptions<Status>;
  /**
   * The uuids of the updates that were passed to the handler and are not yet acknowledged. The masters send at most one
   * such update per task.
   */
  private readonly open: Set<string> = new Set();
  /** The uuids of the most recently acknowledged updates, oldest first. */
  private readonly past: Set<string> = new Set();
  /** The uuids in `past` whose manual acknowledgement failed, and was then retried by the driver. */
  private readonly retried: Set<string> = new Set();
  /** By the key of an update's uuid, or by `subjectKey` for a status without one. */
  private readonly redeliveries: Map<string, Redelivery> = new Map();
  private stopped = false;

  constructor(options: UpdateHandlerOptions<Status>) {
    this.options = options;
  }

  receive(status: Status, index: number): void {
    const uuid = this.options.uuidOf(status);
    if (uuid === undefined) {
      this.handle(status, index, null);
      return;
    }
    const key = keyOf(uuid);
    if (this.past.has(key)) {
      this.options.acknowledge(status);
    } else if (!this.open.has(key)) {
      this.open.add(key);
      this.redeliveries.get(key)?.timer.cancel();
      this.handle(status, index, key);
    }
  }

  /** Records that the program has acknowledged this update manually. */
  acknowledged(status: Status): void {
    const uuid = this.options.uuidOf(status);
    if (uuid !== undefined) this.remember(keyOf(uuid));
  }

  /** Records that the driver retries the manual acknowledgement of this update. */
  retrying(status: Status): void {
    const uuid = this.options.uuidOf(status);
    if (uuid !== undefined && this.past.has(keyOf(uuid))) this.retried.add(keyOf(uuid));
  }

  isRetried(status: Status): boolean {
    const uuid = this.options.uuidOf(status);
    return uuid !== undefined && this.retried.has(keyOf(uuid));
  }

  stop(): void {
    this.stopped = true;
    for (const { timer } of this.redeliveries.values()) timer.cancel();
    this.redeliveries.clear();
  }

  private handle(status: Status, index: number, key: string | null): void {
    try {
      const running = this.options.handle(status, index);
      if (running === undefined) this.handled(status, key);
      else
        // A handler in plain JavaScript may return any value, not only a promise.
        Promise.resolve(running).then(
          () => this.handled(status, key),
          (error: unknown) => this.failed(status, index, key, error),
        );
    } catch (error) {
      this.failed(status, index, key, error);
    }
  }

  private handled(status: Status, key: string | null): void {
    if (this.redeliveries.size > 0) this.cancelRedelivery(key ?? this.subjectKey(status));
    if (key === null || !this.options.automatic || this.past.has(key)) return;
    this.remember(key);
    this.options.acknowledge(status);
  }

  private failed(status: Status, index: number, key: string | null, error: unknown): void {
    if (key === null) {
      this.reconcileLater(status);
    } else if (!this.past.has(key)) {
      this.open.delete(key);
      this.backOff(key, () => this.receive(status, index));
    }
    this.options.failed(error);
  }

  private reconcileLater(status: Status): void {
    this.backOff(this.subjectKey(status), () => {
      this.options.reconcile(this.options.subjectOf(status)).catch(() => this.reconcileLater(status));
    });
  }

  private backOff(key: string, retry: () => void): void {
    if (this.stopped) return;
    const failures = this.redeliveries.get(key)?.failures ?? 0;
    this.cancelRedelivery(key);
    const timer = this.options.timers.after(exactBackoffMs(REDELIVERY, failures), retry);
    this.redeliveries.set(key, { failures: failures + 1, timer });
  }

  private cancelRedelivery(key: string): void {
    this.redeliveries.get(key)?.timer.cancel();
    this.redeliveries.delete(key);
  }

  /** The first character is outside Latin-1, so the key differs from that of every uuid. */
  private subjectKey(status: Status): string {
    return `\u0100${this.options.subjectOf(status)}`;
  }

  private remember(key: string): void {
    this.open.delete(key);
    this.cancelRedelivery(key);
    this.past.add(key);
    if (this.past.size <= REMEMBERED) return;
    const oldest = this.past.keys().next();
    if (oldest.done === true) return;
    this.past.delete(oldest.value);
    this.retried.delete(oldest.value);
  }
}

function keyOf(uuid: Uint8Array): string {
  return Buffer.from(uuid.buffer, uuid.byteOffset, uuid.length).toString('latin1');
}
