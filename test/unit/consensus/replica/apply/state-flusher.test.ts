import assert from 'node:assert/strict';
import { nodeId, type MemberId } from '../../../../../lib/base/primitives/index.js';
import { simpleConfiguration } from '../../../../../lib/consensus/raft/index.js';
import { StateFlusher, TRICKLE_INTERVALS } from '../../../../../lib/consensus/replica/apply/state-flusher.js';
import { REPLICA_LIMITS, type ReplicaLimits } from '../../../../../lib/consensus/replica/index.js';
import {
  DEFAULT_LIMITS,
  StateMachine,
  type StateFlush,
  encodeCommand,
  encodeEntry,
  encodeSubBatch,
} from '../../../../../lib/consensus/state/index.js';
import type { FlushMeta, StateStore } from '../../../../../lib/consensus/storage/index.js';
import { VirtualTime } from '../../../../support/virtual-time.js';

const NODE = nodeId('m1' as MemberId, '0000000000000001');

class Case {
  readonly time = new VirtualTime();
  readonly stateMachine = new StateMachine(DEFAULT_LIMITS);
  readonly written: { readonly meta: FlushMeta; readonly keys: number }[] = [];
  readonly flusher: StateFlusher;
  appliedBytes = 0;
  replaying = false;
  private index = 0;
  private pending: (() => void)[] = [];

  constructor(limits: Partial<ReplicaLimits> = {}) {
    const store = {
      writeFlush: async (meta: FlushMeta, records: StateFlush['records'], deletions: readonly unknown[]) => {
        await new Promise<void>((resolve) => this.pending.push(resolve));
        this.written.push({ meta, keys: records.length + deletions.length });
      },
    } as unknown as StateStore;
    this.flusher = new StateFlusher({
      limits: { ...REPLICA_LIMITS, flushIntervalMs: 0, flushSliceMs: 0, flushLagBytes: 10_000, ...limits },
      clock: this.time,
      timers: this.time,
      stateMachine: () => this.stateMachine,
      applied: () => ({ index: this.index, term: 1 }),
      appliedBytes: () => this.appliedBytes,
      replaying: () => this.replaying,
      store: () => store,
      configurationAt: () => simpleConfiguration([NODE]),
      chainAt: () => new Uint8Array(0),
      begins: () => {},
      written: () => {},
      fatal: (error) => assert.fail(String(error)),
    });
  }

  /** Applies the creation of `count` nodes. */
  create(prefix: string, count: number): void {
    const commands = Array.from({ length: count }, (_, n) =>
      encodeCommand({ kind: 'tree-create', path: `/${prefix}${n}`, data: new Uint8Array(0) }),
    );
    const number = ++this.index;
    const entry = encodeEntry(0, [encodeSubBatch(NODE, 1, number, commands)]);
    this.appliedBytes += entry.length;
    this.stateMachine.apply(number, 1, entry);
  }

  /** Whether a flush was encoded and is being written. */
  get writing(): boolean {
    return this.pending.length > 0;
  }

  async finishWrites(): Promise<void> {
    const { pending } = this;
    this.pending = [];
    for (const done of pending) done();
    await new Promise((resolve) => setImmediate(resolve));
  }
}

