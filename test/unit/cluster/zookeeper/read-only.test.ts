// Tags: slow
import assert from 'node:assert/strict';
import type { HeldRequests } from '../../../../lib/cluster/zookeeper/held-requests.js';
import { READ_ONLY_AFTER_MS } from '../../../../lib/cluster/zookeeper/read-only.js';
import {
  JuteReader,
  NO_SESSION,
  OP,
  readReplyHeader,
  XID,
  ZK_ERROR,
} from '../../../../lib/protocol/wire/zookeeper/index.js';
import { eventually } from '../../../support/eventually.js';
import { ListenerWorld, OPEN, type RawClient } from './listener-world.js';

const LIMIT_MS = 20_000;
const ASKS = { readOnly: true };

describe('A member that is cut off, where reads are served without a leader', () => {
  let world: ListenerWorld;

  beforeEach(async () => {
    world = await ListenerWorld.open({ readOnly: true }, 3);
    const client = await eventually(() => world.session(), LIMIT_MS, 'all members are known');
    await client.create('/n');
    client.socket.destroy();
  });

  afterEach(() => world.close());

  async function cutOff(): Promise<void> {
    world.group.isolate('m1');
    await eventually(() => world.process.member.leadership().kind === 'none', LIMIT_MS);
    world.group.time.advance(READ_ONLY_AFTER_MS);
  }

  async function reader(): Promise<RawClient> {
    const client = world.client();
    assert.equal((await client.greet(10_000, ASKS)).readOnly, true);
    return client;
  }

  it('serves whoever says that reads would do, under a session that nobody else knows', async () => {
    await cutOff();
    const client = await reader();
    assert.notEqual(client.session, NO_SESSION);
    const body = await client.ask({ op: OP.getData, path: '/n', watch: true });
    assert.ok(body instanceof JuteReader);
    assert.equal(Buffer.from(body.buffer()!).toString(), 'x');
    assert.equal(world.process.member.stateMachine.coordination.size, 1);
  });

  it('refuses whatever needs the group with -119, and goes on', async () => {
    await cutOff();
    const client = await reader();
    const data = Buffer.from('y');
    for (const request of [
      { op: OP.create, path: '/m', data, acl: OPEN, flags: 0, ttlMs: 0 },
      { op: OP.create2, path: '/m', data, acl: OPEN, flags: 0, ttlMs: 0 },
      { op: OP.delete, path: '/n', version: -1 },
      { op: OP.deleteContainer, path: '/n' },
      { op: OP.setData, path: '/n', data, version: -1 },
      { op: OP.setAcl, path: '/n', acl: OPEN, version: -1 },
      { op: OP.check, path: '/n', version: -1 },
      { op: OP.multi, requests: [] },
      { op: OP.sync, path: '/n' },
    ] as const) {
      assert.equal(await client.ask(request), ZK_ERROR.notReadOnly, `opcode ${request.op}`);
    }
    assert.ok((await client.exists('/n', false)) instanceof JuteReader);
  });

  it('knows who its client is, and closes at its word', async () => {
    await cutOff();
    const client = await reader();
    await client.exists('/n', true);
    client.send({ op: OP.auth, scheme: 'digest', credentials: Buffer.from('a:b') });
    assert.equal(readReplyHeader(new JuteReader(await client.next())).err, ZK_ERROR.ok);
    const who = await client.ask({ op: OP.whoAmI });
    assert.ok(who instanceof JuteReader);
    assert.deepEqual(
      who.vector(8, () => `${who.text()}:${who.text()}`),
      ['ip:127.0.0.1', 'digest:a'],
    );
    assert.ok((await client.ask({ op: OP.closeSession })) instanceof JuteReader);
    await client.end();
  });

  async function identities(client: RawClient): Promise<string[]> {
    const who = (await client.ask({ op: OP.whoAmI })) as JuteReader;
    return who.vector(8, () => `${who.text()}:${who.text()}`);
  }

  it('knows its client once by what it proves again, and by no more than a session of the group', async () => {
    await cutOff();
    const client = await reader();
    const prove = (scheme: string, text: string) =>
      client.ask({ op: OP.auth, scheme, credentials: Buffer.from(text) });
    for (const scheme of ['ip', 'ip', 'digest', 'digest']) await prove(scheme, 'a:b');
    assert.deepEqual(await identities(client), ['ip:127.0.0.1', 'digest:a']);
    assert.equal(await prove('digest', `${'a'.repeat(5_000)}:b`), ZK_ERROR.badArguments);
    for (let i = 0; i < 62; i++) await prove('digest', `${i}:b`);
    assert.equal(await prove('digest', 'one more:b'), ZK_ERROR.badArguments);
    assert.equal((await identities(client)).length, 64);
  });

  it('answers a login and the end of the session in their turn', async () => {
    await cutOff();
    const client = await reader();
    client.socket.cork();
    client.send({ op: OP.getEphemerals, path: '/' });
    client.send({ op: OP.auth, scheme: 'digest', credentials: Buffer.from('a:b') });
    client.send({ op: OP.closeSession });
    client.socket.uncork();
    for (const xid of [1, XID.auth, 3])
      assert.equal(readReplyHeader(new JuteReader(await client.next())).xid, xid);
  });

  it('closes these connections, and no other, once there is a leader: their clients come back to write', async () => {
    const writer = await world.session();
    await cutOff();
    const client = await reader();
    world.group.rejoin('m1');
    await client.end();
    assert.equal(writer.closed, false);
    assert.ok((await writer.create('/m')) instanceof JuteReader);
    assert.equal((await world.client().greet(10_000, ASKS)).readOnly, false);
  });

  it('has who comes while there is no leader wait for one, as long as an election may take', async () => {
    world.group.isolate('m1');
    await eventually(() => world.process.member.leadership().kind === 'none', LIMIT_MS);
    assert.equal(await world.word('isro'), 'null');
    const { since } = world.process.member.leadership() as { readonly since: number };
    const client = world.client();
    await client.greet(10_000, ASKS);
    assert.ok(world.group.time.monotonicMs() - since >= READ_ONLY_AFTER_MS);
  });

  it('closes the connection of who came while it seemed to have a leader: the client comes again', async () => {
    world.group.isolate('m1');
    const early = world.client().greet(10_000, ASKS);
    const refused = assert.rejects(early, /closed/);
    assert.equal(world.process.member.leadership().kind, 'following');
    await eventually(() => world.process.member.leadership().kind === 'none', LIMIT_MS);
    const { since } = world.process.member.leadership() as { readonly since: number };
    world.group.time.advance(READ_ONLY_AFTER_MS);
    await refused;
    assert.ok(world.group.time.monotonicMs() - since < 2 * READ_ONLY_AFTER_MS);
    await reader();
  });

  it('does not serve who wants to write, nor a session of the group without its password', async () => {
    const former = await world.session();
    await cutOff();
    await reader();
    const [session, password] = [former.session, new Uint8Array(16)];
    await assert.rejects(world.client().greet(10_000, { ...ASKS, session, password }), /closed/);
    await assert.rejects(world.client().greet(), /closed/);
  });

  it('serves a session of the group for reads, says so, and leaves it to the group to end it or not', async () => {
    const former = world.client();
    const { session, password } = await former.greet(40_000);
    await former.ask({ op: OP.auth, scheme: 'digest', credentials: Buffer.from('a:b') });
    await cutOff();
    const client = world.client();
    const answer = await client.greet(40_000, { ...ASKS, session, password });
    assert.deepEqual([answer.session, answer.readOnly], [session, true]);
    await former.end();
    assert.deepEqual(await identities(client), ['ip:127.0.0.1']);
    assert.equal(await client.create('/m'), ZK_ERROR.notReadOnly);
    world.group.rejoin('m1');
    await client.end();
    const back = await world.client().greet(40_000, { ...ASKS, session, password });
    assert.deepEqual([back.session, back.readOnly], [session, false]);
  });

  it('closes the connection of who said that reads would do, before any other: it comes back for them', async () => {
    const [wouldRead, other] = [world.client(), world.client()];
    await wouldRead.greet(40_000, ASKS);
    await other.greet(40_000);
    await cutOff();
    await wouldRead.end();
    assert.deepEqual(
      Array.from(world.listener.connected(), ({ session }) => session),
      [other.session],
    );
  });

  it('closes the connection of who is silent for its timeout', async () => {
    await cutOff();
    const client = await reader();
    world.group.time.advance(10_001);
    await client.end();
    assert.equal(world.process.member.leadership().kind, 'none');
  });

  it('says ro to isro, and that it is read-only', async () => {
    await cutOff();
    assert.equal(await world.word('isro'), 'ro');
    assert.match(await world.word('srvr'), /\nMode: read-only\n/);
  });
});

