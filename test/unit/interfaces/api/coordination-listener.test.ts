// Tags: slow, ci, serial
import assert from 'node:assert/strict';
import { encodeCommand } from '../../../../lib/consensus/state/index.js';
import { coordinationService, znodesService, type api } from '../../../../lib/protocol/wire/index.js';
import type { SessionId } from '../../../../lib/base/primitives/index.js';
import { ListenerWorld, Received } from './listener-world.js';
import { Connection } from './znodes/connection.js';
import { create, openSession, remove, set } from './znodes/requests.js';

const { methods } = coordinationService;

describe("a master's sessions, and the stream of znodes that uses them", () => {
  let world: ListenerWorld;
  let stream: Connection;

  beforeEach(async () => {
    world = new ListenerWorld();
    await world.start();
    stream = new Connection(world.client, await openSession(world.client));
  });

  afterEach(() => world.close());

  const write = (...operations: api.Operation[]): void =>
    stream.transact(...operations.map((operation) => stream.numbered([operation])));
  const outcomes = async (count: number): Promise<string[]> =>
    (await stream.transacted(count)).map(({ refused }) => refused?.code ?? 'done');

  async function proposed(send: () => void, count: number): Promise<void> {
    const before = world.replica.proposed.length;
    send();
    while (world.replica.proposed.length < before + count) await new Promise(setImmediate);
  }

  it('opens sessions of the agreed length', async () => {
    const { sessionTimeoutMinMs } = world.stateMachine.limits;
    assert.equal((await world.client.call(methods.openSession, { timeout_ms: 0 })).timeout_ms, 600_000);
    assert.equal(
      (await world.client.call(methods.openSession, { timeout_ms: 1 })).timeout_ms,
      sessionTimeoutMinMs,
    );
  });

  it('keeps the session of an idle stream until the stream ends', async () => {
    const session = await openSession(world.client, 5_000);
    stream = new Connection(world.client, session);
    write(create('/a'));
    await outcomes(1);
    world.advance(20_000);
    write(create('/b'));
    assert.deepEqual(await outcomes(2), ['done', 'done']);
    await stream.end();
    world.advance(6_000);
    assert.equal(world.stateMachine.sessions.get(session as SessionId), null);
  });

  it('answers every write once', async () => {
    write(create('/a'), create('/a/b'), create('/a'), set('/a', 'x', 7), remove('/none'));
    assert.deepEqual(await outcomes(5), ['done', 'done', 'NODE_EXISTS', 'BAD_VERSION', 'NO_NODE']);
  });

  it('answers a repeated sequence with its first answer, and does it once', async () => {
    const request = stream.numbered([create('/a')]);
    stream.transact(request, request);
    assert.deepEqual(await outcomes(2), ['done', 'done']);
  });

  it('tells an outcome that nobody knows from one that surely did not happen', async () => {
    world.group.holding = true;
    await proposed(() => write(create('/a')), 1);
    world.settle();
    world.group.giveUp();
    const [{ refused }] = (await stream.transacted(1)) as [api.TransactReply];
    assert.deepEqual([refused?.code, refused?.outcome_unknown], ['OUTCOME_UNKNOWN', true]);
  });

  it('ends the stream of a client that has said all with the last answer', async () => {
    world.group.holding = true;
    await proposed(() => write(...Array.from({ length: 10 }, (_, i) => create(`/n${i}`))), 10);
    const ended = stream.end();
    world.group.release();
    assert.equal(await ended, 'ended well');
    assert.equal((await outcomes(10)).length, 10);
  });

  for (const [what, session] of [
    ['not hexadecimal', 'zzzzzzzzzzzzzzzz'],
    ['empty', ''],
    ['of a megabyte', 'a'.repeat(1 << 20)],
  ] as const) {
    it(`refuses a session id that is ${what}, and proposes nothing`, async () => {
      const before = world.replica.proposed.length;
      stream.transact({ ...stream.numbered([create('/a')]), session });
      assert.deepEqual(await outcomes(1), ['INVALID_ARGUMENT']);
      assert.equal(world.replica.proposed.length, before);
    });
  }

  it('refuses a write in a session that nobody opened', async () => {
    stream.transact({ ...stream.numbered([create('/a')]), session: '00000000000000ff' });
    assert.deepEqual(await outcomes(1), ['SESSION_EXPIRED']);
  });

  it('refuses an invalid path and data that is too large, and goes on', async () => {
    write(create('no slash'));
    write(create('/big', { data: new Uint8Array(1.5 * (1 << 20)) }));
    write(create('/bigger', { data: new Uint8Array(3 << 20) }));
    write(create('/fine'));
    assert.deepEqual(await outcomes(4), ['BAD_PATH', 'TOO_LARGE', 'TOO_LARGE', 'done']);
  });

  it('refuses linearizable reads without a leader, and serves local ones', async () => {
    world.group.lose();
    stream.send({ id: 1, read: { path: '/' } }, { id: 2, read: { path: '/', consistency: 'LOCAL' } });
    assert.equal((await stream.reply(1)).refused?.code, 'NO_LEADER');
    assert.notEqual((await stream.reply(2)).read?.znode, undefined);
  });

  it('refuses a list of children that is larger than a message may be, and goes on', async () => {
    world.commit({ kind: 'tree-create', path: '/wide', data: new Uint8Array(0) });
    for (let i = 0; i < 1_300; i++) {
      const path = `/wide/${String(i).padStart(4, '0')}${'n'.repeat(3_500)}`;
      world.replica.propose(
        encodeCommand({ kind: 'tree-create', path, data: new Uint8Array(0) }),
        () => undefined,
      );
    }
    world.settle();
    world.replica.stateMachine.tree.children = () => assert.fail('it is made only to be thrown away');
    stream.send({ id: 1, read: { path: '/wide', children: true } }, { id: 2, read: { path: '/wide' } });
    assert.equal((await stream.reply(1)).refused?.code, 'TOO_LARGE');
    assert.notEqual((await stream.reply(2)).read?.znode, undefined);
  });

  it('answers all reads of a client that stopped reading and goes on, keeping few of them meanwhile', async () => {
    world.commit({ kind: 'tree-create', path: '/big', data: new Uint8Array(1 << 20) });
    stream.stream.pause();
    const before = process.memoryUsage().rss;
    for (let id = 1; id <= 150; id++) stream.send({ id, read: { path: '/big' } });
    for (let i = 0; i < 50; i++) await new Promise((resolve) => setTimeout(resolve, 2));
    const grownMb = (process.memoryUsage().rss - before) / 2 ** 20;
    assert.ok(grownMb < 80, `${grownMb.toFixed(0)} MB are kept for a client that reads nothing`);
    stream.stream.resume();
    for (let id = 1; id <= 150; id++)
      assert.equal((await stream.reply(id)).read?.znode?.data.length, 1 << 20);
  });

  it('refuses to close an invalid session id, even one that its error truncates in the middle of a character', async () => {
    for (const session of ['nonsense', `x${'😀'.repeat(20)}`])
      await assert.rejects(world.client.call(methods.closeSession, { session }), {
        code: 'INVALID_ARGUMENT',
      });
  });

  it('refuses to read a path as long as a message may be, which no answer could quote', async () => {
    stream.send({ id: 1, read: { path: 'x'.repeat((4 << 20) - 40) } });
    assert.equal((await stream.reply(1)).refused?.code, 'TOO_LARGE');
  });

  for (const path of ['Coordination/Write', 'Coordination/Read', 'Znodes/TransactStream']) {
    it(`asks a client that calls ${path} to upgrade`, async () => {
      const old = world.client.open({ ...znodesService.methods.keepAlive, path: `/tepui.v1.${path}` });
      const received = new Received(old);
      assert.equal(await received.end(), 'UNSUPPORTED');
      assert.match(received.error!.message, /upgrade the client/);
    });
  }
});
