import type { TimerHandle } from '../../base/index.js';
import { inSlices } from '../operator-encoding.js';
import { pageOf, sorted, type Page, type Wanted } from './paging.js';
import type { ViewSource } from './source.js';

/** A list that took a time t to read and sort is used for 9 t more, so this work takes a tenth of a master's time at most. */
const REST_FACTOR = 9;
/** Small lists are always read again. */
const CHEAP_ROWS = 2000;
/** The rows are released after this long. */
const KEEP_MS = 60_000;

interface Reading<Row> {
  readonly revision: number;
  readonly rows: Promise<Row[]>;
  readonly orders: Map<unknown, Promise<Row[]>>;
  /** Reads and sorts that are under way. */
  working: number;
  usableUntilMs: number;
}

/** A long list of the state that all callers page through. It is read in slices, and only while somebody asks. */
export class SharedList<Row> {
  private readonly source: ViewSource;
  private readonly scan: () => Iterable<Row | null>;
  private reading: Reading<Row> | null = null;
  private release: TimerHandle | null = null;

  /** `scan` may yield null for a row that is gone. */
  constructor(source: ViewSource, scan: () => Iterable<Row | null>) {
    this.source = source;
    this.scan = scan;
  }

  async page(wanted: Wanted<Row>, keep: (row: Row) => boolean): Promise<Page<Row>> {
    const { revision } = this.source.replica.machine;
    const reading = this.current(revision);
    const rows = await reading.rows;
    let order = reading.orders.get(wanted.keyOf);
    if (order === undefined)
      reading.orders.set(wanted.keyOf, (order = this.timed(reading, sorted(rows, wanted.keyOf))));
    const found = await inSlices(pageOf(await order, wanted, keep));
    return { rows: found.rows, page: { ...found.page, stale: reading.revision !== revision } };
  }

  private current(revision: number): Reading<Row> {
    const { clock, timers } = this.source;
    const last = this.reading;
    if (
      last !== null &&
      (last.revision === revision || last.working > 0 || clock.monotonicMs() < last.usableUntilMs)
    )
      return last;
    this.release?.cancel();
    this.release = timers.after(KEEP_MS, () => (this.reading = null));
    const work = { working: 0, usableUntilMs: 0 };
    const rows = this.timed(work, collect(this.scan()));
    return (this.reading = Object.assign(work, { revision, rows, orders: new Map() }));
  }

  private async timed(
    work: Pick<Reading<Row>, 'working' | 'usableUntilMs'>,
    steps: Generator<void, Row[]>,
  ): Promise<Row[]> {
    const { clock } = this.source;
    const startedMs = clock.monotonicMs();
    work.working++;
    const rows = await inSlices(steps).finally(() => work.working--);
    const nowMs = clock.monotonicMs();
    if (rows.length > CHEAP_ROWS)
      work.usableUntilMs = Math.max(work.usableUntilMs, nowMs) + REST_FACTOR * (nowMs - startedMs);
    return rows;
  }
}

function* collect<Row>(scanned: Iterable<Row | null>): Generator<void, Row[]> {
  const rows: Row[] = [];
  for (const row of scanned) {
    if (row !== null) rows.push(row);
    yield;
  }
  return rows;
}
