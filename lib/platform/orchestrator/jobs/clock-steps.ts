// Runs a job's scheduled times (slots) that were skipped because the clock was wrongly ahead. Once the clock is set back, those
// times come again. The schedule itself never goes back, so no slot runs twice.
import type { NextSlot } from '../../../workloads/spec/index.js';
import type { JobDraft } from './draft.js';

/** A clock that is behind the schedule by less than this has only drifted. A skipped scheduled time may also start this late. */
const TOLERANCE_MS = 10_000;

/** Notes that the scheduled times after `afterMs` and up to `untilMs` were skipped, so that they can run if the clock goes back. */
export function notePassedOverSlots(draft: JobDraft, afterMs: number, untilMs: number): void {
  const { passedOver } = draft.state;
  const isContinued = passedOver !== undefined && passedOver.untilMs >= draft.state.lastSlotMs;
  draft.set({
    passedOver: { afterMs: isContinued ? passedOver.afterMs : afterMs, untilMs, notedMs: draft.nowMs },
  });
}

/** Returns the next scheduled time that was skipped, but comes again because the clock went back. Null if there is none. */
export function regainedSlotMs({ state, nowMs, isPaused }: JobDraft, next: NextSlot): number | null {
  const { passedOver } = state;
  if (passedOver === undefined || isPaused || nowMs + TOLERANCE_MS >= passedOver.notedMs) return null;
  const slotMs = next(Math.max(passedOver.afterMs, nowMs - TOLERANCE_MS));
  return slotMs !== null && slotMs <= passedOver.untilMs ? slotMs : null;
}

/** Removes a scheduled time from the skipped ones in `passedOver`, because it is about to run after all. */
export function regainSlot(draft: JobDraft, slotMs: number): void {
  const { passedOver, lastSlotMs } = draft.state;
  draft.set({ passedOver: { ...passedOver!, afterMs: slotMs }, lastSlotMs: Math.max(lastSlotMs, slotMs) });
}

/** Whether the clock has gone back to before the last scheduled time that the job has dealt with. */
export function isAheadOfClock({ state, nowMs }: JobDraft): boolean {
  return state.lastSlotMs > nowMs + TOLERANCE_MS;
}
