import type { ImageFacts } from './pull.js';

export interface CachedImage {
  readonly directory: string;
  readonly facts: ImageFacts;
  readonly usedMs: number;
  readonly isUsed: boolean;
  /** Whether the image is kept for a service that this agent could take over. */
  readonly isKept: boolean;
}

/** How long an unused image that is larger than the whole cache stays: long enough for a weekly job. */
const OVERSIZED_MS = 8 * 86_400_000;

/** Returns the images' total size, counting each shared layer once. */
export function totalBytes(images: readonly CachedImage[]): number {
  const parts = images.flatMap(({ directory, facts }) =>
    Object.entries(facts.layers ?? { [directory]: facts.bytes }),
  );
  return [...new Map(parts).values()].reduce((sum, bytes) => sum + bytes, 0);
}

/**
 * Returns the images to remove from a cache that is too large. `images` has the least recently used first. The unused
 * image that was used last stays, as does each repository's latest oversized image, so that a job need not pull for
 * each run.
 */
export function excessImages(
  images: readonly CachedImage[],
  limitBytes: number,
  nowMs: number,
): CachedImage[] {
  const unused = images.filter(({ isUsed, isKept }) => !isUsed && !isKept);
  if (limitBytes === 0) return unused;
  const oversized = images.filter(
    ({ facts, usedMs }) => facts.bytes > limitBytes && nowMs - usedMs < OVERSIZED_MS,
  );
  const exempt = new Set(new Map(oversized.map((image) => [image.facts.repository, image])).values());
  const counted = new Set(images.filter((image) => !exempt.has(image)));
  const excess: CachedImage[] = [];
  for (const image of unused.slice(0, -1).filter((one) => !exempt.has(one))) {
    if (totalBytes([...counted]) <= limitBytes) break;
    counted.delete(image);
    excess.push(image);
  }
  return excess;
}
