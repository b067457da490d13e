// Tags: slow, ci, serial
import assert from 'node:assert/strict';
import type { Socket } from 'node:net';
import type { SessionId } from '../../../../lib/base/primitives/index.js';
import {
  JuteReader,
  OP,
  readMultiResults,
  readTexts,
  readReplyHeader,
  ZK_ERROR,
  type ZkRequest,
} from '../../../../lib/protocol/wire/zookeeper/index.js';
import { ListenerWorld, OPEN, type RawClient } from './listener-world.js';

const BIG = Buffer.alloc(1_000_000);

describe('limits of the ZooKeeper listener', () => {
  let world: ListenerWorld;

  afterEach(() => world.close());

  async function rejected(): Promise<string | undefined> {
    return /zk_connection_rejected\t(\d+)/.exec(await world.word('mntr'))?.[1];
  }

  it('close a connection too many from one address without a word, and count it', async () => {
    world = await ListenerWorld.open({ maxConnectionsPerAddress: 2 });
    await world.session();
    const second = await world.session();
    const third = world.client();
    await assert.rejects(third.greet(), /closed/);
    second.socket.destroy();
    // The slot is free once the listener has seen the connection close.
    while ((await world.word('ruok')) !== 'imok');
    assert.notEqual(await rejected(), '0');
  });

  it('close a connection too many in all', async () => {
    world = await ListenerWorld.open({ maxConnections: 1 });
    await world.session();
    await assert.rejects(world.client().greet(), /closed/);
  });

  it('let any number in where they are 0', async () => {
    world = await ListenerWorld.open({ maxConnections: 0, maxConnectionsPerAddress: 0 });
    for (let i = 0; i < 70; i++) await world.session();
    assert.match(await world.word('srvr'), /\nConnections: 71\n/);
  });

  it('bring session timeouts into the configured range', async () => {
    world = await ListenerWorld.open({ limits: { minTimeoutMs: 5_000, maxTimeoutMs: 6_000 } });
    const low = world.client();
    await low.greet(1);
    const high = world.client();
    await high.greet(100_000);
    assert.match(await world.word('cons'), /to=5000,[^]*to=6000,/);
  });

  it('close the connection of a client that does not take what it asked for', async () => {
    const limits = { unsentBytes: 100_000, unsentBytesMax: 200_000, outstanding: 10_000 };
    world = await ListenerWorld.open({ limits });
    const slow = await world.session();
    await slow.ask({ op: OP.create, path: '/big', data: BIG, acl: OPEN, flags: 0, ttlMs: 0 });
    slow.socket.pause();
    for (let i = 0; i < 40; i++) slow.send({ op: OP.getData, path: '/big', watch: false });
    while (!/\nConnections: 1\n/.test(await world.word('srvr'))) await new Promise(setImmediate);
  });

  describe('towards a client that is slow to take long answers', () => {
    const path = `/${'n'.repeat(200)}`;
    let slow: RawClient;

    beforeEach(async () => {
      const every = (): (() => void) => () => {};
      world = await ListenerWorld.open({ limits: { unsentBytes: 100_000 }, every });
      slow = await world.session();
      await slow.ask({ op: OP.create, path, data: BIG, acl: OPEN, flags: 0, ttlMs: 0 });
    });

    async function untilItOwes(): Promise<void> {
      slow.socket.pause();
      const owes = (): boolean =>
        Array.from(world.listener.connected()).some((one) => one.unsentBytes > 100_000);
      while (!owes()) await new Promise(setImmediate);
    }

    function read(times: number): void {
      slow.socket.cork();
      for (let i = 0; i < times; i++) slow.send({ op: OP.getData, path, watch: false });
      slow.socket.uncork();
    }

    async function isHeard(): Promise<void> {
      const heard = async (): Promise<boolean> => {
        await new Promise(setImmediate);
        return world.listener.hub.takeHeard().has(slow.session as SessionId);
      };
      // What it asked for before may be looked at still, which counts as well.
      for (let quiet = 0; quiet < 1_000; quiet++) if (await heard()) quiet = 0;
      slow.send({ op: OP.ping });
      while (!(await heard()));
    }

    it('hear its pings', async () => {
      read(15);
      await untilItOwes();
      await isHeard();
    });

    it('hear its pings again when few enough of many requests wait', async () => {
      read(60);
      for (let i = 0; i < 45; i++) await slow.next();
      await untilItOwes();
      await isHeard();
    });

    it('read on no more when it sends empty frames without end', async () => {
      read(15);
      await untilItOwes();
      const [{ socket }] = Array.from(world.listener.connected()) as unknown as [{ readonly socket: Socket }];
      slow.socket.write(Buffer.alloc(1 << 20));
      while (!socket.isPaused()) await new Promise(setImmediate);
    });
  });

  /** Watches everything, and reads nothing of what it is told. */
  async function slowWatcher(): Promise<RawClient> {
    const slow = await world.session();
    await slow.ask({ op: OP.addWatch, path: '/', kind: 1 });
    slow.socket.pause();
    return slow;
  }

  /** Changes a node that takes 1,000 bytes to name, 100 times in one request. */
  async function changeOften(client: RawClient, path: string): Promise<void> {
    const set = { op: OP.setData, path, data: null, version: -1 } as const;
    await client.ask({ op: OP.multi, requests: Array.from({ length: 100 }, () => set) });
  }

  it('close the connection of a client that does not take its events', async () => {
    world = await ListenerWorld.open({ limits: { unsentBytes: 100_000, unsentBytesMax: 500_000 } });
    await slowWatcher();
    const client = await world.session();
    const path = `/${'n'.repeat(1_000)}`;
    await client.create(path);
    let most = 0;
    while (world.listener.hub.size === 2) {
      await changeOften(client, path);
      for (const { unsentBytes } of world.listener.connected()) most = Math.max(most, unsentBytes);
    }
    assert.ok(most < 700_000, `${most} bytes were kept`);
    assert.equal(client.closed, false);
  });

  it('close the connection of a client that does not take its events, also while it may not be told any', async () => {
    let acknowledged = true;
    const limits = { unsentBytes: 100_000, unsentBytesMax: 500_000 };
    world = await ListenerWorld.open({ limits });
    const { hub } = world.listener;
    const mayAnswer = hub.mayAnswer.bind(hub);
    const slow = await slowWatcher();
    hub.mayAnswer = (session) => (acknowledged || session.session !== slow.session) && mayAnswer(session);
    const client = await world.session();
    const path = `/${'n'.repeat(1_000)}`;
    await client.create(path);
    acknowledged = false;
    for (let i = 0; i < 20 && hub.size === 2; i++) await changeOften(client, path);
    assert.equal(hub.size, 1);
  });

  it('have requests wait that came in one piece and would be answered with more than the client may owe', async () => {
    world = await ListenerWorld.open({ limits: { unsentBytes: 1_000_000, unsentBytesMax: 4_000_000 } });
    const client = await world.session();
    await client.ask({ op: OP.create, path: '/big', data: BIG, acl: OPEN, flags: 0, ttlMs: 0 });
    client.socket.cork();
    for (let i = 0; i < 40; i++) client.send({ op: OP.getData, path: '/big', watch: false });
    client.socket.uncork();
    for (let i = 0; i < 40; i++)
      assert.equal(readReplyHeader(new JuteReader(await client.next())).xid, i + 2);
  });

  it('have reads wait behind a write, too, that would be answered with more than the client may owe', async () => {
    world = await ListenerWorld.open({ limits: { unsentBytes: 1_000_000, unsentBytesMax: 4_000_000 } });
    const client = await world.session();
    await client.ask({ op: OP.create, path: '/big', data: BIG, acl: OPEN, flags: 0, ttlMs: 0 });
    client.socket.cork();
    client.send({ op: OP.setData, path: '/big', data: BIG, version: -1 });
    for (let i = 0; i < 40; i++) client.send({ op: OP.getData, path: '/big', watch: false });
    client.socket.uncork();
    for (let i = 0; i < 41; i++)
      assert.equal(readReplyHeader(new JuteReader(await client.next())).xid, i + 2);
  });

  it('close a connection, and answer no more, when such reads cannot wait because a write is behind them', async () => {
    world = await ListenerWorld.open({ limits: { unsentBytes: 1_000_000, unsentBytesMax: 4_000_000 } });
    const client = await world.session();
    await client.ask({ op: OP.create, path: '/big', data: BIG, acl: OPEN, flags: 0, ttlMs: 0 });
    const [connection] = Array.from(world.listener.connected());
    const set = { op: OP.setData, path: '/big', data: BIG, version: -1 } as const;
    client.socket.cork();
    client.send(set);
    for (let i = 0; i < 40; i++) client.send({ op: OP.getData, path: '/big', watch: false });
    client.send(set);
    client.socket.uncork();
    await client.end();
    const { unsentBytes } = connection!;
    assert.ok(unsentBytes < 6_000_000, `${unsentBytes} bytes were made for it`);
  });

  it('release the large output buffer of a connection once it is idle', async () => {
    world = await ListenerWorld.open();
    const client = await world.session();
    await client.ask({ op: OP.create, path: '/big', data: BIG, acl: OPEN, flags: 0, ttlMs: 0 });
    await client.ask({ op: OP.getData, path: '/big', watch: false });
    const [connection] = Array.from(world.listener.connected());
    while (connection!.out.space > 4096) await new Promise(setImmediate);
  });

  it('answer others between requests that take long and are answered with little, however many come in one piece', async () => {
    world = await ListenerWorld.open();
    const client = await world.session();
    const other = await world.session();
    for (const op of [OP.getAllChildrenNumber, OP.getEphemerals] as const) {
      client.socket.cork();
      for (let i = 0; i < 300; i++) client.send({ op, path: '/zookeeper' });
      client.socket.uncork();
      await client.next();
      await other.exists('/', false);
      const waiting = Array.from(world.listener.connected(), ({ traffic }) => traffic.outstanding);
      assert.ok(Math.max(...waiting) > 0, 'all were answered before');
      for (let i = 1; i < 300; i++) await client.next();
    }
  });

  it('let a connection that may not be answered yet cost nothing while others are', async () => {
    world = await ListenerWorld.open({ every: () => () => {} });
    const { hub } = world.listener;
    const mayAnswer = hub.mayAnswer.bind(hub);
    const waiting = await world.session();
    const busy = await world.session();
    const looks: SessionId[] = [];
    hub.mayAnswer = (session) => {
      if (session.session !== waiting.session) return mayAnswer(session);
      looks.push(session.session);
      return false;
    };
    waiting.send({ op: OP.ping });
    while (looks.length === 0) await new Promise(setImmediate);
    for (let i = 0; i < 100; i++) await busy.exists('/', false);
    assert.equal(looks.length, 1);
  });

  it('refuse reads that are sent as one request and would be answered with more than 16 MiB', async () => {
    world = await ListenerWorld.open();
    const client = await world.session();
    await client.ask({ op: OP.create, path: '/big', data: BIG, acl: OPEN, flags: 0, ttlMs: 0 });
    const reads = (op: typeof OP.getData | typeof OP.getChildren, count: number): ZkRequest => ({
      op: OP.multiRead,
      requests: Array.from({ length: count }, () => ({ op, path: '/big', watch: false })),
    });
    assert.equal(await client.ask(reads(OP.getData, 17)), ZK_ERROR.marshallingError);
    assert.equal(await client.ask(reads(OP.getData, 30_000)), ZK_ERROR.marshallingError);
    for (let i = 0; i < 100; i++) await client.create(`/big/${'n'.repeat(500)}${i}`);
    assert.equal(typeof (await client.ask(reads(OP.getChildren, 10))), 'object');
    assert.equal(await client.ask(reads(OP.getChildren, 30_000)), ZK_ERROR.marshallingError);
  });

  it('send names as they lie, alone and in a multiRead: to sort a thousand lists would hold up everybody else', async () => {
    world = await ListenerWorld.open();
    const client = await world.session();
    for (const parent of ['/a', '/a/b']) await client.create(parent);
    const requests = Array.from({ length: 6_000 }, (_, i) => {
      return { op: OP.create, path: `/a/b/${i}`, data: null, acl: OPEN, flags: 0, ttlMs: -1 } as const;
    });
    await client.ask({ op: OP.multi, requests });
    const { tree } = world.process.member.stateMachine;
    tree.children = () => assert.fail('names are decoded and sorted');
    const list = { op: OP.getChildren, path: '/a/b', watch: false } as const;
    const answer = await client.ask({ op: OP.multiRead, requests: [list, list, list] });
    assert.equal(readTexts((await client.ask(list)) as JuteReader).length, 6_000);
    for (const result of readMultiResults(answer as JuteReader)) {
      assert.ok(result.kind === 'children' && new Set(result.names).size === 6_000);
    }
  });

  it('read on as soon as enough is answered', async () => {
    const every = (): (() => void) => () => {};
    world = await ListenerWorld.open({ limits: { outstanding: 3 }, every });
    const client = await world.session();
    client.socket.cork();
    for (let i = 0; i < 50; i++)
      client.send({ op: OP.create, path: `/n${i}`, data: null, acl: OPEN, flags: 0, ttlMs: 0 });
    client.socket.uncork();
    for (let i = 0; i < 50; i++) await client.next();
    assert.match(await world.word('cons'), /queued=0,recved=51,sent=51,/);
    assert.equal(world.process.member.stateMachine.tree.exists('/n49')?.numChildren, 0);
  });

  it('read nothing more while the proposal queue is full, and carry out each write that was sent', async () => {
    world = await ListenerWorld.open({}, 1, { queuedCommands: 20 });
    const clients = await Promise.all(Array.from({ length: 5 }, () => world.session()));
    for (const [n, client] of clients.entries()) {
      client.socket.cork();
      for (let i = 0; i < 50; i++)
        client.send({ op: OP.create, path: `/${n}-${i}`, data: null, acl: OPEN, flags: 0, ttlMs: 0 });
      client.socket.uncork();
    }
    for (const client of clients) {
      for (let i = 0; i < 50; i++) assert.equal(readReplyHeader(new JuteReader(await client.next())).err, 0);
    }
  });

  it('serve connections in turn while the proposal queue is full, so a ping does not wait for all other requests', async () => {
    world = await ListenerWorld.open({ limits: { outstandingWhileBusy: 4 } }, 1, {
      queuedCommands: 20,
      proposalWindow: 1,
      subBatchCommands: 2,
    });
    const writers = await Promise.all(Array.from({ length: 6 }, () => world.session()));
    const idle = await world.session();
    const WRITES = 300;
    for (const { socket } of writers) socket.cork();
    for (const writer of writers)
      for (let i = 0; i < WRITES; i++) writer.send({ op: OP.setData, path: '/', data: null, version: -1 });
    const { stateMachine } = world.process.member;
    const done = (): number => stateMachine.tree.exists('/')!.version;
    for (const { socket } of writers) socket.uncork();
    await Promise.all(writers.map((writer) => writer.next()));
    for (let i = 0; i < 3; i++) await idle.ask({ op: OP.ping });
    assert.ok(done() < WRITES, `${done()} writes were done before three pings`);
  });

  it('read nothing more while the proposal queue is at its byte limit, and carry out each write that was sent', async () => {
    world = await ListenerWorld.open({}, 1, { queuedBytes: 3_000_000, proposalWindow: 1 });
    const client = await world.session();
    client.socket.cork();
    for (let i = 0; i < 12; i++)
      client.send({ op: OP.create, path: `/${i}`, data: BIG, acl: OPEN, flags: 0, ttlMs: 0 });
    client.socket.uncork();
    for (let i = 0; i < 12; i++) assert.equal(readReplyHeader(new JuteReader(await client.next())).err, 0);
  });

  it('survive a flood of connections from one address: established ones stay, and new ones are accepted afterwards', async () => {
    world = await ListenerWorld.open({ maxConnectionsPerAddress: 10 });
    const client = await world.session();
    const flood = Array.from({ length: 500 }, () => world.client());
    await Promise.all(flood.slice(20).map((one) => one.end()));
    assert.ok(flood.filter(({ closed }) => !closed).length <= 9);
    assert.equal(typeof (await client.create('/still')), 'object');
    for (const { socket } of flood) socket.destroy();
    while ((await world.word('ruok')) !== 'imok');
    assert.ok(Number(await rejected()) >= 491);
  });

  it('close a connection that says half of a greeting', async () => {
    world = await ListenerWorld.open({ limits: { greetingMs: 50 } });
    const half = world.client();
    half.socket.write(Buffer.from([0, 0, 0, 45, 0, 0]));
    await half.end();
  });

  it('close a connection that says nothing', async () => {
    world = await ListenerWorld.open({ limits: { greetingMs: 50 } });
    const silent = world.client();
    await silent.end();
  });
});
