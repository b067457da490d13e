import assert from 'node:assert/strict';
import { mapInSlices } from '../../lib/offload/index.js';
import { SPIN } from './tasks-main.js';

describe('work in slices', () => {
  it('of several requests shares each turn of the event loop, and the requests take turns', async () => {
    const steps: (readonly [request: string, turn: number])[] = [];
    let turn = 0;
    const count = (): void => void (steps.length < 9 && ++turn && setImmediate(count));
    setImmediate(count);
    const step = (request: string): void => {
      SPIN.run(6);
      steps.push([request, turn]);
    };
    await Promise.all(['aaa', 'bbb', 'ccc'].map((items) => mapInSlices(items, step)));
    assert.equal(steps.map(([request]) => request).join(''), 'abcabcabc');
    assert.equal(new Set(steps.map(([, one]) => one)).size, 9);
  });
});
