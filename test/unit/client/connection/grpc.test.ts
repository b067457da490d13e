import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createSecureServer } from 'node:http2';
import { createServer, type AddressInfo, type Server, type Socket } from 'node:net';
import type { TepuiError } from '../../../../lib/base/primitives/index.js';
import { dialGrpc } from '../../../../lib/client/connection/grpc.js';
import { Tree, type TlsOptions } from '../../../../lib/client/index.js';
import type { MasterConnection } from '../../../../lib/client/internal/index.js';
import { GrpcServer, serverCredentials, type ServerStream } from '../../../../lib/protocol/net/index.js';
import {
  CLIENT_MESSAGE_LIMIT_BYTES,
  coordinationService,
  znodesService,
  type api,
} from '../../../../lib/protocol/wire/index.js';
import { authority, certificate } from '../../../support/certificates.js';
import { wireStat } from '../fake-group.js';
import { outcomeOf } from '../outcome.js';

function ready(connection: MasterConnection, timeout_ms: number): Promise<TepuiError | null> {
  return new Promise((resolve) => {
    connection.ready(timeout_ms, resolve);
  });
}

/** A member that answers every write, and ends the stream instead at `endAt`. */
async function member(
  arrived: api.TransactRequest[],
  endAt: number,
): Promise<{ server: GrpcServer; port: number }> {
  const server = new GrpcServer({
    credentials: serverCredentials(null, 'ignored'),
    messageLimitBytes: CLIENT_MESSAGE_LIMIT_BYTES,
  });
  server.add(coordinationService, {
    openSession: () => Promise.resolve({ session: 'abc', timeout_ms: 600_000, index: 1 }),
    closeSession: () => Promise.resolve({ index: 2 }),
  });
  const connect = (stream: ServerStream<api.ZnodeRequests, api.ZnodeReplies>): void =>
    stream.listen({
      message: ({ requests: [request] }) => {
        const { sequence } = request!.transact!;
        const committed = { index: 10 + sequence, term: 1, results: [{ path: '/a', stat: wireStat(1) }] };
        if (arrived.push(request!.transact!) === endAt) stream.end();
        else stream.write({ replies: [{ id: request!.id, transact: { sequence, committed } }] });
      },
    });
  server.add({ ...znodesService, methods: { connect: znodesService.methods.connect } }, { connect });
  return { server, port: await server.listen('127.0.0.1', 0) };
}

