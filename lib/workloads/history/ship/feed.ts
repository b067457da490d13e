import { setImmediate as nextTurn } from 'node:timers/promises';
import { appendAt, type Clock, type Logger } from '../../../base/primitives/index.js';
import { announceBulkWork } from '../../../base/tools/index.js';
import type { HistoryStore } from '../store.js';
import { Cursors, type Cursor, type SavedPositions } from './cursors.js';
import type { ShipmentBatch, ShippedLog } from './log.js';

/** The highest rate at which one agent sends the logs of one owner, such as a service. It bounds the CPU time of a flood. */
const OWNER_BYTES_PER_SECOND = 4 << 20;
/**
 * The limits of one request, which is built in one turn of the event loop. After a failure the next request is small,
 * since it will probably fail too.
 */
const REQUEST = { bytes: 512 << 10, bytesAfterFailure: 8 << 10, logs: 100 } as const;
const BURST = { seconds: 2, leastBytes: 8 << 10 } as const;
const SKIP_EVERY_MS = 10_000;
/**
 * How long a line without a line feed waits before it is sent. It is sent again when it has grown, so a longer line
 * waits longer.
 */
const UNFINISHED = { ms: 1500, msPerByte: 1 } as const;

/** A token bucket that may go into debt by one line. */
class Allowance {
  bytes = Infinity;
  turn = 0;
  atMs = 0;

  refill(bytesPerSecond: number, nowMs: number): void {
    const most = Math.max(bytesPerSecond * BURST.seconds, BURST.leastBytes);
    this.bytes = Math.min(most, this.bytes + (bytesPerSecond * (nowMs - this.atMs)) / 1000);
    this.atMs = nowMs;
  }
}

interface Taken {
  readonly cursor: Cursor;
  readonly batch: ShipmentBatch;
  /** The version that the cursor gets once the store has acknowledged the batch. */
  readonly version: number;
}

export interface FeedPorts {
  readonly logs: ReadonlySet<ShippedLog>;
  readonly counts: { sent: number; dropped: number };
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Sends all logs to one store, one request at a time. Each owner gets an equal share of a request, split among its logs. */
export class LogFeed {
  store: HistoryStore;
  readonly cursors: Cursors;
  /** Set while inserts fail. `sinceMs` is reset while the store is full or the masters cannot reach it either. */
  failure: { readonly sinceMs: number; readonly message: string } | undefined;
  /** If set, lines without a line feed are sent at once. */
  isFlushing = false;
  isStopped = false;
  private readonly ports: FeedPorts;
  private readonly total: Allowance = new Allowance();
  private readonly owners: Map<string, Allowance> = new Map();
  private running: Promise<void> | undefined;
  private turn = 0;

  constructor(store: HistoryStore, saved: SavedPositions, ports: FeedPorts) {
    this.store = store;
    this.cursors = new Cursors(saved);
    this.ports = ports;
  }

  /** Sends the waiting lines. Resolves when all that the rate limits allow is sent, or when a request has failed. */
  run(): Promise<void> {
    const { store, total, owners } = this;
    const nowMs = this.ports.clock.monotonicMs();
    if (this.failure !== undefined && (store.state.problem !== undefined || store.state.isFull === true))
      this.failure = { ...this.failure, sinceMs: nowMs };
    // Call `waiting` even if nothing can be sent, so that a log gets its cursor before its first file is rotated.
    const waiting = this.waiting();
    total.refill(store.state.bytesPerSecond ?? 2 * OWNER_BYTES_PER_SECOND, nowMs);
    for (const owner of waiting.keys()) if (!owners.has(owner)) owners.set(owner, new Allowance());
    for (const [owner, allowance] of owners) {
      const rate = owner === 'event' ? undefined : store.state.throttled?.[owner];
      if (rate === undefined && !waiting.has(owner)) owners.delete(owner);
      else allowance.refill(rate ?? OWNER_BYTES_PER_SECOND, nowMs);
    }
    if (waiting.size > 0) this.running ??= this.sendAll().finally(() => (this.running = undefined));
    return this.running ?? Promise.resolve();
  }

  private async sendAll(): Promise<void> {
    // The logs that have nothing more to send, with their versions. Such a log is not read again until it changes.
    const done = new Map<Cursor, number>();
    while (!this.isStopped && this.store.state.isFull !== true) {
      const { generation } = this.cursors;
      const taken = this.take(done);
      if (taken.length === 0 || !(await this.send(taken.map(({ batch }) => batch.text).join('')))) return;
      if (generation !== this.cursors.generation) return;
      for (const { cursor, batch, version } of taken) {
        [cursor.sent, cursor.version] = [batch.next, version];
        this.ports.counts.sent += batch.lines;
        this.ports.counts.dropped += batch.dropped;
      }
    }
  }

