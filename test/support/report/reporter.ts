import Mocha from 'mocha';
import { recordTests } from './record.js';

/** Mocha's dot reporter, which also records the run in the file that TEST_REPORT names, if that is set. */
export default class RecordingReporter extends Mocha.reporters.Dot {
  constructor(runner: Mocha.Runner, options: Mocha.MochaOptions) {
    super(runner, options);
    // Print each failure at once, because no summary is printed if the run is stopped at a time limit.
    runner.on(Mocha.Runner.constants.EVENT_TEST_FAIL, (test, error: Error) =>
      console.log(`\nFAILED ${test.fullTitle()}: ${error.message}`),
    );
    const file = process.env['TEST_REPORT'];
    if (file !== undefined) recordTests(runner, file, options.parallel);
  }
}
