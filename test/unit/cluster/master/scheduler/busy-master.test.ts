import assert from 'node:assert/strict';
import { MASTER_LIMITS } from '../../../../../lib/cluster/master/index.js';
import type { SchedulerLimits } from '../../../../../lib/cluster/master/scheduler/types.js';
import { World, resources, type FakeScheduler } from '../world.js';

function worldWith(limits: Partial<SchedulerLimits>): World {
  return new World({ members: 3, limits: { scheduler: { ...MASTER_LIMITS.scheduler, ...limits } } });
}

function lastAllowedSilence({ replies }: FakeScheduler, type: string): number | undefined {
  const events = replies.filter((reply) => reply.kind === 'event');
  return events.findLast(({ event }) => event.type === type)?.patienceMs;
}

describe('a busy master', () => {
  it('asks its frameworks to allow a longer silence, but only while it has a leader', () => {
    const world = worldWith({ allowedSilenceMs: 3000 });
    const scheduler = world.subscribe('F', { at: 2 });
    world.advance(2000);
    assert.deepEqual(
      [lastAllowedSilence(scheduler, 'SUBSCRIBED'), lastAllowedSilence(scheduler, 'HEARTBEAT')],
      [3000, 3000],
    );
    world.group.lose();
    world.advance(2000);
    assert.equal(lastAllowedSilence(scheduler, 'HEARTBEAT'), 0);
  });

  it('keeps its frameworks while only load keeps it behind the log', () => {
    const world = worldWith({});
    const scheduler = world.subscribe('F', { at: 2 });
    // A stale master takes no answer of the leader for one.
    world.group.member(1).quorum = false;
    world.group.member(2).overloaded = true;
    world.advance(10_000);
    assert.equal(scheduler.events('ERROR').length, 0);
    world.group.member(2).overloaded = false;
    world.advance(5_000);
    assert.equal(scheduler.ended, null);
  });

  it('sends reconciled states a few in each turn, to one framework after the other', () => {
    const world = worldWith({ reconciliationsPerTurn: 2 });
    const schedulers = ['F', 'G'].map((name) => world.subscribe(name));
    const order: number[] = [];
    for (const [i, scheduler] of schedulers.entries()) {
      scheduler.replies.push = (reply) => (reply.kind === 'event' ? order.push(i) : 0);
      const tasks = 'abcdef'.split('').map((value) => ({ task_id: { value } }));
      const framework_id = { value: scheduler.frameworkId };
      scheduler.request({ type: 'RECONCILE', framework_id, reconcile: { tasks } });
    }
    world.settle();
    assert.equal(order.join(''), '000011001111');
  });

  it('offers the agents of a lost master last', () => {
    const world = worldWith({});
    for (let i = 0; i < 10; i++)
      world.addAgent(`${i % 2 === 0 ? 'lost' : 'kept'}-${i}`, resources(1, 1024), 1 + (i % 2));
    world.group.kill(1);
    world.group.elect(3);
    const kinds = world
      .subscribe('F', { at: 2 })
      .offers()
      .map(({ agent_id }) => agent_id.value[0]);
    assert.equal(kinds.join(''), 'kkkkklllll');
  });

  it('keeps a slow framework that holds more offers of the former leader than its queue takes', () => {
    const world = worldWith({ messagesPerStream: 4 });
    const scheduler = world.subscribe('F', { at: 2 });
    for (let i = 0; i < 10; i++) world.addAgent(`a${i}`);
    const held = scheduler.offers().map(({ id }) => id.value);
    scheduler.reading = false;
    world.group.kill(1);
    world.group.elect(3);
    scheduler.drain();
    assert.equal(scheduler.ended, undefined);
    assert.equal(held.length, 10);
    assert.deepEqual(
      scheduler.events('RESCIND').map(({ rescind }) => rescind.offer_id.value),
      held,
    );
  });
});
