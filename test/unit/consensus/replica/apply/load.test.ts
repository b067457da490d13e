import assert from 'node:assert/strict';
import { placeOf } from '../../../../../lib/base/primitives/index.js';
import { loadStateMachine } from '../../../../../lib/consensus/replica/apply/load.js';
import { StateLoader } from '../../../../../lib/consensus/replica/apply/loading.js';
import type { ReplicaOptions } from '../../../../../lib/consensus/replica/index.js';
import { REPLICA_LIMITS } from '../../../../../lib/consensus/replica/index.js';
import { DEFAULT_LIMITS, StateMachine } from '../../../../../lib/consensus/state/index.js';
import type {
  FlushMeta,
  StorageRecord,
  StateSlice,
  StateStore,
} from '../../../../../lib/consensus/storage/types.js';
import { bytes, Driver } from '../../state/support/driver.js';

const META = { index: 100, term: 1, revision: 5, digest: '0000000000000000' } as FlushMeta;
const AT_ONCE = (): Promise<void> => Promise.resolve();

function settled(): Promise<void> {
  return new Promise((resolve) => void setImmediate(resolve));
}

function sliceOf(records: readonly StorageRecord[]): StateSlice {
  return {
    sizeBytes: records.reduce((sum, { key, value }) => sum + key.length + value.length, 0),
    visit: (visitor) => {
      for (const { table, key, value } of records) visitor(placeOf(table, key, value));
    },
    [Symbol.iterator]: () => records.values(),
  };
}

function store(slices: readonly StorageRecord[][], meta: FlushMeta = META): StateStore {
  return {
    meta,
    load: async function* () {
      await AT_ONCE();
      yield* slices.map(sliceOf);
    },
  } as Partial<StateStore> as StateStore;
}

/** A state with a hundred nodes, one record in each slice. */
function hundredNodes(): StateStore & { readonly slices: number } {
  const driver = new Driver();
  for (let i = 0; i < 100; i++) driver.done({ kind: 'tree-create', path: `/n${i}`, data: bytes('x') });
  const flush = driver.stateMachine.beginFlush(100, 1);
  while (!flush.encodeSlice(1000));
  const slices = Array.from(flush.records, (record) => [record]);
  const { revision, digest } = flush;
  return { ...store(slices, { ...META, revision, digest }), slices: slices.length };
}

describe('replica: loading the state', () => {
  it('finds a state damaged that lost all its records', async () => {
    const load = loadStateMachine(store([]), DEFAULT_LIMITS, 1024, AT_ONCE, () => true);
    await assert.rejects(load, { code: 'DAMAGED', message: /the state at 100 has no records/ });
  });

  it('reports the bytes of each slice to its pacer, and waits for it before the next slice', async () => {
    const told: number[] = [];
    let next = (): void => undefined;
    const pace = (size: number): Promise<void> => {
      told.push(size);
      return new Promise((resolve) => (next = resolve));
    };
    const state = hundredNodes();
    const load = loadStateMachine(state, DEFAULT_LIMITS, 1024, pace, () => true);
    for (let turns = 1; turns <= state.slices; turns++) {
      while (told.length < turns) await settled();
      await settled();
      assert.equal(told.length, turns, 'one turn, one slice');
      next();
    }
    assert.ok((await load) instanceof StateMachine);
    assert.ok(told.every((size) => size > 0));
  });

  it('returns null when it is no longer wanted', async () => {
    assert.equal(await loadStateMachine(hundredNodes(), DEFAULT_LIMITS, 1024, AT_ONCE, () => false), null);
  });
});

/** A load of `state` by a member, and what came of it. */
function loading(state: StateStore): {
  readonly load: StateLoader;
  readonly seen: string[];
  readonly discarded: () => void;
} {
  const seen: string[] = [];
  let discarded = (): void => undefined;
  const options = {
    limits: REPLICA_LIMITS,
    stateLimits: DEFAULT_LIMITS,
    timers: { soon: (callback: () => void) => void setImmediate(callback) },
    disk: {
      state,
      discardState: () => {
        seen.push('discards');
        return new Promise<void>((resolve) => (discarded = resolve));
      },
    },
  } as unknown as ReplicaOptions;
  const load = new StateLoader({
    options,
    stopped: () => false,
    loaded: () => seen.push('loaded'),
    fatal: (error) => seen.push((error as { code: string }).code),
  });
  return { load, seen, discarded: () => discarded() };
}

describe('replica: a state that is not what was written', () => {
  it('is deleted, and the member accepts no other state before it exits', async () => {
    const { load, seen, discarded } = loading(store([]));
    const ended = load.load();
    while (seen.length === 0) await settled();
    assert.equal(load.failed, true, 'known before it is deleted');
    assert.deepEqual(seen, ['discards']);
    discarded();
    await ended;
    assert.deepEqual(seen, ['discards', 'DAMAGED']);
  });

  it('causes no failure once another state is about to replace it', async () => {
    const { load, seen } = loading(store([]));
    const ended = load.load();
    load.cancel();
    await ended;
    assert.deepEqual(seen, []);
    assert.equal(load.failed, false);
  });
});
