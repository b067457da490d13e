import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:http2';
import { createServer } from 'node:net';
import type { AddressInfo } from 'node:net';
import { Client, compressionAlgorithms, credentials, status, type ServiceError } from '@grpc/grpc-js';
import { TepuiError } from '../../../../lib/base/primitives/index.js';
import {
  GrpcChannel,
  GrpcServer,
  channelCredentials,
  serverCredentials,
  type Handlers,
  type ServerStream,
} from '../../../../lib/protocol/net/index.js';
import {
  coordinationService,
  operatorService,
  znodesService,
  type CoordinationMethods,
  type ZnodesMethods,
  type api,
} from '../../../../lib/protocol/wire/index.js';
import { TcpPath } from '../../../support/tcp-path.js';

type Methods = Pick<CoordinationMethods, 'openSession'> & Pick<ZnodesMethods, 'keepAlive'>;
type Served = ServerStream<api.KeepAliveRequest, api.KeepAliveReply>;

const { keepAlive } = znodesService.methods;
/** One unary and one bidirectional method. */
const SERVICE = {
  ...znodesService,
  methods: { openSession: coordinationService.methods.openSession, keepAlive },
};

function renewal(id: number): api.KeepAliveRequest {
  return { znode_session: 'key', id };
}

function done(id: number): api.KeepAliveReply {
  return { id } as api.KeepAliveReply;
}

function unexpected(): never {
  throw new Error('not called in this test');
}

const NOTHING: Handlers<Methods> = { openSession: unexpected, keepAlive: unexpected };

