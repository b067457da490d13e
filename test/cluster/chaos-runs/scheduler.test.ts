// Tags: slow
// `SEEDS=1-5` runs the graphs with each of these seeds.
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { lostTasksIn } from '../../../chaos/history/evidence.js';
import type { HistoryEvent } from '../../../chaos/history/history.js';
import type { ChaosReport } from '../../../chaos/report/report.js';
import { shellLine } from '../../../lib/base/primitives/index.js';
import { blocksOf } from '../../support/document.js';
import { Program } from '../../support/program.js';
import { tempDirectory } from '../../support/temp-directory.js';
import { TepuiProcess } from '../../support/tepui-process.js';
import type { GraphOutcome } from './programs/graph-main.js';
import { SEEDS } from './programs/seeds.js';

const GRAPH = fileURLToPath(new URL('programs/graph-main.js', import.meta.url));

describe('Scheduler, in two replicas under the scenario my-framework', function () {
  this.timeout(600_000);
  let directory: ReturnType<typeof tempDirectory>;
  beforeEach(() => (directory = tempDirectory()));
  afterEach(function () {
    // A failed test's message names its run's logs.
    if (this.currentTest?.state === 'passed') directory.remove();
  });

  const read = (name: string): string => readFileSync(path.join(directory.path, name), 'utf8').trim();

  async function assertPasses(run: Program): Promise<void> {
    const { stdout, stderr } = await run.whenEnded;
    assert.notEqual(stdout, '', stderr);
    const { verdict, violations, failures, warnings, notShown } = JSON.parse(stdout) as ChaosReport;
    // `notShown` lists the faults that had no effect.
    assert.deepEqual(
      [verdict, ...violations, ...failures, ...warnings, ...notShown],
      ['passed'],
      stdout.slice(0, 2000) + stderr,
    );
  }

  for (const seed of SEEDS ?? [1])
    it(`gives each of 600 tasks one result, and repeats only lost tasks that have retries, with seed ${seed}`, async () => {
      const workload = shellLine([process.execPath, GRAPH, directory.path]);
      const args = ['chaos', 'run', 'my-framework', '--replicas', '2', '--workload', workload];
      args.push(
        '--expect-progress',
        '--settle-seconds',
        '180',
        '--check',
        `test -e ${directory.path}/outcome-1`,
      );
      args.push('--seed', String(seed), '--json', '--report', path.join(directory.path, 'report'));
      await assertPasses(new TepuiProcess(args, { env: { TMPDIR: directory.path } }));

      const events = read('report/history.jsonl').split('\n');
      const lost = new Set(
        lostTasksIn(events.map((line) => JSON.parse(line) as HistoryEvent)).map(({ task }) => task),
      );
      assert.notEqual(lost.size, 0, 'the lost agent had tasks');
      const { results, written } = JSON.parse(read('outcome-1')) as GraphOutcome;
      assert.deepEqual(JSON.parse(read('outcome-2')), { results, written }, 'the replicas agree');
      assert.equal(new Set(results.map(({ id }) => id)).size, 600);
      assert.deepEqual(written.toSorted(), results.map(({ id, state }) => `${id} ${state}`).sort());

      const starts = read('starts').split('\n');
      assert.equal(new Set(starts).size, starts.length, 'no attempt started twice');
      const launched = new Set<string>();
      for (const { id, state, attempts, taskId } of results) {
        for (let attempt = 1; attempt <= attempts; attempt++) launched.add(`${id}.${attempt}`);
        for (let attempt = 1; attempt < attempts; attempt++)
          assert.ok(
            lost.has(`${id}.${attempt}`),
            `${id} ran again, although attempt ${attempt} was not lost`,
          );
        if (id.startsWith('once')) assert.equal(attempts, 1, id);
        const ownState = /^once-\d+-0$/.test(id) ? 'TASK_FAILED' : 'TASK_FINISHED';
        assert.equal(state, id.startsWith('once') && lost.has(taskId) ? 'TASK_LOST' : ownState, id);
        assert.ok(lost.has(taskId) || starts.includes(taskId), `${taskId} has a result, but never started`);
      }
      assert.deepEqual(
        starts.filter((taskId) => !launched.has(taskId)),
        [],
        'each start has its record',
      );
      const retried = results.filter(({ attempts }) => attempts > 1).length;
      console.log(`seed ${seed}: ${lost.size} attempts were lost, and ${retried} tasks ran again`);
    });

  const commandOf = (guide: string): string =>
    blocksOf(`docs/guides/${guide}`)
      .find(({ where }) => where === 'chaos')!
      .text.trim();
  const start = (command: string): Program =>
    new Program('bash', ['-ec', `${command} --json`], { env: { TMPDIR: directory.path } });

  for (const guide of ['write-a-framework.md', 'run-a-pipeline.md'])
    it(`passes the chaos test of the guide ${guide}`, () => assertPasses(start(commandOf(guide))));

  it("finds the search's best model through a lost agent and two wiped masters", async () => {
    const events = path.join(directory.path, 'events.yaml');
    const faults = ['kill-framework', 'wipe-leader', 'lose-agent', 'wipe-one', 'kill-framework'];
    writeFileSync(events, JSON.stringify({ faults: faults.map((fault) => ({ fault, durationMs: 1000 })) }));
    const workload = `node examples/search/search.mjs ${directory.path}/model.json 25`;
    const flags = ['--events', events, '--workload', workload, '--settle-seconds', '180'];
    flags.push('--expect-progress', '--check', `test -e ${directory.path}/model.json`);
    await assertPasses(start(`bin/tepui chaos run my-framework ${shellLine(flags)}`));

    const search = path.resolve('examples/search');
    const train = `python3 ${search}/prepare.py; TEPUI_RESULT=value python3 ${search}/train.py 9 0.1`;
    const found = read('model.json');
    assert.equal(await new Program('bash', ['-ec', train], { cwd: directory.path }).exited, 0);
    assert.equal(found, read('model.json'));
  });
});
