import type { StoredLine } from '../../../../lib/workloads/history/index.js';

export function numbered(count: number): string[] {
  return Array.from({ length: count }, (_, i) => `line ${i + 1}\n`);
}

/** Sorts stored lines and drops their repeats, keeping the longest of each, as readers do. */
export function distinctLines(lines: readonly StoredLine[]): StoredLine[] {
  const longestLast = lines.toSorted((a, b) => a._msg.length - b._msg.length);
  const byPlace = new Map(
    longestLast.map((one) => [[one._time, one.origin, one.file, one.offset].join(), one]),
  );
  return [...byPlace.values()].sort(
    (a, b) =>
      Date.parse(a._time) - Date.parse(b._time) ||
      Number(a.file) - Number(b.file) ||
      Number(a.offset) - Number(b.offset),
  );
}
