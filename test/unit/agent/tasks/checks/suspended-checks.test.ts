import assert from 'node:assert/strict';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { Checker } from '../../../../../lib/agent/tasks/checks/checker.js';
import { VirtualTime } from '../../../../support/virtual-time.js';

describe('a suspended check', () => {
  it('starts no probe, drops the one that was under way, and goes on afterwards', async () => {
    const time = new VirtualTime();
    const probes: ((result: string) => void)[] = [];
    const results: string[] = [];
    const checker = new Checker<string>(
      time,
      { delay_seconds: 0, interval_seconds: 1 },
      () => new Promise((resolve) => probes.push(resolve)),
      (result: string) => results.push(result),
      () => false,
    );
    checker.start();
    time.advance(1);
    checker.suspend();
    probes.pop()!('timed out');
    await nextTurn();
    time.advance(5000);
    assert.equal(probes.length, 0);
    checker.resume();
    time.advance(1000);
    probes.pop()!('passed');
    await nextTurn();
    assert.deepEqual(results, ['passed']);
  });
});
