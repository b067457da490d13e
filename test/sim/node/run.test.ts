// Tags: slow
import assert from 'node:assert/strict';
import type { Report } from '../report.js';
import { NodeBatch } from './batch.js';
import { runNodeSeed, type NodeReport } from './run.js';

const SEEDS = [1, 2, 3, 4, 5, 6];

describe('a simulated run of whole nodes', () => {
  const reports: NodeReport[] = [];

  before(async function () {
    this.timeout(180_000);
    for (const seed of SEEDS) reports.push(await runNodeSeed({ seed }));
  });

  it('breaks no rule', () => {
    for (const { seed, violation } of reports) assert.equal(violation, null, `seed ${seed}`);
  });

  it('gives the same trace from the same seed, printed or not, and another from another', async () => {
    const lines: string[] = [];
    const printed: Report<unknown> = await runNodeSeed({ seed: 4, print: (line) => lines.push(line) });
    assert.equal(printed.traceHash, reports.find(({ seed }) => seed === 4)!.traceHash);
    assert.ok(lines.length >= printed.events);
    assert.equal(new Set(reports.map(({ traceHash }) => traceHash)).size, SEEDS.length);
  });

  it('serves transactions, locks and watches in a run with znode clients', async function () {
    this.timeout(180_000);
    const { violation, znodes = {} } = await runNodeSeed({ seed: 1, level: 'znodes' });
    assert.equal(violation, null);
    for (const name of ['transactions committed', 'fenced writes committed', 'watch changes'] as const)
      assert.ok((znodes[name] ?? 0) > 0, name);
  });

  it('keeps the records of schedulers true through the faults of leaders and programs, and replays', async function () {
    this.timeout(180_000);
    const runs: NodeReport[] = [];
    for (const seed of [1, 2, 3, 3]) runs.push(await runNodeSeed({ seed, level: 'schedulers' }));
    for (const { seed, violation } of runs) assert.equal(violation, null, `seed ${seed}`);
    assert.equal(runs[3]!.traceHash, runs[2]!.traceHash);
    for (const name of [
      'takeovers with running tasks',
      'writes with a result',
      'races replayed',
      'leaders killed at a step',
    ] as const)
      assert.ok(
        runs.some(({ schedulers = {} }) => (schedulers[name] ?? 0) > 0),
        name,
      );
  });

  it('lasts until the group is healed, and serves clients meanwhile', () => {
    const batch = new NodeBatch();
    for (const report of reports) batch.add(report);
    assert.deepEqual(batch.failures, []);
    assert.ok(batch.virtualSeconds > 20 * SEEDS.length);
    assert.ok(batch.counts.acknowledged > 200, `${batch.counts.acknowledged} writes acknowledged`);
  });
});