describe('A member that is cut off, unless it is told otherwise', () => {
  it('serves nobody, and keeps nobody for longer than elections take: sessions of those who wait would end', async () => {
    const world = await ListenerWorld.open({}, 3);
    try {
      world.group.isolate('m1');
      await eventually(() => world.process.member.leadership().kind === 'none', LIMIT_MS);
      const { since } = world.process.member.leadership() as { readonly since: number };
      await assert.rejects(world.client().greet(10_000, ASKS), /closed/);
      assert.ok(world.group.time.monotonicMs() - since < 2 * READ_ONLY_AFTER_MS);
      assert.equal(await world.word('isro'), 'null');
    } finally {
      await world.close();
    }
  });
});

describe('A member that is cut off while many writes wait in its proposal queue', () => {
  let world: ListenerWorld;

  beforeEach(async () => {
    world = await ListenerWorld.open({ readOnly: true }, 3, { queuedCommands: 8, proposalDeadlineMs: 2_000 });
    world.group.isolate('m1');
    await eventually(() => world.process.member.leadership().kind === 'none', LIMIT_MS);
    world.group.time.advance(READ_ONLY_AFTER_MS);
  });

  afterEach(() => world.close());

  function fillProposalQueue(): void {
    for (let i = 0; i < 6; i++) world.group.propose('m1');
  }

  /** Something of the only connection waits. */
  async function untilItWaits(): Promise<void> {
    const waits = (): boolean => {
      const [one] = Array.from(world.listener.connected()) as unknown as {
        readonly intake: { readonly held: HeldRequests };
      }[];
      return one !== undefined && one.intake.held.length > 0;
    };
    await eventually(waits, LIMIT_MS);
  }

  it('serves who came meanwhile once they are given up', async () => {
    fillProposalQueue();
    const client = world.client();
    const greeted = client.greet(10_000, ASKS);
    await untilItWaits();
    assert.equal((await greeted).readOnly, true);
    assert.ok((await client.exists('/', false)) instanceof JuteReader);
  });

  it('forgets who ended its session meanwhile', async () => {
    const client = world.client();
    await client.greet(10_000, ASKS);
    fillProposalQueue();
    client.send({ op: OP.closeSession });
    await untilItWaits();
    await client.end();
    const { readOnlySessions } = world.listener.hub as unknown as {
      readonly readOnlySessions: ReadonlyMap<object, number>;
    };
    assert.equal(readOnlySessions.size, 0);
  });
});

