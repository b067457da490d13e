import assert from 'node:assert/strict';
import { once } from 'node:events';
import {
  JuteReader,
  OP,
  readMultiResults,
  readReplyHeader,
  ZK_ERROR,
} from '../../../../lib/protocol/wire/zookeeper/index.js';
import { authority, certificate, type Identity } from '../../../support/certificates.js';
import { ListenerWorld, OPEN, type RawClient } from './listener-world.js';

const ours = authority('ours');
const others = authority('others');
const server = certificate('m1', ['127.0.0.1'], ours, 'ours');
const PLAIN = { host: '127.0.0.1', port: 0 };
const SECURE = { ...PLAIN, tls: { ...server, ca: ours.cert } };

async function identities(client: RawClient): Promise<string[]> {
  const r = await client.ask({ op: OP.whoAmI });
  assert.notEqual(typeof r, 'number');
  if (typeof r === 'number') return [];
  return r.vector(8, () => `${r.requiredText('a scheme')}:${r.requiredText('an id')}`);
}

describe('the ZooKeeper listener with TLS', () => {
  let world: ListenerWorld;

  beforeEach(async () => {
    world = await ListenerWorld.open({ ports: [SECURE] });
  });

  afterEach(() => world.close());

  async function clientWith(own: Identity | null): Promise<RawClient> {
    const client = world.secureClient({ ca: ours.cert, ...own });
    await client.greet();
    return client;
  }

  it('knows a client by the subject of its certificate', async () => {
    const client = await clientWith(certificate('client', ['127.0.0.1'], ours, 'ours'));
    assert.deepEqual(await identities(client), ['ip:127.0.0.1', 'x509:CN=client']);
  });

  it('lets a client in without a certificate, as its address alone', async () => {
    assert.deepEqual(await identities(await clientWith(null)), ['ip:127.0.0.1']);
  });

  it('turns away who shows a certificate of another authority', async () => {
    await assert.rejects(clientWith(certificate('client', ['127.0.0.1'], others, 'others')), /closed/);
  });

  it('admits a certificate that is itself in the CA file, while it is valid and listed', async () => {
    const pinned = certificate('pinned', [], others, 'others');
    const expired = certificate('expired', [], others, 'others', [2000, 2001]);
    const [port] = world.listener.ports;
    port!.renew({ ...server, ca: Buffer.concat([ours.cert, pinned.cert, expired.cert]) });
    assert.deepEqual(await identities(await clientWith(pinned)), ['ip:127.0.0.1', 'x509:CN=pinned']);
    for (const other of [
      expired,
      certificate('pinned', [], others, 'others'),
      certificate('child', [], pinned, 'pinned'),
    ])
      await assert.rejects(clientWith(other), /closed/);
    port!.renew(SECURE.tls);
    await assert.rejects(clientWith(pinned), /closed/);
  });

  it('turns away who shows none, where one is required', async () => {
    await world.close();
    world = await ListenerWorld.open({ ports: [SECURE], requireCertificate: true });
    await assert.rejects(clientWith(null), /closed/);
    await clientWith(certificate('client', [], ours, 'ours'));
  });

  for (const maxVersion of ['TLSv1.2', 'TLSv1.3'] as const) {
    it(`resumes no TLS session, because its certificate may have expired since: ${maxVersion}`, async () => {
      for (const renewed of [false, true]) {
        if (renewed) world.listener.ports[0]!.renew({ ...server, ca: ours.cert });
        const options = { ca: ours.cert, maxVersion };
        const first = world.secureClient({ ...options, ...certificate('client', [], ours, 'ours') });
        const [[session]] = await Promise.all([once(first.socket, 'session'), first.greet()]);
        const again = world.secureClient({ ...options, session: session as Buffer });
        await again.greet();
        assert.deepEqual(await identities(again), ['ip:127.0.0.1']);
      }
    });
  }

  it('sends long answers whole and in their order, also right before it closes', async () => {
    const client = await clientWith(null);
    const data = Buffer.from(Array.from({ length: 900_000 }, (_, i) => i % 251));
    await client.ask({ op: OP.create, path: '/long', data, acl: OPEN, flags: 0, ttlMs: 0 });
    const read = { op: OP.getData, path: '/long', watch: false } as const;
    for (let i = 0; i < 5; i++) client.send({ op: OP.multiRead, requests: [read] });
    client.send({ op: OP.closeSession });
    for (let i = 0; i < 5; i++) {
      const r = new JuteReader(await client.next());
      readReplyHeader(r);
      const same = readMultiResults(r).map((one) => one.kind === 'data' && data.equals(one.data!));
      assert.deepEqual(same, [true]);
    }
    assert.equal(readReplyHeader(new JuteReader(await client.next())).err, 0);
    await client.end();
  });

  it('turns away who speaks no TLS', async () => {
    await assert.rejects(world.client().greet(), /closed/);
  });

  it('sends the last answer before it closes', async () => {
    const client = await clientWith(null);
    assert.equal(typeof (await client.ask({ op: OP.closeSession })), 'object');
    await client.end();
  });

  it('answers words, and says in conf that it is secure', async () => {
    const client = world.secureClient({ ca: ours.cert });
    let text = '';
    client.socket.removeAllListeners('data');
    client.socket.on('data', (chunk) => (text += chunk.toString()));
    client.socket.write('conf');
    await client.end();
    assert.match(text, new RegExp(`^clientPort=-1\nsecureClientPort=${world.port}\n`));
  });
});

