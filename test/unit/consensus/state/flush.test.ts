import assert from 'node:assert/strict';
import {
  type AgentId,
  type ClusterId,
  type FrameworkId,
  InvariantError,
  TepuiError,
} from '../../../../lib/base/primitives/index.js';
import { type Command, DEFAULT_LIMITS, StateMachine } from '../../../../lib/consensus/state/index.js';
import { A1, agent, bytes, Driver, F1, framework, running, update } from './support/driver.js';
import { FlushedState, wholeFlush } from './support/durable.js';
import { acl, Client } from './zookeeper/client.js';

const SMALL = { ...DEFAULT_LIMITS, removedAgents: 2, completedFrameworks: 2 };

function create(path: string, data: string = 'x'): Command {
  return { kind: 'tree-create', path, data: bytes(data) };
}

function set(path: string, data: string): Command {
  return { kind: 'tree-set', path, data: bytes(data), expectedVersion: -1 };
}

function code(error: unknown): string {
  return error instanceof TepuiError ? error.code : String(error);
}

function codeOf(action: () => void): string {
  try {
    action();
  } catch (error) {
    return code(error);
  }
  return 'nothing thrown';
}

describe('A state flush', () => {
  it('takes fewer records in one slice where they are large, and all of them in the end', () => {
    const driver = new Driver();
    for (let n = 0; n < 40; n++) driver.run(create(`/${n}`, 'x'.repeat(100_000)));
    const flush = driver.stateMachine.beginFlush(driver.index, 1);
    const large = (): number =>
      Array.from(flush.records).filter(({ value }) => value.length > 100_000).length;
    flush.encodeSlice(64);
    assert(large() <= 3, `${large()} records in one slice`);
    while (!flush.encodeSlice(64));
    assert.equal(large(), 40);
  });

  it('does so in tables of few records, too', () => {
    const driver = new Driver();
    const client = new Client(driver, '1');
    for (let n = 0; n < 10; n++) client.create(`/${n}`, 'persistent', acl(n, 'sasl', 'x'.repeat(100_000)));
    const flush = driver.stateMachine.beginFlush(driver.index, 1);
    let slices = 1;
    while (!flush.encodeSlice(64)) slices++;
    assert(slices >= 4, `${slices} slices`);
  });

  it('holds the state at its index, whatever is applied while it is encoded', () => {
    const driver = new Driver();
    driver.run(create('/a', 'old'), create('/b'), create('/c'));
    const flush = driver.stateMachine.beginFlush(driver.index, 1);
    driver.run(set('/a', 'new'), { kind: 'tree-delete', path: '/b', expectedVersion: -1 }, create('/d'));
    driver.run({ kind: 'tree-delete', path: '/d', expectedVersion: -1 }, create('/b', 'again'));
    while (!flush.encodeSlice(1));
    const durable = new FlushedState();
    durable.take(flush);
    const { tree, revision } = durable.load();
    assert.deepEqual(tree.children('/'), ['a', 'b', 'c']);
    assert.deepEqual(tree.get('/a')!.data, bytes('old'));
    assert.deepEqual(tree.get('/b')!.data, bytes('x'));
    assert.equal(revision, 3);
  });

  it('holds only what changed since the one before, and the deletions', () => {
    const driver = new Driver();
    driver.run(create('/a'), create('/b'));
    const durable = new FlushedState();
    durable.take(wholeFlush(driver.stateMachine, driver.index, 1));
    driver.run({ kind: 'tree-delete', path: '/a', expectedVersion: -1 });
    const flush = wholeFlush(driver.stateMachine, driver.index, 1);
    const paths = [...flush.records]
      .filter(({ table }) => table === 6)
      .map(({ key }) => Buffer.from(key).toString());
    assert.deepEqual(paths, ['/']);
    assert.equal(flush.deletions.length, 1);
    durable.take(flush);
    assert.deepEqual(durable.load().tree.children('/'), ['b']);
  });

  it('has the same digest however the state came to be', () => {
    const one = new Driver();
    one.run(create('/a', '1'));
    one.run(set('/a', '2'));
    const other = new Driver();
    other.run(create('/a', '1'));
    wholeFlush(other.stateMachine, other.index, 1);
    other.run(set('/a', '2'));
    assert.equal(wholeFlush(one.stateMachine, 2, 1).digest, wholeFlush(other.stateMachine, 2, 1).digest);
  });

  it('has another digest after any change', () => {
    const driver = new Driver();
    const digests = new Set<string>();
    for (const command of [create('/a'), set('/a', 'y'), set('/a', 'z'), create('/b')]) {
      driver.run(command);
      digests.add(wholeFlush(driver.stateMachine, driver.index, 1).digest);
    }
    assert.equal(digests.size, 4);
  });

  it('may lie at an entry without commands after the last applied one', () => {
    const driver = new Driver();
    driver.run(create('/a'));
    wholeFlush(driver.stateMachine, 5, 2);
    assert.deepEqual([driver.stateMachine.appliedIndex, driver.stateMachine.appliedTerm], [5, 2]);
  });

  it('is refused while another is being encoded', () => {
    const driver = new Driver();
    driver.run(create('/a'));
    const flush = driver.stateMachine.beginFlush(driver.index, 1);
    assert.throws(() => driver.stateMachine.beginFlush(driver.index, 1), InvariantError);
    assert.throws(() => flush.digest, InvariantError);
    while (!flush.encodeSlice(1));
    driver.stateMachine.beginFlush(driver.index, 1);
  });

  it('takes from the count of changed bytes what it froze', () => {
    const driver = new Driver();
    driver.run(create('/a', 'x'.repeat(10_000)));
    assert.ok(driver.stateMachine.usage().changedBytes > 10_000);
    driver.stateMachine.beginFlush(driver.index, 1);
    assert.ok(driver.stateMachine.usage().changedBytes < 1_000);
  });

  it('is not needed while nothing happens, not even after a load', () => {
    const driver = new Driver();
    driver.run(create('/a'));
    assert.ok(driver.stateMachine.usage().changedRecords > 0);
    const durable = new FlushedState();
    durable.take(wholeFlush(driver.stateMachine, driver.index, 1));
    assert.equal(driver.stateMachine.usage().changedRecords, 0);
    const loaded = driver.after(durable.load());
    assert.equal(loaded.stateMachine.usage().changedRecords, 0);
    loaded.refused({ kind: 'tree-delete', path: '/nobody', expectedVersion: -1 });
    assert.ok(loaded.stateMachine.usage().changedRecords > 0, 'a refusal takes a revision');
  });
});

