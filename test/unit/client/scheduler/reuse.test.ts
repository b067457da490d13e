import assert from 'node:assert/strict';
import type { RunOptions } from '../../../../lib/client/index.js';
import { jobRunName } from '../../../../lib/client/scheduler/options.js';
import { namespaceOf, idsIn, readTask, taskCodec } from '../../../../lib/platform/schedulers/records.js';
import { ANY_VERSION } from '../../../../lib/consensus/state/index.js';
import { newSecretsKey } from '../../../../lib/cluster/pki/index.js';
import { failureOf } from './rig.js';
import { BUILDS, RunsRig, work } from './runs-rig.js';

const image = 'app:latest';
const secrets = { DB: 'db' };

describe('what a run of a Scheduler reuses', () => {
  let rig: RunsRig;
  beforeEach(async () => {
    rig = new RunsRig();
    rig.push(BUILDS[0]);
    await rig.setSecret('staging');
  });
  afterEach(() => rig.dispose());

  it('runs a task again once its tag has moved, and no other task', async () => {
    const specs = [work('a', { image }), work('b'), work('c', { image: `app@${BUILDS[0]}` })];
    assert.deepEqual(await rig.program(specs), ['a 1', 'b', 'c']);
    assert.deepEqual(await rig.program(specs), []);
    rig.push(BUILDS[1]);
    assert.deepEqual(await rig.program(specs), ['a 2']);
    assert.match(rig.reuseNotices[0]!, /the image app:latest has changed/);
    assert.deepEqual(await rig.program(specs), []);
  });

  it('runs a task again once its secret has another value, but not for the same value or a new key', async () => {
    const specs = [work('a', { secrets }), work('b')];
    await rig.program(specs);
    await rig.setSecret('staging');
    rig.ring.add([newSecretsKey(rig.ring.add([]), rig.group.time.wallMs())]);
    assert.equal(await rig.awaited(rig.secrets.reseal()), 1);
    assert.deepEqual(await rig.program(specs), []);
    await rig.setSecret('production');
    assert.deepEqual(await rig.program(specs), ['a']);
    assert.deepEqual(await rig.program(specs), []);
  });

  it("keeps the results under the user's own ids, with one notice if they may be outdated", async () => {
    const withSecret = ['a', 'b'].map((id) => work(id, { id, secrets }));
    const withImage = [work('c', { id: 'c', image })];
    const notices = (): number => rig.reuseNotices.filter((text) => text.includes('own ids')).length;
    await rig.program([...withSecret, ...withImage]);
    assert.deepEqual([await rig.program(withSecret), notices()], [[], 0]);
    rig.push(BUILDS[1]);
    await rig.setSecret('production');
    assert.deepEqual([await rig.program(withSecret), notices()], [[], 1]);
    assert.deepEqual([await rig.program(withImage), notices()], [[], 1]);
  });

  it('repeats nothing after a restart, although a tag and a secret have changed, and says how old the run is', async () => {
    const specs = ['old', 'new', 'last'].map((name) => work(name, { image, secrets }));
    await rig.program(specs.slice(0, 1));
    assert.deepEqual(await rig.program(specs.slice(0, 2), 'close'), ['new 1']);
    rig.push(BUILDS[1]);
    await rig.setSecret('production');
    await rig.pass(20_000);
    assert.deepEqual(await rig.program(specs), ['last 1']);
    assert.match(rig.reuseNotices[0]!, /^continues an unfinished run that began 2\d s ago/);
    assert.deepEqual(await rig.program(specs), ['old 2', 'new 2', 'last 2']);
  });

  it('runs a task with reuse: false once in each run, with or without an id, and counts what it reuses', async () => {
    const specs = [
      work('fetch', { reuse: false }),
      work('named', { id: 'n', reuse: false }),
      work('x'),
      work('y'),
    ];
    await rig.program(specs);
    assert.equal(rig.reuseNotices.length, 0);
    assert.deepEqual(await rig.program(specs, 'close'), ['fetch', 'named']);
    assert.deepEqual(await rig.program(specs), []);
    assert.equal(
      rig.reuseNotices.filter((text) => text.startsWith('took 2 results from earlier runs')).length,
      1,
    );
    assert.deepEqual(await rig.program(specs), ['fetch', 'named']);
  });

  it('runs such a task again after its result has expired', async () => {
    const specs = [work('fetch', { reuse: false })];
    await rig.program(specs, 'finish', { taskRetentionMs: 1000 });
    await rig.pass(3000);
    assert.equal(idsIn(rig.stateMachine, rig.head.id, 'EXPIRED').size, 1);
    assert.deepEqual(await rig.program(specs), ['fetch']);
  });

  it('runs such a task once for each program that is no replica', async () => {
    for (const expected of [['fetch'], ['fetch', 'fetch']]) {
      const program = await rig.submitter();
      for (let i = 0; i < 2; i++) await rig.settled(program, work('fetch', { id: 'f', reuse: false }));
      assert.deepEqual(rig.started, expected);
    }
  });

  it('begins a run for another name, even if the last one is unfinished, and goes on with one of the same name', async () => {
    const specs = [work('fetch', { reuse: false })];
    assert.deepEqual(await rig.program(specs, 'close', { run: 'monday' }), ['fetch']);
    assert.deepEqual(await rig.program(specs, 'finish', { run: 'tuesday' }), ['fetch']);
    assert.deepEqual(await rig.program(specs, 'finish', { run: 'tuesday' }), []);
    assert.match(rig.reuseNotices[0]!, /^continues the finished run "tuesday"/);
  });

  it("names a run after the job's run, which its attempts share", () => {
    const nameOf = (TEPUI_JOB_RUN: string, TEPUI_JOB_DUE: string, TEPUI_JOB_ATTEMPT = '1') =>
      jobRunName({ TEPUI_JOB_RUN, TEPUI_JOB_DUE, TEPUI_JOB_ATTEMPT });
    assert.equal(nameOf('1', 'monday'), nameOf('1', 'monday', '2'));
    assert.equal(new Set([nameOf('1', 'monday'), nameOf('2', 'monday'), nameOf('1', 'tuesday')]).size, 3);
    assert.equal(jobRunName({}), undefined);
  });

  it('begins no run for a standby that was waiting at the finish', async () => {
    const fetch = work('fetch', { reuse: false });
    const first = await rig.replica();
    const waiting = rig.campaign();
    await rig.settled(first, fetch);
    await rig.awaited(first.finish());
    const standby = await rig.awaited(waiting);
    assert.equal(await rig.settled(standby, fetch), 'TASK_FINISHED');
    assert.deepEqual([rig.started, rig.reuseNotices], [['fetch'], []]);
  });

  it('begins a run if another program has opened the finished scheduler', async () => {
    const specs = [work('fetch', { reuse: false })];
    await rig.program(specs);
    await rig.settled(await rig.submitter(), work('other'));
    assert.deepEqual(await rig.program(specs), ['fetch']);
  });

  it("never repeats a program's writes when a task runs again", async () => {
    for (const end of ['finish', 'close', 'finish', 'finish'] as const) {
      const scheduler = await rig.replica();
      const create = { op: 'create', path: `${scheduler.dataPath}/n-`, sequential: true } as const;
      const writes: RunOptions = { withLaunch: [create], withResult: () => [create] };
      const calls = [0, 1].map(() => scheduler.run(work('fetch', { id: 'f', reuse: false }), writes));
      await rig.awaited(Promise.all(calls));
      assert.equal((await rig.awaited(scheduler.tree.children(scheduler.dataPath))).children.length, 2);
      await rig.awaited(scheduler[end]());
    }
    assert.equal(rig.started.length, 3);
  });

  it('keeps a result that does not say what it used, with one notice, and runs it again after a later change', async () => {
    const specs = [work('a', { image, secrets }), work('b', { image })];
    await rig.program(specs);
    const namespace = namespaceOf(rig.head.id, 'SUCCEEDED');
    const writes = [...idsIn(rig.stateMachine, rig.head.id, 'SUCCEEDED')].map((key) => {
      const { used: _used, ...record } = readTask(rig.stateMachine, rig.head.id, key)!.record;
      return { namespace, key, expectedVersion: ANY_VERSION, value: taskCodec.encode({ ...record, run: 0 }) };
    });
    assert.ok(rig.commit({ kind: 'records-write', term: 0, writes }).ok);
    const notices = (): number => rig.reuseNotices.filter((text) => text.includes('0.6.0')).length;
    rig.push(BUILDS[1]);
    assert.deepEqual([await rig.program(specs), notices()], [[], 1]);
    assert.deepEqual([await rig.program(specs), notices()], [[], 0]);
    await rig.setSecret('production');
    assert.deepEqual(await rig.program(specs), ['a 2']);
  });

  it('waits for the registry before it returns a stored result, says why, and serves other programs meanwhile', async () => {
    const spec = work('a', { image });
    await rig.program([spec]);
    rig.registry.set(image, { trouble: 'connection refused' });
    const scheduler = await rig.replica();
    let state = 'open';
    const run = scheduler.run(spec).then(() => (state = 'done'));
    assert.equal(await rig.settled(await rig.submitter(), work('other')), 'TASK_FINISHED');
    await rig.pass(20_000);
    assert.equal(state, 'open');
    assert.equal(
      rig.notices.filter(({ message }) => /cannot be checked yet.*connection refused/.test(message)).length,
      1,
    );
    rig.push(BUILDS[1]);
    await rig.awaited(run);
    assert.deepEqual(rig.started, ['a 1', 'other', 'a 2']);
  });

  it('refuses to return a stored result whose image the registry denies, and keeps that result', async () => {
    const spec = work('a', { image });
    await rig.program([spec]);
    rig.registry.set(image, { refusal: 'unauthorized' });
    const scheduler = await rig.replica();
    assert.match(
      (await rig.awaited(failureOf(scheduler.run(spec)))).message,
      /cannot be checked.*unauthorized/,
    );
    await rig.awaited(scheduler.close());
    rig.push(BUILDS[0]);
    assert.deepEqual(await rig.program([spec]), []);
  });
});
