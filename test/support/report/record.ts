import { appendFileSync, openSync } from 'node:fs';
import Mocha from 'mocha';

/** One test of a run: its titles from the outermost suite inwards, and whether it was skipped. */
export interface RanTest {
  readonly titles: readonly string[];
  readonly skipped: boolean;
}

/** Returns a test's full name, as test/SKIPS.md writes it. */
export function nameOf(titles: readonly string[]): string {
  return titles.join(' › ');
}

const { EVENT_TEST_END, EVENT_TEST_PENDING } = Mocha.Runner.constants;

/**
 * Appends a JSON line to the file for each test that ran or was skipped in any way (`skip`, no body, or a hook). Each
 * line is written at once, so that a run that crashes still has a report.
 */
export function recordTests(runner: Mocha.Runner, file: string, parallel = false): void {
  // Open the file only once, because a nested suite may mount another file system over its directory.
  const descriptor = openSync(file, 'a');
  let lastMs = performance.now();
  const record = (test: Mocha.Test, skipped: boolean): void => {
    const line: RanTest = { titles: test.titlePath(), skipped };
    // The time since the previous test includes the hooks, so a file's lines add up to what the file costs.
    // A parallel run reports all tests of a file together, so only each test's own time is known.
    const ms = parallel ? (test.duration ?? 0) : Math.round(performance.now() - lastMs);
    lastMs += ms;
    const failed = test.state === 'failed';
    appendFileSync(descriptor, `${JSON.stringify({ ...line, failed, file: test.file, ms })}\n`);
  };
  runner.on(EVENT_TEST_PENDING, (test) => record(test, true));
  // This event also fires for a skipped test, which is already recorded.
  runner.on(EVENT_TEST_END, (test) => {
    if (!test.isPending()) record(test, false);
  });
}
