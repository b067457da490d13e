import assert from 'node:assert/strict';
import {
  checkTraffic,
  servingPeriodsIn,
  type RecordedDeployment,
  type TrafficEvidence,
} from '../../../../chaos/invariants/traffic.js';

/** `ledger` has `EVENT PID BEHAVIOUR SECOND`, separated by commas. */
function check(ledger: string, more: Partial<TrafficEvidence> = {}): string[] {
  const lives = servingPeriodsIn(ledger.split(', ').map((line) => `${line}000`.split(' ')));
  return checkTraffic({
    minimum: 1,
    stableMs: 3000,
    answered: 1,
    failed: [],
    deployments: [],
    lives,
    ...more,
  });
}

const failedAt = (second: number) => [
  { client: 'fresh GET', startMs: second * 1000, endMs: second * 1000, error: 'status 503' },
];

function deployed(
  behaviour: RecordedDeployment['behaviour'],
  end: RecordedDeployment['end'],
  completed = false,
): RecordedDeployment[] {
  return [{ behaviour, startMs: 0, endMs: 60_000, completed, end, message: '' }];
}

describe('the checker of traffic', () => {
  it('excuses a failed request at a crash, and at no other time', () => {
    const ledger = 'serve 1 good 0, serve 2 crash-soon 10, crash 2 crash-soon 12';
    assert.deepEqual(check(ledger, { failed: failedAt(12) }), []);
    for (const second of [11, 14])
      assert.match(check(ledger, { failed: failedAt(second) }).join(), /^failed request/);
  });

  it('excuses the outage of a version that crashed after it ran well, until a good one serves again', () => {
    const ledger =
      'serve 1 good 0, serve 2 crash-late 1, stop 1 good 9, crash 2 crash-late 13, serve 3 good 30';
    const deployments = deployed('crash-late', 'rolled-back', true);
    assert.deepEqual(check(ledger, { deployments, failed: failedAt(29) }), []);
    assert.match(check(ledger, { deployments, failed: failedAt(45) }).join(), /^failed request/);
  });

  it('finds a good instance that made way for nothing, or for one that had not served for long enough', () => {
    assert.deepEqual(check('serve 1 good 0, serve 2 good 1, stop 1 good 9'), []);
    assert.match(check('serve 1 good 0, stop 1 good 9, serve 2 good 10').join(), /^early stop/);
    const soon = 'serve 1 good 0, serve 2 crash-soon 5, crash 2 crash-soon 7, stop 1 good 9';
    assert.match(check(soon).join(), /^early stop/);
  });

  it('finds a bad version that was called complete or stayed, and a good one that was rolled back', () => {
    const found = (deployments: RecordedDeployment[]) => check('serve 1 good 0', { deployments }).join();
    assert.equal(found(deployed('never-ready', 'rolled-back')), '');
    assert.match(found(deployed('crash-soon', 'rolled-back', true)), /was called complete/);
    assert.match(found(deployed('crash-late', 'stuck', true)), /came to no end/);
    assert.match(found(deployed('good', 'rolled-back')), /was rolled back/);
  });
});
