import assert from 'node:assert/strict';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { SeededRandom, TepuiError } from '../../../../lib/base/primitives/index.js';
import { NetworkTransport, TRANSPORT_TIMINGS } from '../../../../lib/consensus/transport/index.js';
import { MAX_PEER_CONNECTIONS, PREFACE } from '../../../../lib/consensus/transport/peer-port.js';
import { GrpcChannel, channelCredentials, type TlsMaterial } from '../../../../lib/protocol/net/index.js';
import { peerService } from '../../../../lib/protocol/wire/index.js';
import { TestMember } from './contract-harness.js';
import { authority, certificate } from '../../../support/certificates.js';
import { resumedVersions } from '../../../support/resumption.js';
import { watchSocketOptions } from '../../../support/socket-options.js';
import { systemClock, systemTimers, until } from '../../../support/system-ports.js';
import { toWire } from '../../../../lib/consensus/transport/hello.js';

const QUICK = {
  ...TRANSPORT_TIMINGS,
  handshakeDeadlineMs: 100,
  handshakeDeadlineMaxMs: 200,
  rejectedRetryMs: 50,
};

const ours = authority('ours');
const theirs = authority('theirs');

function material(name: string, by: typeof ours, byName: string): TlsMaterial {
  return { ...certificate(name, ['127.0.0.1', `tepui://master/${name}`], by, byName), ca: ours.cert };
}

