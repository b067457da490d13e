// Compares what writers saw with what a database holds. Times are those of `performance.now()`.
export const CREATE_TABLE = 'CREATE TABLE written (id text PRIMARY KEY)';
export const SELECT_ROWS = 'SELECT id FROM written';

export interface Write {
  readonly row: string;
  readonly sentMs: number;
  /** Absent if the outcome is unknown. */
  acknowledgedMs?: number;
}

/** The acknowledged writes that the database lacks. */
export function lostWrites(writes: readonly Write[], rows: readonly string[]): Write[] {
  const found = new Set(rows);
  return writes.filter(({ row, acknowledgedMs }) => acknowledgedMs !== undefined && !found.has(row));
}

/** The longest part of the period in which one writer got no acknowledgement. */
export function longestPauseMs(
  writes: readonly Pick<Write, 'acknowledgedMs'>[],
  fromMs: number,
  toMs: number,
): number {
  const within = writes.flatMap((one) => one.acknowledgedMs ?? []).filter((ms) => ms > fromMs && ms < toMs);
  return [...within, toMs].reduce((longest, ms, i) => Math.max(longest, ms - (within[i - 1] ?? fromMs)), 0);
}