describe('the ZooKeeper listener with and without TLS', () => {
  const alice = { ca: ours.cert, ...certificate('alice', [], ours, 'ours') };
  let world: ListenerWorld;

  afterEach(() => world.close());

  async function greeted(client: RawClient): Promise<RawClient> {
    await client.greet();
    return client;
  }

  const secondPort = (): number => world.listener.ports[1]!.port;

  it('serves one tree on both ports, and each port only its own kind of client', async () => {
    world = await ListenerWorld.open({ ports: [PLAIN, SECURE], requireCertificate: true });
    await (await world.session()).create('/shared');
    const secure = await greeted(world.secureClient({ ...alice, port: secondPort() }));
    assert((await secure.exists('/shared', false)) instanceof JuteReader);
    await assert.rejects(world.client(secondPort()).greet(), /closed/);
    await assert.rejects(world.secureClient({ ca: ours.cert, port: secondPort() }).greet(), /closed/);
    await assert.rejects(world.secureClient(alice).greet(), /closed/);
    assert.match(
      await world.word('conf'),
      new RegExp(`^clientPort=${world.port}\nsecureClientPort=${secondPort()}\n`),
    );
  });

  it('counts the connections of all ports against one limit', async () => {
    world = await ListenerWorld.open({ ports: [PLAIN, SECURE], maxConnectionsPerAddress: 2 });
    await world.session();
    await greeted(world.secureClient({ ...alice, port: secondPort() }));
    await assert.rejects(world.session(), /closed/);
    await assert.rejects(world.secureClient({ ...alice, port: secondPort() }).greet(), /closed/);
  });

  it("takes a certificate's rights from a session that moves to the plain port", async () => {
    world = await ListenerWorld.open({ ports: [PLAIN, SECURE], superUsers: ['x509:CN=alice'] });
    const { session, password } = await world.secureClient({ ...alice, port: secondPort() }).greet();
    const moved = world.client();
    assert.equal((await moved.greet(10_000, { session, password })).session, session);
    assert.deepEqual(await identities(moved), ['ip:127.0.0.1']);
  });

  it('serves both kinds on a unified port, and still checks the certificates of TLS clients', async () => {
    world = await ListenerWorld.open({ ports: [{ ...SECURE, alsoPlain: true }], requireCertificate: true });
    assert.deepEqual(await identities(await world.session()), ['ip:127.0.0.1']);
    assert.deepEqual(await identities(await greeted(world.secureClient(alice))), [
      'ip:127.0.0.1',
      'x509:CN=alice',
    ]);
    await assert.rejects(world.secureClient({ ca: ours.cert }).greet(), /closed/);
    assert.equal(await world.word('r', 'uok'), 'imok');
  });

  it('closes a silent connection to a unified port', async () => {
    world = await ListenerWorld.open({ ports: [{ ...SECURE, alsoPlain: true }], limits: { greetingMs: 20 } });
    await world.client().end();
  });

  it('asks for no certificate if it has no CA, like ssl.clientAuth=none', async () => {
    world = await ListenerWorld.open({ ports: [{ ...PLAIN, tls: { ...server, ca: Buffer.alloc(0) } }] });
    assert.deepEqual(await identities(await greeted(world.secureClient(alice))), ['ip:127.0.0.1']);
  });

  it('lets the certificate of a superuser pass every ACL, and no other', async () => {
    world = await ListenerWorld.open({ ports: [SECURE], superUsers: ['x509:CN=alice', 'sasl:CN=bob'] });
    const bob = await greeted(world.secureClient({ ...alice, ...certificate('bob', [], ours, 'ours') }));
    const acl = [{ permissions: 31, scheme: 'sasl', id: 'carol' }];
    await bob.ask({ op: OP.create, path: '/hers', data: null, acl, flags: 0, ttlMs: 0 });
    const read = { op: OP.getData, path: '/hers', watch: false } as const;
    assert.equal(await bob.ask(read), ZK_ERROR.noAuth);
    assert((await (await greeted(world.secureClient(alice))).ask(read)) instanceof JuteReader);
  });
});
