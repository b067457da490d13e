import assert from 'node:assert/strict';
import { UNRESTRICTED } from '../../../../../lib/protocol/auth/index.js';
import { uploadsInUse } from '../../../../../lib/platform/orchestrator/api/upload-users.js';
import { startRun, stopRuns } from '../../../../../lib/platform/orchestrator/jobs/commands.js';
import { stepJob } from '../../../../../lib/platform/orchestrator/jobs/core.js';
import { JobRig } from './rig.js';

describe('the runs of a job', () => {
  let rig: JobRig;
  beforeEach(() => (rig = new JobRig()));
  const last = () => rig.runs('j').at(-1)!;

  it("a restricted caller's arguments do not run in a later version of the job", () => {
    rig.capacity = 0;
    rig.apply({ name: 'j', schedule: '@yearly', user: 'ann' });
    rig.change('j', (draft) => startRun(draft, '; id', { root: false, privileged: false }));
    rig.capacity = 1;
    rig.apply({ name: 'j', schedule: '@yearly', user: 'bob' });
    assert.deepEqual([rig.started, last().state], [[], 'failed']);
    assert.match(last().message, /the job has changed since the arguments/);
  });

  it('a failed task is retried after the delay, as often as allowed', () => {
    rig.apply({ name: 'j', retries: 1, retryDelay: 30 });
    rig.finish(3);
    rig.pass(29);
    assert.match(
      rig.status('j').explanation[0]!,
      /retries a task from 2027-01-01T00:00:30Z on, after: exit code 3/,
    );
    rig.pass(1);
    rig.finish(4);
    assert.deepEqual(
      rig.started.map(({ env }) => env['TEPUI_JOB_ATTEMPT']),
      ['1', '2'],
    );
    assert.deepEqual([last().state, last().message, rig.status('j').failures], ['failed', 'exit code 4', 1]);
    assert.deepEqual(
      last().tasks.map(({ task_id }) => task_id),
      rig.started.map(({ id }) => id),
    );
  });

  it('only a task with a retry left may be preempted', () => {
    const priority = () => rig.world.claimOf(rig.live()[0]!.id)!.value.priority;
    rig.apply({ name: 'j', retries: 1, retryDelay: 0, priority: 7 });
    assert.equal(priority(), 7);
    rig.finish(1);
    assert.equal(priority(), undefined);
  });

  it('a task is killed at its time limit, and has failed', () => {
    rig.apply({ name: 'j', timeLimit: 60 });
    rig.pass(59);
    assert.equal(rig.live()[0]!.killRequested, false);
    rig.pass(1);
    rig.finish();
    assert.deepEqual([last().state, last().message], ['failed', 'it exceeded its time limit']);
  });

  it('an array job runs each index once within its parallelism, and keeps its failures in the history', () => {
    rig.apply({ name: 'j', count: 700, parallelism: 300 });
    assert.equal(rig.live().length, 300);
    rig.end(rig.live()[5]!, 9);
    while (last().ended_ms === 0) rig.finish();
    const indexes = rig.started.map(({ env }) => Number(env['TEPUI_JOB_INDEX']));
    assert.deepEqual(indexes, [...Array.from({ length: 700 }).keys()]);
    assert.equal(last().message, '1 of 700 tasks failed; the last failure: exit code 9');
    assert.deepEqual([last().tasks.length, last().tasks[0]!.index], [50, 5]);
  });

  describe('an array run whose job changes', () => {
    const job = { name: 'j', manual: true, count: 3, parallelism: 1, retries: 1, retryDelay: 0 };
    const start = () => rig.change('j', (draft) => startRun(draft, '', UNRESTRICTED));
    const commands = () => rig.started.map(({ command }) => command.value);
    const keptVersions = () => rig.world.parts('job/j', 'version/').length;

    it('finishes with the program that it began with, and the next run has the new one', () => {
      rig.apply({ ...job, command: 'old' });
      start();
      rig.apply({ ...job, command: 'new' });
      rig.finish(1);
      rig.apply({ ...job, command: 'newest' });
      for (let i = 0; i < 3; i++) rig.finish();
      assert.deepEqual([commands(), last().state], [['old', 'old', 'old', 'old'], 'succeeded']);
      assert.equal(keptVersions(), 0);
      start();
      assert.equal(commands().at(-1), 'newest');
    });

    it('has the new program if none of its tasks had started', () => {
      rig.capacity = 0;
      rig.apply({ ...job, command: 'old' });
      start();
      rig.capacity = 1;
      rig.apply({ ...job, command: 'new' });
      rig.finish();
      assert.deepEqual([commands(), keptVersions()], [['new', 'new'], 1]);
    });

    it('keeps the upload of its version', () => {
      const [old, next] = ['a', 'b'].map((digit) => digit.repeat(32));
      rig.apply({ ...job, upload: old });
      start();
      rig.apply({ ...job, upload: next });
      assert.deepEqual(uploadsInUse(rig.world), new Set([old, next]));
    });

    it('gives its further tasks the new resources', () => {
      rig.apply({ ...job, command: 'old', mem: 64 });
      start();
      rig.capacity = 0;
      rig.apply({ ...job, command: 'new', mem: 512 });
      rig.finish(1);
      const [want] = stepJob('j', rig.world, rig.nowMs).wants!;
      assert.equal(want!.request.memMb, 512);
    });

    it('is stopped if its next task would need a user, secret or volume that the job has given up', () => {
      const before = [
        { user: 'ann' },
        { secrets: { A: 'a' } },
        { volumesFrom: { service: 'db' }, retryDelay: 5 },
      ];
      for (const keys of before) {
        rig = new JobRig();
        rig.apply({ ...job, ...keys });
        start();
        rig.apply(job);
        rig.pass(5);
        rig.finish();
        assert.equal(last().state, 'stopped', JSON.stringify(keys));
        assert.match(last().message, /user, secrets or volumes have changed/);
      }
    });
  });

  it('a step that leaves ended tasks for the next one says so', () => {
    rig.apply({ name: 'j', count: 250 });
    for (const task of rig.live()) rig.end(task, 0);
    assert.equal(stepJob('j', rig.world, rig.nowMs).partial, true);
    rig.step('everything');
    assert.equal(stepJob('j', rig.world, rig.nowMs).partial, false);
  });

  it('a stopped run is killed and not retried', () => {
    rig.apply({ name: 'j', retries: 5, count: 3, parallelism: 2 });
    rig.end(rig.live()[0]!, 1);
    assert.deepEqual(
      rig.change('j', (draft) => stopRuns(draft, null)),
      [1],
    );
    rig.finish();
    rig.pass(100);
    assert.deepEqual([last().state, rig.started.length], ['stopped', 2]);
  });

  it('a task on an unreachable agent is not started again before lostAfter', () => {
    rig.apply({ name: 'j', retries: 1, retryDelay: 0, lostAfter: 100 });
    rig.report(rig.started[0]!.id, { state: 'TASK_UNREACHABLE' });
    rig.settle();
    rig.pass(99);
    assert.equal(rig.started.length, 1);
    rig.pass(1);
    assert.equal(rig.started.length, 2);
    assert.equal(rig.world.claimOf(rig.started[0]!.id), null);
  });

  it('a task that the masters knew and forgot is not taken for one that never started', () => {
    rig.apply({ name: 'j' });
    rig.report(rig.started[0]!.id, null);
    rig.settle();
    assert.deepEqual([last().state, rig.started.length], ['failed', 1]);
  });

  it('a template that cannot be rendered fails the run with the cause', () => {
    rig.apply({ name: 'j', files: [{ path: 'a', content: '{{ ports.none }}' }] });
    assert.deepEqual([last().state, rig.started], ['failed', []]);
    assert.match(last().message, /ports\.none/);
  });

  it('the history keeps the runs that ended last', () => {
    rig.apply({ name: 'j', manual: true, history: 2 });
    for (let i = 0; i < 5; i++) {
      rig.change('j', (draft) => startRun(draft, '', UNRESTRICTED));
      rig.finish();
    }
    assert.deepEqual([rig.runs('j').map(({ number }) => number), rig.status('j').successes], [[4, 5], 5]);
  });

  it('a removed job leaves no record once its tasks have stopped', () => {
    rig.apply({ name: 'j', schedule: 'R//PT1S', overlap: 'queue' });
    rig.pass(3);
    rig.remove('j');
    rig.pass(3);
    assert.deepEqual([rig.status('j').state, rig.live()[0]!.killRequested], ['deleting', true]);
    rig.finish();
    assert.deepEqual([rig.world.owners(), rig.started.length], [[], 1]);
  });
});
