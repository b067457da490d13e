import assert from 'node:assert/strict';
import { executionAsyncId } from 'node:async_hooks';
import { SYSTEM } from '../../../../lib/client/internal/index.js';

describe('timers of the real world', () => {
  it('do not end at once when they are longer than those of Node can be', async () => {
    const long = { ended: false };
    const timer = SYSTEM.timers.after(2 ** 40, () => (long.ended = true));
    await new Promise<void>((resolve) => void SYSTEM.timers.after(5, resolve));
    timer.cancel();
    assert.equal(long.ended, false);
  });

  it('run periodic checks that are due together in one callback of Node, but for a cancelled one', async () => {
    const wakeUps: number[] = [];
    await new Promise<void>((resolve) => {
      // Two of three lie on the same side of any rounding.
      const cancelled = SYSTEM.timers.around!(100, () => wakeUps.push(-1));
      for (let n = 0; n < 3; n++)
        SYSTEM.timers.around!(100, () => wakeUps.push(executionAsyncId()) === 3 && resolve());
      cancelled.cancel();
    });
    assert(new Set(wakeUps).size < 3 && !wakeUps.includes(-1), String(wakeUps));
  });
});
