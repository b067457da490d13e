import assert from 'node:assert/strict';
import fc from 'fast-check';
import type { Scheduler } from '../../../../lib/client/index.js';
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
    const scheduler = await rig.replica({ sessionTimeoutMs: 600_000 });
    const got: string[] = [];
    const all = Promise.all(['a', 'b', 'c'].map(async (id) => got.push(await runner(scheduler)(id))));
    await rig.running(scheduler, 'c');
    rig.replyDelaysMs.set(ATTACH, 600_000);
    for (const id of ['c', 'a', 'b']) await rig.end(scheduler, id);
    rig.replyDelaysMs.clear();
    assert.deepEqual(got, []);
    await rig.awaited(all);
    assert.deepEqual(got, ['c', 'a', 'b']);
  });

  it('never waits for a result that the program has not asked for', async () => {
    const scheduler = await rig.replica();
    await rig.awaited(Promise.all([scheduler.submit(task('early')), scheduler.submit(task('never'))]));
    const result = scheduler.run(task('late'));
    for (const id of ['early', 'late']) await rig.end(scheduler, id);
    assert.equal((await rig.awaited(result)).id, 'late');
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
