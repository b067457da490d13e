import assert from 'node:assert/strict';
import { BUILDS, RunsRig, work } from './runs-rig.js';

const image = 'app:latest';

describe("the builds that a Scheduler's tasks run", () => {
  let rig: RunsRig;
  beforeEach(() => {
    rig = new RunsRig();
    rig.push(BUILDS[0]);
  });
  afterEach(() => rig.dispose());

  it('are one for each tag in a run, which one lookup finds', async () => {
    rig.push(BUILDS[2], 'other:1');
    const scheduler = await rig.replica();
    await rig.awaited(Promise.all(['a', 'b'].map((name) => scheduler.run(work(name, { image })))));
    rig.push(BUILDS[1]);
    await rig.settled(scheduler, work('c', { image, id: 'c' }));
    await rig.settled(scheduler, work('d', { image: 'other:1' }));
    assert.deepEqual(rig.started.toSorted(), ['a 1', 'b 1', 'c 1', 'd 3']);
    assert.deepEqual(rig.lookups, ['a1 app:latest', 'a1 other:1']);
  });

  it('stay the same for the retries of a task, and follow the tag after its failure', async () => {
    const scheduler = await rig.replica();
    await rig.settled(scheduler, work('a', { image }));
    rig.push(BUILDS[1]);
    assert.equal(await rig.settled(scheduler, work('fail', { image, retries: 1 })), 'TASK_FAILED');
    await rig.settled(scheduler, work('b', { image }));
    rig.push(BUILDS[2]);
    await rig.awaited(scheduler.close());
    assert.deepEqual(rig.started, ['a 1', 'fail 1', 'fail 1', 'b 2']);
    assert.deepEqual(await rig.program([work('a', { image }), work('c', { image })], 'close'), ['c 3']);
    rig.push(BUILDS[0]);
    assert.deepEqual(await rig.program([work('d', { image })]), ['d 3']);
  });

  it('follow the tag in a scheduler without a replica', async () => {
    const program = await rig.submitter();
    await rig.settled(program, work('a', { image }));
    rig.push(BUILDS[1]);
    await rig.settled(program, work('b', { image }));
    assert.deepEqual(rig.started, ['a 1', 'b 2']);
  });

  for (const [what, answer, reason] of [
    ['is down', { trouble: 'connection refused' }, /which build app:latest names: connection refused/],
    ['hangs', undefined, /which build app:latest names: the registry is slow/],
  ] as const)
    it(`wait while the registry ${what}, and say why`, async () => {
      rig.registry.delete(image);
      if (answer !== undefined) rig.registry.set(image, answer);
      const scheduler = await rig.replica();
      const run = scheduler.run(work('a', { image }));
      await rig.settled(scheduler, work('plain'));
      await rig.pass(30_000);
      assert.deepEqual(rig.started, ['plain']);
      assert.ok(rig.notices.some(({ kind, message }) => kind === 'waiting' && reason.test(message)));
      rig.push(BUILDS[1]);
      await rig.awaited(run);
      assert.deepEqual(rig.started, ['plain', 'a 2']);
    });

  it('come from another agent if the first cannot ask the registry', async () => {
    for (const name of ['a2', 'a3']) rig.addPresentAgent(name);
    rig.registry.set(`a1 ${image}`, { obstacle: 'it lacks skopeo' });
    rig.registry.set(`a2 ${image}`, { refusal: 'unauthorized' });
    assert.deepEqual(await rig.program([work('a', { image })]), ['a 1']);
  });

  it("are left to the task's agent, which may not use its cache, if the registry refuses", async () => {
    rig.registry.set(image, { refusal: 'manifest unknown' });
    assert.deepEqual(await rig.program([work('a', { image })]), ['a']);
    assert.deepEqual(rig.forcedPulls, [true]);
  });
});
