import assert from 'node:assert/strict';
import { UNRESTRICTED } from '../../../../../lib/protocol/auth/index.js';
import {
  markSucceeded,
  setPaused,
  startRun,
} from '../../../../../lib/platform/orchestrator/jobs/commands.js';
import { JobRig } from './rig.js';

const EVERY_10_S = { name: 'j', schedule: '*/10 * * * * *' };

describe('what starts a job', () => {
  let rig: JobRig;
  beforeEach(() => (rig = new JobRig()));

  it('a one-off job runs once, and again when its task changes', () => {
    rig.apply({ name: 'j' });
    rig.finish();
    rig.apply({ name: 'j', description: 'other words', retries: 3 });
    assert.deepEqual([rig.status('j').state, rig.started.length], ['finished', 1]);
    rig.apply({ name: 'j', command: 'other work' });
    assert.deepEqual(rig.summary('j'), ['succeeded@0', 'running@0']);
  });

  it('a one-off job that is corrected while it waits runs only the correction', () => {
    rig.capacity = 0;
    rig.apply({ name: 'j', mem: 1e6 });
    rig.apply({ name: 'j', mem: 100 });
    rig.capacity = 9;
    rig.settle();
    rig.finish();
    assert.deepEqual([rig.summary('j'), rig.started.length], [['stopped@0', 'succeeded@0'], 1]);
  });

  it('a schedule starts a run at each slot, and tells the task which', () => {
    rig.apply(EVERY_10_S);
    rig.pass(15);
    rig.finish();
    rig.pass(5);
    assert.deepEqual(rig.summary('j'), ['succeeded@10', 'running@20']);
    assert.equal(rig.started[1]!.env['TEPUI_JOB_DUE'], '2027-01-01T00:00:20.000Z');
  });

  it('an interval that starts now runs at once, and one that started long ago is not made up for', () => {
    rig.apply({ name: 'now', schedule: 'R1/2026-12-31T23:59:58Z/PT1H' });
    rig.apply({ name: 'empty', schedule: 'R//PT1H' });
    rig.apply({ name: 'old', schedule: 'R/2001-01-01T00:30:00Z/PT1H', missed: 'all' });
    assert.deepEqual(
      ['now', 'empty', 'old'].map((name) => rig.summary(name)),
      [['running@-2'], ['running@0'], []],
    );
  });

  it('changing the schedule, or a clock that steps back, repeats no slot', () => {
    rig.apply({ name: 'j', schedule: 'R/2027-01-01T00:00:00Z/PT10S', overlap: 'allow' });
    rig.pass(10);
    rig.apply({ name: 'j', schedule: 'R9/2027-01-01T00:00:00Z/PT10S', overlap: 'allow' });
    rig.outage(-10);
    rig.pass(20);
    assert.deepEqual(rig.summary('j'), ['running@0', 'running@10', 'running@20']);
  });

  for (const missed of ['skip', 'latest', 'all'] as const)
    it(`with missed: ${missed}, no slot between a snapshot and its restore runs again`, () => {
      rig.apply({ ...EVERY_10_S, missed });
      rig.restoreAfter(35);
      rig.pass(5);
      assert.deepEqual(rig.summary('j'), ['missed@10-30', 'running@40']);
    });

  it('a restore stops the scheduled runs that had not started in the snapshot, and leaves the others', () => {
    rig.apply({ ...EVERY_10_S, overlap: 'queue' });
    rig.pass(20);
    rig.restoreAfter(5);
    rig.finish();
    assert.deepEqual([rig.summary('j'), rig.started.length], [['succeeded@10', 'stopped@20'], 1]);
  });

  it('a restore stops a one-off job and a child that had not started in the snapshot', () => {
    rig.apply({ name: 'parent', command: 'x' });
    rig.apply({ name: 'child', command: 'x', parents: ['parent'] });
    rig.capacity = 0;
    rig.finish();
    rig.apply({ name: 'once', command: 'x' });
    assert.deepEqual([rig.summary('child'), rig.summary('once')], [['waiting@0'], ['waiting@0']]);
    rig.capacity = Infinity;
    rig.restoreAfter(5);
    assert.deepEqual(
      [rig.summary('child'), rig.summary('once'), rig.started.length],
      [['stopped@0'], ['stopped@0'], 1],
    );
  });

  it('a restore stops a run with tasks still to start, and leaves one whose tasks had all started', () => {
    rig.apply({ name: 'part', count: 3, parallelism: 1 });
    rig.finish();
    rig.apply({ name: 'retry', retries: 1, retryDelay: 3 });
    rig.finish(1, 'retry');
    rig.apply({ name: 'all', count: 2 });
    rig.end(rig.live().at(-1)!, 0);
    rig.settle();
    rig.restoreAfter(5);
    rig.finish();
    assert.deepEqual(
      [...['part', 'retry', 'all'].flatMap((name) => rig.summary(name)), rig.started.length],
      ['stopped@0', 'stopped@0', 'succeeded@0', 5],
    );
  });

  it('a restore stops no run that was opened after it', () => {
    rig.capacity = 0;
    rig.world.apply({ records: [], tasks: [], agents: [], historyStart: 1 });
    rig.apply({ name: 'once', command: 'x' });
    rig.world.apply({ records: [], tasks: [], agents: [], restoredMs: rig.nowMs + 3_600_000 });
    rig.outage(5);
    assert.deepEqual(rig.summary('once'), ['waiting@0']);
  });

  it('a restore at a time that is ahead of the clock costs no later slot', () => {
    rig.apply(EVERY_10_S);
    rig.world.apply({ records: [], tasks: [], agents: [], restoredMs: rig.nowMs + 3_600_000 });
    rig.outage(15);
    rig.pass(5);
    assert.deepEqual(rig.summary('j'), ['missed@10', 'running@20']);
  });

  for (const [overlap, expected] of [
    ['skip', ['running@10', 'skipped@20-30']],
    ['queue', ['running@10', 'queued@20', 'queued@30']],
    ['replace', ['stopping@10', 'stopped@20', 'queued@30']],
    ['allow', ['running@10', 'running@20', 'running@30']],
  ] as const) {
    it(`overlap ${overlap} gives ${expected.join(', ')}`, () => {
      rig.apply({ ...EVERY_10_S, overlap });
      rig.pass(30);
      assert.deepEqual(rig.summary('j'), expected);
    });
  }

  for (const [missed, expected] of [
    ['skip', ['missed@10-30']],
    ['latest', ['missed@10-20', 'running@30']],
    ['all', ['running@10', 'queued@20', 'queued@30']],
  ] as const) {
    it(`after an outage, missed ${missed} gives ${expected.join(', ')}`, () => {
      rig.apply({ ...EVERY_10_S, missed, startDeadline: 5 });
      rig.outage(36);
      assert.deepEqual(rig.summary('j'), expected);
    });
  }

  it('with missed skip, a run that finds no agent in time is missed', () => {
    rig.capacity = 0;
    rig.apply({ ...EVERY_10_S, missed: 'skip', startDeadline: 5 });
    rig.pass(20);
    assert.deepEqual(rig.summary('j'), ['missed@10', 'waiting@20']);
  });

  it('an outage of a year is one entry', () => {
    rig.apply(EVERY_10_S);
    rig.outage(365 * 86_400);
    assert.deepEqual(rig.summary('j'), ['missed@10-31535990', 'running@31536000']);
    assert.equal(rig.runs('j')[0]!.slots, 0);
  });

  it('a backlog is worked off 100 runs at a time', () => {
    rig.apply({ ...EVERY_10_S, missed: 'all', overlap: 'allow' });
    rig.outage(1500);
    assert.equal(rig.live().length, 100);
    assert.throws(() => rig.change('j', (draft) => startRun(draft, '', UNRESTRICTED)), {
      code: 'OVERLOADED',
    });
    rig.finish();
    assert.equal(rig.started.length, 150);
  });

  it('a paused job starts only by hand, and resumes with the next slot', () => {
    rig.apply({ ...EVERY_10_S, missed: 'all', overlap: 'allow' });
    rig.change('j', (draft) => setPaused(draft, true));
    rig.apply({ ...EVERY_10_S, missed: 'all', overlap: 'allow', mem: 64 });
    rig.pass(25);
    rig.change('j', (draft) => startRun(draft, '--fast', UNRESTRICTED));
    rig.change('j', (draft) => setPaused(draft, false));
    rig.pass(5);
    assert.deepEqual(rig.summary('j'), ['running@25', 'running@30']);
    assert.deepEqual(
      rig.started.map(({ command }) => command.value),
      ['work --fast', 'work'],
    );
  });

  it('a child runs each time all of its parents have succeeded', () => {
    for (const name of ['a', 'b']) rig.apply({ name, manual: true });
    rig.change('a', markSucceeded);
    rig.apply({ name: 'child', parents: ['a', 'b'] });
    rig.change('b', markSucceeded);
    assert.deepEqual(rig.status('child').explanation, ['The next run waits for a success of a.']);
    rig.change('a', (draft) => startRun(draft, '', UNRESTRICTED));
    rig.finish(1);
    assert.deepEqual(rig.summary('child'), []);
    rig.change('a', markSucceeded);
    rig.finish();
    rig.change('a', markSucceeded);
    assert.deepEqual(rig.summary('child'), ['succeeded@0']);
    rig.change('b', markSucceeded);
    assert.deepEqual(rig.summary('child'), ['succeeded@0', 'running@0']);
  });

  it('a job that has run since its new parent succeeded does not run again', () => {
    rig.apply({ name: 'parent' });
    rig.finish();
    rig.pass(5);
    rig.apply({ name: 'child' });
    rig.finish();
    rig.apply({ name: 'child', parents: ['parent'] });
    assert.equal(rig.summary('child').length, 1);
  });

  it('the child of a one-off job that has already succeeded runs', () => {
    rig.apply({ name: 'parent' });
    rig.finish();
    rig.apply({ name: 'child', parents: ['parent'] });
    assert.deepEqual(rig.summary('child'), ['running@0']);
  });
});
