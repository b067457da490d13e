import assert from 'node:assert/strict';
import { checkHistory } from '../../../../chaos/checkers/check.js';
import { bridgeLinks, ringLinks } from '../../../../chaos/faults/partition-shapes.js';
import type { Evidence, LedgerLine } from '../../../../chaos/history/evidence.js';
import type { HistoryEvent } from '../../../../chaos/history/history.js';
import { evidence, fault } from '../planted-histories.js';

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

  it("find a framework's task that was lost or came back, unless a fault killed it", () => {
    const life = (states: string[], more: HistoryEvent[] = []) => {
      const changes = states.map((state, i) =>
        evidence(i * 10, { kind: 'task', task: 't', launch: '1', state, reason: 'R' }),
      );
      return checkHistory([...changes, ...more]).violations;
    };
    assert.deepEqual(life(['TASK_STAGING', 'TASK_RUNNING', 'TASK_FINISHED', 'TASK_FINISHED']), []);
    assert.deepEqual(life(['TASK_FAILED', 'TASK_RUNNING']), [
      'task t is TASK_RUNNING (R) after it was TASK_FAILED',
    ]);
    assert.equal(life(['TASK_RUNNING', 'TASK_LOST'], fault('kill-leader', 2, 4)).length, 1);
    assert.deepEqual(life(['TASK_RUNNING', 'TASK_LOST'], fault('kill-supervisor', 2, 4)), []);
    const losing = (launch: string) => [evidence(20, { kind: 'lost-agent', tasks: [{ task: 't', launch }] })];
    assert.deepEqual(life(['TASK_RUNNING', 'TASK_LOST'], losing('1')), []);
    assert.equal(life(['TASK_RUNNING', 'TASK_LOST'], losing('2')).length, 1);
  });

  it('excuse a task whose supervisor was killed for failing, but not for running twice', () => {
    const task = (starts: number, kind: string) =>
      checkHistory([
        { ns: 0, type: 'invoke', id: 1, process: 'f', f: 'launch', tasks: [{ id: 't', exitCode: 0 }] },
        { ns: 1, type: 'ok', id: 1 },
        ...fault(kind, 2, 4),
        {
          ns: 5e6,
          type: 'update',
          process: 'f',
          task: 't',
          state: 'TASK_FAILED',
          reason: '',
          index: 9,
          own: true,
        },
        evidence(6, { kind: 'traces', tasks: { t: { starts, ends: 0 } } }),
      ]).violations;
    assert.equal(task(1, 'kill-leader').length, 1);
    assert.equal(task(1, 'kill-executor').length, 1);
    assert.deepEqual(task(1, 'kill-supervisor'), []);
    assert.deepEqual(task(2, 'kill-supervisor'), ['task t ran 2 times']);
  });
});

describe('the shapes of partitions', () => {
  const pairs = (links: ReturnType<typeof ringLinks>) => links.map(({ from, to }) => from + to).join(' ');

  it('leave one master that sees both sides of a bridge', () => {
    assert.equal(pairs(bridgeLinks(['a', 'b', 'c'])), 'ac ca');
    assert.equal(pairs(bridgeLinks(['a', 'b', 'c', 'd', 'e'])), 'ad ae bd be da db ea eb');
  });

  it('leave each master of a ring its two neighbours', () => {
    assert.equal(pairs(ringLinks(['a', 'b', 'c', 'd', 'e'])), 'ac ad bd be ca ce da db eb ec');
  });
});
