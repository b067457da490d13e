import assert from 'node:assert/strict';

/** The seeds of the variable `SEEDS`, or null if it is not set. */
export const SEEDS: readonly number[] | null = seedsOf(process.env['SEEDS']);

function seedsOf(range: string | undefined): number[] | null {
  if (range === undefined) return null;
  const [first = 1, last = first] = range.split('-').map(Number);
  assert.ok(
    /^\d+(-\d+)?$/.test(range) && first <= last,
    `SEEDS must be a seed or a range such as 1-5, not "${range}"`,
  );
  return Array.from({ length: last - first + 1 }, (_, i) => first + i);
}
