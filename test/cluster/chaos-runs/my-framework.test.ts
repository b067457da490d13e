// Tags: slow
// `SEEDS=1-5` runs every program with each of these seeds, and measures how reliably each bug is found.
import assert from 'node:assert/strict';
import { fileURLToPath } from 'node:url';
import type { ChaosReport } from '../../../chaos/report/report.js';
import { shellLine } from '../../../lib/base/primitives/index.js';
import { tempDirectory } from '../../support/temp-directory.js';
import { TepuiProcess } from '../../support/tepui-process.js';
import type { PlantedBug } from './programs/framework-main.js';
import { SEEDS } from './programs/seeds.js';

const FRAMEWORK = fileURLToPath(new URL('programs/framework-main.js', import.meta.url));
/** An item runs again only after it was given up as lost, each item that ran is recorded as done, and each launch ends. */
const CHECK = `
cd "$TEPUI_CHAOS_DIR" && ls ran log > /dev/null || exit
awk '$1 == "lost" { print $2 }' log > lost
awk '$1 == "done" { print $2 }' log > done
awk '{ last[$3] = $1 } END { for (task in last) if (last[task] == "launch") print "never ended: " task }' log > open
! { cat open; sort ran | uniq -d | grep -vxFf lost | sed 's/^/ran twice: /'; grep -vxFf done ran | sed 's/^/not done: /'; } | grep .
`;
const FINDINGS: Readonly<Record<Exclude<PlantedBug, 'none'>, RegExp>> = {
  'relaunches-after-unknown-outcome': /ran twice/,
  'stalls-after-reconnection': /made no progress/,
  'forgets-unreachable-task': /not done/,
  'acknowledges-before-recording': /not done/,
  'never-reconciles': /never ended/,
  'acts-without-lock': /ran twice/,
};

describe('the scenario my-framework', function () {
  this.timeout(450_000 * (SEEDS?.length ?? 2));
  let directory: ReturnType<typeof tempDirectory>;
  beforeEach(() => (directory = tempDirectory()));
  afterEach(function () {
    // A failed test's message names its runs' logs.
    if (this.currentTest?.state === 'passed') directory.remove();
  });

  /** Runs a program, prints one line, and resolves with the verdict and its reasons unless they are as expected. */
  async function surpriseOf(bug: PlantedBug, seed: number): Promise<string | null> {
    const command = `while ${shellLine([process.execPath, FRAMEWORK, bug])}; code=$?; [ $code = 75 ]; do :; done; exit $code`;
    const flags = ['--workload', command, '--replicas', '2', '--check', CHECK, '--expect-progress'];
    const args = ['chaos', 'run', 'my-framework', '--seed', String(seed), '--json', ...flags];
    const startMs = performance.now();
    const { stdout, stderr } = await new TepuiProcess(args, { env: { TMPDIR: directory.path } }).whenEnded;
    assert.notEqual(stdout, '', stderr);
    const { verdict, violations, failures } = JSON.parse(stdout) as ChaosReport;
    const isExpected = bug === 'none' ? verdict === 'passed' : FINDINGS[bug].test(violations.join());
    const seconds = Math.round((performance.now() - startMs) / 1000);
    console.log(`${bug}, seed ${seed}: ${verdict}${isExpected ? '' : ' (not as expected)'}, ${seconds} s`);
    return isExpected ? null : [`seed ${seed}: ${verdict}`, ...violations, ...failures, stderr].join('\n');
  }

  async function surprisesOf(bug: PlantedBug, seeds: readonly number[]): Promise<string[]> {
    const surprises: (string | null)[] = [];
    for (const seed of seeds) surprises.push(await surpriseOf(bug, seed));
    return surprises.filter((surprise) => surprise !== null);
  }

  it('passes a correct framework', async () => {
    assert.deepEqual(await surprisesOf('none', SEEDS ?? [1]), []);
  });

  for (const bug of Object.keys(FINDINGS) as PlantedBug[])
    it(`finds a framework that ${bug.replaceAll('-', ' ')}`, async () => {
      // A bug shows only if a fault hits at the right moment, so some seeds may miss it.
      if (SEEDS === null) return assert.equal((await surpriseOf(bug, 1)) && (await surpriseOf(bug, 2)), null);
      const misses = await surprisesOf(bug, SEEDS);
      assert.ok(
        5 * misses.length <= SEEDS.length,
        `more than a fifth of the seeds miss it:\n${misses.join('\n')}`,
      );
    });
});
