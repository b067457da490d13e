import { setTimeout as pause } from 'node:timers/promises';

const POLL_MS = 5;

/**
 * Polls until `condition` returns something other than false or undefined without throwing, and returns that value. At
 * the deadline it fails with `what` and the last exception. Use it to wait for other processes; within one process,
 * await the event itself.
 */
export async function eventually<T>(
  condition: () => T | false | undefined | Promise<T | false | undefined>,
  deadlineMs: number,
  what = condition.toString(),
  pollMs = POLL_MS,
): Promise<T> {
  const startedMs = performance.now();
  for (;;) {
    let failure: unknown;
    try {
      const value = await condition();
      if (value !== false && value !== undefined) return value;
    } catch (error) {
      failure = error;
    }
    if (performance.now() - startedMs > deadlineMs) {
      throw new Error(`not within ${deadlineMs} ms: ${what}`, { cause: failure });
    }
    await pause(pollMs);
  }
}
