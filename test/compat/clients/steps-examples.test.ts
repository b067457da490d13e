// Tags: slow
// The README's example in Python and in Go. `SEEDS=1-5` runs it with each of these seeds.
import assert from 'node:assert/strict';
import { chmodSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { lostTasksIn } from '../../../chaos/history/evidence.js';
import type { HistoryEvent } from '../../../chaos/history/history.js';
import type { ChaosReport } from '../../../chaos/report/report.js';
import { shellLine } from '../../../lib/base/primitives/index.js';
import { SEEDS } from '../../cluster/chaos-runs/programs/seeds.js';
import { tempDirectory } from '../../support/temp-directory.js';
import { TepuiProcess } from '../../support/tepui-process.js';
import { runTool } from '../frameworks/install.js';
import { GO_MODULE, goEnv } from './conformance/go-tools.js';
import { PYTHON_CLIENT, toolsPython } from './conformance/python-tools.js';

/** Each function returns the command of the example, which it may build in a directory. */
const EXAMPLES: Readonly<Record<string, (directory: string) => string[]>> = {
  Python: () => ['env', `PYTHONPATH=${PYTHON_CLIENT}`, toolsPython(), '-B', 'examples/frameworks/steps.py'],
  Go: (directory) => {
    runTool('go', ['build', '-C', GO_MODULE, '-o', `${directory}/example`, './examples/steps'], goEnv());
    return [`${directory}/example`];
  },
};

const SCENARIOS = [
  ['kills', '--replicas', '1'],
  ['my-framework', '--replicas', '2'],
] as const;

for (const [language, prepare] of Object.entries(EXAMPLES))
  describe(`the example of 30 steps in ${language}`, function () {
    this.timeout(600_000);
    let directory: ReturnType<typeof tempDirectory>;
    beforeEach(() => {
      directory = tempDirectory();
      // The steps run as `nobody`, and write below this directory.
      chmodSync(directory.path, 0o755);
    });
    afterEach(function () {
      // A failed test's message names its run's logs.
      if (this.currentTest?.state === 'passed') directory.remove();
    });

    const linesOf = (name: string): string[] =>
      readFileSync(path.join(directory.path, name), 'utf8').trim().split('\n');

    for (const scenario of SCENARIOS)
      for (const seed of SEEDS ?? [1])
        it(`runs them in order under ${scenario[0]}, and repeats only a lost one, with seed ${seed}`, async () => {
          const workload = ['--workload', shellLine(prepare(directory.path)), '--settle-seconds', '180'];
          const check = `cp "$TEPUI_CHAOS_DIR/steps" ${directory.path} && grep -qx 30 ${directory.path}/steps`;
          const flags = [
            '--check',
            check,
            '--seed',
            String(seed),
            '--json',
            '--report',
            `${directory.path}/report`,
          ];
          const { stdout, stderr } = await new TepuiProcess(
            ['chaos', 'run', ...scenario, ...workload, ...flags],
            {
              env: { TMPDIR: directory.path },
            },
          ).whenEnded;
          assert.notEqual(stdout, '', stderr);
          const { verdict, violations, failures } = JSON.parse(stdout) as ChaosReport;
          assert.deepEqual([verdict, ...violations, ...failures], ['passed'], stdout.slice(0, 2000) + stderr);

          const lost = lostTasksIn(
            linesOf('report/history.jsonl').map((line) => JSON.parse(line) as HistoryEvent),
          );
          const wasLost = (step: string): boolean =>
            lost.some(({ task }) => task.startsWith(`step-${step}.`));
          assert.deepEqual(
            linesOf('steps').filter((step, i, steps) => step !== steps[i - 1] || !wasLost(step)),
            Array.from({ length: 30 }, (_, i) => String(i + 1)),
          );
        });
  });