  private async send(text: string): Promise<boolean> {
    const { logger, clock } = this.ports;
    if (text === '') return nextTurn(true);
    if (text.length >= REQUEST.bytes) announceBulkWork();
    try {
      await this.store.insert(text);
      if (this.failure !== undefined)
        logger.info({ store: this.store.host }, 'the history store takes lines again');
      this.failure = undefined;
    } catch (error) {
      const { message } = error as Error;
      if (this.failure === undefined && !this.isStopped)
        logger.info({ why: message }, 'lines wait for a history store');
      this.failure = { sinceMs: this.failure?.sinceMs ?? clock.monotonicMs(), message };
    }
    return this.failure === undefined;
  }

  /** Returns the cursors of the logs that have unsent lines, grouped by owner. */
  private waiting(done?: ReadonlyMap<Cursor, number>): Map<string, Cursor[]> {
    const found = new Map<string, Cursor[]>();
    for (const log of this.ports.logs) {
      const cursor = this.cursors.of(log);
      if (cursor === undefined || cursor.version === log.version || done?.get(cursor) === log.version)
        continue;
      appendAt(found, log.owner, cursor);
    }
    return found;
  }

  private take(done: Map<Cursor, number>): Taken[] {
    const byTurn = (a: { turn: number }, b: { turn: number }): number => a.turn - b.turn;
    const groups = [...this.waiting(done)]
      .flatMap(([owner, all]) => {
        const allowance = this.owners.get(owner);
        if (allowance === undefined) return [];
        const cursors = allowance.bytes > 0 ? all : all.filter((one) => this.isSkipDue(one));
        return cursors.length === 0 ? [] : { allowance, cursors, turn: allowance.turn };
      })
      .sort(byTurn)
      .slice(0, REQUEST.logs);
    const limitBytes = Math.min(this.failure ? REQUEST.bytesAfterFailure : REQUEST.bytes, this.total.bytes);
    const taken: Taken[] = [];
    let usedBytes = 0;
    for (const { allowance, cursors } of groups) {
      const chosen = cursors.sort(byTurn).slice(0, Math.ceil(REQUEST.logs / groups.length));
      const shareBytes = Math.min(allowance.bytes, limitBytes / groups.length) / chosen.length;
      for (const cursor of chosen) {
        if (usedBytes >= limitBytes) return taken;
        cursor.turn = allowance.turn = ++this.turn;
        const one = this.read(cursor, shareBytes);
        if (one?.batch.hasMore !== true) done.set(cursor, cursor.log.version);
        if (one === null) continue;
        taken.push(one);
        usedBytes += one.batch.costBytes;
        allowance.bytes -= one.batch.costBytes;
        this.total.bytes -= one.batch.costBytes;
      }
    }
    return taken;
  }

  private isSkipDue({ log, skippedMs = -Infinity }: Cursor): boolean {
    const isThrottled = log.skip !== undefined && this.store.state.throttled?.[log.owner] !== undefined;
    return isThrottled && this.ports.clock.monotonicMs() - skippedMs >= SKIP_EVERY_MS;
  }

  /**
   * Reads a log's next batch, or drops its waiting lines if `shareBytes` is not positive. Returns null if the log's
   * files cannot be read now.
   */
  private read(cursor: Cursor, shareBytes: number): Taken | null {
    const { log, sent } = cursor;
    const nowMs = this.ports.clock.monotonicMs();
    let batch: ShipmentBatch;
    try {
      if (shareBytes <= 0) cursor.skippedMs = nowMs;
      batch = shareBytes > 0 ? log.read(sent, shareBytes) : log.skip!(sent);
    } catch (error) {
      this.ports.logger.debug({ owner: log.owner, error: String(error) }, 'cannot read a log now');
      return null;
    }
    const { unfinished } = batch;
    if (batch.lines > 0) cursor.unfinishedMs = undefined;
    if (unfinished === undefined) return { cursor, batch, version: batch.hasMore ? -1 : log.version };
    const dueMs = (cursor.unfinishedMs ??= nowMs) + UNFINISHED.ms + unfinished.length * UNFINISHED.msPerByte;
    if (nowMs < dueMs && !this.isFlushing) return { cursor, batch, version: -1 };
    cursor.unfinishedMs = undefined;
    const longer = {
      ...batch,
      text: batch.text + unfinished,
      costBytes: batch.costBytes + unfinished.length,
    };
    return { cursor, batch: longer, version: log.version };
  }
}