describe('the peer listener', () => {
  const cleanUp: (() => Promise<void> | void)[] = [];

  afterEach(async () => {
    for (const step of cleanUp.splice(0).reverse()) await step();
  });

  async function open(
    member: TestMember,
    tls: TlsMaterial | null,
    timings = QUICK,
  ): Promise<NetworkTransport> {
    const transport = new NetworkTransport({
      host: '127.0.0.1',
      port: 0,
      tls,
      handlers: member,
      clock: systemClock,
      timers: systemTimers,
      random: new SeededRandom(1),
      timings,
    });
    await transport.start();
    cleanUp.push(() => transport.stop());
    return transport;
  }

  function addressOf(transport: NetworkTransport): string {
    return `127.0.0.1:${transport.port}`;
  }

  it('lets members with certificates of one authority meet', async () => {
    const [m1, m2] = [new TestMember('m1'), new TestMember('m2')];
    const first = await open(m1, material('m1', ours, 'ours'));
    const second = await open(m2, material('m2', ours, 'ours'));
    first.setPeers(new Map([[m2.id, addressOf(second)]]));
    second.setPeers(new Map([[m1.id, addressOf(first)]]));
    await until('both are connected', () => first.connected(m2.id) && second.connected(m1.id));
  });

  it('resumes no TLS session, because its certificate may have expired since', async () => {
    const listener = await open(new TestMember('m1'), material('m1', ours, 'ours'));
    assert.deepEqual(await resumedVersions(listener.port, material('m2', ours, 'ours')), []);
  });

  it('refuses a caller with a certificate of another authority, with none, or without TLS', async () => {
    const m1 = new TestMember('m1');
    const listener = await open(m1, material('m1', ours, 'ours'));
    let heard = 0;
    m1.evaluate = () => {
      heard++;
      return null;
    };
    for (const tls of [material('m2', theirs, 'theirs'), null]) {
      const stranger = new TestMember('m2');
      const transport = await open(stranger, tls);
      transport.setPeers(new Map([[m1.id, addressOf(listener)]]));
      await until('it fails', () => stranger.downs.length > 0);
      assert.equal(stranger.downs[0]?.down.kind, 'unreachable');
    }
    const anonymous = new GrpcChannel(addressOf(listener), {
      credentials: channelCredentials(material('m2', ours, 'ours'), false),
    });
    cleanUp.push(() => {
      anonymous.close();
    });
    const { form } = peerService.methods;
    await assert.rejects(anonymous.call(form, { cluster_id: 'c', voters: [] }, { deadlineMs: 2000 }));
    assert.equal(heard, 0);
  });

  it('gives up on a process that takes connections and says nothing, and leaves no connection behind', async () => {
    const sockets = new Set<Socket>();
    let taken = 0;
    const silent = createServer((socket) => {
      taken++;
      sockets.add(socket);
      socket.on('error', () => {});
      socket.on('close', () => sockets.delete(socket));
      socket.resume();
    });
    await new Promise<void>((resolve) => silent.listen(0, '127.0.0.1', resolve));
    cleanUp.push(() => {
      silent.close();
    });
    const m1 = new TestMember('m1');
    const transport = await open(m1, null);
    transport.setPeers(new Map([['m2' as never, `127.0.0.1:${(silent.address() as AddressInfo).port}`]]));
    // Each attempt is a bare connection and a channel.
    await until('four attempts', () => taken >= 8);
    const [first] = m1.downs;
    assert.ok(first?.down.kind === 'unreachable');
    assert.match(first.down.why, /accepted the connection but sent nothing for 100 ms/);
    assert.equal(m1.downs.length, 1);
    transport.setPeers(new Map());
    await until('no connection is left', () => sockets.size === 0);
  });

  it('closes a connection that begins a stream and sends nothing on it', async () => {
    const listener = await open(new TestMember('m1'), null, { ...QUICK, idleMs: 200 });
    const silent = connect(listener.port, '127.0.0.1');
    cleanUp.push(() => {
      silent.destroy();
    });
    silent.resume();
    silent.write(PREFACE);
    await until('it is closed', () => silent.closed);
  });

  /** Connected, and silent. */
  async function stranger(port: number, localAddress = '127.0.0.1'): Promise<Socket> {
    const socket = connect({ port, host: '127.0.0.1', localAddress });
    cleanUp.push(() => void socket.destroy());
    socket.on('error', () => {}).resume();
    await new Promise((resolve) => socket.once('connect', resolve));
    return socket;
  }

  function closedOf(sockets: readonly Socket[]): number[] {
    return sockets.flatMap((socket, i) => (socket.closed ? [i] : []));
  }

  it('admits a member while strangers hold all connection slots, and keeps its slot from later ones', async () => {
    const [m1, m2] = [new TestMember('m1'), new TestMember('m2')];
    const listener = await open(m1, material('m1', ours, 'ours'), TRANSPORT_TIMINGS);
    const strangers: Socket[] = [];
    for (let i = 0; i < MAX_PEER_CONNECTIONS; i++) strangers.push(await stranger(listener.port));
    const second = await open(m2, material('m2', ours, 'ours'), TRANSPORT_TIMINGS);
    second.setPeers(new Map([[m1.id, addressOf(listener)]]));
    await until('connected', () => second.connected(m1.id));
    await until('the oldest stranger is closed', () => strangers[0]!.closed);

    for (let i = 0; i < 2 * MAX_PEER_CONNECTIONS; i++) strangers.push(await stranger(listener.port));
    await until('the older ones are closed', () => closedOf(strangers).length > 2 * MAX_PEER_CONNECTIONS);
    assert.deepEqual([second.connected(m1.id), m2.downs], [true, []]);
  });

  it('a flood from one address takes no slot from a slow caller at another', async () => {
    const listener = await open(new TestMember('m1'), material('m1', ours, 'ours'));
    const all = [await stranger(listener.port, '127.0.0.2')];
    for (let i = 0; i < MAX_PEER_CONNECTIONS + 2; i++) all.push(await stranger(listener.port));
    await until('three are closed', () => closedOf(all).length >= 3);
    assert.deepEqual(closedOf(all), [1, 2, 3]);
  });

  it('closes a new connection while all slots are held by callers that have sent their preface', async () => {
    const listener = await open(new TestMember('m1'), null);
    const all: Socket[] = [];
    for (let i = 0; i < MAX_PEER_CONNECTIONS; i++) {
      const socket = await stranger(listener.port);
      all.push(socket);
      socket.write('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');
      await new Promise((resolve) => socket.once('data', resolve));
    }
    all.push(await stranger(listener.port));
    await until('one is closed', () => closedOf(all).length > 0);
    assert.deepEqual(closedOf(all), [MAX_PEER_CONNECTIONS]);
  });

  for (const secured of [false, true]) {
    it(`${secured ? 'with' : 'without'} TLS, both ends set TCP_NODELAY, and the accepting end uses TCP keepalive`, async () => {
      const [m1, m2] = [new TestMember('m1'), new TestMember('m2')];
      const listener = await open(m1, secured ? material('m1', ours, 'ours') : null, TRANSPORT_TIMINGS);
      const second = await open(m2, secured ? material('m2', ours, 'ours') : null, TRANSPORT_TIMINGS);
      const options = watchSocketOptions();
      cleanUp.push(() => options.stop());
      second.setPeers(new Map([[m1.id, addressOf(listener)]]));
      await until('connected', () => second.connected(m1.id));
      const sockets = options.ofOpenSockets();
      const accepted = sockets.filter(({ localPort }) => localPort === listener.port);
      const dialled = sockets.filter(({ remotePort }) => remotePort === listener.port);
      assert.ok(accepted.length > 0 && accepted.every(({ noDelay, keepAlive }) => noDelay && keepAlive));
      for (const { remotePort } of accepted) {
        assert.ok(dialled.some(({ localPort, noDelay }) => localPort === remotePort && noDelay));
      }
    });
  }

  it('closes a connection that sends garbage, and keeps serving', async () => {
    const [m1, m2] = [new TestMember('m1'), new TestMember('m2')];
    const listener = await open(m1, null);
    const noise = connect(listener.port, '127.0.0.1');
    noise.on('error', () => {});
    noise.resume();
    noise.write(Buffer.alloc(4096, 0x5a));
    await new Promise((resolve) => noise.on('close', resolve));
    const second = await open(m2, null);
    second.setPeers(new Map([[m1.id, addressOf(listener)]]));
    await until('connected', () => second.connected(m1.id));
  });

  it('survives a call that it does not know and that is cancelled in the same packet', async () => {
    const listener = await open(new TestMember('m1'), null);
    const frame = (type: number, flags: number, stream: number, body: Buffer): Buffer =>
      Buffer.concat([Buffer.from([0, 0, body.length, type, flags, 0, 0, 0, stream]), body]);
    const header = (name: string, value: string): Buffer =>
      Buffer.from(`\0${String.fromCharCode(name.length)}${name}${String.fromCharCode(value.length)}${value}`);
    const headers = Buffer.concat([
      header(':method', 'POST'),
      header(':scheme', 'http'),
      header(':path', '/no/such'),
      header(':authority', 'm1'),
      header('content-type', 'application/grpc'),
    ]);
    const [settings, cancelled] = [
      frame(4, 0, 0, Buffer.alloc(0)),
      frame(3, 0, 1, Buffer.from([0, 0, 0, 8])),
    ];
    const preface = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');
    const client = connect(listener.port, '127.0.0.1');
    client.on('error', () => {});
    const closed = new Promise((resolve) => client.on('close', resolve));
    client.write(Buffer.concat([preface, settings, frame(1, 4, 1, headers), cancelled]));
    client.once('data', () => client.end());
    await closed;
  });

  it('ends a stream that does not begin with a hello, or holds broken frames', async () => {
    const m1 = new TestMember('m1');
    const listener = await open(m1, null);
    const channel = new GrpcChannel(addressOf(listener), { credentials: channelCredentials(null, false) });
    cleanUp.push(() => {
      channel.close();
    });
    const codes: (string | undefined)[] = [];
    for (const greet of [false, true]) {
      const stream = channel.open(peerService.methods.stream);
      const closed = new Promise<string | undefined>((resolve) => {
        stream.listen({
          message: () => {},
          closed: (error) => {
            resolve(error?.code);
          },
        });
      });
      if (greet) stream.write({ hello: toWire(new TestMember('m2').hello(null)) });
      stream.write({ frames: Uint8Array.of(1, 1, 9) });
      codes.push(await closed);
    }
    assert.deepEqual(codes, ['MALFORMED', 'MALFORMED']);
    assert.deepEqual(m1.messages, []);
  });

  it('refuses a member that speaks another peer protocol, and says which', async () => {
    const m1 = new TestMember('m1');
    const listener = await open(m1, null);
    const channel = new GrpcChannel(addressOf(listener), { credentials: channelCredentials(null, false) });
    cleanUp.push(() => {
      channel.close();
    });
    const stream = channel.open(peerService.methods.stream);
    const answer = new Promise((resolve) => {
      stream.listen({ message: resolve, closed: resolve });
    });
    const hello = { ...toWire(new TestMember('m2').hello(null)), protocol: 2 };
    stream.write({ hello });
    assert.deepEqual(await answer, {
      refused: { code: 'UNSUPPORTED', message: 'm2 (0.6.0) speaks peer protocol 2, this member 1' },
    });
  });

  it('refuses to be introduced to one that speaks another peer protocol, and tells nothing of itself', async () => {
    const listener = await open(new TestMember('m1'), null);
    const channel = new GrpcChannel(addressOf(listener), { credentials: channelCredentials(null, false) });
    cleanUp.push(() => {
      channel.close();
    });
    const hello = { ...toWire(new TestMember('m2').hello(null)), protocol: 2 };
    const call = channel.call(peerService.methods.introduce, hello);
    await assert.rejects(call, (error: unknown) => {
      assert.ok(error instanceof TepuiError);
      assert.deepEqual(
        [error.code, error.message],
        ['UNSUPPORTED', 'm2 (0.6.0) speaks peer protocol 2, this member 1'],
      );
      return true;
    });
  });
});