describe('replica: when the state is flushed', () => {
  it('a flush that is being encoded is finished before the state directory is replaced, and nothing of it is lost', async () => {
    const one = new Case();
    one.create('a', 500);
    one.flusher.poll();
    let free = false;
    one.flusher.suspend(() => (free = true));
    one.time.advance(1);
    assert(!free, 'it is being written');
    await one.finishWrites();
    assert(free);
    assert(one.written[0]!.keys >= 500);
    // The state directory was not replaced after all, so flushes resume.
    one.flusher.resume();
    one.create('b', 10);
    one.flusher.poll();
    one.time.advance(1);
    await one.finishWrites();
    assert.equal(one.written[1]!.meta.index, 2);
  });

  it('a flush counts as lagging from when much has changed since it began until it is written', async () => {
    const one = new Case();
    const lagsAfter = (prefix: string, count: number): boolean => {
      one.create(prefix, count);
      one.flusher.poll();
      return one.flusher.lagging;
    };
    assert.deepEqual([lagsAfter('a', 500), lagsAfter('b', 10), lagsAfter('c', 500)], [false, false, true]);
    one.time.advance(1);
    await one.finishWrites();
    assert(!one.flusher.lagging);
  });

  it('no flush begins while the state directory is being replaced, not even at a checkpoint', async () => {
    const one = new Case();
    one.create('a', 10);
    one.flusher.suspend(() => {});
    one.flusher.poll();
    one.flusher.checkpoint();
    one.time.advance(1);
    await one.finishWrites();
    assert.deepEqual(one.written, []);
  });

  it('a flush at a checkpoint is at exactly its index, whatever is applied next', async () => {
    const one = new Case();
    one.create('a', 300);
    one.flusher.checkpoint();
    const { revision } = one.stateMachine;
    one.create('b', 300);
    one.time.advance(1);
    await one.finishWrites();
    assert.equal(one.written[0]!.meta.index, 1);
    assert.equal(one.written[0]!.meta.revision, revision);
  });

  it('a checkpoint does not block the member until the flush under way is encoded', async () => {
    const one = new Case();
    one.create('a', 5000);
    one.flusher.poll();
    one.flusher.checkpoint();
    assert(!one.writing, 'the rest is encoded in slices, as before');
    one.time.advance(1);
    assert(one.writing);
    await one.finishWrites();
    assert.equal(one.written.length, 1);
  });

  it('a checkpoint gets its flush although a slow disk is still writing the previous one', async () => {
    const [quick, slow] = [new Case(), new Case()];
    for (const one of [quick, slow]) {
      one.create('a', 10);
      one.flusher.poll();
      if (one === quick) await one.finishWrites();
      one.create('b', 10);
      one.flusher.checkpoint();
      one.create('c', 10);
      await one.finishWrites();
    }
    assert.equal(slow.written.length, 1, 'one write at a time');
    await slow.finishWrites();
    assert.deepEqual(slow.written, quick.written);
  });

  it('a flush that waits for the previous one is written before the state directory is replaced', async () => {
    const one = new Case();
    one.create('a', 10);
    one.flusher.poll();
    one.create('b', 10);
    one.flusher.checkpoint();
    let writtenBefore = 0;
    one.flusher.suspend(() => (writtenBefore = one.written.length));
    await one.finishWrites();
    await one.finishWrites();
    assert.equal(writtenBefore, 2);
  });

  it('a member that stops writes no more flushes', async () => {
    const one = new Case();
    one.create('a', 500);
    one.flusher.poll();
    one.flusher.stop();
    one.time.advance(1);
    await one.finishWrites();
    assert.deepEqual(one.written, []);
  });
});

describe('replica: state flushes while writes go on', () => {
  const { flushIntervalMs, tickMs } = REPLICA_LIMITS;

  /** Returns the time from now to the next flush, which is then written. `each` runs before every tick. */
  async function msToFlush(one: Case, each: (tick: number) => void): Promise<number> {
    let ticks = 0;
    while (!one.writing && ticks < 1000) {
      each(ticks++);
      let passed = false;
      one.time.after(tickMs, () => (passed = true));
      await one.time.until('a tick', () => passed, 2 * tickMs);
      one.flusher.poll();
    }
    await one.finishWrites();
    return ticks * tickMs;
  }

  const fresh = () => new Case({ flushIntervalMs, flushSliceMs: 1 });

  it('a trickle of writes postpones a flush, but not for ever', async () => {
    const one = fresh();
    assert.equal(await msToFlush(one, (n) => one.create(`a${n}-`, 1)), TRICKLE_INTERVALS * flushIntervalMs);
  });

  it('a postponed flush is made in the first pause', async () => {
    const one = fresh();
    assert.equal(await msToFlush(one, (n) => n === 40 || one.create(`a${n}-`, 1)), 41 * tickMs);
  });

  it('a flush that somebody waits for is not postponed, but the next one is again', async () => {
    const one = fresh();
    one.flusher.want();
    assert.equal(await msToFlush(one, (n) => one.create(`a${n}-`, 1)), flushIntervalMs);
    assert.equal(await msToFlush(one, (n) => one.create(`b${n}-`, 1)), TRICKLE_INTERVALS * flushIntervalMs);
  });

  it('the interval counts from the end of a replay', async () => {
    const one = fresh();
    one.create('a', 1);
    assert.equal(await msToFlush(one, (n) => (one.replaying = n < 200)), 200 * tickMs + flushIntervalMs);
  });

  it('a replay of more bytes than a flush should cover does not postpone the flush', async () => {
    const one = fresh();
    one.create('a', 1);
    one.appliedBytes = REPLICA_LIMITS.flushBytes;
    assert.equal(await msToFlush(one, () => (one.replaying = true)), flushIntervalMs);
  });

  it('a flush is not postponed when there is much to replay, however little changed, but the next one is again', async () => {
    const one = fresh();
    one.appliedBytes = REPLICA_LIMITS.flushTrickleBytes;
    assert.equal(await msToFlush(one, (n) => one.create(`a${n}-`, 1)), flushIntervalMs);
    assert.equal(await msToFlush(one, (n) => one.create(`b${n}-`, 1)), TRICKLE_INTERVALS * flushIntervalMs);
  });
});
