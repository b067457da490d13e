// Searching, sorting and paging. The generators yield now and then, for `inSlices`.
import { TepuiError, wordMatcher } from '../../../base/primitives/index.js';
import type { api } from '../../../protocol/wire/index.js';

const DEFAULT_LIMIT = 100;
const MAX_LIMIT = 500;
const MAX_SEARCH_LENGTH = 500;
/** Cheap steps, such as comparisons, between two yields. */
const STEPS_PER_YIELD = 32;

type SortKey = string | number;

/** The orders of a list by name, the default first. Rows with equal keys keep their order. */
export type SortOrders<Row> = Readonly<Record<string, (row: Row) => SortKey>>;

export interface PageSelection<Row> {
  /** Takes the texts of a row that a search looks at. */
  readonly matches: (...texts: string[]) => boolean;
  readonly keyOf: (row: Row) => SortKey;
  readonly descending: boolean;
  readonly offset: number;
  readonly limit: number;
}

/** Throws INVALID_ARGUMENT. */
export function wantedPage<Row>(
  page: api.PageRequest | undefined,
  orders: SortOrders<Row>,
): PageSelection<Row> {
  const { search = '', sort = '', descending = false, offset = 0, limit = 0 } = page ?? {};
  const names = Object.keys(orders);
  const order = sort === '' ? names[0]! : sort;
  if (!names.includes(order)) throw invalid(`page.sort must be one of: ${names.join(', ')}`);
  if (limit > MAX_LIMIT) throw invalid(`page.limit must be at most ${MAX_LIMIT}, not ${limit}`);
  if (search.length > MAX_SEARCH_LENGTH)
    throw invalid(`page.search is longer than ${MAX_SEARCH_LENGTH} characters`);
  const matches = wordMatcher(search);
  return { matches, keyOf: orders[order]!, descending, offset, limit: limit || DEFAULT_LIMIT };
}

function invalid(message: string): TepuiError {
  return new TepuiError('INVALID_ARGUMENT', message);
}

/** Sorts `web-2` before `web-10`. */
export function naturalKey(name: string): string {
  return name.toLowerCase().replaceAll(/\d+/g, (digits) => digits.padStart(10, '0'));
}

export function* collect<Row>(listing: Iterable<Row | null>): Generator<void, Row[]> {
  const rows: Row[] = [];
  for (const row of listing) {
    if (row !== null) rows.push(row);
    yield;
  }
  return rows;
}

/** A stable merge sort. `Array.sort` of 100,000 names would stall the event loop. */
export function* sorted<Row>(rows: readonly Row[], keyOf: (row: Row) => SortKey): Generator<void, Row[]> {
  const { length } = rows;
  const keys: SortKey[] = [];
  for (const row of rows) if (keys.push(keyOf(row)) % 8 === 0) yield;
  let from = Uint32Array.from(keys.keys());
  let to = new Uint32Array(length);
  for (let width = 1; width < length; width *= 2) {
    for (let start = 0; start < length; start += 2 * width) {
      const middle = Math.min(start + width, length);
      const end = Math.min(middle + width, length);
      for (let left = start, right = middle, next = start; next < end; next++) {
        const takesLeft = right === end || (left < middle && keys[from[left]!]! <= keys[from[right]!]!);
        to[next] = from[takesLeft ? left++ : right++]!;
        if (next % (8 * STEPS_PER_YIELD) === 0) yield;
      }
    }
    [from, to] = [to, from];
  }
  return Array.from(from, (index) => rows[index]!);
}

export interface Page<Row> {
  readonly page: api.PageInfo;
  readonly rows: readonly Row[];
}

/** The wanted part of the sorted rows that `keep` accepts. It sees each row once. */
export function* pageOf<Row>(
  rows: readonly Row[],
  { descending, offset, limit }: PageSelection<Row>,
  keep: (row: Row) => boolean,
): Generator<void, Page<Row>> {
  const kept: Row[] = [];
  let total = 0;
  for (let i = 0; i < rows.length; i++) {
    const row = rows[descending ? rows.length - 1 - i : i]!;
    if (keep(row) && total++ >= offset && kept.length < limit) kept.push(row);
    if (i % STEPS_PER_YIELD === 0) yield;
  }
  return { page: { total, offset, stale: false }, rows: kept };
}

/** Sorts and pages a list that is not worth sharing between callers. */
export function* sortedPage<Row>(
  listing: Iterable<Row | null>,
  wanted: PageSelection<Row>,
  keep: (row: Row) => boolean,
): Generator<void, Page<Row>> {
  return yield* pageOf(yield* sorted(yield* collect(listing), wanted.keyOf), wanted, keep);
}

export class StateCounts {
  private readonly counts: Map<string, number> = new Map();

  add(state: string): void {
    this.counts.set(state, (this.counts.get(state) ?? 0) + 1);
  }

  list(): api.StateCount[] {
    return [...this.counts].map(([state, count]) => ({ state, count }));
  }
}
