// Writes the record `#waiting`, which says why the tasks of a service or job are not launched.
import { isDeepStrictEqual } from 'node:util';
import { WAITING_PART, type QueueEntry, type WaitingRecord, type Write } from './core.js';
import type { UnmetWant } from './placement.js';
import { partKey, type Owner } from './records.js';
import type { World } from './world.js';

const REASONS_KEPT = 10;
const GANGS_KEPT = 100;

/** Why the tasks and gangs of one service or job wait, in the form from which its `#waiting` record is written. */
export interface WaitingFindings {
  /** One reason for each task that waits. */
  readonly reasons: readonly string[];
  readonly obstacle?: WaitingRecord['obstacle'];
  readonly explain?: UnmetWant['explain'];
  readonly gangs?: readonly QueueEntry[];
  readonly keptFor?: readonly Owner[];
}

export function waitingKey(owner: Owner): string {
  return partKey(owner, WAITING_PART);
}

/** Returns the write that updates the record `#waiting`, or none if it is current. Findings without reasons delete the record. */
export function waitingWrites(world: World, owner: Owner, findings: WaitingFindings, atMs: number): Write[] {
  const key = waitingKey(owner);
  const before = world.record<WaitingRecord>(key)?.value;
  if (findings.reasons.length === 0) return before === undefined ? [] : [{ key, value: null }];
  const { obstacle, explain, gangs = [], keptFor = [] } = findings;
  const counts = new Map<string, number>();
  for (const reason of findings.reasons) counts.set(reason, (counts.get(reason) ?? 0) + 1);
  const said = {
    reasons: [...counts].slice(0, REASONS_KEPT).map(([reason, count]) => ({ reason, count })),
    ...(obstacle && { obstacle }),
    ...(gangs.length > 0 && { gangs: gangs.slice(0, GANGS_KEPT) }),
    ...(keptFor.length > 0 && { keptFor }),
  };
  if (
    isDeepStrictEqual(
      [before?.reasons, before?.obstacle, before?.gangs, before?.keptFor],
      [said.reasons, said.obstacle, said.gangs, said.keptFor],
    )
  )
    return [];
  const value: WaitingRecord = {
    sinceMs: before?.sinceMs ?? atMs,
    ...said,
    ...(explain && { refused: { atMs, refusals: explain() } }),
  };
  return [{ key, value }];
}
