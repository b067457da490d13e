import assert from 'node:assert/strict';
import { checkHistory } from '../../chaos/checkers/check.js';
import type { Evidence, LedgerLine } from '../../chaos/history/evidence.js';
import { evidence } from './planted-histories.js';

const found = (data: Evidence) => checkHistory([evidence(0, data)]).violations;

/** `+a` is the start of task a, and `-a` its stop. */
function ledger(text: string): LedgerLine[] {
  return text.split(' ').map((word) => ({ task: word.slice(1), event: word[0] === '+' ? 'start' : 'stop' }));
}

describe('the checkers of a history', () => {
  for (const [kind, prefix] of [
    ['capacity', 'over-committed agent'],
    ['quota', 'exceeded quota of'],
  ] as const) {
    it(`find tasks that held more than the ${kind} at once`, () => {
      const usage = (text: string) =>
        found({ kind, name: 'x', resource: 'mem', limit: 64, perTask: 32, lines: ledger(text) });
      assert.deepEqual(usage('+a +b -a +c -b -c'), []);
      assert.deepEqual(usage('+killed +b +c -b -c'), []);
      assert.deepEqual(usage('+a +b +c -a -b -c'), [`${prefix} x: a, b, c held 96 of 64 mem at once`]);
    });
  }

  it('find a deployment that stopped an instance before its replacement ran', () => {
    const service = (text: string) =>
      found({ kind: 'service', name: 'web', minimum: 2, lines: ledger(text) });
    assert.deepEqual(service('+a +b +c -a +d -b'), []);
    assert.deepEqual(service('+a +b -a +c'), ['service web: 1 of 2 instances ran after a stopped']);
    assert.deepEqual(service('+a'), ['service web: it never had 2 instances']);
  });

  it('find an instance that returned to an empty volume', () => {
    const volume = (...starts: string[][]) => found({ kind: 'volume', name: 'db', starts });
    assert.deepEqual(volume(['a'], ['a', 'b'], ['a', 'b', 'c']), []);
    assert.deepEqual(volume(['a'], ['a', 'b'], ['c']), ['volume of db: c did not find the data of a, b']);
  });

  it('find a scheduled run that started twice', () => {
    const runs = [{ number: 1, state: 'succeeded', dueMs: 0, lastDueMs: 0, slots: 1, message: '' }];
    const job = { kind: 'job', name: 'j', periodMs: 1000, firstMs: 0, lastMs: 0, excuses: [], runs } as const;
    assert.deepEqual(found({ ...job, startsMs: [0] }), []);
    assert.match(found({ ...job, startsMs: [0, 0] }).join(), /started 2 times/);
  });
});
