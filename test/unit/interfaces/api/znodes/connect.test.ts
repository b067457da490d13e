import assert from 'node:assert/strict';
import type { GrpcChannel } from '../../../../../lib/protocol/net/index.js';
import { WATCH_CREDIT } from '../../../../../lib/protocol/wire/index.js';
import { Connection } from './connection.js';
import { check, commit, contend, create, openSession, openZnodeSession, remove, set } from './requests.js';
import { ZnodeCluster } from './znode-cluster.js';

describe('Znodes.Connect', () => {
  let cluster: ZnodeCluster;
  let admin: GrpcChannel;

  const open = async (client = admin) => new Connection(client, await openSession(admin));

  before(async () => {
    cluster = await ZnodeCluster.start({ secured: true });
    admin = cluster.client();
  });

  after(() => cluster.stop());

  it('applies a batch of transactions in order, and ends after the last reply', async () => {
    const stream = await open();
    const sets = Array.from({ length: 500 }, (_, version) => set('/order', String(version), version));
    stream.send(...[create('/order'), ...sets].map((one, id) => ({ id, transact: stream.numbered([one]) })));
    assert.equal(await stream.end(), 'ended well');
    const replies = stream.received.messages.flatMap((message) => message.replies);
    assert.equal(replies.filter(({ transact }) => transact?.committed !== undefined).length, 501);
    assert(stream.received.messages.length < 100, 'replies share messages');
  });

  it('fails a bad request alone', async () => {
    const stream = await open();
    const many = Array.from({ length: 110_000 }, () => check('/'));
    stream.send(
      { id: 1, transact: stream.numbered(many) },
      { id: 2 },
      Buffer.from([0x0a, 4, 0x08, 3, 0x12, 9]),
      { id: 4, read: { path: 'relative' } },
      { id: 5, watch: { path: 'relative' } },
      { id: 6, transact: stream.numbered([create('/alone')]) },
    );
    const codes = [];
    for (const id of [1, 2, 3, 4, 5]) codes.push((await stream.reply(id)).refused?.code);
    assert.deepEqual(codes, ['TOO_LARGE', 'UNSUPPORTED', 'MALFORMED', 'BAD_PATH', 'BAD_PATH']);
    assert.equal((await stream.reply(6)).transact!.committed!.results[0]!.path, '/alone');
  });

  it('grants a free lock in the message that answers its request, and passes it on', async () => {
    const [stream, { key }] = [await open(), await openZnodeSession(admin, 600_000)];
    stream.send({ id: 1, lock: stream.numbered([contend('/lock')], key) });
    const { path } = (await stream.reply(1)).transact!.committed!.results[0]!;
    assert.equal((await stream.reply(1, 1)).lock!.state, 'GRANTED');
    stream.send({ id: 2, lock: stream.numbered([contend('/lock')], key) });
    assert.equal((await stream.reply(2, 1)).lock!.state, 'WAITING');
    await cluster.group.pass(5000);
    stream.send({ id: 3, transact: stream.numbered([remove(path)]) });
    assert.equal((await stream.reply(1, 2)).lock!.state, 'LOST', 'a state is not repeated');
    assert.equal((await stream.reply(2, 2)).lock!.state, 'GRANTED');
    assert(
      stream.received.messages.some(({ replies }) => replies.length === 0),
      'the stream has heartbeats',
    );
  });

  it('does not follow a contender whose request was cancelled', async () => {
    const [stream, { key }] = [await open(), await openZnodeSession(admin, 600_000)];
    stream.send({ id: 1, lock: stream.numbered([contend('/cancelled')], key) }, { id: 1, cancel: true });
    assert.equal(await stream.end(), 'ended well');
    assert.deepEqual(
      stream.repliesTo(1).map(({ transact }) => transact?.committed?.results.length),
      [1],
    );
  });

  it('holds back only the watch that has no credit', async () => {
    const stream = await open();
    await commit(admin, [create('/credit')]);
    stream.send(
      { id: 1, watch: { path: '/credit' } },
      { id: 2, watch: { path: '/credit' } },
      { id: 2, credit: 1000 },
    );
    await stream.reply(1);
    const texts = (id: number) =>
      stream
        .repliesTo(id)
        .flatMap(({ watch }) => watch!.changes.map(({ znode }) => Buffer.from(znode!.data).toString()));
    const written = Array.from({ length: 2 * WATCH_CREDIT }, (_, count) => String(count));
    for (const text of written) {
      await commit(admin, [set('/credit', text)]);
      await stream.received.until(() => texts(2).includes(text));
    }
    assert.equal(stream.repliesTo(1).length, WATCH_CREDIT);
    stream.send({ id: 1, credit: 1 });
    await stream.reply(1, WATCH_CREDIT);
    assert.deepEqual(texts(1), written);
  });

  it('checks the policies for each request', async () => {
    await commit(admin, [create('/mine'), create('/theirs')]);
    const { token } = await cluster.grant('reader', { actions: ['tree.read'], paths: ['/mine'] });
    const stream = await open(cluster.client(cluster.leader, token));
    stream.send(
      { id: 1, read: { path: '/theirs' } },
      { id: 2, watch: { path: '/theirs' } },
      { id: 3, read_subtree: { path: '/theirs' } },
      { id: 4, watch_leader: { path: '/theirs' } },
      { id: 5, transact: stream.numbered([]) },
      { id: 6, read: { path: '/mine' } },
    );
    for (const id of [1, 2, 3, 4, 5])
      assert.equal((await stream.reply(id)).refused?.code, 'PERMISSION_DENIED');
    assert.equal((await stream.reply(6)).read!.znode!.path, '/mine');
  });
});

describe('Znodes.Connect at a master without a leader', () => {
  let cluster: ZnodeCluster;

  before(async () => void (cluster = await ZnodeCluster.start({ size: 3 })));

  after(() => cluster.stop());

  it('ends the subscriptions, and still answers local reads', async () => {
    const { id } = cluster.group.alive.find((process) => process.id !== cluster.leader)!;
    const stream = new Connection(cluster.client(id), '');
    stream.send({ id: 1, watch: { path: '/' } });
    await stream.reply(1);
    for (const process of cluster.group.alive) if (process.id !== id) process.crash();
    await cluster.group.pass(5000);
    await stream.received.until(() => stream.received.messages.at(-1)!.unavailable?.code === 'NO_LEADER');
    stream.send({ id: 2, read: { path: '/', consistency: 'LOCAL' } });
    assert.equal((await stream.reply(2)).read!.znode!.path, '/');
    assert.equal(await stream.end(), 'ended well');
  });
});
