import assert from 'node:assert/strict';
import type { FrameworkId, SessionId, TaskId } from '../../../../../lib/base/primitives/index.js';
import type { StateMachine } from '../../../../../lib/consensus/state/index.js';
import type { SchedulerReply, mesos } from '../../../../../lib/protocol/wire/index.js';
import { snapshotOf, stagingSteps } from '../../../../support/restoring.js';
import { HttpScheduler } from '../http-scheduler.js';
import { World, acceptCall, acceptedAt, refusalCode, taskInfo, type FakeScheduler } from '../world.js';

const id = 'framework' as FrameworkId;
const framework_id = { value: id };
const FAILED_OVER = [{ type: 'ERROR', error: { message: 'Framework failed over' } }];

describe('The instances of a scheduler', () => {
  let world: World;

  beforeEach(() => {
    world = new World({ members: 3 });
  });

  /** Opens the first session of a run, and returns the run's instance. */
  function newInstance(): number {
    world.openSession();
    return world.stateMachine.revision;
  }

  function start(at: number): FakeScheduler {
    return world.subscribe('F', { id, at, instance: newInstance() });
  }

  function reconnect({ instance }: FakeScheduler, at: number = 1): FakeScheduler {
    return world.subscribe('F', { id, at, instance });
  }

  /** Starts a scheduler whose stream then breaks. */
  function startAndLose(): FakeScheduler {
    const scheduler = start(2);
    scheduler.disconnect();
    return scheduler;
  }

  function assertLost(scheduler: FakeScheduler): void {
    assert.deepEqual(scheduler.events('SUBSCRIBED'), []);
    assert.deepEqual(scheduler.events('ERROR'), FAILED_OVER);
    assert.equal(refusalCode(scheduler.answer(1)), 'FRAMEWORK_DISCONNECTED');
    assert.equal(scheduler.endCode, 'ended well');
  }

  function assertSubscribed(scheduler: FakeScheduler): void {
    assert.deepEqual([scheduler.events('SUBSCRIBED').length, scheduler.endCode], [1, 'open']);
  }

  function callWithoutStream(
    { session, instance }: FakeScheduler,
    sequence: number,
    call: mesos.Call,
  ): SchedulerReply | null {
    let answer: SchedulerReply | null = null;
    const stamp = { session: session as SessionId, sequence, acknowledgedBelow: 0, instance };
    world
      .master(1)
      .scheduler.call({ ...stamp, call: { ...call, framework_id } }, (reply) => (answer = reply));
    world.settle();
    return answer;
  }

  function restore(snapshot: ReturnType<typeof snapshotOf>): void {
    const name = '0123456789abcdef'.repeat(2);
    for (const step of stagingSteps(snapshot, name, 100)) assert.ok(world.commit(step).ok);
    for (let more = true; more;) {
      const result = world.commit({ kind: 'restore-settle', restore: name });
      more = result.ok && result.value.kind === 'effect' && result.value.changed;
    }
    assert.ok(world.commit({ kind: 'restore-commit', restore: name }).ok);
    for (const member of world.group.members) member.reset();
  }

  function stored(): ReturnType<StateMachine['frameworks']['get']> {
    return world.stateMachine.frameworks.get(id);
  }

  it('a reconnection loses to a newer instance, and changes nothing', () => {
    const older = start(2);
    world.group.kill(2);
    const newer = start(3);
    const before = stored();
    assertLost(reconnect(older));
    assertSubscribed(newer);
    assert.deepEqual(stored(), before);
  });

  it('a reconnection loses although the newer instance has disconnected, or has removed the framework', () => {
    const older = startAndLose();
    const newer = startAndLose();
    assertLost(reconnect(older));
    acceptedAt(reconnect(newer).ask({ type: 'TEARDOWN' }));
    assertLost(reconnect(older));
    assert.equal(refusalCode(reconnect(newer).answer(1)), 'FRAMEWORK_REMOVED');
  });

  it('a reconnection loses at a master that has not applied the newer subscription', () => {
    const older = startAndLose();
    world.group.member(2).lag();
    const newer = start(3);
    const late = reconnect(older, 2);
    world.group.member(2).catchUp();
    assertLost(late);
    assertSubscribed(newer);
  });

  it('a late copy of the very first SUBSCRIBE loses too', () => {
    const instance = newInstance();
    const newer = start(3);
    assertLost(world.subscribe('F', { id, instance }));
    assertSubscribed(newer);
  });

  it('a reconnection replaces a subscription of its own, whose reply it may have missed', () => {
    const unheard = reconnect(startAndLose(), 3);
    assertSubscribed(reconnect(unheard));
  });

  it('a new run replaces a connected one', () => {
    const older = start(2);
    assertSubscribed(start(3));
    assert.deepEqual(older.events('ERROR'), FAILED_OVER);
  });

  it('a scheduler that names no instance always wins, over gRPC and HTTP, and earlier instances stay out', () => {
    const first = startAndLose();
    assertSubscribed(world.subscribe('F', { id }));
    assertLost(reconnect(first));
    const second = startAndLose();
    assert.equal(new HttpScheduler(world, 1, { id: framework_id }).id, id);
    assertLost(reconnect(second));
    assertSubscribed(start(3));
  });

  it('an instance above the revision cannot keep later runs out', () => {
    assertSubscribed(world.subscribe('F', { id, instance: Number.MAX_SAFE_INTEGER }));
    assertSubscribed(start(3));
  });

  it('the calls of a replaced instance have no effect, although its master still serves its stream', () => {
    world.addAgent('a1');
    const older = start(2);
    acceptedAt(older.accept(older.offers()[0]!, [taskInfo('t1', 'a1')]));
    world.group.member(2).lag();
    start(3);
    const before = [stored(), world.stateMachine.tasks.get(id, 't1' as TaskId)];
    const calls: mesos.Call[] = [
      { type: 'KILL', kill: { task_id: { value: 't1' } } },
      { type: 'SUPPRESS', suppress: {} },
      { type: 'TEARDOWN' },
    ];
    const sequences = calls.map((call) => older.request({ ...call, framework_id }));
    world.settle();
    world.group.member(2).catchUp();
    assert.deepEqual([stored(), world.stateMachine.tasks.get(id, 't1' as TaskId)], before);
    for (const sequence of sequences)
      assert.equal(refusalCode(older.answer(sequence)), 'FRAMEWORK_DISCONNECTED');
  });

  it('a launch that is committed behind the newer subscription starts no task', () => {
    world.addAgent('a1');
    const older = start(2);
    older.session = world.openSession();
    const instance = newInstance();
    world.group.holding = true;
    world.subscribe('F', { id, at: 3, instance });
    const sequence = older.request({
      ...acceptCall(older.offers(), [taskInfo('t1', 'a1')]),
      framework_id,
    });
    world.settle();
    world.group.release();
    world.advance(10);
    assert.equal(refusalCode(older.answer(sequence)), 'FRAMEWORK_DISCONNECTED');
    assert.equal(world.stateMachine.tasks.ofFramework(id).length, 0);
  });

  it('without a stream, a replaced instance gets its stored replies, and its new calls are refused', () => {
    const older = start(2);
    const index = acceptedAt(older.ask({ type: 'SUPPRESS', suppress: {} }));
    start(1);
    assert.equal(acceptedAt(callWithoutStream(older, 2, { type: 'SUPPRESS', suppress: {} })), index);
    const message = { agent_id: { value: 'a' }, executor_id: { value: 'e' }, data: new Uint8Array(1) };
    const calls: mesos.Call[] = [
      { type: 'TEARDOWN' },
      { type: 'MESSAGE', message },
      { type: 'RECONCILE', reconcile: {} },
      { type: 'DECLINE_INVERSE_OFFERS', decline_inverse_offers: {} },
    ];
    for (const [n, call] of calls.entries())
      assert.equal(refusalCode(callWithoutStream(older, 3 + n, call)), 'FRAMEWORK_DISCONNECTED', call.type);
    assert.deepEqual([stored()?.status.kind, stored()?.suppressed], ['connected', []]);
  });

  it('keep their order across a restore, and an instance that the snapshot lacks reconnects', () => {
    const oldest = startAndLose();
    const older = startAndLose();
    const snapshot = snapshotOf(world.stateMachine);
    const newer = startAndLose();
    restore(snapshot);
    assertLost(reconnect(oldest));
    assertSubscribed(reconnect(newer));
    assertLost(reconnect(older));
    assertSubscribed(start(3));
  });
});
