import assert from 'node:assert/strict';
import fc from 'fast-check';
import { below, chance, SeededRandom } from '../../../../lib/base/primitives/index.js';
import {
  type AppliedEntry,
  type StateFlush,
  DEFAULT_LIMITS,
  StateMachine,
} from '../../../../lib/consensus/state/index.js';
import { FlushedState, wholeFlush } from './support/durable.js';
import { type History, makeHistory } from './support/history.js';
import { allViewsOf } from './support/picture.js';

const ENTRIES = 200;
const RUNS = 6;

function endFlush(stateMachine: StateMachine, history: History): StateFlush {
  const last = history.entries.at(-1)!;
  return wholeFlush(stateMachine, last.index + 1, last.term);
}

/**
 * Applies a history as the disk gives it, in buffers of Node. It flushes in slices between entries, and now and then
 * restarts from the last flush.
 */
function applyWithRestarts(
  history: History,
  seed: number,
): { stateMachine: StateMachine; durable: FlushedState; restarts: number } {
  const random = new SeededRandom(seed);
  const durable = new FlushedState();
  let stateMachine = new StateMachine(DEFAULT_LIMITS);
  let flush: StateFlush | null = null;
  let restarts = 0;
  for (let n = 0; n < history.entries.length; n++) {
    const entry = history.entries[n]!;
    const applied = stateMachine.apply(entry.index, entry.term, Buffer.from(entry.data));
    assert.deepEqual(applied, history.applied[n], `entry ${entry.index} has another outcome`);
    if (flush === null && chance(random, 0.1)) flush = stateMachine.beginFlush(entry.index, entry.term);
    if (flush !== null && flush.encodeSlice(1 + below(random, 6))) {
      durable.take(flush);
      flush = null;
    }
    if (durable.meta === null || !chance(random, 0.04)) continue;
    stateMachine = durable.load(chance(random, 0.5));
    n = history.entries.findIndex(({ index }) => index > durable.meta!.index) - 1;
    if (n < -1) n = history.entries.length - 1;
    flush = null;
    restarts++;
    if (restarts > 8) break;
  }
  if (flush !== null) {
    while (!flush.encodeSlice(3));
    durable.take(flush);
  }
  const { appliedIndex } = stateMachine;
  for (const [n, entry] of history.entries.entries()) {
    if (entry.index <= appliedIndex) continue;
    assert.deepEqual(stateMachine.apply(entry.index, entry.term, entry.data), history.applied[n]);
  }
  return { stateMachine, durable, restarts };
}

describe('The state machine is deterministic', function () {
  // Long sequences on a computer that may be busy with other things.
  this.timeout(120_000);

  it('gives the same results, events, records and digest from zero, over flushes and loads, and on a replica', () => {
    let attempts = 0;
    let effects = 0;
    let restarts = 0;
    let skipped = 0;
    fc.assert(
      fc.property(fc.integer({ min: 1, max: 2 ** 31 }), (seed) => {
        const history = makeHistory(seed, ENTRIES);
        attempts += history.attempts;
        effects += history.effects;
        skipped += history.skipped;
        const whole = endFlush(history.stateMachine, history);
        const first = new FlushedState();
        first.take(whole);

        const replica = new StateMachine(DEFAULT_LIMITS);
        const repeated: AppliedEntry[] = history.entries.map(({ index, term, data }) =>
          replica.apply(index, term, data),
        );
        assert.deepEqual(repeated, history.applied);
        assert.equal(endFlush(replica, history).digest, whole.digest);

        const restarted = applyWithRestarts(history, seed);
        restarts += restarted.restarts;
        if (restarted.stateMachine.appliedIndex < whole.index)
          restarted.durable.take(endFlush(restarted.stateMachine, history));
        assert.equal(restarted.durable.meta!.digest, whole.digest);
        assert.deepEqual(restarted.durable.contents(), first.contents());
        assert.deepEqual(allViewsOf(restarted.stateMachine), allViewsOf(history.stateMachine));
      }),
      { numRuns: RUNS },
    );
    assert.ok(effects * 2 >= attempts, `only ${effects} of ${attempts} commands took effect`);
    assert.ok(restarts >= RUNS, `only ${restarts} restarts`);
    assert.ok(skipped >= RUNS, `only ${skipped} sub-batches were skipped`);
  });
});
