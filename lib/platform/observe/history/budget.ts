// Shares a log store's volume among the sources of logs (owners), such as services. Any owner may fill the first 40%. A
// further 30% is rationed over the days of retention, so that the store does not reach the 70% at which it deletes
// everyone's oldest day.
import { DAY_SECONDS } from '../../../base/primitives/index.js';
import type { StoreState } from '../../../workloads/history/index.js';

export interface Capacity {
  readonly bytes: number;
  readonly days: number;
}

const THROTTLE_FROM = 0.4;
const RATIONED = 0.3;
/** A store counts as full from this share of its volume. The rest is kept for the store's merges. */
export const FULL_FROM = 0.8;
/** Inserts are rate-limited so that all agents together need at least this long, several probes, to fill a store. */
const FILL_SECONDS = 30;

/** A metrics store fuller than `from` takes a sample only `everyMs`. This starts early, as space is freed monthly. */
const THINNING = [
  { from: 0.65, everyMs: 600_000 },
  { from: 0.5, everyMs: 120_000 },
] as const;

/** Returns the least time between samples that a store of metrics takes, or undefined while it takes every sample. */
export function sampleIntervalMs({ bytes }: Capacity, usedBytes: number): number | undefined {
  return THINNING.find(({ from }) => usedBytes >= bytes * from)?.everyMs;
}

export function isRationed({ bytes }: Capacity, usedBytes: number): boolean {
  return usedBytes >= bytes * THROTTLE_FROM;
}

export function insertLimits(
  capacity: Capacity,
  usedBytes: number,
  agents: number,
): Pick<StoreState, 'isFull' | 'bytesPerSecond'> {
  // Until rationing begins, aim at a lower ceiling, so that a flood of lines cannot fill the rationed part between two
  // probes.
  const ceiling = isRationed(capacity, usedBytes) ? FULL_FROM : THROTTLE_FROM + RATIONED / 3;
  const leftBytes = Math.max(0, capacity.bytes * ceiling - usedBytes);
  return {
    isFull: leftBytes === 0,
    bytesPerSecond: Math.ceil(leftBytes / FILL_SECONDS / Math.max(1, agents)),
  };
}

export interface DailyUse {
  /** The bytes on disk that one log source's lines of the last 24 hours take. */
  readonly bytes: number;
  readonly agents: number;
}

/** Maps each log source over its max-min fair share of a day's space to the bytes per second allowed on each agent. */
export function throttledOwners(
  { bytes, days }: Capacity,
  uses: ReadonlyMap<string, DailyUse>,
): Record<string, number> {
  // The store deletes whole days, so it holds one more than its retention.
  let leftBytes = (bytes * RATIONED) / (days + 1);
  const rest = [...uses].sort(([, a], [, b]) => b.bytes - a.bytes);
  while (rest.length > 0 && rest.at(-1)![1].bytes <= leftBytes / rest.length)
    leftBytes -= rest.pop()![1].bytes;
  return Object.fromEntries(
    rest.map(([owner, { agents }]) => [owner, leftBytes / rest.length / agents / DAY_SECONDS]),
  );
}
