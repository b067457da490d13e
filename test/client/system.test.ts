import assert from 'node:assert/strict';
import { SYSTEM } from '../../lib/client/internal/index.js';

describe('timers of the real world', () => {
  it('do not end at once when they are longer than those of Node can be', async () => {
    const long = { ended: false };
    const timer = SYSTEM.timers.after(2 ** 40, () => (long.ended = true));
    await new Promise<void>((resolve) => void SYSTEM.timers.after(5, resolve));
    timer.cancel();
    assert.equal(long.ended, false);
  });
});
