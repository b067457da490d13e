import assert from 'node:assert/strict';
import fc from 'fast-check';
import { checkJob } from '../../../../../chaos/invariants/jobs.js';
import { camel } from '../../../../../lib/client/operator/camel.js';
import { setPaused } from '../../../../../lib/platform/orchestrator/jobs/commands.js';
import { JobRig, START_MS } from './rig.js';

const PERIOD_MS = 2000;

const event = fc.oneof(
  fc.record({ step: fc.constantFrom('nothing', 'records', 'everything', 'everything') }),
  // The next leader's clock may be behind.
  fc.record({ passMs: fc.integer({ min: -1500, max: 7000 }) }),
  fc.record({ endTask: fc.nat(5), code: fc.nat(1) }),
  fc.record({ capacity: fc.nat(3) }),
);

describe('scheduled jobs under failovers', () => {
  it('each slot starts exactly once, or is recorded as its rules allow, wherever leaders die', () => {
    const rules = fc.record({
      missed: fc.constantFrom('skip', 'latest', 'all'),
      overlap: fc.constantFrom('skip', 'queue', 'allow'),
    });
    fc.assert(
      fc.property(rules, fc.array(event, { minLength: 30, maxLength: 80 }), ({ missed, overlap }, events) => {
        const rig = new JobRig();
        rig.apply({ name: 'j', schedule: 'R//PT2S', missed, overlap, startDeadline: 3, history: 1000 });
        for (const one of events) {
          if ('step' in one) rig.step(one.step);
          else if ('passMs' in one) rig.nowMs += one.passMs;
          else if ('capacity' in one) rig.capacity = one.capacity;
          else if (one.endTask < rig.live().length) rig.end(rig.live()[one.endTask]!, one.code);
          if (overlap !== 'allow') assert.ok(rig.live().length <= 1, 'two runs overlap');
        }
        rig.capacity = Infinity;
        rig.settle();
        while (rig.live().length > 0) rig.finish();
        rig.change('j', (draft) => setPaused(draft, true));
        const runs = camel(rig.runs('j'));
        const problems = checkJob({
          name: 'j',
          periodMs: PERIOD_MS,
          firstMs: START_MS,
          lastMs: Math.max(rig.nowMs, ...runs.map((run) => run.lastDueMs)),
          excuses: [
            ...(missed === 'all' ? [] : ['missed' as const]),
            ...(overlap === 'skip' ? ['skipped' as const] : []),
          ],
          runs,
          startsMs: rig.started.map(({ env }) => Date.parse(env['TEPUI_JOB_DUE']!)),
        });
        assert.deepEqual(problems, []);
      }),
      { seed: 1, numRuns: 100 },
    );
  });

  it('each index of an array gets its attempts exactly, wherever leaders die', () => {
    fc.assert(
      fc.property(fc.array(event, { minLength: 30, maxLength: 80 }), (events) => {
        const rig = new JobRig();
        rig.apply({ name: 'j', count: 6, parallelism: 3, retries: 1, retryDelay: 0 });
        for (const one of events) {
          if ('step' in one) rig.step(one.step);
          else if ('capacity' in one) rig.capacity = one.capacity;
          else if ('endTask' in one && one.endTask < rig.live().length) rig.end(rig.live()[one.endTask]!, 1);
          assert.ok(rig.live().length <= 3);
        }
        rig.capacity = Infinity;
        do rig.finish(1);
        while (rig.live().length > 0);
        const attempts = rig.started.map(
          ({ env }) => `${env['TEPUI_JOB_INDEX']}/${env['TEPUI_JOB_ATTEMPT']}`,
        );
        assert.deepEqual(
          attempts.toSorted(),
          [0, 1, 2, 3, 4, 5].flatMap((index) => [`${index}/1`, `${index}/2`]),
        );
      }),
      { seed: 1, numRuns: 30 },
    );
  });
});
