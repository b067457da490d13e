import assert from 'node:assert/strict';
import { withImageCheck } from '../../../../../lib/agent/tasks/checks/image-check.js';

const OWN = { type: 'COMMAND', command: { shell: true, value: 'own' } } as const;

describe("an image's health check", () => {
  it("is what the task says, then what the image says, then Docker's default", () => {
    const image = { Test: ['CMD', 'probe', '-q'], Interval: 5e9, StartPeriod: 20e9, Retries: 7, Timeout: 0 };
    assert.deepEqual(withImageCheck({ ...OWN, consecutive_failures: 2 }, 'image', image), {
      type: 'COMMAND',
      command: { shell: false, value: 'probe', arguments: ['probe', '-q'] },
      delay_seconds: 0,
      interval_seconds: 5,
      timeout_seconds: 30,
      consecutive_failures: 2,
      grace_period_seconds: 25,
    });
    assert.equal(withImageCheck(OWN, 'command', image)?.command, OWN.command);
  });

  it('is none if the image has none, or turns it off', () => {
    for (const image of [undefined, { Test: ['NONE'] }, { Test: null }, { Test: ['CMD'] }])
      assert.equal(withImageCheck(OWN, 'image', image), null);
  });
});
