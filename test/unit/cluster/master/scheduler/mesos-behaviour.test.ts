import assert from 'node:assert/strict';
import type { TaskId } from '../../../../../lib/base/primitives/index.js';
import { TASK_STATE } from '../../../../../lib/consensus/state/index.js';
import type { mesos } from '../../../../../lib/protocol/wire/index.js';
import { reserved } from '../../../consensus/state/support/accepts.js';
import { HttpScheduler } from '../http-scheduler.js';
import { World, acceptCall, keepAlive, resources, taskInfo } from '../world.js';

/** Member 1 leads, and the framework's stream is at member 2. */
function cluster(info: Partial<mesos.FrameworkInfo> = {}): { world: World; scheduler: HttpScheduler } {
  const world = new World({ members: 3 });
  world.addAgent('a1', resources(4, 4096), 3);
  keepAlive(world, ['a1'], 3);
  return { world, scheduler: new HttpScheduler(world, 2, info) };
}

const RECONCILE: mesos.Call = { type: 'RECONCILE', reconcile: {} };

describe("the scheduler API with Mesos's behaviour", () => {
  it('starts the valid tasks of an ACCEPT that came to another master, and reports each of the others', () => {
    const { world, scheduler } = cluster();
    const tasks = [taskInfo('nan', 'a1', Number.NaN), taskInfo('good', 'a1'), taskInfo('big', 'a1', 9)];
    assert.equal(scheduler.launch(tasks, 3), 202);
    assert.deepEqual(
      world.stateMachine.tasks.ofFramework(scheduler.id).map(({ taskId }) => taskId),
      ['good'],
    );
    assert.deepEqual(scheduler.updates(), ['nan TASK_ERROR', 'big TASK_ERROR']);
    assert.match(scheduler.events('UPDATE')[0]!.update.status.message!, /resources\[0\] \(cpus\)/);
  });

  it('drops the tasks of a used offer, but never one that runs', () => {
    for (const [capabilities, state] of [
      [[], 'TASK_LOST'],
      [[{ type: 'PARTITION_AWARE' }], 'TASK_DROPPED'],
    ] as const) {
      const { scheduler } = cluster({ capabilities });
      const { offer } = scheduler;
      scheduler.launch([taskInfo('t1', 'a1')]);
      assert.equal(scheduler.launch([taskInfo('t1', 'a1'), taskInfo('t2', 'a1')], 2, offer), 202);
      assert.deepEqual(scheduler.updates(), ['t1 TASK_STAGING', `t2 ${state}`]);
    }
  });

  it('answers an ACCEPT whose leader was lost after the commit with what the first leader decided', () => {
    const { world, scheduler } = cluster();
    scheduler.launch([taskInfo('first', 'a1')]);
    world.group.holding = true;
    const status = scheduler.send(
      acceptCall([scheduler.offer], [taskInfo('t1', 'a1'), taskInfo('big', 'a1', 9)]),
    );
    assert.equal(status(), 0);
    world.group.giveUp();
    world.group.release();
    world.group.kill(1);
    world.group.elect(3);
    world.advance(500);
    assert.equal(status(), 202);
    assert.deepEqual(scheduler.updates(), ['big TASK_ERROR']);
    assert.notEqual(world.stateMachine.tasks.get(scheduler.id, 't1' as TaskId), null);
  });

  it('sends an update again after 10 s, then after 20 s, until it is acknowledged', () => {
    const { world, scheduler } = cluster();
    scheduler.launch([taskInfo('t1', 'a1')]);
    world.run(scheduler.id, 't1');
    const countAfter = (ms: number): number => (world.advance(ms), scheduler.updates().length);
    assert.deepEqual([7_000, 4_000, 16_000, 4_000].map(countAfter), [1, 2, 2, 3]);
    assert.equal(scheduler.acknowledgeLast(), 202);
    assert.equal(scheduler.acknowledgeLast(), 202);
    assert.equal(countAfter(60_000), 3);
  });

  it('reconciles through any master, with terminal tasks that are not acknowledged', () => {
    const { world, scheduler } = cluster();
    scheduler.launch([taskInfo('t1', 'a1')]);
    world.report(scheduler.id, 't1', 1, TASK_STATE.FINISHED);
    assert.equal(scheduler.call(RECONCILE, 3), 202);
    assert.deepEqual(scheduler.updates(), ['t1 TASK_FINISHED', 't1 TASK_FINISHED']);
    assert.equal(scheduler.events('UPDATE')[1]!.update.status.reason, 'REASON_RECONCILIATION');
  });

  it('reports each operation with an id, and repeats a finished one until it is acknowledged', () => {
    const { world, scheduler } = cluster({ role: 'web' });
    const reserving = (id: string, cpus: number): mesos.OfferOperation => ({
      type: 'RESERVE',
      id: { value: id },
      reserve: { resources: reserved(`cpus:${cpus}`, 'web') },
    });
    const statuses = () =>
      scheduler.events('UPDATE_OPERATION_STATUS').map((event) => event.update_operation_status.status);
    const seen = (): string[] =>
      statuses().map(({ operation_id, state }) => `${operation_id?.value} ${state}`);
    scheduler.call(
      {
        type: 'ACCEPT',
        accept: {
          offer_ids: [scheduler.offer.id],
          operations: [reserving('fits', 3), reserving('too much', 2)],
        },
      },
      3,
    );
    assert.deepEqual(seen().sort(), ['fits OPERATION_FINISHED', 'too much OPERATION_ERROR']);
    world.advance(11_000);
    assert.deepEqual(seen().slice(2), ['fits OPERATION_FINISHED']);
    const operation_id = { value: 'fits' };
    scheduler.call({
      type: 'ACKNOWLEDGE_OPERATION_STATUS',
      acknowledge_operation_status: {
        operation_id,
        agent_id: { value: 'a1' },
        uuid: statuses()[2]!.uuid!.value,
      },
    });
    world.advance(11_000);
    scheduler.call({
      type: 'RECONCILE_OPERATIONS',
      reconcile_operations: { operations: [{ operation_id }] },
    });
    assert.deepEqual(seen().slice(3), ['fits OPERATION_UNKNOWN']);
  });

  it('takes calls only with the id of the current stream', () => {
    const { world, scheduler } = cluster({ failover_timeout: 60 });
    assert.equal(scheduler.call(RECONCILE, 1, null), 400);
    const successor = new HttpScheduler(world, 3, { id: { value: scheduler.id }, failover_timeout: 60 });
    assert.deepEqual(
      scheduler.events('ERROR').map(({ error }) => error.message),
      ['Framework failed over'],
    );
    assert.equal(scheduler.call({ type: 'TEARDOWN' }), 400);
    assert.equal(successor.call(RECONCILE, 1), 202);
    successor.stream.closed();
    world.settle();
    assert.equal(successor.call(RECONCILE, 1), 403);
  });

  it('keeps the user of a framework that comes back, and refuses another principal', () => {
    const { world, scheduler } = cluster({ principal: 'p' });
    const id = { value: scheduler.id };
    const stranger = new HttpScheduler(world, 1, { id, principal: 'q' });
    assert.match(stranger.events('ERROR')[0]!.error.message, /principal cannot change/);
    assert.deepEqual([stranger.ended, scheduler.ended], [true, false]);
    const back = new HttpScheduler(world, 1, { id, principal: 'p', user: 'root' });
    assert.equal(world.stateMachine.frameworks.get(back.id)?.user, 'nobody');
  });

  it('offers to the roles that UPDATE_FRAMEWORK adds, and rescinds for those that it removes', () => {
    const info = { user: 'nobody', name: 'f', capabilities: [{ type: 'MULTI_ROLE' }] } as const;
    const { scheduler } = cluster(info);
    const change = (more: Partial<mesos.FrameworkInfo>): number =>
      scheduler.call({
        type: 'UPDATE_FRAMEWORK',
        update_framework: { framework_info: { ...info, id: { value: scheduler.id }, ...more } },
      });
    assert.deepEqual(scheduler.events('OFFERS'), []);
    assert.equal(change({ roles: ['a'] }), 202);
    const first = scheduler.offer;
    assert.equal(change({ roles: ['b'] }), 202);
    assert.deepEqual(
      scheduler.events('RESCIND').map(({ rescind }) => rescind.offer_id),
      [first.id],
    );
    assert.deepEqual(
      [first, scheduler.offer].map((offer) => offer.allocation_info?.role),
      ['a', 'b'],
    );
    assert.deepEqual([change({ user: 'root' }), change({ checkpoint: true })], [400, 400]);
  });

  it('gives a framework without failover time 60 s after the death of its master, and none after its own', () => {
    const { world, scheduler } = cluster();
    const status = (): string | undefined => world.stateMachine.frameworks.get(scheduler.id)?.status.kind;
    world.group.kill(2);
    world.advance(70_000);
    assert.equal(status(), 'disconnected');
    new HttpScheduler(world, 3, { id: { value: scheduler.id } }).stream.closed();
    world.advance(200);
    assert.equal(status(), 'completed');
  });
});
