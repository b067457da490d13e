import assert from 'node:assert/strict';
import type { RunOptions, Scheduler } from '../../../../lib/client/index.js';
import { RunsRig, work } from './runs-rig.js';

describe('the waiting tasks of an earlier replica', () => {
  let rig: RunsRig;
  let first: Scheduler;
  beforeEach(async () => {
    rig = new RunsRig();
    first = await rig.replica({ maxRunning: 1 });
    void first.run(work('hang'));
  });
  afterEach(() => rig.dispose());

  /** Replaces the first replica, and lets its running task end. */
  async function restart(): Promise<Scheduler> {
    await rig.pass(500);
    await rig.awaited(first.close());
    const second = await rig.replica();
    await rig.release();
    return second;
  }

  it('start only if the new replica asks for them, and finish deletes the rest with a notice', async () => {
    for (const name of ['buggy-1', 'buggy-2', 'same']) void first.run(work(name));
    const second = await restart();
    assert.deepEqual([rig.started, second.counts.waiting], [['hang'], 0]);
    await rig.settled(second, work('same'));
    await rig.settled(second, work('fixed'));
    await rig.awaited(second.finish());
    assert.deepEqual(rig.started, ['hang', 'same', 'fixed']);
    assert.ok(
      rig.reuseNotices.includes('deleted 2 waiting tasks that only an earlier replica had asked for'),
    );
    assert.deepEqual(
      (await rig.listed(second)).map(({ state }) => state),
      ['succeeded', 'succeeded', 'succeeded'],
    );
    assert.deepEqual(await rig.program([work('buggy-1')]), ['buggy-1']);
  });

  it('go on if they have an id or writes, or come from submit', async () => {
    const create = { op: 'create', path: `${first.dataPath}/n-`, sequential: true } as const;
    const withResult: RunOptions['withResult'] = () => [create];
    void first.run(work('named', { id: 'n' }));
    void first.submit(work('submitted'));
    void first.run(work('with-launch'), { withLaunch: [create] });
    void first.run(work('with-result'), { withResult });
    await restart();
    assert.deepEqual(rig.started.toSorted(), ['hang', 'named', 'submitted', 'with-launch', 'with-result']);
  });

  it("are released by any program's wait for their results, also by one from before the restart", async () => {
    for (const name of ['early', 'late', 'own', 'never']) void first.run(work(name));
    await rig.pass(500);
    const ids = new Map((await rig.listed(first)).map(({ command, id }) => [command, id]));
    const reader = await rig.submitter();
    const early = reader.result(ids.get('early')!);
    const second = await restart();
    await rig.awaited(Promise.all([early, reader.result(ids.get('late')!), second.result(ids.get('own')!)]));
    assert.deepEqual(rig.started.toSorted(), ['early', 'hang', 'late', 'own']);
  });

  it('go on while no other replica has started', async () => {
    void first.run(work('waiting'));
    await rig.pass(500);
    await rig.awaited(first.close());
    await rig.release();
    assert.deepEqual(rig.started, ['hang', 'waiting']);
  });

  it('are deleted in several commits if they are many', async () => {
    for (let i = 0; i < 1500; i++) void first.run(work(`buggy-${i}`));
    await rig.group.time.until('all are stored', () => first.counts.waiting === 1500);
    const second = await restart();
    await rig.awaited(second.finish());
    assert.deepEqual([rig.started, (await rig.listed(second)).length], [['hang'], 1]);
    assert.ok(rig.reuseNotices.some((text) => text.startsWith('deleted 1500 waiting tasks')));
  });
});
