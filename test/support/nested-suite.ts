import assert from 'node:assert/strict';
import { fileURLToPath } from 'node:url';
import { runInBox } from '../../chaos/hosts/box.js';

const MOCHA = fileURLToPath(new URL('../../../node_modules/mocha/bin/mocha.js', import.meta.url));
const REPORTER = fileURLToPath(new URL('./report/nested-reporter.js', import.meta.url));

export interface NestedSuiteOptions {
  /** The time limit for each test of the suite. */
  readonly timeoutMs: number;
  /** The suite's environment variables. It inherits none from this process. */
  readonly env?: NodeJS.ProcessEnv;
  /** Further flags of Mocha. */
  readonly flags?: readonly string[];
}

/** Runs a Mocha file in namespaces and cgroups of its own. Each of its tests is added to the report of the outer run. */
export async function runNestedSuite(
  file: URL,
  { timeoutMs, env, flags = [] }: NestedSuiteOptions,
): Promise<void> {
  const options = [
    '--no-config',
    '--exit',
    '--forbid-only',
    `--timeout=${timeoutMs}`,
    `--reporter=${REPORTER}`,
  ];
  const command = [process.execPath, MOCHA, ...options, ...flags, fileURLToPath(file)];
  assert.equal(await runInBox(command, { ...env, TEST_REPORT: process.env['TEST_REPORT'] }), 0);
}
