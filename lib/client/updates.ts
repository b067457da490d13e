export interface UpdateDeskOptions<Status> {
  uuidOf(status: Status): Uint8Array | undefined;
  handle(status: Status, index: number): void | Promise<void>;
  acknowledge(status: Status): void;
  failed(error: unknown): void;
  readonly automatic: boolean;
}

/** Acknowledged updates that are recognised when they come again. */
const REMEMBERED = 10_000;

/**
 * Hands each status update to its handler once. The group sends an update again until it is acknowledged, so
 * one that is known is acknowledged again and goes no further. An update whose handler failed is forgotten:
 * it was not acknowledged, and comes again with the next connection.
 */
export class UpdateDesk<Status> {
  private readonly options: UpdateDeskOptions<Status>;
  /** By uuid: handed over and not acknowledged. The group sends no more than one of each task. */
  private readonly open: Set<string> = new Set();
  /** Oldest first. */
  private readonly past: Set<string> = new Set();

  constructor(options: UpdateDeskOptions<Status>) {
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
      this.handle(status, index, key);
    }
  }

  /** The program acknowledges the update by itself. */
  acknowledged(status: Status): void {
    const uuid = this.options.uuidOf(status);
    if (uuid !== undefined) this.remember(keyOf(uuid));
  }

  private handle(status: Status, index: number, key: string | null): void {
    try {
      const running = this.options.handle(status, index);
      if (running === undefined) this.handled(status, key);
      else
        // Whatever it is: handlers of JavaScript programs return what they like.
        Promise.resolve(running).then(
          () => this.handled(status, key),
          (error: unknown) => this.failed(key, error),
        );
    } catch (error) {
      this.failed(key, error);
    }
  }

  private handled(status: Status, key: string | null): void {
    if (key === null || !this.options.automatic || this.past.has(key)) return;
    this.remember(key);
    this.options.acknowledge(status);
  }

  private failed(key: string | null, error: unknown): void {
    if (key !== null) this.open.delete(key);
    this.options.failed(error);
  }

  private remember(key: string): void {
    this.open.delete(key);
    this.past.add(key);
    if (this.past.size <= REMEMBERED) return;
    const oldest = this.past.keys().next();
    if (oldest.done !== true) this.past.delete(oldest.value);
  }
}

function keyOf(uuid: Uint8Array): string {
  return Buffer.from(uuid.buffer, uuid.byteOffset, uuid.length).toString('latin1');
}
