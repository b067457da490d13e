import type { StoreState } from '../store.js';
import type { ShippedLog, ShippingPosition } from './log.js';

/** Records how much of one log has been sent to one store. */
export interface Cursor {
  readonly log: ShippedLog;
  sent: ShippingPosition;
  /** The position up to which the store has the log on its disk. */
  saved: ShippingPosition;
  /** The log's `version` when it was last sent to its end. If the two differ, the log may have unsent lines. */
  version: number;
  /** The value that `version` had when `sent` was at `saved`. A rewind restores it. */
  savedVersion: number;
  /** Rises each time the log is read for a request. The log with the lowest value is read next. */
  turn: number;
  /** The time since which a line without a line feed has been waiting. */
  unfinishedMs?: number | undefined;
  skippedMs?: number;
}

/** The saved position in each log, by the log's id. */
export type SavedPositions = Record<string, ShippingPosition>;

/** Sent lines count as saved after this time. A store writes acknowledged lines to its disk within about 10 s. */
const SAVED_AFTER_MS = 15_000;

/** Tracks how much of each log one store has. Sent lines count as saved after `SAVED_AFTER_MS` without a restart. */
export class Cursors {
  /** Rises each time the cursors are rewound because the store has restarted. */
  generation = 0;
  private readonly cursors: Map<ShippedLog, Cursor> = new Map();
  private readonly inherited: SavedPositions;
  private boot: string | undefined;
  private checkpoint:
    { readonly atMs: number; readonly sent: [Cursor, ShippingPosition, number][] } | undefined;

  constructor(inherited: SavedPositions) {
    this.inherited = inherited;
  }

  /** Returns the log's cursor, and creates it at first use. Returns undefined while the log is empty. */
  of(log: ShippedLog): Cursor | undefined {
    const known = this.cursors.get(log);
    if (known !== undefined || log.start === undefined) return known;
    const saved = this.inherited[log.id] ?? log.start;
    const cursor = { log, sent: saved, saved, version: -1, savedVersion: -1, turn: 0 };
    this.cursors.set(log, cursor);
    return cursor;
  }

  forget(log: ShippedLog): void {
    this.cursors.delete(log);
  }

  /**
   * Takes the result of a probe of the store. Rewinds the cursors if the store has restarted, and otherwise advances
   * their saved positions. Returns true if a saved position has moved.
   */
  review({ boot = this.boot, seenMs = -Infinity }: StoreState, nowMs: number): boolean {
    if (boot !== this.boot) this.rewind();
    this.boot = boot;
    const { checkpoint } = this;
    if (checkpoint !== undefined && seenMs < checkpoint.atMs + SAVED_AFTER_MS) return false;
    for (const [cursor, saved, savedVersion] of checkpoint?.sent ?? [])
      Object.assign(cursor, { saved, savedVersion });
    const moved = [...this.cursors.values()].filter(({ sent, saved }) => sent !== saved);
    this.checkpoint =
      moved.length === 0
        ? undefined
        : { atMs: nowMs, sent: moved.map((one) => [one, one.sent, one.version]) };
    return checkpoint !== undefined;
  }

  saved(logs: Iterable<ShippedLog>): SavedPositions {
    const positions: SavedPositions = {};
    for (const log of logs) {
      const position = this.cursors.get(log)?.saved ?? this.inherited[log.id];
      if (position !== undefined) positions[log.id] = position;
    }
    return positions;
  }

  private rewind(): void {
    this.generation++;
    this.checkpoint = undefined;
    for (const cursor of this.cursors.values())
      [cursor.sent, cursor.version] = [cursor.saved, cursor.savedVersion];
  }
}