describe('A member that knows its leader', () => {
  let world: ListenerWorld;

  afterEach(() => world.close());

  it('and is stale turns clients away at once, and does not say that it serves', async () => {
    world = await ListenerWorld.open({ readOnly: true });
    Object.defineProperty(world.process.member, 'stale', { value: true });
    await assert.rejects(world.client().greet(10_000, ASKS), /closed/);
    assert.equal(await world.word('isro'), 'null');
  });

  it('and has not caught up since its start has no mode: a rolling restart waits for that', async () => {
    world = await ListenerWorld.open();
    const { member } = world.process;
    const status = { ...member.status(), trouble: 'the state is being loaded' };
    Object.defineProperty(member, 'status', { value: () => status });
    assert.match(await world.word('srvr'), /not currently serving/);
    assert.equal(await world.word('isro'), 'null');
  });

  it('under an alarm does not say that it serves where it lets nobody in', async () => {
    world = await ListenerWorld.open();
    world.group.command('m1', { kind: 'alarm-raise', index: 1, digests: [] }, { outcome: null });
    await eventually(() => world.process.member.stateMachine.alarm !== null, LIMIT_MS);
    await assert.rejects(world.client().greet(10_000, ASKS), /closed/);
    assert.equal(await world.word('isro'), 'null');
  });

  it('under an alarm says that it is read-only, and serves those for whom reads would do', async () => {
    world = await ListenerWorld.open({ readOnly: true });
    await world.session();
    world.group.command('m1', { kind: 'alarm-raise', index: 1, digests: [] }, { outcome: null });
    await eventually(() => world.process.member.stateMachine.alarm !== null, LIMIT_MS);
    const client = world.client();
    assert.equal((await client.greet(10_000, ASKS)).readOnly, true);
    world.listener.hub.tick();
    assert.equal(typeof (await client.exists('/', false)), 'object');
    assert.equal(await world.word('isro'), 'ro');
  });
});