describe('the gRPC connection to a master', () => {
  let listener: Server;
  let silentPort: number;
  const accepted: Set<Socket> = new Set();

  before(async () => {
    listener = createServer((socket) => {
      // grpc-js closes such a connection only when the other side does.
      accepted.add(socket);
      socket.on('close', () => accepted.delete(socket));
    });
    await new Promise<void>((resolve) => {
      listener.listen(0, '127.0.0.1', resolve);
    });
    silentPort = (listener.address() as AddressInfo).port;
  });

  after((done) => {
    for (const socket of accepted) socket.destroy();
    listener.close(done);
  });

  it('says "refused" of a port where nobody listens, without waiting for its time to be up', async () => {
    const connection = dialGrpc(null)('127.0.0.1:1');
    const startedAt = performance.now();
    const error = await ready(connection, 5000);
    assert.equal(error?.code, 'UNREACHABLE');
    assert.equal(error?.fields['reason'], 'refused');
    assert.ok(performance.now() - startedAt < 1000);
    connection.close();
  });

  it('gives up on a member that accepts connections and says nothing', async () => {
    const connection = dialGrpc(null)(`127.0.0.1:${silentPort}`);
    const error = await ready(connection, 150);
    assert.equal(error?.code, 'UNREACHABLE');
    assert.equal(error?.fields['reason'], 'no answer');
    connection.close();
  });

  it('probes a slow connection with the health check, which needs no credentials', async () => {
    const latencyMs = 100;
    const ca = authority('slow');
    const { cert, key } = certificate('m1', ['127.0.0.1'], ca, 'slow');
    const http2 = createSecureServer({ cert, key });
    const probed = new Promise((resolve) => http2.on('request', ({ url }) => resolve(url)));
    const slow = createServer((socket) => {
      accepted.add(socket);
      setTimeout(() => http2.emit('connection', socket), latencyMs);
    });
    await once(slow.listen(0, '127.0.0.1'), 'listening');
    const connection = dialGrpc({ ca: ca.cert.toString() })(
      `127.0.0.1:${(slow.address() as AddressInfo).port}`,
    );
    const outcome = await Promise.all([ready(connection, 60_000), probed]);
    connection.close();
    slow.close();
    assert.deepEqual(outcome, [null, '/grpc.health.v1.Health/Check']);
  });

  it('tells whoever waits for it when it is closed', async () => {
    const connection = dialGrpc(null)(`127.0.0.1:${silentPort}`);
    const waiting = ready(connection, 60_000);
    connection.close();
    assert.equal((await waiting)?.code, 'UNREACHABLE');
  });

  it('waits for a member whose time is longer than a timer can be', async () => {
    const { server, port } = await member([], 0);
    const connection = dialGrpc(null)(`127.0.0.1:${port}`);
    assert.equal(await ready(connection, 2 ** 40), null);
    connection.close();
    await server.stop(1000);
  });

  it('carries the calls of the tree, and repeats the one whose stream ended, to another member', async () => {
    const arrived: api.TransactRequest[] = [];
    const members = [await member(arrived, 2), await member(arrived, 2)];
    const addresses = members.map(({ port }) => `127.0.0.1:${port}`);
    const tree = new Tree({ addresses });
    const first = await tree.set('/a', Buffer.from('1'));
    assert.equal(first.index, 11);
    const second = await outcomeOf(tree.set('/a', Buffer.from('2')));
    assert.equal(second.value?.index, 12);
    assert.deepEqual(
      arrived.map(({ sequence }) => sequence),
      [1, 2, 2],
    );
    await tree.close();
    for (const { server } of members) await server.stop(1000);
  });

  it('refuses a write that is too large without sending it', async () => {
    const { server, port } = await member([], 0);
    const tree = new Tree({ addresses: [`127.0.0.1:${port}`] });
    const { error } = await outcomeOf(tree.set('/a', Buffer.alloc(CLIENT_MESSAGE_LIMIT_BYTES + 1)));
    assert.equal(error?.code, 'TOO_LARGE');
    assert.equal(error?.certainty, 'not-done');
    await tree.close();
    await server.stop(1000);
  });

  describe('with TLS', () => {
    const ours = authority('ours');
    const { cert, key } = certificate('m1', ['127.0.0.1'], ours, 'ours');
    let server: GrpcServer;
    let address: string;

    before(async () => {
      const credentials = serverCredentials({ cert, key, ca: ours.cert }, 'required');
      server = new GrpcServer({ credentials, messageLimitBytes: CLIENT_MESSAGE_LIMIT_BYTES });
      address = `127.0.0.1:${await server.listen('127.0.0.1', 0)}`;
    });

    after(() => server.stop(0));

    async function connect(tls: TlsOptions): Promise<TepuiError | null> {
      const connection = dialGrpc(tls)(address);
      const error = await ready(connection, 3000);
      connection.close();
      return error;
    }

    it('is ready for a client that trusts the authority and shows a certificate of it', async () => {
      const client = certificate('client', [], ours, 'ours');
      const tls = { ca: ours.cert.toString(), cert: client.cert.toString(), key: client.key.toString() };
      assert.equal(await connect(tls), null);
    });

    for (const [act, reason, handle] of [
      ['closes', /closed the connection during/, (socket: Socket) => socket.end()],
      ['resets', /closed the connection during/, (socket: Socket) => socket.resetAndDestroy()],
      [
        'sends an error page on',
        /without TLS/,
        (socket: Socket) => socket.end('HTTP/1.1 503 Unavailable\r\n\r\n'),
      ],
    ] as const)
      it(`does not say TLS if a proxy ${act} the connection during the handshake`, async () => {
        const proxy = createServer((socket) =>
          socket.on('error', () => undefined).once('data', () => handle(socket)),
        );
        await once(proxy.listen(0, '127.0.0.1'), 'listening');
        const connection = dialGrpc({ ca: ours.cert.toString() })(
          `127.0.0.1:${(proxy.address() as AddressInfo).port}`,
        );
        const error = await ready(connection, 60_000);
        connection.close();
        proxy.close();
        assert.equal(error?.code, 'UNREACHABLE');
        assert.match(error.message, reason);
      });

    it("checks a name's certificate against the name, at whichever of its addresses", async () => {
      const client = certificate('client', [], ours, 'ours');
      const dial = dialGrpc({
        ca: ours.cert.toString(),
        cert: client.cert.toString(),
        key: client.key.toString(),
      });
      const connections = ['localhost', 'other.invalid'].map((name) =>
        dial(address.replace('127.0.0.1', name), '127.0.0.1'),
      );
      const errors = await Promise.all(connections.map((connection) => ready(connection, 60_000)));
      for (const connection of connections) connection.close();
      assert.deepEqual(
        errors.map((error) => error?.code),
        [undefined, 'TLS'],
      );
    });

    it('suggests TLS to a client that has none', async () => {
      const connection = dialGrpc(null)(address);
      const error = await ready(connection, 3000);
      connection.close();
      assert.equal(error?.code, 'UNREACHABLE');
      assert.match(String(error?.fields['reason']), /may need TLS/);
    });

    it('says TLS, not "no answer", of a member that another authority vouches for', async () => {
      const error = await connect({ ca: authority('theirs').cert.toString() });
      assert.equal(error?.code, 'TLS');
    });
  });
});
