import { after } from '../keys.js';
import type { KvRange } from '../types.js';
import type { Source } from './layout.js';

/** Asked for in one read, whatever their size. */
const READ_ENTRIES = 4096;

type Entries = readonly (readonly [key: Uint8Array, value: Uint8Array])[];

/** The entries of a range, at least one at a time. The database reads the next ones while these are taken in. */
export async function* scan(
  source: Source,
  { from, to }: KvRange,
  readBytes: number,
): AsyncGenerator<Entries, void> {
  let entries = await source.read({ from, to }, READ_ENTRIES, readBytes);
  while (entries.length > 0) {
    const reading = ahead(source.read({ from: after(entries.at(-1)![0]), to }, READ_ENTRIES, readBytes));
    yield entries;
    entries = await reading;
  }
}

/** Whoever reads ahead meets a failure at its turn, or has given up by then. */
export function ahead<T>(reading: Promise<T>): Promise<T> {
  reading.catch(() => undefined);
  return reading;
}
