// A slot is a time at which a job's schedule is due. The schedule never goes back, so no slot runs twice. If a clock that was ahead
// is corrected, the slots that were skipped on the way have not run, and this file runs them when their times really come.
import type { NextSlot } from '../../../workloads/spec/index.js';
import type { JobDraft } from './draft.js';

/** A clock that is less than this behind the schedule has only drifted. It is also how late a skipped slot may start. */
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
