import assert from 'node:assert/strict';
import { checkJob, type JobEvidence } from '../../../../chaos/invariants/jobs.js';

function entry(state: string, dueMs: number, lastDueMs = dueMs): JobEvidence['runs'][number] {
  return { number: 1, state, dueMs, lastDueMs, slots: (lastDueMs - dueMs) / 2000 + 1, message: '' };
}

const SOUND: JobEvidence = {
  name: 'j',
  periodMs: 2000,
  firstMs: 0,
  lastMs: 6000,
  excuses: ['missed'],
  runs: [entry('succeeded', 0), entry('missed', 2000, 4000), entry('succeeded', 6000)],
  startsMs: [0, 6000],
};

describe('the checker of scheduled jobs', () => {
  it('accepts slots that ran once or are recorded as missed', () => {
    assert.deepEqual(checkJob(SOUND), []);
  });

  for (const [what, change, message] of [
    ['a slot that started twice', { startsMs: [0, 0, 6000] }, /started 2 times/],
    ['a success that never started', { startsMs: [0] }, /succeeded.*started 0 times/],
    ['a missed slot that started', { startsMs: [0, 2000, 6000] }, /missed.*started 1 times/],
    ['a miss that the rule does not allow', { excuses: [] }, /missed.*started 0 times/],
    ['a slot that the history lacks', { lastMs: 8000 }, /history 0 times/],
    ['a slot that has two runs', { runs: [...SOUND.runs, entry('missed', 0)] }, /history 2 times/],
    ['a start off the schedule', { startsMs: [0, 1000, 6000] }, /no such slot/],
  ] as const) {
    it(`finds ${what}`, () => assert.match(checkJob({ ...SOUND, ...change }).join('\n'), message));
  }
});
