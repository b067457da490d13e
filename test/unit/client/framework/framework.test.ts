import assert from 'node:assert/strict';
import {
  Framework,
  type FrameworkOptions,
  type Offer,
  type TaskStatus,
} from '../../../../lib/client/index.js';
import { outcomeOf } from '../outcome.js';
import { ADDRESSES, FakeGroup } from '../fake-group.js';
import { VirtualWorld } from '../world.js';

const AGENT = { value: 'agent-1' };

function offer(id: string): Offer {
  return { id: { value: id }, framework_id: { value: 'framework-1' }, agent_id: AGENT, hostname: 'h' };
}

function status(uuid: string | null, state: TaskStatus['state'] = 'TASK_RUNNING'): TaskStatus {
  const base = { task_id: { value: 't' }, state, agent_id: AGENT };
  return uuid === null ? base : { ...base, uuid: Buffer.from(uuid) };
}

describe('the framework driver', () => {
  let world: VirtualWorld;
  let group: FakeGroup;
  let heard: string[];
  let made: Framework[];

  beforeEach(() => {
    world = new VirtualWorld();
    group = new FakeGroup();
    heard = [];
    made = [];
  });

  afterEach(async () => {
    for (const framework of made) await framework.close();
    await world.settle();
    assert.equal(world.armed, 0, 'a closed client leaves no timer');
    assert.equal(group.network.connections.size, 0, 'a closed client leaves no connection');
  });

  function make(options: Partial<FrameworkOptions> = {}): Framework {
    const framework = new Framework(
      {
        addresses: ADDRESSES,
        name: 'test',
        ...options,
        handlers: {
          subscribed: ({ frameworkId, resumed }) => void heard.push(`subscribed ${frameworkId} ${resumed}`),
          offers: (offers) => void heard.push(...offers.map(({ id }) => `offer ${id.value}`)),
          rescind: (id) => void heard.push(`rescind ${id}`),
          update: ({ state }) => void heard.push(`update ${state}`),
          disconnected: () => void heard.push('disconnected'),
          ...options.handlers,
        },
      },
      { dial: group.network.dial, world },
    );
    made.push(framework);
    return framework;
  }

  it('draws an id of its own, subscribes, and hears that it begins', async () => {
    const id = await make().start();
    assert.match(id, /^[0-9a-f]{32}$/);
    assert.deepEqual(heard, [`subscribed ${id} false`]);
  });

  describe('with a call that its master has not answered', () => {
    beforeEach(async () => {
      await make().start();
      // Its pings go unanswered too.
      group.answers.set('status', () => new Promise(() => {}));
      group.manner = 'lose';
      void outcomeOf(made[0]!.revive());
    });

    afterEach(() => void (group.manner = 'answer'));

    async function every(ms: number, times: number, act: () => void): Promise<void> {
      for (let i = 0; i < times; i++) {
        act();
        await world.advance(ms);
      }
    }

    const hasLeft = (): boolean => heard.includes('disconnected');

    it('puts up with as much silence as the master asked for, and no more', async () => {
      await every(2800, 1, () => group.tell({ type: 'HEARTBEAT' }, 3000));
      assert.equal(hasLeft(), false);
      await world.advance(400);
      assert.equal(hasLeft(), true);
    });

    it('stays for as long as the master says that it works on it', async () => {
      await every(500, 40, () => group.tell({ type: 'HEARTBEAT' }, 600));
      assert.equal(hasLeft(), false);
    });

    it('takes any event as a heartbeat, but not as an answer', async () => {
      await every(400, 7, () => group.tell({ type: 'HEARTBEAT' }));
      assert.equal(hasLeft(), false);
      await every(400, 1, () => group.tell({ type: 'HEARTBEAT' }));
      assert.equal(hasLeft(), true);
    });
  });

  it('reads what has arrived before it takes its master for silent', async () => {
    await make().start();
    await world.advance(15_005);
    group.tell({ type: 'HEARTBEAT' });
    await world.advance(1000);
    assert.equal(heard.includes('disconnected'), false);
    await world.advance(15_000);
    assert.equal(heard.includes('disconnected'), true);
  });

  it('has saved its id before the group hears of it', async () => {
    const saveId = (id: string): void => void heard.push(`saved ${id}, executed ${group.executed.length}`);
    const id = await make({ saveId }).start();
    assert.deepEqual(heard, [`saved ${id}, executed 0`, `subscribed ${id} false`]);
  });

  it('does not subscribe with an id that could not be saved', async () => {
    const saveId = (): Promise<void> => Promise.reject(new Error('disk full'));
    const { error } = await outcomeOf(make({ saveId }).start());
    assert.match(error?.message ?? '', /could not be saved/);
    assert.equal(group.frameworks.size, 0);
  });

  it('resubscribes with its id at the next member when its member dies', async () => {
    const id = await make().start();
    group.network.kill('m1:1');
    await world.advance(10);
    assert.deepEqual(group.subscribed, [
      { id, address: 'm1:1' },
      { id, address: 'm2:2' },
    ]);
    assert.deepEqual(heard, [`subscribed ${id} false`, 'disconnected', `subscribed ${id} true`]);
  });

  it('keeps the roles suppressed that it has suppressed when it subscribes again', async () => {
    const framework = make({ roles: ['a', 'b', 'c'] });
    await framework.start();
    await framework.suppress();
    await framework.revive(['b']);
    group.network.kill('m1:1');
    await world.advance(10);
    assert.deepEqual(group.suppressed, ['a', 'c']);
  });

  it('goes on as the framework of a former run when it is given an id', async () => {
    const saveId = (id: string): void => void heard.push(`saved ${id}`);
    assert.equal(await make({ id: 'framework-7', saveId }).start(), 'framework-7');
    assert.deepEqual(heard, ['subscribed framework-7 true']);
  });

  it('is not registered twice when the answer to its first SUBSCRIBE is lost', async () => {
    group.manner = 'mute';
    const id = make().start();
    await world.settle();
    group.manner = 'answer';
    group.network.kill('m1:1');
    await world.advance(10);
    assert.deepEqual([...group.frameworks], [await id]);
    assert.equal(group.subscribed.length, 2);
  });

  it('sends nothing on a new stream before it is subscribed', async () => {
    const framework = make();
    const declined = framework.decline(['o1']);
    await framework.start();
    await declined;
    assert.deepEqual(group.executed, ['SUBSCRIBE', 'DECLINE']);
  });

  it('keeps its new roles if it subscribes again before the reply to their update', async () => {
    const framework = make({ roles: ['old'] });
    await framework.start();
    group.manner = 'mute';
    const updates = [framework.setRoles(['newer']), framework.setRoles(['newest'])];
    await world.settle();
    group.manner = 'answer';
    group.network.kill('m1:1');
    await world.advance(100);
    await Promise.all(updates);
    assert.deepEqual([group.subscribed.length, group.roles], [2, ['newest']]);
  });

  it('declines the offer of a launch that fails in the program itself', async () => {
    const framework = make({ transactions: true });
    await framework.start();
    await assert.rejects(framework.accept(['o1'], [], { transaction: [null as never] }));
    await world.advance(1000);
    assert.deepEqual(group.executed, ['SUBSCRIBE', 'DECLINE']);
  });

  it('sends an unanswered ACCEPT again with the same sequence: its tasks are launched once', async () => {
    const framework = make();
    await framework.start();
    group.manner = 'mute';
    const accepted = framework.accept(['o1'], []);
    await world.settle();
    group.manner = 'answer';
    group.network.kill('m1:1');
    await world.advance(10);
    assert.ok((await accepted).index > 0);
    const accepts = group.arrivals.filter(({ type }) => type === 'ACCEPT');
    assert.equal(accepts.length, 2);
    assert.equal(accepts[0]?.sequence, accepts[1]?.sequence);
    assert.equal(group.executed.filter((type) => type === 'ACCEPT').length, 1);
  });

  it('tells "not done" from "unknown" when time is up', async () => {
    const framework = make({ callTimeoutMs: 5000 });
    await framework.start();
    group.manner = 'mute';
    const sent = outcomeOf(framework.kill('t1'));
    await world.settle();
    for (const address of ADDRESSES) group.network.kill(address);
    const unsent = outcomeOf(framework.kill('t2'));
    await world.advance(6000);
    assert.equal((await sent).error?.certainty, 'unknown');
    assert.equal((await unsent).error?.certainty, 'not-done');
    group.manner = 'answer';
  });

  it('acknowledges an update after its handler has resolved', async () => {
    let finish = (): void => undefined;
    const handlers = { update: () => new Promise<void>((resolve) => (finish = resolve)) };
    await make({ handlers }).start();
    group.tell({ type: 'UPDATE', update: { status: status('u1') } });
    await world.settle();
    assert.ok(!group.executed.includes('ACKNOWLEDGE'));
    finish();
    await world.settle();
    assert.ok(group.executed.includes('ACKNOWLEDGE'));
  });

  it('hands an update that comes twice to its handler once, and acknowledges it twice', async () => {
    await make().start();
    group.tell({ type: 'UPDATE', update: { status: status('u1') } });
    await world.settle();
    group.tell({ type: 'UPDATE', update: { status: status('u1') } });
    await world.settle();
    assert.equal(heard.filter((line) => line === 'update TASK_RUNNING').length, 1);
    assert.equal(group.executed.filter((type) => type === 'ACKNOWLEDGE').length, 2);
  });

  it('hands an update over once, however many others come while its handler runs', async () => {
    let calls = 0;
    const handlers = {
      update: ({ uuid }: TaskStatus): Promise<void> | undefined => {
        if (Buffer.from(uuid!).toString() !== 'slow') return undefined;
        calls++;
        return new Promise(() => undefined);
      },
    };
    await make({ handlers }).start();
    group.tell({ type: 'UPDATE', update: { status: status('slow') } });
    for (let i = 0; i < 10_001; i++) group.tell({ type: 'UPDATE', update: { status: status(`u${i}`) } });
    group.tell({ type: 'UPDATE', update: { status: status('slow') } });
    await world.settle();
    assert.equal(calls, 1);
  });

  it('takes handlers that return something', async () => {
    const errors: unknown[] = [];
    const held = new Set(['o1']);
    const handlers = {
      rescind: (id: string) => held.delete(id),
      disconnected: () => held.size,
      error: (error: unknown) => void errors.push(error),
    };
    await make({ handlers }).start();
    group.tell({ type: 'OFFERS', offers: { offers: [offer('o1')] } });
    await world.settle();
    group.network.kill('m1:1');
    await world.advance(10);
    assert.deepEqual(errors, []);
    assert.equal(held.size, 0);
  });

  it('acknowledges an update whose handler returned something', async () => {
    const states = new Map<string, string>();
    const errors: unknown[] = [];
    // As a program in JavaScript may have it: the types ask for nothing or a promise.
    const update = (({ task_id: task, state }: TaskStatus) =>
      states.set(task.value, state)) as unknown as () => void;
    await make({ handlers: { update, error: (error) => void errors.push(error) } }).start();
    group.tell({ type: 'UPDATE', update: { status: status('u1') } });
    await world.settle();
    assert.deepEqual(errors, []);
    assert.ok(group.executed.includes('ACKNOWLEDGE'));
  });

  it('stays connected when the event loop stalls for a second while a call is in flight', async () => {
    const framework = make();
    await framework.start();
    group.manner = 'mute';
    const reconciled = outcomeOf(framework.reconcile());
    await world.settle();
    world.stall(1000);
    await world.advance(50);
    assert.ok(!heard.includes('disconnected'));
    await framework.close();
    await reconciled;
  });

  it('hands over every update without a uuid, and acknowledges none', async () => {
    await make().start();
    group.tell({ type: 'UPDATE', update: { status: status(null) } });
    group.tell({ type: 'UPDATE', update: { status: status(null) } });
    await world.settle();
    assert.equal(heard.filter((line) => line === 'update TASK_RUNNING').length, 2);
    assert.ok(!group.executed.includes('ACKNOWLEDGE'));
  });

  it('reports no error for a call of a handler that its own teardown cuts off', async () => {
    const errors: unknown[] = [];
    const declined: Promise<unknown>[] = [];
    const framework: Framework = make({
      handlers: {
        offers: async () => {
          await framework.teardown();
          declined.push(framework.decline(['o1']));
          await declined[0];
        },
        error: (error) => void errors.push(error),
      },
    });
    await framework.start();
    group.tell({ type: 'OFFERS', offers: { offers: [offer('o1')] } });
    await world.settle();
    assert.equal((await outcomeOf(declined[0]!)).error?.code, 'SHUTTING_DOWN');
    assert.deepEqual(errors, []);
  });

  it('does not acknowledge an update whose handler failed, and takes it again', async () => {
    const errors: unknown[] = [];
    let calls = 0;
    const handlers = {
      update: () => {
        calls++;
        if (calls === 1) throw new Error('disk full');
      },
      error: (error: unknown) => void errors.push(error),
    };
    await make({ handlers }).start();
    group.tell({ type: 'UPDATE', update: { status: status('u1') } });
    await world.settle();
    assert.ok(!group.executed.includes('ACKNOWLEDGE'));
    assert.equal((errors[0] as Error).message, 'disk full');
    group.tell({ type: 'UPDATE', update: { status: status('u1') } });
    await world.settle();
    assert.equal(calls, 2);
    assert.ok(group.executed.includes('ACKNOWLEDGE'));
  });

  it('delivers an update again, with growing delays, until its handler succeeds', async () => {
    const times: number[] = [];
    const update = (): void => {
      if (times.push(world.clock.monotonicMs()) < 4) throw new Error('disk full');
    };
    await make({ handlers: { update, error: () => {} } }).start();
    group.tell({ type: 'UPDATE', update: { status: status('u1') } });
    await world.advance(5000);
    assert.deepEqual(
      times.map((time) => time - times[0]!),
      [0, 100, 300, 700],
    );
    assert.equal(group.executed.filter((type) => type === 'ACKNOWLEDGE').length, 1);
  });

  it('delivers the status of an operation again after its handler rejects', async () => {
    let calls = 0;
    const operationUpdate = async (): Promise<void> => {
      if (++calls === 1) throw new Error('disk full');
    };
    await make({ handlers: { operationUpdate, error: () => {} } }).start();
    const finished = {
      state: 'OPERATION_FINISHED',
      operation_id: { value: 'o' },
      uuid: { value: Buffer.from('u') },
    } as const;
    group.tell({ type: 'UPDATE_OPERATION_STATUS', update_operation_status: { status: finished } });
    await world.advance(1000);
    assert.equal(calls, 2);
    assert.ok(group.executed.includes('ACKNOWLEDGE_OPERATION_STATUS'));
  });

  it('asks again for a status without a uuid whose handler failed', async () => {
    const update = (): void => assert.fail('disk full');
    await make({ handlers: { update, error: () => {} } }).start();
    group.tell({ type: 'UPDATE', update: { status: status(null, 'TASK_UNREACHABLE') } });
    await world.advance(1000);
    assert.deepEqual(
      group.calls.map((call) => call.type === 'RECONCILE' && call.reconcile),
      [{ tasks: [{ task_id: { value: 't' } }] }],
    );
  });

  it('does not deliver an update again that the failing handler has acknowledged', async () => {
    let calls = 0;
    const update = (one: TaskStatus): void => {
      calls++;
      void framework.acknowledge(one);
      throw new Error('too late');
    };
    const framework = make({ acknowledge: 'manual', handlers: { update, error: () => {} } });
    await framework.start();
    group.tell({ type: 'UPDATE', update: { status: status('u1') } });
    await world.advance(5000);
    assert.equal(calls, 1);
  });

  it('passes inverse offers on, and rescinds the unanswered ones', async () => {
    const framework = make({
      handlers: {
        inverseOffers: (offers) => void heard.push(...offers.map(({ id }) => `inverse ${id.value}`)),
        rescindInverseOffer: (id) => void heard.push(`rescind ${id}`),
      },
    });
    await framework.start();
    const unavailability = { start: { nanoseconds: '1' } };
    const inverse_offers = ['a', 'b', 'c'].map((id) => ({ ...offer(id), unavailability }));
    group.tell({ type: 'INVERSE_OFFERS', inverse_offers: { inverse_offers } });
    await world.settle();
    await framework.acceptInverseOffers(['a']);
    await framework.declineInverseOffers(['b']);
    for (const value of ['a', 'b', 'c'])
      group.tell({ type: 'RESCIND_INVERSE_OFFER', rescind_inverse_offer: { inverse_offer_id: { value } } });
    await world.settle();
    assert.deepEqual(heard.slice(1), ['inverse a', 'inverse b', 'inverse c', 'rescind c']);
    assert.deepEqual(group.executed.slice(1), ['ACCEPT_INVERSE_OFFERS', 'DECLINE_INVERSE_OFFERS']);
  });

  it('sends messages to an executor, and shuts it down', async () => {
    const framework = make();
    await framework.start();
    await framework.message('agent-1', 'e', 'hi');
    await framework.shutdown('agent-1', 'e');
    const target = { agent_id: AGENT, executor_id: { value: 'e' } };
    const framework_id = { value: framework.id };
    assert.deepEqual(group.calls, [
      { type: 'MESSAGE', framework_id, message: { ...target, data: Buffer.from('hi') } },
      { type: 'SHUTDOWN', framework_id, shutdown: target },
    ]);
  });

  it('refuses a transaction without the option, and sends nothing', async () => {
    const framework = make();
    await framework.start();
    const transaction = [{ op: 'create', path: '/a' }] as const;
    await assert.rejects(framework.kill('t', { transaction }), /option transactions: true/);
    assert.deepEqual(group.calls, []);
  });

  it('ends once a call finds that its fence is gone', async () => {
    const framework = make({ fence: { path: '/lock/a', token: 7 } });
    await framework.start();
    assert.deepEqual(group.requests[0]!.fence, {
      contender: '/lock/a',
      token: 7,
      release_on_disconnect: false,
    });
    group.refusing = 'LOCK_LOST';
    await assert.rejects(framework.revive(), { code: 'LOCK_LOST' });
    assert.equal((await framework.whenEnded())?.code, 'LOCK_LOST');
  });

  it('never acknowledges without its transaction an update whose transaction was refused', async () => {
    const framework = make({ transactions: true, acknowledge: 'manual' });
    await framework.start();
    group.tell({ type: 'UPDATE', update: { status: status('u1') } });
    await world.settle();
    group.refusing = 'NODE_EXISTS';
    await assert.rejects(
      framework.acknowledge(status('u1'), { transaction: [{ op: 'create', path: '/a' }] }),
    );
    group.refusing = null;
    group.tell({ type: 'UPDATE', update: { status: status('u1') } });
    await world.advance(5000);
    assert.deepEqual(group.calls, []);
  });

  it('acknowledges until the group has taken it in', async () => {
    await make({ callTimeoutMs: 2000 }).start();
    group.tell({ type: 'UPDATE', update: { status: status('u1') } });
    group.manner = 'lose';
    await world.advance(2500);
    assert.ok(!group.executed.includes('ACKNOWLEDGE'));
    group.manner = 'answer';
    await world.advance(2000);
    assert.ok(group.executed.includes('ACKNOWLEDGE'));
  });

  it('takes calls of the program however many updates come at once', async () => {
    const killed: ReturnType<typeof outcomeOf>[] = [];
    const update = ({ uuid }: TaskStatus): void => {
      if (Buffer.from(uuid!).toString() === 'u11999') killed.push(outcomeOf(framework.kill('t')));
    };
    const framework = make({ handlers: { update } });
    await framework.start();
    for (let i = 0; i < 12_000; i++) group.tell({ type: 'UPDATE', update: { status: status(`u${i}`) } });
    await world.settle();
    assert.deepEqual(
      (await Promise.all(killed)).map(({ kind, error }) => error?.code ?? kind),
      ['done'],
    );
    await world.advance(1500);
    assert.equal(group.executed.filter((type) => type === 'ACKNOWLEDGE').length, 12_000);
  });

  it('leaves acknowledging to the program if asked to', async () => {
    const framework = make({ acknowledge: 'manual' });
    await framework.start();
    group.tell({ type: 'UPDATE', update: { status: status('u1') } });
    await world.settle();
    assert.ok(!group.executed.includes('ACKNOWLEDGE'));
    await framework.acknowledge(status('u1'));
    assert.ok(group.executed.includes('ACKNOWLEDGE'));
  });

  describe('with a manual acknowledgement that timed out', () => {
    let framework: Framework;

    beforeEach(async () => {
      framework = make({ acknowledge: 'manual', callTimeoutMs: 2000 });
      await framework.start();
      group.tell({ type: 'UPDATE', update: { status: status('u1') } });
      await world.settle();
      group.manner = 'lose';
      const outcome = outcomeOf(framework.acknowledge(status('u1')));
      await world.advance(2500);
      assert.equal((await outcome).error?.certainty, 'unknown');
      group.manner = 'answer';
      await world.advance(2000);
    });

    it("keeps sending it, so that the task's later updates do not stall", () => {
      assert.equal(group.executed.filter((type) => type === 'ACKNOWLEDGE').length, 1);
    });

    it('lets the program repeat it, although the masters no longer know the update', async () => {
      group.refusing = 'UNKNOWN_UPDATE';
      assert.deepEqual(await framework.acknowledge(status('u1')), { index: 0 });
      assert.equal((await outcomeOf(framework.acknowledge(status('u2')))).error?.code, 'UNKNOWN_UPDATE');
    });
  });

  it('rescinds the open offers of a broken connection', async () => {
    const framework = make();
    await framework.start();
    group.tell({ type: 'OFFERS', offers: { offers: [offer('o1'), offer('o2')] } });
    await world.settle();
    await framework.decline(['o1']);
    group.network.kill('m1:1');
    await world.settle();
    assert.deepEqual(heard.slice(1, 5), ['offer o1', 'offer o2', 'rescind o2', 'disconnected']);
  });

  it('takes a connection without events for three heartbeats for dead', async () => {
    await make().start();
    await world.advance(14_900);
    assert.equal(group.subscribed.length, 1);
    group.network.conditions.set('m1:1', 'stuck');
    await world.advance(200);
    assert.equal(group.subscribed.at(-1)?.address, 'm2:2');
  });

  it('stays on a quiet connection that sends heartbeats', async () => {
    await make().start();
    for (let i = 0; i < 10; i++) {
      await world.advance(5000);
      group.tell({ type: 'HEARTBEAT' });
    }
    assert.equal(group.subscribed.length, 1);
  });

  it('ends when the group refuses its SUBSCRIBE for good', async () => {
    group.removed.add('framework-1');
    const framework = make({ id: 'framework-1' });
    assert.equal((await outcomeOf(framework.start())).error?.code, 'FRAMEWORK_REMOVED');
    assert.equal((await framework.whenEnded())?.code, 'FRAMEWORK_REMOVED');
  });

  it('ends when it is removed while it is connected', async () => {
    const framework = make();
    group.removed.add(await framework.start());
    group.tell({ type: 'ERROR', error: { message: 'Framework has been removed' } });
    await world.advance(10);
    assert.equal((await framework.whenEnded())?.code, 'FRAMEWORK_REMOVED');
  });

  it('subscribes again when its stream is ended because its master was cut off', async () => {
    await make().start();
    group.tell({ type: 'ERROR', error: { message: 'Framework was marked disconnected' } });
    await world.advance(10);
    assert.equal(group.subscriber, 'm2:2');
  });

  it('subscribes again when the group was taken back to a snapshot while its SUBSCRIBE was on the way', async () => {
    const framework = make();
    await framework.start();
    group.refusing = 'RESTORED';
    group.network.sever('m1:1');
    await world.advance(1);
    assert.equal(group.arrivals.at(-1)?.type, 'SUBSCRIBE');
    group.refusing = null;
    await world.advance(500);
    assert.equal(heard.at(-1), `subscribed ${framework.id} true`);
  });

  it('does not fight with another scheduler that subscribed under its id', async () => {
    const framework = make();
    await framework.start();
    group.tell({ type: 'ERROR', error: { message: 'Framework failed over' } });
    assert.equal((await framework.whenEnded())?.message, 'Framework failed over');
    await world.advance(1000);
    assert.equal(group.subscribed.length, 1);
  });

  it('subscribes again if the stream that took its place may be its own earlier attempt', async () => {
    await make().start();
    group.manner = 'lose';
    group.network.sever('m1:1');
    await world.advance(10);
    group.network.sever('m2:2');
    group.manner = 'answer';
    await world.advance(10);
    assert.equal(group.subscriber, 'm3:3');
    group.tell({ type: 'ERROR', error: { message: 'Framework failed over' } });
    await world.advance(600);
    assert.notEqual(group.subscriber, null);
    assert.equal(heard.filter((line) => line.startsWith('subscribed')).length, 3);
  });

  it('names the same instance in every SUBSCRIBE, also after a lost reply and in a new session', async () => {
    const framework = make();
    await framework.start();
    group.expireSessions();
    await framework.revive();
    group.manner = 'mute';
    group.network.sever('m1:1');
    await world.advance(10);
    group.network.sever('m2:2');
    group.manner = 'answer';
    await world.advance(10);
    assert.equal(group.openedSessions.length, 2);
    assert.deepEqual(group.instances, [101, 101, 101]);
  });

  it('is a newer instance than the former run whose id it is given', async () => {
    await make({ id: await make().start() }).start();
    assert.deepEqual(group.instances, [101, 103]);
  });

  it('lowers its instance to the revision of a cluster that was formed anew, so that later runs can win', async () => {
    await make().start();
    group.revision = 5;
    for (const address of ['m1:1', 'm2:2']) {
      group.network.sever(address);
      await world.advance(10);
    }
    assert.deepEqual(group.instances, [101, 101, 6]);
  });

  it('ends as if replaced when its reconnection loses, and sends none of its waiting calls', async () => {
    const framework = make();
    await framework.start();
    group.manner = 'lose';
    group.network.sever('m1:1');
    await world.advance(10);
    const killed = outcomeOf(framework.kill('t'));
    group.newestInstance = group.revision + 1;
    group.manner = 'answer';
    const ended = outcomeOf(framework.whenEnded());
    group.network.sever('m2:2');
    await world.advance(1000);
    assert.deepEqual(group.executed, ['SUBSCRIBE']);
    assert.equal(group.instances.length, 3);
    const { value } = await ended;
    assert.deepEqual([value?.code, value?.message], ['FRAMEWORK_DISCONNECTED', 'Framework failed over']);
    assert.equal((await killed).error?.certainty, 'not-done');
  });

  it('gives up starting after the time it was given, with the reason', async () => {
    for (const address of ADDRESSES) group.network.conditions.set(address, 'refusing');
    const started = outcomeOf(make().start(4200));
    await world.advance(4300);
    const { error } = await started;
    assert.equal(error?.code, 'UNREACHABLE');
    assert.match(error?.message ?? '', /no serving master for 4\.2 s: m1:1 refused/);
  });

  it('waits out an election: its members refuse for a second, then it is subscribed', async () => {
    group.refusing = 'NO_LEADER';
    const started = make().start();
    await world.advance(1000);
    group.refusing = null;
    await world.advance(500);
    assert.equal(await started, group.subscribed[0]?.id);
  });

  it('makes calls in a new session when the group forgot the old one, and stays subscribed', async () => {
    const framework = make();
    await framework.start();
    group.expireSessions();
    await framework.revive();
    assert.deepEqual(group.executed, ['SUBSCRIBE', 'REVIVE']);
    assert.equal(group.openedSessions.length, 2);
    assert.equal(group.subscribed.length, 1);
  });

  it('is closed by teardown', async () => {
    const framework = make();
    await framework.start();
    await framework.teardown();
    assert.equal(await framework.whenEnded(), null);
    assert.deepEqual(group.executed, ['SUBSCRIBE', 'TEARDOWN']);
  });

  it('takes the removal of the framework for the answer to a teardown whose own answer was lost', async () => {
    const framework = make();
    const id = await framework.start();
    group.manner = 'mute';
    const removed = outcomeOf(framework.teardown());
    await world.settle();
    group.manner = 'answer';
    group.removed.add(id);
    group.network.kill('m1:1');
    await world.advance(100);
    assert.equal((await removed).kind, 'done');
    assert.equal(await framework.whenEnded(), null);
  });
});
