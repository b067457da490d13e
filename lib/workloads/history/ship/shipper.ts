import fs from 'node:fs';
import {
  repeat,
  orElse,
  type Clock,
  type Logger,
  type TimerHandle,
  type Timers,
} from '../../../base/primitives/index.js';
import { swapFileSync } from '../../../base/tools/index.js';
import type { HistoryStore } from '../store.js';
import type { SavedPositions } from './cursors.js';
import { LogFeed } from './feed.js';
import type { ShippedLog } from './log.js';

export interface ShipperOptions {
  /** The file that keeps the saved positions across restarts. If it is lost, lines are sent again. */
  readonly positionsFile: string;
  /** Called before each poll of the logs. */
  readonly onTick?: () => void;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly logger: Logger;
}

const TICK_MS = 1000;
const FLUSH_MS = 1000;
/** The most new logs that one tick opens. Opening the files of all kept sandboxes at once would stall the agent. */
const NEW_LOGS_PER_TICK = 200;
/** The most ended logs that are kept while they wait for every store to get their last lines. */
const MOST_RETIRED = 2000;
const PROBLEM_AFTER_MS = 30_000;

/** Sends logs to each store independently. */
export class Shipper {
  /** The numbers of sent and dropped lines. A line counts once for each store. */
  readonly counts = { sent: 0, dropped: 0 };
  private readonly options: ShipperOptions;
  private readonly logs: Set<ShippedLog> = new Set();
  private readonly added: ShippedLog[] = [];
  private readonly retired: Set<ShippedLog> = new Set();
  /** The feed of each store, by the store's id. */
  private readonly feeds: Map<string, LogFeed> = new Map();
  private timer: TimerHandle | undefined;

  constructor(options: ShipperOptions) {
    this.options = options;
  }

  /** The error message of a store whose inserts have failed for 30 s, although the masters reach it and it is not full. */
  get problem(): string | undefined {
    const untilMs = this.options.clock.monotonicMs() - PROBLEM_AFTER_MS;
    return [...this.feeds.values()].find(
      ({ failure, store: { state } }) =>
        failure && failure.sinceMs < untilMs && !state.problem && !state.isFull,
    )?.failure?.message;
  }

  /** Adds a log to ship. If many logs wait to be opened, the most recently added go first. */
  add(log: ShippedLog): void {
    this.added.push(log);
  }

  /** Marks a log as ended. The shipper forgets it once every store has got its end. */
  retire(log: ShippedLog): void {
    this.retired.add(log);
  }

  /** Updates the stores and their states. Call it after each probe of the stores; the first call starts the shipper. */
  setStores(stores: readonly HistoryStore[]): void {
    const { feeds, logs, counts, options } = this;
    for (const [id, feed] of feeds)
      if (!stores.some((store) => store.id === id)) feed.isStopped = feeds.delete(id);
    let hasMoved = false;
    for (const store of stores) {
      const feed =
        feeds.get(store.id) ?? new LogFeed(store, this.readPositions(store), { ...options, logs, counts });
      feeds.set(store.id, feed);
      feed.store = store;
      if (feed.cursors.review(store.state, options.clock.monotonicMs())) hasMoved = true;
    }
    if (hasMoved) this.writePositions();
    this.timer ??= repeat(options.timers, TICK_MS, () => void this.tick());
  }

  /** Sends the last lines, for at most a second. */
  async flush(): Promise<void> {
    for (const feed of this.feeds.values()) feed.isFlushing = true;
    let timer: TimerHandle | undefined;
    const limit = new Promise<void>((resolve) => (timer = this.options.timers.after(FLUSH_MS, resolve)));
    await Promise.race([this.tick(), limit]);
    timer?.cancel();
  }

  stop(): void {
    this.timer?.cancel();
    for (const feed of this.feeds.values()) feed.isStopped = true;
  }

  /** Polls the logs and sends their new lines. Resolves when each store has got what its rate limits allow. */
  async tick(): Promise<void> {
    this.attempt(() => this.options.onTick?.());
    for (const log of this.added.splice(-NEW_LOGS_PER_TICK)) this.logs.add(log);
    for (const log of this.logs) this.attempt(() => log.poll());
    const feeds = [...this.feeds.values()];
    for (const log of this.retired) {
      const isAwaited = feeds.some(
        ({ cursors }) => (cursors.of(log)?.version ?? log.version) !== log.version,
      );
      if ((isAwaited && this.retired.size <= MOST_RETIRED) || !this.logs.delete(log)) continue;
      this.retired.delete(log);
      for (const { cursors } of feeds) cursors.forget(log);
    }
    await Promise.all(feeds.map((feed) => feed.run()));
  }

  private readPositions({ id }: HistoryStore): SavedPositions {
    return orElse(
      {},
      () =>
        (JSON.parse(fs.readFileSync(this.options.positionsFile, 'utf8')) as Record<string, SavedPositions>)[
          id
        ] ?? {},
    );
  }

  private writePositions(): void {
    const { positionsFile: file } = this.options;
    const all = [...this.feeds].map(([id, { cursors }]) => [
      id,
      cursors.saved([...this.logs, ...this.added]),
    ]);
    this.attempt(() => {
      swapFileSync(file, JSON.stringify(Object.fromEntries(all)), { mode: 0o600 });
    });
  }

  /** Runs a file operation and only logs its error, because a failure of history must not affect running work. */
  private attempt(action: () => void): void {
    try {
      action();
    } catch (error) {
      this.options.logger.debug({ error: String(error) }, 'a file of the history cannot be used now');
    }
  }
}
