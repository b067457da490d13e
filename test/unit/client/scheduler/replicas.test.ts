import assert from 'node:assert/strict';
import { posix } from 'node:path';
import { Scheduler, Tree, type SchedulerNotice } from '../../../../lib/client/index.js';
import { schedulersService, znodesService } from '../../../../lib/protocol/wire/index.js';
import { ClientRig, failureOf, task } from './rig.js';

const ATTACH = schedulersService.methods.attach.path;

describe("a Scheduler's replicas", () => {
  let rig: ClientRig;
  beforeEach(() => (rig = new ClientRig()));

  const textAt = (path: string): string => Buffer.from(rig.stateMachine.tree.get(path)!.data).toString();

  /** Deletes the contender of the active replica, as the end of its znode session would. */
  async function depose({ dataPath }: Scheduler): Promise<void> {
    const tree = new Tree({ addresses: ['m1:1'] }, rig.clientPorts);
    const leader = await rig.awaited(tree.leader(`${posix.dirname(dataPath)}/lock`));
    await rig.awaited(tree.delete(leader!.path));
  }

  /** Returns a replica that has not yet learnt of its successor, and that successor. */
  async function takeOver(): Promise<[Scheduler, Scheduler]> {
    const first = await rig.replica({ onNotice: () => {} });
    await rig.awaited(first.tree.create(`${first.dataPath}/value`, 'first'));
    // The first replica's stream ends late, as for a frozen process.
    rig.replyDelaysMs.set(ATTACH, 3_000);
    await rig.pass(1_100);
    rig.replyDelaysMs.clear();
    const standby = rig.campaign();
    await rig.group.time.until('it is a standby', () => rig.notices.length > 0);
    await depose(first);
    return [first, await rig.awaited(standby)];
  }

  it("refuses each kind of write of a deposed replica, and keeps its successor's value", async () => {
    const first = await rig.replica();
    const { tree, dataPath } = first;
    const path = `${dataPath}/value`;
    await rig.awaited(tree.create(path, 'kept'));
    // An operator's deletion of the fence's znode stands for a takeover that the replica has not heard of.
    rig.lostMethods.add(ATTACH);
    rig.replyDelaysMs.set(ATTACH, 3_000);
    assert.ok(rig.commit({ kind: 'tree-delete', path: first.fence.path, expectedVersion: -1 }).ok);
    const writes = [
      tree.set(path, 'stale'),
      tree.put(path, 'stale'),
      tree.create(`${path}-2`),
      tree.delete(path),
      tree.deleteAll(path),
      tree.setAcl(path, [{ scheme: 'world', id: 'anyone', permissions: 'r' }]),
      tree.transaction([{ op: 'set', path, data: 'stale' }]),
    ];
    for (const { code, fields, message } of await rig.awaited(Promise.all(writes.map(failureOf)))) {
      assert.deepEqual([code, fields['operation']], ['FENCED', undefined]);
      assert.match(message, /another one has taken over/);
    }
    assert.equal(textAt(path), 'kept');
  });

  it('ends a deposed replica with FENCED, and its fence stays closed after its successor has left', async () => {
    const [first, second] = await takeOver();
    const { fence, dataPath } = first;
    const path = `${dataPath}/value`;
    await rig.awaited(second.tree.set(path, 'second'));
    await rig.awaited(second.close());
    assert.equal((await rig.awaited(first.whenEnded()))?.code, 'FENCED');
    const other = new Tree({ addresses: ['m1:1'] }, rig.clientPorts);
    await assert.rejects(rig.awaited(other.transaction([fence, { op: 'set', path, data: 'stale' }])), {
      code: 'FENCED',
    });
    await assert.rejects(first.run(task('t')), { code: 'FENCED', certainty: 'unknown' });
    await assert.rejects(first.tree.set(path, 'stale'), { code: 'FENCED', certainty: 'not-done' });
    await assert.rejects(first.tree.get(path), { code: 'FENCED' });
    assert.equal(textAt(path), 'second');
  });

  it("hides the fence from the positions of a transaction's results and of its refusal", async () => {
    const { tree, dataPath } = await rig.replica();
    const [a, b] = [`${dataPath}/a`, `${dataPath}/b`];
    const { results } = await rig.awaited(
      tree.transaction([
        { op: 'create', path: a },
        { op: 'create', path: b, ephemeral: true },
      ]),
    );
    assert.deepEqual(
      results.map(({ path, signal }) => [path, signal?.aborted]),
      [
        [a, undefined],
        [b, false],
      ],
    );
    const refused = await rig.awaited(
      failureOf(
        tree.transaction([
          { op: 'check', path: a },
          { op: 'create', path: a },
        ]),
      ),
    );
    assert.deepEqual([refused.code, refused.fields['operation']], ['NODE_EXISTS', 1]);
    assert.match(refused.message, /^operation 1 \(create/);
    assert.equal((await rig.awaited(tree.set(a, 'x'))).stat.version, 1);
    await rig.awaited(tree.deleteAll(a));
    assert.equal(rig.stateMachine.tree.exists(a), null);
  });

  it('goes on after the loss of its lock if no other replica was active', async () => {
    const scheduler = await rig.replica();
    const result = scheduler.run(task('t'));
    await depose(scheduler);
    await rig.pass(3_000);
    assert.deepEqual(rig.noticeKinds, ['trouble', 'active']);
    await rig.end(scheduler, 't');
    await rig.awaited(Promise.all([result, scheduler.tree.put(`${scheduler.dataPath}/a`, '')]));
  });

  it('is no standby of its own former znode session, which the masters still keep after an outage', async () => {
    await rig.replica();
    await rig.pass(100);
    for (const { path } of Object.values(znodesService.methods)) rig.lostMethods.add(path);
    await rig.group.time.until('the session is lost', () => rig.notices.length > 0);
    rig.lostMethods.clear();
    await rig.group.time.until('it is active', () => rig.notices.at(-1)!.kind === 'active');
    assert.deepEqual(rig.noticeKinds, ['trouble', 'active']);
  });

  it('keeps trying to start while no master answers, and says so once', async () => {
    rig.lostMethods.add(ATTACH);
    const starting = rig.campaign();
    await rig.pass(30_000);
    rig.lostMethods.clear();
    await rig.awaited(starting);
    assert.deepEqual(rig.noticeKinds, ['trouble', 'active']);
  });

  it('stops being a standby when its signal aborts', async () => {
    await rig.replica();
    const controller = new AbortController();
    const standby = failureOf(rig.campaign({ signal: controller.signal }));
    await rig.pass(500);
    controller.abort(new Error('enough'));
    assert.deepEqual([(await rig.awaited(standby)).message, rig.noticeKinds], ['enough', ['standby']]);
  });

  it('has no fence while it is finished, and opens again for a new id', async () => {
    await rig.awaited((await rig.replica()).finish());
    const second = await rig.replica();
    assert.equal(second.isFinished, true);
    assert.throws(() => second.fence, { code: 'FENCED', message: /has finished.*isFinished/ });
    await rig.awaited(second.submit(task('new')));
    assert.deepEqual([second.isFinished, second.fence.unrestored], [false, true]);
  });

  it('does not call a task or a finish "not done" if it closes while they wait, and says that the task goes on', async () => {
    const scheduler = await rig.replica({ name: 'my work' });
    const result = scheduler.run(task('t'));
    await rig.running(scheduler, 't');
    const waiting = [result, scheduler.finish(), scheduler.cancel('t')];
    const outcomes = Promise.allSettled([...waiting, scheduler.close(), scheduler.run(task('t'))]);
    const errors = (await rig.awaited(outcomes)).filter((one) => one.status === 'rejected');
    assert.deepEqual(
      errors.map(({ reason }) => `${reason.code} ${reason.certainty}`),
      Array.from({ length: 4 }, () => 'SHUTTING_DOWN unknown'),
    );
    assert.deepEqual(rig.noticeKinds, ['detached']);
    assert.match(rig.notices[0]!.message, /^1 task goes on .*: tepui schedulers cancel 'my work' --all$/);
  });

  it('ends quietly after its own remove, even if the removal overtakes the reply', async () => {
    const scheduler = await rig.replica();
    const waiting = scheduler.run(task('t'));
    await rig.running(scheduler, 't');
    rig.replyDelaysMs.set(schedulersService.methods.removeScheduler.path, 2_000);
    await rig.awaited(scheduler.remove());
    await assert.rejects(waiting, { code: 'SHUTTING_DOWN' });
    assert.deepEqual([await scheduler.whenEnded(), rig.notices], [null, []]);
  });

  it('does not say that it keeps trying when another program removes it', async () => {
    const scheduler = await rig.replica();
    const result = failureOf(scheduler.run(task('t')));
    await rig.running(scheduler, 't');
    await rig.awaited((await rig.submitter()).remove());
    assert.deepEqual([(await rig.awaited(result)).code, rig.notices], ['FRAMEWORK_REMOVED', []]);
  });

  it('says that finish waits for a task that only an earlier run has asked for', async () => {
    await rig.awaited((await rig.submitter()).submit(task('old')));
    const scheduler = await rig.replica();
    const finished = scheduler.finish();
    await rig.pass(5_000);
    assert.deepEqual(rig.noticeKinds, ['waiting']);
    assert.match(rig.notices[0]!.message, /^finish waits for 1 task that this program has not asked for/);
    await rig.end(scheduler, 'old');
    await rig.awaited(finished);
  });

  it('finishes only after the tasks that its last results lead to', async () => {
    const scheduler = await rig.replica();
    const chain = scheduler.run(task('a')).then(() => scheduler.run(task('b')));
    const finished = scheduler.finish();
    for (const id of ['a', 'b']) await rig.end(scheduler, id);
    await rig.awaited(Promise.all([chain, finished]));
    assert.deepEqual([scheduler.isFinished, scheduler.counts.succeeded], [true, 2]);
  });

  it('does not say that it is idle while it uploads', async () => {
    const { dial, world } = rig.clientPorts;
    const withSlowFiles: typeof dial = (address) => {
      const connection = dial(address);
      const call = connection.call.bind(connection);
      connection.call = (method, ...rest) =>
        method.path.endsWith('/WriteFile') ? new Promise(() => {}) : call(method, ...rest);
      return connection;
    };
    const onNotice = (notice: SchedulerNotice) => void rig.notices.push(notice);
    const options = { name: 's', addresses: ['m1:1'], onNotice };
    const scheduler = await rig.awaited(Scheduler.start(options, { dial: withSlowFiles, world }));
    scheduler.upload(import.meta.filename).catch(() => {});
    await rig.pass(20_000);
    assert.deepEqual(rig.noticeKinds, []);
  });

  it('says once that it is idle if the program calls neither run nor finish', async () => {
    const scheduler = await rig.replica();
    for (const id of ['a', 'b']) {
      void scheduler.run(task(id));
      await rig.pass(20_000);
      assert.equal(rig.notices.length, id === 'a' ? 0 : 1);
      await rig.end(scheduler, id);
      await rig.pass(20_000);
      assert.deepEqual(rig.noticeKinds, ['idle']);
    }
  });
});