describe('a gRPC listener', () => {
  let server: GrpcServer;
  let channel: GrpcChannel;

  async function serve(handlers: Partial<Handlers<Methods>>): Promise<void> {
    server.add(SERVICE, { ...NOTHING, ...handlers });
    const port = await server.listen('127.0.0.1', 0);
    channel = new GrpcChannel(`127.0.0.1:${port}`, { credentials: channelCredentials(null, false) });
  }

  beforeEach(() => {
    server = new GrpcServer({ credentials: serverCredentials(null, 'ignored'), messageLimitBytes: 4 << 20 });
  });

  afterEach(async () => {
    channel.close();
    await server.stop(0);
  });

  function collect(handle: (stream: Served) => void) {
    return serve({ keepAlive: handle }).then(() => {
      const stream = channel.open(keepAlive);
      const replies: number[] = [];
      const closed = new Promise<TepuiError | null>((resolve) => {
        stream.listen({ message: (reply) => replies.push(reply.id), closed: resolve });
      });
      return { stream, replies, closed };
    });
  }

  it('answers a call', async () => {
    await serve({
      openSession: async ({ timeout_ms }) => ({ session: 's', timeout_ms, index: 4 }),
    });
    const reply = await channel.call(coordinationService.methods.openSession, { timeout_ms: 1500 });
    assert.deepEqual(reply, { session: 's', timeout_ms: 1500, index: 4 });
  });

  it('answers a call that fails with the code of the error', async () => {
    await serve({
      openSession: async () => {
        throw new TepuiError('NO_LEADER', 'no leader for 4.2 s');
      },
    });
    const call = channel.call(coordinationService.methods.openSession, { timeout_ms: 0 });
    await assert.rejects(call, { code: 'NO_LEADER', message: 'no leader for 4.2 s' });
  });

  it('answers a malformed request with its code and keeps serving', async () => {
    await serve({
      openSession: async () => ({ session: 's', timeout_ms: 0, index: 0 }),
    });
    const { openSession } = coordinationService.methods;
    const garbage = { ...openSession.request, encode: () => Buffer.from('ff', 'hex') };
    await assert.rejects(channel.call({ ...openSession, request: garbage }, { timeout_ms: 0 }), {
      code: 'MALFORMED',
    });
    assert.equal((await channel.call(openSession, { timeout_ms: 0 })).session, 's');
  });

  it('answers an oversized request with the limit', async () => {
    await serve({});
    const { openSession } = coordinationService.methods;
    const long = { ...openSession.request, encode: () => Buffer.alloc((4 << 20) + 1) };
    await assert.rejects(channel.call({ ...openSession, request: long }, { timeout_ms: 0 }), {
      code: 'TOO_LARGE',
      message: /4194305 bytes is above the limit of 4194304 bytes/,
    });
  });

  it('refuses compressed requests, which may unpack to a thousand times their size', async () => {
    await serve({
      openSession: async () => ({ session: 's', timeout_ms: 0, index: 0 }),
    });
    const { path, request } = coordinationService.methods.openSession;
    const same = (bytes: Buffer): Buffer => bytes;
    const ask = (compression: number): Promise<ServiceError | null> => {
      const options = { 'grpc.default_compression_algorithm': compression };
      const client = new Client(channel.address, credentials.createInsecure(), options);
      return new Promise((resolve) => {
        client.makeUnaryRequest(path, same, same, request.encode({ timeout_ms: 1 }), (error) => {
          client.close();
          resolve(error);
        });
      });
    };
    assert.equal(await ask(compressionAlgorithms.identity), null);
    assert.equal((await ask(compressionAlgorithms.gzip))?.code, status.UNIMPLEMENTED);
  });

  it('streams both ways, in order, and ends well', async () => {
    const { stream, replies, closed } = await collect((served) => {
      served.listen({
        message: (request) => served.write(done(request.id)),
        ended: () => {
          served.end();
        },
      });
    });
    for (let id = 1; id <= 500; id++) stream.write(renewal(id));
    stream.end();
    assert.equal(await closed, null);
    assert.deepEqual(
      replies,
      Array.from({ length: 500 }, (_, i) => i + 1),
    );
  });

  it('ends a stream with the code when a message is malformed', async () => {
    let served = 0;
    await serve({
      keepAlive: (stream) => {
        stream.listen({ message: () => served++ });
      },
    });
    const garbage = { ...keepAlive.request, encode: () => Buffer.from('ff', 'hex') };
    const stream = channel.open({ ...keepAlive, request: garbage });
    const closed = new Promise<TepuiError | null>((resolve) => {
      stream.listen({ message: () => {}, closed: resolve });
    });
    stream.write(renewal(1));
    assert.equal((await closed)?.code, 'MALFORMED');
    assert.equal(served, 0);
  });

  it('tells the server once that the client is gone', async () => {
    let gone = 0;
    let tellGone = (): void => {};
    const cancelled = new Promise<void>((resolve) => (tellGone = resolve));
    await serve({
      keepAlive: (served) => {
        served.accept();
        served.listen({
          message: () => {},
          closed: () => {
            gone++;
            tellGone();
          },
        });
      },
    });
    const stream = channel.open(keepAlive);
    stream.listen({
      message: () => {},
      started: () => {
        stream.cancel();
      },
      closed: () => {},
    });
    await cancelled;
    await new Promise((resolve) => setImmediate(resolve));
    assert.equal(gone, 1);
  });

  it('notices that a client is gone although nobody ended its connection', async () => {
    const options = { credentials: serverCredentials(null, 'ignored'), messageLimitBytes: 4 << 20 };
    server = new GrpcServer({ ...options, silenceMs: 300 });
    const gone = new Promise<void>((resolve) => {
      const handle = (served: Served): void => {
        served.listen({ message: () => way.sever(), closed: resolve });
      };
      server.add(SERVICE, { ...NOTHING, keepAlive: handle });
    });
    const way = new TcpPath('127.0.0.1', await server.listen('127.0.0.1', 0));
    channel = new GrpcChannel(await way.open(), { credentials: channelCredentials(null, false) });
    const stream = channel.open(keepAlive);
    stream.listen({ message: () => {}, closed: () => {} });
    stream.write(renewal(1));
    await gone;
    way.close();
  });

  it('pings a connection only while it has no call with heartbeats of its own', async () => {
    const options = { credentials: serverCredentials(null, 'ignored'), messageLimitBytes: 4 << 20 };
    const { path } = keepAlive;
    server = new GrpcServer({ ...options, silenceMs: 900, ownHeartbeats: path });
    const served: Served[] = [];
    server.add(SERVICE, { ...NOTHING, keepAlive: (stream) => void served.push(stream) });
    const address = `127.0.0.1:${await server.listen('127.0.0.1', 0)}`;
    channel = new GrpcChannel(address, { credentials: channelCredentials(null, false) });
    const [calling, idle] = [connect(`http://${address}`), connect(`http://${address}`)];
    const call = calling.request({ ':method': 'POST', ':path': path, 'content-type': 'application/grpc' });
    let pings = 0;
    calling.on('ping', () => pings++);
    for (let n = 0; n < 3; n++) await once(idle, 'ping');
    assert.equal(pings, 0);
    // Like a dead client, this one leaves its half of the stream open.
    call.on('error', () => {});
    served[0]!.write(done(1));
    served[0]!.fail(new TepuiError('STALE_CONNECTION', 'silent'));
    await once(calling, 'ping');
    for (const session of [calling, idle]) session.destroy();
  });

  it('delivers messages that a paused reader had not taken when the stream ended', async () => {
    const { stream, replies, closed } = await collect((served) => {
      for (let i = 1; i <= 3; i++) served.write(done(i));
      served.end();
    });
    stream.pause();
    setTimeout(() => {
      stream.resume();
    }, 20);
    assert.equal(await closed, null);
    assert.deepEqual(replies, [1, 2, 3]);
  });

  it('pushes events to a subscriber', async () => {
    await serve({});
    const feed = new GrpcServer({
      credentials: serverCredentials(null, 'ignored'),
      messageLimitBytes: 4 << 20,
    });
    feed.add(operatorService, {
      status: unexpected,
      listAgents: unexpected,
      listFrameworks: unexpected,
      listTasks: unexpected,
      killTask: unexpected,
      teardownFramework: unexpected,
      removeAgent: unexpected,
      transferLeadership: unexpected,
      changeMembers: unexpected,
      restore: unexpected,
      saveSnapshot: unexpected,
      events: ({ after_index }, stream) => {
        stream.write({ index: after_index + 1, heartbeat: true });
        stream.end();
      },
    });
    const port = await feed.listen('127.0.0.1', 0);
    const client = new GrpcChannel(`127.0.0.1:${port}`, { credentials: channelCredentials(null, false) });
    const events: api.OperatorEvent[] = [];
    await new Promise((resolve) => {
      client
        .subscribe(operatorService.methods.events, { after_index: 6 })
        .listen({ message: (event) => events.push(event), closed: resolve });
    });
    assert.deepEqual(events, [{ index: 7, heartbeat: true }]);
    client.close();
    await feed.stop(0);
  });

  it('says which address is in use', async () => {
    await serve({});
    const taken = createServer();
    await new Promise<void>((resolve) => taken.listen(0, '127.0.0.1', resolve));
    const { port } = taken.address() as AddressInfo;
    const second = new GrpcServer({
      credentials: serverCredentials(null, 'ignored'),
      messageLimitBytes: 1024,
    });
    await assert.rejects(second.listen('127.0.0.1', port), {
      code: 'PORT_IN_USE',
      message: `127.0.0.1:${port} is in use by another program`,
    });
    taken.close();
  });

  it('that nobody holds open is unreachable, and surely nothing was done', async () => {
    await serve({});
    const nobody = new GrpcChannel('127.0.0.1:1', { credentials: channelCredentials(null, false) });
    await assert.rejects(nobody.call(coordinationService.methods.openSession, { timeout_ms: 0 }), {
      code: 'UNREACHABLE',
    });
    await assert.rejects(nobody.ready(30), { code: 'UNREACHABLE' });
    nobody.close();
  });
});