describe('A load', () => {
  function durable(): FlushedState {
    const driver = running('t1');
    driver.done(update('t1', 1, 1));
    driver.done(create('/a'));
    driver.done(create('/a/b'));
    const kept = new FlushedState();
    kept.take(wholeFlush(driver.stateMachine, driver.index, 1));
    return kept;
  }

  it('takes records in any order', () => {
    assert.deepEqual(durable().load(true).tree.children('/a'), ['b']);
  });

  it('finds the sweeps that were under way', () => {
    const driver = running('t1');
    driver.done({ kind: 'agent-unreachable', agentId: A1, attachment: 1 });
    driver.done({ kind: 'framework-teardown', frameworkId: F1, cause: 'asked', subscription: 0 });
    const kept = new FlushedState();
    kept.take(wholeFlush(driver.stateMachine, driver.index, 1));
    assert.deepEqual(kept.load().sweeps, [
      { sweep: 'agent-unreachable', id: A1 },
      { sweep: 'framework-teardown', id: F1 },
    ]);
  });

  it('goes on forgetting the oldest of what is over', () => {
    const driver = new Driver();
    driver.done({ kind: 'cluster-init', clusterId: 'c1' as ClusterId, limits: SMALL });
    const end = (target: Driver, n: number): void => {
      target.done(agent(`a${n}` as AgentId));
      target.done({ kind: 'agent-remove', agentId: `a${n}` as AgentId, cause: 'gone' });
      target.done(framework(`f${n}` as FrameworkId));
      target.done({
        kind: 'framework-teardown',
        frameworkId: `f${n}` as FrameworkId,
        cause: 'asked',
        subscription: 0,
      });
    };
    end(driver, 1);
    end(driver, 2);
    const kept = new FlushedState();
    kept.take(wholeFlush(driver.stateMachine, driver.index, 1));
    const loaded = driver.after(kept.load());
    end(loaded, 3);
    const { agents, frameworks } = loaded.stateMachine;
    assert.deepEqual(
      [
        ...agents.list().map(({ agentId }) => agentId),
        ...frameworks.list().map(({ frameworkId }) => frameworkId),
      ],
      ['a2', 'a3', 'f2', 'f3'],
    );
  });

  it('that finds another digest is damage, and names both', () => {
    const kept = durable();
    const [first] = kept.records.keys();
    kept.records.delete(first!);
    assert.equal(
      codeOf(() => kept.load()),
      'DAMAGED',
    );
  });

  it('that lacks a parent, a task or a session is damage', () => {
    for (const table of [6, 9]) {
      const kept = durable();
      const [key] = [...kept.records].find(([, record]) => record.table === table && record.key.length > 1)!;
      kept.records.delete(key);
      assert.equal(
        codeOf(() => kept.load()),
        'DAMAGED',
        `table ${table}`,
      );
    }
  });

  it('of a record that cannot be read is damage, of an unknown table a newer format', () => {
    const load = (table: number, version: number): string =>
      codeOf(() =>
        new StateMachine(DEFAULT_LIMITS).load({ table, key: bytes('/'), value: Uint8Array.of(version) }),
      );
    assert.equal(load(6, 1), 'DAMAGED');
    assert.equal(load(6, 0), 'DAMAGED');
    assert.equal(load(99, 1), 'NEWER_FORMAT');
  });

  it('goes into an empty state machine only, and is finished before the state machine is used', () => {
    const driver = new Driver();
    driver.run(create('/a'));
    const [record] = durable().records.values();
    assert.throws(() => driver.stateMachine.load(record!), InvariantError);
    const stateMachine = new StateMachine(DEFAULT_LIMITS);
    stateMachine.load(record!);
    assert.throws(() => stateMachine.beginFlush(1, 1), InvariantError);
  });
});
