import assert from 'node:assert/strict';
import type { FrameworkId, TaskId } from '../../../../lib/base/primitives/index.js';
import { TASK_STATE } from '../../../../lib/consensus/state/index.js';
import { hexDigest } from '../../../../lib/platform/schedulers/records.js';
import { schedulerPathOf } from '../../../../lib/protocol/auth/index.js';
import { schedulerHeadCodec, taskRecordCodec, type api } from '../../../../lib/protocol/wire/index.js';
import { keepAlive, taskInfo } from '../../cluster/master/world.js';
import { ANYONE, QueueRig, submit } from './queue-rig.js';

const PATH = schedulerPathOf('', 's');
const SPEC = { command: 'true', cpus: 1, memMb: 32 };

describe('the adoption of a scheduler of release 0.5.0', () => {
  let rig: QueueRig;

  const putHead = (head: Partial<api.SchedulerHead>): void =>
    rig.put(PATH, schedulerHeadCodec.encode(head as api.SchedulerHead));
  function putRecord(id: string, phase: string, state?: string, more: object = {}): void {
    const spec = { id, shell: 'true', cpus: 1, mem_mb: 32, retries: 1 };
    const attempt = { attempts: 1, task_id: `${id}.1`, agent: { id: 'a1', hostname: 'a1.test' } };
    const record = { spec, phase, ...attempt, ...(state && { outcome: { state } }), ...more };
    const hash = hexDigest(id, 32);
    rig.put(`${PATH}/tasks/${hash[0]}/${hash}`, taskRecordCodec.encode(record as api.TaskRecord));
  }
  /** Returns the id of a framework that has launched these tasks, and is disconnected. */
  function launched(...taskIds: string[]): FrameworkId {
    const framework = rig.subscribe('s');
    framework.accept(
      framework.offers()[0]!,
      taskIds.map((id) => taskInfo(id, 'a1')),
    );
    framework.disconnect();
    return framework.frameworkId;
  }

  beforeEach(() => {
    rig = new QueueRig();
    keepAlive(rig, [rig.addAgent('a1')]);
  });

  it('keeps its results in their order, follows its attempts, and repeats nothing', async () => {
    const id = launched('running.1', 'ended.1');
    putHead({ framework_id: id });
    for (let i = 0; i < 700; i++) putRecord(`done-${i}`, 'DONE', 'TASK_FINISHED');
    putRecord('slow', 'DONE', 'TASK_FINISHED');
    putRecord('running', 'RUNNING');
    putRecord('ended', 'RUNNING', undefined, { has_result_writes: true });
    putRecord('retrying', 'RETRYING', 'TASK_FAILED');
    rig.put(`${PATH}/data/mine`, Uint8Array.of(1));
    rig.report(id, 'ended.1', 1, TASK_STATE.FINISHED);
    await assert.rejects(rig.steps([submit('early')]), {
      code: 'UNSUPPORTED',
      message: /start its program with this release/,
    });
    const scheduler = await rig.start();
    await rig.pass(1_000);
    assert.deepEqual(rig.phases('done-0', 'running', 'ended', 'retrying'), [
      'SUCCEEDED',
      'RUNNING',
      'UNCOMMITTED',
      'RUNNING',
    ]);
    assert.equal(rig.stateMachine.tasks.get(id, 'running.1' as TaskId)!.kill, null);
    assert.deepEqual([await rig.end('running'), await rig.end('retrying')], ['running.1', 'retrying.2']);
    const race = ['running', 'slow', 'done-5', 'done-9'].map((one) => scheduler.run({ id: one, ...SPEC }));
    assert.equal((await rig.awaited(Promise.race(race))).id, 'done-5');
    assert.deepEqual([scheduler.frameworkId, scheduler.counts.succeeded], [id, 703]);
    assert.deepEqual([rig.has(`${PATH}/tasks`), rig.has(`${scheduler.dataPath}/mine`)], [false, true]);
    await assert.rejects(rig.awaited(rig.handlers.openScheduler({ name: 's', czxid: 0 }, ANYONE)), {
      code: 'UNSUPPORTED',
    });
  });

  it('keeps a finished one finished, with its retention', async () => {
    putHead({ framework_id: 'forgotten', finished: true, retention_ms: 30_000 });
    putRecord('a', 'DONE', 'TASK_FINISHED');
    const scheduler = await rig.start();
    assert.deepEqual(
      [scheduler.isFinished, (await rig.awaited(scheduler.run({ id: 'a', ...SPEC }))).attempts],
      [true, 1],
    );
    await rig.pass(31_000);
    assert.equal(rig.head, undefined);
  });

  it("takes neither another scheduler's framework nor its attempts from forged znodes, and drops junk", async () => {
    await rig.steps([submit('theirs')], {}, 'other');
    const [theirs] = rig.stateMachine.frameworks.list();
    putHead({ framework_id: theirs!.frameworkId });
    putRecord('theirs', 'RUNNING', undefined, {
      spec: { id: 'theirs', shell: 'true', cpus: 1 },
      cancelled: true,
    });
    putRecord('invalid', 'RETRYING', 'TASK_FAILED', { spec: { id: 'invalid', shell: 'true', cpus: -1 } });
    for (const junk of ['tasks/0/junk', 'tasks/1/deep/er', 'tasks/other'])
      rig.put(`${PATH}/${junk}`, Uint8Array.of(255));
    await rig.start();
    await rig.pass(1_000);
    assert.notEqual(rig.head.framework_id, theirs!.frameworkId);
    assert.equal(rig.stateMachine.tasks.get(theirs!.frameworkId, 'theirs.1' as TaskId)!.kill, null);
    assert.deepEqual(
      [rig.phases('theirs', 'invalid'), rig.task('theirs')!.record.framework_id],
      [['FAILED', 'FAILED'], ''],
    );
    assert.ok(!rig.has(`${PATH}/tasks`));
  });
});
