import Mocha from 'mocha';
import { recordTests } from './record.js';

/**
 * The reporter for a suite that runs inside one test. It prints each title, and records the tests in the outer
 * TEST_REPORT.
 */
export default class NestedReporter extends Mocha.reporters.Spec {
  constructor(runner: Mocha.Runner, options: Mocha.MochaOptions) {
    super(runner, options);
    const file = process.env['TEST_REPORT'];
    if (file !== undefined) recordTests(runner, file);
  }
}
