import assert from 'node:assert/strict';
import fc from 'fast-check';
import { Deferred } from '../../../../lib/client/connection/deferred.js';
import { Scheduler } from '../../../../lib/client/index.js';
import type { Dial, StreamTypes } from '../../../../lib/client/internal/index.js';
import { ResultOrder } from '../../../../lib/client/scheduler/result-order.js';
import { schedulersService } from '../../../../lib/protocol/wire/index.js';
import { VirtualTime } from '../../../support/virtual-time.js';
import { ClientRig, task } from './rig.js';

const ATTACH = schedulersService.methods.attach.path;

type Race = (run: (id: string) => Promise<string>) => Promise<string>;

describe("the order of a Scheduler's results", () => {
  let rig: ClientRig;
  beforeEach(() => (rig = new ClientRig()));

  const runner = (scheduler: Scheduler) => (id: string) => scheduler.run(task(id)).then(() => id);

  /** Runs a race while its tasks end in this order, and then again from the stored results. Returns both winners. */
  async function winnersOf(race: Race, ends: readonly string[]): Promise<string[]> {
    const first = await rig.replica();
    const live = race(runner(first));
    for (const id of ends) await rig.end(first, id);
    await rig.awaited(Promise.all([live, first.close()]));
    rig.replyDelaysMs.set(ATTACH, 50);
    return [await live, await rig.awaited(race(runner(await rig.replica())))];
  }

  // A result that the program never asks for turns off the shortcut for consecutive results.
  for (const hasStranger of [false, true])
    describe(hasStranger ? "after another program's result" : 'in a scheduler of its own', () => {
      beforeEach(async () => {
        if (!hasStranger) return;
        const other = await rig.submitter();
        await rig.awaited(other.submit(task('stranger')));
        await rig.end(other, 'stranger');
      });

      it('publishes only the first winner of a race, also after a restart', async () => {
        const race: Race = async (run) => run(`publish-${await Promise.race([run('slow'), run('fast')])}`);
        const winners = await winnersOf(race, ['fast', 'publish-fast', 'slow']);
        assert.deepEqual(winners, ['publish-fast', 'publish-fast']);
      });

      const chained: Race = (run) => Promise.race([run('c'), run('a').then(() => run('b'))]);
      for (const [ends, winner] of [
        [['a', 'b', 'c'], 'b'],
        [['a', 'c', 'b'], 'c'],
        [['c', 'a', 'b'], 'c'],
      ] as const)
        it(`replays a race of a, then b, against c, when they ended as ${ends.join(', ')}`, async () => {
          assert.deepEqual(await winnersOf(chained, ends), [winner, winner]);
        });

      it('replays a race of a result that the program has had before against a new one', async () => {
        const race: Race = async (run) => {
          const later = run('c');
          await run('a');
          return Promise.race([later, run('a')]);
        };
        assert.deepEqual(await winnersOf(race, ['a', 'c']), ['a', 'a']);
      });

      it('replays a race whose calls take several requests', async () => {
        const race: Race = (run) =>
          Promise.race([...Array.from({ length: 600 }, () => run('slow')), run('fast')]);
        assert.deepEqual(await winnersOf(race, ['fast', 'slow']), ['fast', 'fast']);
      });
    });

  it('keeps the order of results that were committed while the stream was cut off', async () => {
    const [scheduler, other] = [await rig.submitter(), await rig.submitter()];
    const got: string[] = [];
    // The watches of so many tasks take two requests on the next stream.
    const ids = Array.from({ length: 501 }, (_, i) => `t${i}`);
    for (const id of ids) scheduler.run(task(id, { cpus: 100 })).catch(() => got.push(id));
    await rig.pass(1_000);
    rig.replyDelaysMs.set(ATTACH, 600_000);
    const ends = ['t500', 't0', 't7'];
    for (const id of ends) void other.cancel(id);
    await rig.pass(1_000);
    rig.replyDelaysMs.set(ATTACH, 50);
    assert.equal(got.length, 0);
    await rig.group.time.until('the results arrive', () => got.length === ends.length);
    assert.deepEqual(got, ends);
  });

  it('sends the calls of one turn in one request, but a cancel or forget apart from other calls for its task', async () => {
    const { dial, world } = rig.clientPorts;
    const requests: string[] = [];
    const recording: Dial = (address) => {
      const connection = dial(address);
      const open = connection.open.bind(connection);
      connection.open = (method, handlers) => {
        const stream = open(method, handlers);
        const write: typeof stream.write = (request) => {
          const { steps } = request as StreamTypes['attach']['request'];
          if (steps !== undefined) requests.push(steps.flatMap((step) => Object.keys(step)).join(' '));
          return stream.write(request);
        };
        return { write, cancel: () => stream.cancel() };
      };
      return connection;
    };
    const client = await rig.awaited(
      Scheduler.start({ name: 's', addresses: ['m1:1'] }, { dial: recording, world }),
    );
    requests.length = 0;
    const calls = [
      client.submit(task('a')),
      client.forget('b'),
      client.forget('c'),
      client.submit(task('d')),
      client.submit(task('b', { cpus: 999 })),
      client.cancel('b'),
      client.forget('b'),
      client.submit({ command: 'true', cpus: 0.1, memMb: 32 }),
      client.forget('e'),
    ];
    await rig.awaited(Promise.all(calls));
    assert.deepEqual(requests, [
      'submit forget forget submit',
      'submit',
      'cancel',
      'forget',
      'submit',
      'forget',
    ]);
  });

  it('never waits for a result that the program has not asked for', async () => {
    const scheduler = await rig.replica();
    await rig.awaited(Promise.all([scheduler.submit(task('early')), scheduler.submit(task('never'))]));
    const result = scheduler.run(task('late'));
    for (const id of ['early', 'late']) await rig.end(scheduler, id);
    assert.equal((await rig.awaited(result)).id, 'late');
  });

  it('holds a stored result back during a transfer, after which the program asks for an earlier one', async () => {
    const time = new VirtualTime();
    const order = new ResultOrder(time, { hasAnswered: () => true });
    const [upload, got] = [new Deferred<void>(), [] as number[]];
    const held = order.holdDuring(upload.promise);
    order.add(2, () => got.push(2), true);
    time.advance(1);
    upload.resolve();
    await held;
    order.add(1, () => got.push(1), true);
    time.advance(1);
    assert.deepEqual(got, [1, 2]);
  });

  it('hands out any results that arrive together from the lowest order up', () => {
    fc.assert(
      fc.property(fc.array(fc.integer({ min: 1, max: 50 })), (orders) => {
        const time = new VirtualTime();
        const order = new ResultOrder(time, { hasAnswered: () => true });
        const got: number[] = [];
        for (const one of orders) order.add(one, () => got.push(one));
        time.advance(1);
        assert.deepEqual(
          got,
          orders.toSorted((a, b) => a - b),
        );
      }),
    );
  });
});
