import assert from 'node:assert/strict';
import { CommitTime } from '../../../../../lib/consensus/replica/proposals/commit-time.js';

function timed() {
  let nowMs = 0;
  const time = new CommitTime({ monotonicMs: () => nowMs, wallMs: () => nowMs });
  const at = (ms: number, commit: number, lastIndex: number, role: 'leader' | 'follower' = 'leader') => {
    nowMs = ms;
    time.watch({ role, commit, lastIndex });
  };
  return { time, at };
}

describe('replica: the usual time of a commit', () => {
  it('converges on the time that entries take, whatever the pauses between them', () => {
    const { time, at } = timed();
    for (let index = 1; index <= 50; index++) {
      at(100 * index, index - 1, index);
      at(100 * index + 3, index, index);
    }
    assert.equal(time.usualMs.toFixed(1), '3.0');
  });

  it('is the latency of one entry, however many are in flight behind it', () => {
    const { time, at } = timed();
    for (let ms = 0; ms <= 500; ms++) at(ms, Math.max(0, ms - 5), ms);
    assert.equal(time.usualMs.toFixed(1), '5.0');
  });

  it('leaves out an entry whose commit took another election', () => {
    const { time, at } = timed();
    at(0, 0, 1);
    at(500, 0, 1, 'follower');
    at(9000, 2, 2);
    assert.equal(time.usualMs, 0);
  });
});
