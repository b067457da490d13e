import assert from 'node:assert/strict';
import { Violation } from '../violation.js';
import type { Scenario } from './scenario.js';
import { shrink } from './shrink.js';

describe('shrinking a scenario', () => {
  it('keeps the step without which the same rule is broken in another way', async () => {
    const scenario: Scenario = {
      agents: [{ name: 'a1' }],
      steps: [
        [1, 'hoard', 1],
        [2, 'drain', 'a1'],
        [3, 'skew', 20],
      ],
    };
    const shrunk = await shrink(scenario, async ({ steps }) => {
      const what = steps.some(([, verb]) => verb === 'drain') ? 'still runs' : 'does not answer';
      return new Violation('progress', `web.${'abcd'[steps.length]}0000000 ${what} after ${steps.length} s`);
    });
    assert.deepEqual(shrunk.steps, [[2, 'drain', 'a1']]);
  });
});
