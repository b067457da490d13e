import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { formatPlan, readPlan } from '../../../../chaos/faults/plan-file.js';
import { FAULT_KINDS, drawPlan, type FaultPlan } from '../../../../chaos/faults/plan.js';
import { targetOf } from '../../../../chaos/faults/targets.js';
import { tempDirectory } from '../../../support/temp-directory.js';

const COUNTS = { masters: 5, agents: 2, replicas: 2 };

describe('the file of a plan of faults', () => {
  let directory: ReturnType<typeof tempDirectory>;
  beforeEach(() => (directory = tempDirectory()));
  afterEach(() => directory.remove());

  function read(text: string): FaultPlan {
    const file = path.join(directory.path, 'events.yaml');
    writeFileSync(file, text);
    return readPlan(file, COUNTS);
  }

  it('gives back every kind of fault with its target, its times and the bits that it flips', () => {
    const effects = ({ faults }: FaultPlan) =>
      faults.map((one) => ({
        ...one,
        target: targetOf(one, COUNTS),
        draw: one.kind.startsWith('flip-') ? one.draw : 0,
      }));
    const plan = drawPlan(7, 600, FAULT_KINDS, 5);
    const replayed = read(formatPlan(plan, COUNTS));
    assert.equal(new Set(plan.faults.map(({ kind }) => kind)).size, FAULT_KINDS.length);
    assert.deepEqual([replayed.seed, effects(replayed)], [7, effects(plan)]);
  });

  it('needs only the name of a fault, and takes a time with a unit', () => {
    const { faults } = read(
      'faults:\n  - fault: kill-one\n  - { fault: kill-framework, target: standby-1, durationMs: 2s }\n',
    );
    assert.deepEqual(
      faults.map((one) => [targetOf(one, COUNTS), one.durationMs]),
      [
        ['leader', 1500],
        ['standby-1', 2000],
      ],
    );
  });

  it('can name a replica that the run has', () => {
    assert.equal(read('faults: [{ fault: kill-framework, target: r2 }]').faults[0]!.target, 'r2');
    assert.throws(() => read('faults: [{ fault: kill-framework, target: r3 }]'), /r1, r2, but not "r3"/);
  });

  it('has no fault once its last line is deleted', () => {
    assert.deepEqual(read('seed: 1\nfaults:\n').faults, []);
  });

  it('refuses an overlap whose first fault was deleted', () => {
    assert.throws(
      () => read('faults:\n  - { fault: kill-one, afterMs: 9 }\n'),
      /line 2: .*it is the first: remove that key/,
    );
  });
});
