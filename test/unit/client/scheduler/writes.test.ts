import assert from 'node:assert/strict';
import type { RunOptions, Scheduler } from '../../../../lib/client/index.js';
import { ClientRig, failureOf, task } from './rig.js';

describe("a Scheduler's withLaunch and withResult", () => {
  let rig: ClientRig;
  let scheduler: Scheduler;
  let path: string;
  let order: RunOptions;

  beforeEach(async () => {
    rig = new ClientRig();
    scheduler = await rig.replica();
    path = `${scheduler.dataPath}/order`;
    order = {
      withLaunch: [{ op: 'create', path, data: 'shipping' }],
      withResult: ({ state }) => [{ op: 'set', path, data: state }],
    };
  });

  const stored = (): string => Buffer.from(rig.stateMachine.tree.get(path)!.data).toString();

  it("commits withResult once for another program's task that has already ended", async () => {
    const other = await rig.submitter();
    await rig.awaited(other.submit(task('t'), { withLaunch: order.withLaunch! }));
    await rig.end(other, 't');
    for (let i = 0; i < 2; i++) await rig.awaited(scheduler.run(task('t'), order));
    assert.deepEqual([stored(), rig.stateMachine.tree.exists(path)!.version], ['TASK_FINISHED', 1]);
  });

  it('commits both for a task that is cancelled while it waits', async () => {
    const result = failureOf(scheduler.run(task('t', { cpus: 100 }), order));
    await rig.awaited(Promise.all([scheduler.cancel('t'), result, scheduler.finish()]));
    const { code, certainty, fields } = await result;
    assert.deepEqual(
      [code, certainty, fields['cancelled'], stored()],
      ['TASK_FAILED', 'not-done', true, 'TASK_KILLED'],
    );
  });

  it('keeps a result for its whole retention, however long it has waited for its writes', async () => {
    void scheduler.run(task('t'), order);
    await rig.running(scheduler, 't');
    await rig.awaited(scheduler.close());
    const second = await rig.replica({ taskRetentionMs: 10_000 });
    await rig.awaited(second.submit(task('other')));
    await rig.end(second, 't');
    await rig.end(second, 'other');
    await rig.pass(8_000);
    await rig.awaited(second.run(task('t'), order));
    await rig.pass(4_000);
    await assert.rejects(rig.awaited(second.result('other')), { code: 'RESULT_EXPIRED' });
    assert.equal((await rig.awaited(second.result('t'))).state, 'TASK_FINISHED');
  });

  it('keeps a result open for its writes when the next replica only calls finish', async () => {
    void scheduler.run(task('t'), order);
    await rig.running(scheduler, 't');
    await rig.awaited(scheduler.close());
    const second = await rig.replica();
    await rig.end(second, 't');
    await assert.rejects(rig.awaited(second.finish()), { code: 'RESULT_PENDING' });
    const third = await rig.replica();
    await assert.rejects(rig.awaited(third.run(task('t'))), { code: 'RESULT_PENDING' });
    assert.equal(stored(), 'shipping');
    await rig.awaited(third.run(task('t'), order));
    assert.equal(stored(), 'TASK_FINISHED');
  });

  for (const [what, withResult, code] of [
    ['is always refused', () => [{ op: 'delete', path: `${path}/missing` }], 'NO_NODE'],
    ['always throws', () => assert.fail('no disk'), 'RESULT_PENDING'],
  ] as const satisfies [string, RunOptions['withResult'], string][])
    it(`rejects after 8 tries if withResult ${what}, and leaves the result open`, async () => {
      const result = failureOf(scheduler.run(task('t'), { withResult }));
      await rig.end(scheduler, 't');
      const error = await rig.awaited(result);
      assert.deepEqual([error.code, error.certainty], [code, 'unknown']);
      assert.match(error.message, /has failed 8 times.*stays open/);
      assert.deepEqual(
        rig.noticeKinds,
        Array.from({ length: 7 }, () => 'trouble'),
      );
      assert.equal((await rig.listed(scheduler, 'uncommitted')).length, 1);
      await rig.awaited(Promise.all([scheduler.forget('t'), scheduler.finish()]));
    });

  it('lets 20 results update one counter, although each round refuses all but one of them', async () => {
    const ids = Array.from({ length: 20 }, (_, i) => `t${i}`);
    const { tree } = scheduler;
    await rig.awaited(tree.create(path, '0'));
    const withResult: RunOptions['withResult'] = async () => {
      const counter = await tree.get(path);
      return [{ op: 'set', path, data: `${Number(counter.text()) + 1}`, version: counter.stat.version }];
    };
    const results = Promise.allSettled(
      ids.map((id) => scheduler.run(task(id, { cpus: 100 }), { withResult })),
    );
    await rig.awaited(Promise.all([...ids.map((id) => scheduler.cancel(id)), results]));
    assert.deepEqual([stored(), rig.notices], ['20', []]);
  });

  it("shares the first call's withResult with later calls for the same id", async () => {
    const other = { withResult: () => assert.fail('it was called') };
    const results = [scheduler.run(task('t'), order), scheduler.run(task('t'))];
    await rig.running(scheduler, 't');
    results.push(scheduler.run(task('t')), scheduler.run(task('t'), other));
    await rig.end(scheduler, 't');
    await rig.awaited(Promise.all(results));
    assert.deepEqual(
      [stored(), rig.stateMachine.tree.exists(path)!.version, rig.notices],
      ['TASK_FINISHED', 1, []],
    );
  });

  it('tells a reader that a result waits for a replica, and delivers it after the commit', async () => {
    void scheduler.run(task('t'), order);
    await rig.running(scheduler, 't');
    await rig.awaited(scheduler.close());
    const reader = await rig.submitter();
    const result = reader.result('t');
    await rig.end(reader, 't');
    assert.match(rig.notices.at(-1)!.message, /"t" has ended, and its result waits/);
    await rig.awaited(Promise.all([result, (await rig.replica()).run(task('t'), order)]));
  });

  it('stores no task whose withLaunch is refused, and names the operation', async () => {
    const withLaunch = [...order.withLaunch!, { op: 'delete', path: `${path}-missing` }] as const;
    const { code, fields } = await rig.awaited(failureOf(scheduler.submit(task('t'), { withLaunch })));
    assert.deepEqual([code, fields['operation'], await rig.listed(scheduler)], ['NO_NODE', 1, []]);
  });
});
