import type { Segment } from './segment.js';

/** Bytes of bases that a batch may write again for each byte of its changes. One would just keep up. */
const FOLD_FACTOR = 1.5;
/** And so many packs in any case, by which later batches catch up with deletions. */
const FOLD_PACKS = 8;
/** From this urgency on a segment does not wait, so that it can always be read at once. */
const OVERDUE = 4;

/** Whether so much is better part of another segment. */
export function isLittle(sizeBytes: number, packBytes: number): boolean {
  return sizeBytes < packBytes / 4;
}

/**
 * The segments that a batch with so many bytes of changes folds: the most urgent of those that are due. Changes that are
 * spread evenly make all of them due together; one batch would then hold the whole state, on a disk that may be nearly full.
 */
export function chooseFolds(
  segments: readonly Segment[],
  changedBytes: number,
  packBytes: number,
): Set<Segment> {
  const chosen = new Set<Segment>();
  let budgetBytes = FOLD_FACTOR * changedBytes + FOLD_PACKS * packBytes;
  for (const segment of segments
    .filter(({ urgency }) => urgency >= 1)
    .sort((a, b) => b.urgency - a.urgency)) {
    if (budgetBytes <= 0 && segment.urgency < OVERDUE) continue;
    chosen.add(segment);
    budgetBytes -= segment.keptBytes;
  }
  for (let at = 1; at < segments.length && budgetBytes > 0; at++) {
    // What deletions have left of one segment after the other comes together.
    const before = segments[at - 1]!;
    if (!isLittle(before.baseBytes, packBytes) || !chosen.has(segments[at]!) || chosen.has(before)) continue;
    chosen.add(before);
    budgetBytes -= before.keptBytes;
  }
  return chosen;
}
