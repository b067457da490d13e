import assert from 'node:assert/strict';
import type { HistoryEvent } from '../../../../chaos/history/history.js';
import { checkTaskHistory, type TaskTraces } from '../../../../chaos/invariants/tasks.js';

type End = 'ok' | 'fail' | 'info';

/** One launch of the task `t`, which exits with `exitCode`, and the updates that were told of it. */
function history(end: End, states: readonly string[], exitCode: number = 0): HistoryEvent[] {
  const launch = {
    type: 'invoke',
    id: 1,
    process: 'f',
    f: 'launch',
    tasks: [{ id: 't', exitCode }],
  } as const;
  const answer = end === 'ok' ? ({ type: end, id: 1 } as const) : ({ type: end, id: 1, code: 'X' } as const);
  const updates = states.map((state, i) => {
    return {
      ns: i,
      type: 'update',
      process: 'f',
      task: 't',
      state,
      reason: '',
      index: i + 1,
      own: true,
    } as const;
  });
  return [{ ns: 0, ...launch }, { ns: 1, ...answer }, ...updates];
}

function problems(events: readonly HistoryEvent[], traces: TaskTraces): string[] {
  return checkTaskHistory(events, () => traces);
}

const ONCE = { starts: 1, ends: 1 };
const NEVER = { starts: 0, ends: 0 };

describe('the checker of tasks', () => {
  it('excuses the missing end of exactly the tasks of a lost agent, but not a second start', () => {
    const losing = (task: string): HistoryEvent[] => [
      ...history('ok', ['TASK_RUNNING']),
      { ns: 9, type: 'evidence', data: { kind: 'lost-agent', tasks: [{ task, launch: 'f 1' }] } },
    ];
    assert.deepEqual(problems(losing('t'), { starts: 1, ends: 0 }), []);
    assert.deepEqual(problems(losing('other'), { starts: 1, ends: 0 }), [
      'task t has no terminal state: TASK_RUNNING',
    ]);
    assert.deepEqual(problems(losing('t'), { starts: 2, ends: 0 }), ['task t ran 2 times']);
  });

  it('is content with an accepted task that ran once and ended as it should', () => {
    assert.deepEqual(problems(history('ok', ['TASK_RUNNING', 'TASK_FINISHED']), ONCE), []);
    assert.deepEqual(problems(history('ok', ['TASK_RUNNING', 'TASK_FAILED'], 3), ONCE), []);
  });

  it('is content with an unknown launch that never happened, and with one that did', () => {
    assert.deepEqual(problems(history('info', []), NEVER), []);
    assert.deepEqual(problems(history('info', ['TASK_RUNNING', 'TASK_FINISHED']), ONCE), []);
  });

  it('finds a task that ran twice', () => {
    const events = history('ok', ['TASK_RUNNING', 'TASK_FINISHED']);
    assert.deepEqual(problems(events, { starts: 2, ends: 2 }), ['task t ran 2 times']);
  });

  it('finds an accepted task that never ran', () => {
    assert.equal(problems(history('ok', ['TASK_FAILED'], 1), NEVER)[0], 'task t was accepted and never ran');
  });

  it('finds a refused task that ran', () => {
    assert.deepEqual(problems(history('fail', []), ONCE), ['task t was refused and ran']);
  });

  it('finds a task without an end', () => {
    assert.equal(problems(history('ok', ['TASK_RUNNING']), ONCE).length, 1);
  });

  it('finds an end that is not the one of the process', () => {
    assert.equal(problems(history('ok', ['TASK_RUNNING', 'TASK_FINISHED'], 3), ONCE).length, 1);
    assert.equal(problems(history('ok', ['TASK_RUNNING', 'TASK_LOST']), ONCE).length, 1);
  });

  it('finds updates after the end', () => {
    assert.notEqual(
      problems(history('ok', ['TASK_FINISHED', 'TASK_RUNNING', 'TASK_FINISHED']), ONCE).length,
      0,
    );
  });
});

describe('the checker of tasks in custom executors', () => {
  function inExecutor(states: readonly string[]): HistoryEvent[] {
    return history('ok', states).map((event) =>
      'tasks' in event ? { ...event, tasks: [{ id: 't', exitCode: 0, inExecutor: true }] } : event,
    );
  }

  it('accepts TASK_DROPPED only for a task that never ran', () => {
    assert.deepEqual(problems(inExecutor(['TASK_DROPPED']), NEVER), []);
    assert.notDeepEqual(problems(inExecutor(['TASK_RUNNING', 'TASK_DROPPED']), ONCE), []);
    assert.notDeepEqual(problems(inExecutor(['TASK_FAILED']), NEVER), []);
  });

  it('finds a lost TASK_RUNNING and a second run', () => {
    assert.deepEqual(problems(inExecutor(['TASK_FINISHED']), ONCE), ['task t ran and has no TASK_RUNNING']);
    const twice = { starts: 2, ends: 2 };
    assert.deepEqual(problems(inExecutor(['TASK_RUNNING', 'TASK_FINISHED']), twice), ['task t ran 2 times']);
  });
});
