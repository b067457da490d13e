import assert from 'node:assert/strict';
import { once } from 'node:events';
import { ANONYMOUS, FULL_ACCESS, type Access } from '../../lib/auth/index.js';
import { SearchTurns } from '../../lib/observe/search/turns.js';

const accessOf = (name: string): Access => ({ ...FULL_ACCESS, principal: { ...ANONYMOUS, name } });

describe("a master's searches", () => {
  it('leave turns for other principals, refuse a flood, and end with their clients', async () => {
    const turns = new SearchTurns();
    let [started, hasLeft] = [0, false];
    const endless = (): Promise<unknown> =>
      turns.run({ access: accessOf('ann'), isGone: () => hasLeft }, 3_600_000, (signal) => {
        started++;
        return once(signal, 'abort');
      });
    const flood = Promise.allSettled(Array.from({ length: 23 }, endless));
    await assert.rejects(endless(), { code: 'OVERLOADED' });
    assert.equal(await turns.run({ access: accessOf('bob') }, 3_600_000, async () => 'served'), 'served');
    hasLeft = true;
    await flood;
    assert.equal(started, 3);
  });
});
