import assert from 'node:assert/strict';
import type { SessionId, TaskId } from '../../../../lib/base/primitives/index.js';
import type { Command, StateLimits, PlainCommand } from '../../../../lib/consensus/state/index.js';
import { bytes, Driver, F1, SESSION } from './support/driver.js';
import { FlushedState, wholeFlush } from './support/durable.js';
import { SAMPLES } from './support/samples.js';

function opened(limits: Partial<StateLimits> = {}): Driver {
  const driver = new Driver(limits);
  driver.done({ kind: 'session-open', session: SESSION, timeoutMs: 60_000 });
  return driver;
}

const SET: PlainCommand = { kind: 'tree-set', path: '/', data: bytes('x'), expectedVersion: -1 };
const BAD: PlainCommand = { kind: 'tree-set', path: '/none', data: bytes('x'), expectedVersion: -1 };

function call(sequence: number, acknowledgedBelow: number = 1, command: PlainCommand = SET): Command {
  return { kind: 'in-session', session: SESSION, sequence, acknowledgedBelow, command };
}

function version(driver: Driver): number {
  return driver.stateMachine.tree.exists('/')!.version;
}

describe('A client session', () => {
  it('runs a sequence once and answers every repetition with the first result', () => {
    const driver = opened();
    const [first] = driver.run(call(1));
    driver.run(call(2));
    const [again] = driver.run(call(1));
    assert.deepEqual(again, first);
    assert.equal(version(driver), 2);
    assert.deepEqual(driver.events, []);
  });

  it('keeps refusals as it keeps other answers', () => {
    const driver = opened();
    driver.done({ ...SAMPLES['member-info'], commandLevel: 17 });
    const [first] = driver.run(call(1, 1, BAD));
    driver.done({ kind: 'tree-create', path: '/none', data: bytes('') });
    assert.deepEqual(driver.run(call(1, 1, BAD))[0], first);
  });

  it('refuses a sequence whose answer was acknowledged, and runs nothing', () => {
    const driver = opened();
    driver.run(call(1), call(2), call(3, 3));
    assert.equal(driver.refused(call(2)), 'SEQUENCE_STALE');
    assert.equal(version(driver), 3);
    assert.deepEqual(driver.stateMachine.sessions.lookup(SESSION, 2), { kind: 'stale' });
  });

  it('drops the answers below the acknowledged sequence and no others', () => {
    const driver = opened();
    driver.run(call(1), call(4), call(2), call(5, 3));
    assert.equal(driver.stateMachine.sessions.get(SESSION)!.keptResults, 2);
    assert.equal(driver.stateMachine.sessions.lookup(SESSION, 4).kind, 'answered');
    assert.equal(driver.stateMachine.sessions.lookup(SESSION, 3).kind, 'new');
  });

  it('that is not open executes nothing', () => {
    const driver = new Driver();
    assert.equal(driver.refused(call(1)), 'SESSION_EXPIRED');
    assert.equal(version(driver), 0);
  });

  it('refuses before executing when too many answers wait, and keeps that refusal', () => {
    const driver = opened({ resultsPerSession: 2 });
    driver.run(call(1), call(2));
    assert.equal(driver.refused(call(3)), 'SESSION_LIMIT');
    assert.equal(version(driver), 2);
    driver.run(call(4, 3));
    assert.equal(driver.refused(call(3)), 'SESSION_LIMIT');
    assert.equal(version(driver), 3);
  });

  it('whose client acknowledges nothing at all is ended', () => {
    const driver = opened({ resultsPerSession: 2 });
    driver.run(call(1), call(2), call(3), call(4));
    assert.equal(driver.refused(call(5)), 'SESSION_EXPIRED');
    assert.deepEqual(driver.kinds(), ['session-ended']);
    assert.equal(driver.stateMachine.sessions.size, 0);
  });

  it('refuses to acknowledge what it asks in the same breath', () => {
    assert.equal(opened().refused(call(3, 4)), 'INVALID_ARGUMENT');
  });

  it('does not run commands about sessions', () => {
    const close: PlainCommand = { kind: 'session-close', session: SESSION };
    assert.equal(opened().refused(call(1, 1, close)), 'INVALID_ARGUMENT');
  });

  it('expires only if it was not used since the leader found it idle', () => {
    const driver = opened();
    const { usedRevision } = driver.stateMachine.sessions.get(SESSION)!;
    driver.run(call(1));
    assert.equal(driver.changed({ kind: 'session-expire', session: SESSION, usedRevision }), false);
    const used = driver.stateMachine.sessions.get(SESSION)!.usedRevision;
    assert.equal(driver.changed({ kind: 'session-expire', session: SESSION, usedRevision: used }), true);
    assert.equal(driver.refused(call(1)), 'SESSION_EXPIRED');
  });

  it('takes its answers with it', () => {
    const driver = opened();
    const before = driver.stateMachine.usage();
    driver.run(call(1), call(2));
    driver.done({ kind: 'session-close', session: SESSION });
    assert.equal(driver.stateMachine.usage().records, before.records - 1);
  });

  it('opened again is the same session', () => {
    const driver = opened();
    assert.equal(driver.changed({ kind: 'session-open', session: SESSION, timeoutMs: 60_000 }), false);
  });

  it('has an id of 16 hexadecimal digits and a timeout within the limits', () => {
    const driver = new Driver();
    const open = (session: string, timeoutMs: number): Command => ({
      kind: 'session-open',
      session: session as SessionId,
      timeoutMs,
    });
    assert.equal(driver.refused(open('short', 60_000)), 'INVALID_ARGUMENT');
    assert.equal(driver.refused(open(SESSION, 1)), 'INVALID_ARGUMENT');
  });

  it('takes all its answers along when it ends, that of the largest sequence too', () => {
    const driver = opened();
    driver.run(call(Number.MAX_SAFE_INTEGER));
    driver.done({ kind: 'session-close', session: SESSION });
    const durable = new FlushedState();
    durable.take(wholeFlush(driver.stateMachine, driver.index, 1));
    assert.equal(durable.load().sessions.size, 0);
  });

  it('keeps the refusal of a long request as a short text, and repeats it to the letter', () => {
    for (const [start, commandLevel] of [
      ['', 16],
      ['x', 16],
      ['', 17],
      ['x', 17],
    ] as const) {
      const driver = opened();
      driver.done({ ...SAMPLES['member-info'], commandLevel });
      const before = driver.stateMachine.usage().bytes;
      const taskId = `${start}${'😀'.repeat(250_000)}` as TaskId;
      const kill = call(1, 1, { kind: 'task-kill', frameworkId: F1, taskId, graceMs: -1 });
      const [first, again] = driver.run(kill, kill).map((result) => !result.ok && result.message);
      assert.match(first || '', /^framework f1 has no task/);
      assert.equal(again, first);
      assert.ok(driver.stateMachine.usage().bytes - before < 20_000);
    }
  });
});
