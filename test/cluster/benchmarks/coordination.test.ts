import assert from 'node:assert/strict';
import type { HeldLock } from '../../../bench/coordination/clients/client.js';
import { contend } from '../../../bench/coordination/contention.js';
import { Arrivals } from '../../../bench/coordination/fan-out.js';
import { HeldPair } from '../../../bench/coordination/leader-kills.js';
import { loadTable } from '../../../bench/coordination/loads/table.js';
import type { Settings } from '../../../bench/coordination/parts.js';
import { summaryLines } from '../../../bench/coordination/summary.js';

type Fault = 'grants-at-once' | 'repeats-token' | 'loses-lock';

/** A lock in memory, with a planted fault or none. */
function lockWith(fault?: Fault) {
  let released: Promise<void> = Promise.resolve();
  let contenders = 0;
  return {
    contenders: () => Promise.resolve(contenders),
    lock: async (): Promise<HeldLock> => {
      const token = ++contenders;
      const earlier = released;
      let free = (): void => {};
      released = new Promise((resolve) => (free = resolve));
      if (fault !== 'grants-at-once') await earlier;
      const release = (): Promise<boolean> => {
        free();
        return Promise.resolve(fault !== 'loses-lock');
      };
      return { token: fault === 'repeats-token' ? 1 : token, release };
    },
  };
}

describe('the coordination benchmark', () => {
  const once = (fault?: Fault) => {
    const lock = lockWith(fault);
    return contend([lock, lock, lock], '/lock', { seconds: 0, isWarmUp: false });
  };

  it('counts the handovers of a sound lock', async () => {
    assert.equal((await once()).handovers, 3);
  });

  it('fails on two holders, a token that does not rise, and a lost lock', async () => {
    await assert.rejects(once('grants-at-once'), /contenders 0 and 1 held \/lock at once/);
    await assert.rejects(once('repeats-token'), /token 1 after 1/);
    await assert.rejects(once('loses-lock'), /contender 0 lost \/lock/);
  });

  it('counts a lock as lost if its waiter got it early, or its holder no longer had it', async () => {
    const handOver = async (fault?: Fault) => {
      const lock = lockWith(fault);
      return (await HeldPair.queue(lock, lock, '/lock')).handOver();
    };
    assert.equal(typeof (await handOver()), 'number');
    assert.equal(await handOver('grants-at-once'), null);
    assert.equal(await handOver('loses-lock'), null);
  });

  it('waits for the last watcher', async () => {
    const arrivals = new Arrivals(2);
    const { value, arrived } = arrivals.expect();
    arrivals.note(0, value);
    assert.equal(await Promise.race([arrived, Promise.resolve('waiting')]), 'waiting');
    arrivals.note(1, null);
    assert.equal(typeof (await arrived), 'number');
  });

  it('takes neither a repeated event nor an old value for an arrival', async () => {
    const repeated = new Arrivals(2);
    const { arrived } = repeated.expect();
    repeated.note(0, null);
    repeated.note(0, null);
    await assert.rejects(arrived, /watcher 0 got change 1 twice/);

    const stale = new Arrivals(1);
    const { value } = stale.expect();
    stale.note(0, value);
    const second = stale.expect();
    stale.note(0, value);
    await assert.rejects(second.arrived, /watcher 0 got change 1/);
  });

  it("divides Tepui's figure by that of the best other system", () => {
    const cpu = { serversMs: 1, clientsMs: 1 };
    const rate = (perSecond: number) => ({ perSecond, ...cpu });
    const delay = (medianMs: number) => ({ medianMs, p90Ms: 99, ...cpu });
    const ratios = (results: Parameters<typeof summaryLines>[0]) =>
      summaryLines(results, {} as Settings).flatMap((line) => /ratio.*: (.*)/.exec(line)?.[1] ?? []);
    const lock = { tepui: rate(300), etcd: rate(100), zookeeper: rate(200) };
    const watch = { tepui: delay(30), etcd: delay(10), zookeeper: delay(20) };
    assert.deepEqual(ratios({ lock, watch }), ['1.5', '3']);
    assert.deepEqual(ratios({ lock: { tepui: rate(300) } }), []);
  });

  it("divides each client's rate by etcd's", () => {
    const rate = (perSecond: number) => ({ perSecond, serversMs: 0.25, clientsMs: 0.01 });
    const set = { go: rate(900), python: rate(150), etcd: rate(300) };
    assert.deepEqual(loadTable({ set }), [
      "row  client  a second  ÷ etcd  servers' µs  client's µs",
      'set  go           900    3.00        250.0         10.0',
      'set  python       150    0.50        250.0         10.0',
      'set  etcd         300                250.0         10.0',
    ]);
    assert.equal(loadTable({ set: { go: rate(900) } })[0], "row  client  a second  servers' µs  client's µs");
  });
});
