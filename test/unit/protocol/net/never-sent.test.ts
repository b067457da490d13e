import assert from 'node:assert/strict';
import { once } from 'node:events';
import {
  constants,
  createSecureServer,
  createServer as createHttp2Server,
  type ServerHttp2Stream,
} from 'node:http2';
import { createServer, type AddressInfo, type Server, type Socket } from 'node:net';
import type { TepuiError } from '../../../../lib/base/primitives/index.js';
import { GrpcChannel, channelCredentials, type ClientStream } from '../../../../lib/protocol/net/index.js';
import { coordinationService, operatorService, znodesService } from '../../../../lib/protocol/wire/index.js';
import { authority, certificate } from '../../../support/certificates.js';

const NOT_DONE = ['UNREACHABLE', 'not-done'];
const UNKNOWN = ['OUTCOME_UNKNOWN', 'unknown'];
const UNAVAILABLE = { ':status': 200, 'content-type': 'application/grpc', 'grpc-status': 14 };

function closed(stream: Pick<ClientStream<never, unknown>, 'listen'>): Promise<unknown> {
  return new Promise((resolve) => stream.listen({ message: () => {}, closed: resolve }));
}

/** Each function makes one call, and resolves with its error. */
const SHAPES: Readonly<Record<string, (channel: GrpcChannel) => Promise<unknown>>> = {
  'a unary call': (channel) =>
    channel.call(coordinationService.methods.openSession, { timeout_ms: 1 }).catch((error: unknown) => error),
  'a server stream': (channel) =>
    closed(channel.subscribe(operatorService.methods.events, { after_index: 1 })),
  'a bidirectional stream': (channel) => {
    const stream = channel.open(znodesService.methods.keepAlive);
    stream.write({ znode_session: 'key', id: 1 });
    return closed(stream);
  },
};

for (const [shape, call] of Object.entries(SHAPES)) {
  describe(`${shape} that fails without an answer of a master`, () => {
    let server: Server;
    let channel: GrpcChannel;
    const sockets: Socket[] = [];

    async function connectTo(listener: Server, credentials = channelCredentials(null, false)): Promise<void> {
      server = listener.on('connection', (socket) => sockets.push(socket.on('error', () => {})));
      await once(server.listen(0, '127.0.0.1'), 'listening');
      channel = new GrpcChannel(`127.0.0.1:${(server.address() as AddressInfo).port}`, { credentials });
    }

    /** Returns a server that calls `act` once a call's request has arrived. */
    function acting(act: (stream: ServerHttp2Stream) => void): Server {
      return createHttp2Server().on('stream', (stream: ServerHttp2Stream) =>
        stream.on('error', () => {}).once('data', () => act(stream)),
      );
    }

    async function outcome(): Promise<string[]> {
      const { code, certainty } = (await call(channel)) as TepuiError;
      return [code, certainty];
    }

    afterEach(() => {
      channel.close();
      server.close();
      for (const socket of sockets.splice(0)) socket.destroy();
    });

    it('is not done if the connection is refused', async () => {
      await connectTo(createServer());
      await once(server.close(), 'close');
      assert.deepEqual(await outcome(), NOT_DONE);
    });

    it("is not done if the server's certificate fails verification", async () => {
      const [ours, theirs] = [authority('ours'), authority('theirs')];
      const trusted = { ...certificate('a1', [], ours, 'ours'), ca: ours.cert };
      const stranger = createSecureServer(certificate('m1', ['127.0.0.1'], theirs, 'theirs'));
      await connectTo(stranger, channelCredentials(trusted, false));
      assert.deepEqual(await outcome(), ['TLS', 'not-done']);
    });

    it('is not done if the connection is cut before the request is written', async () => {
      await connectTo(createServer((socket) => socket.once('data', () => socket.destroy())));
      assert.deepEqual(await outcome(), NOT_DONE);
    });

    it('is not done if the channel is closed while the call waits for the connection', async () => {
      await connectTo(createServer((socket) => socket.once('data', () => channel.close())));
      assert.deepEqual(await outcome(), NOT_DONE);
    });

    it('has an unknown outcome if the connection is cut after the request is written', async () => {
      await connectTo(
        acting(() => {
          server.close();
          sockets[0]!.destroy();
        }),
      );
      assert.deepEqual(await outcome(), UNKNOWN);
      assert.deepEqual(await outcome(), NOT_DONE, 'the next call finds no connection');
    });

    it('has an unknown outcome if a GOAWAY cuts it off', async () => {
      await connectTo(
        acting(({ session }) => {
          server.close();
          session!.goaway(constants.NGHTTP2_INTERNAL_ERROR);
        }),
      );
      assert.deepEqual(await outcome(), UNKNOWN);
      assert.deepEqual(await outcome(), NOT_DONE, 'the next call finds no connection');
    });

    it('has an unknown outcome if its stream is refused, which grpc-js reports only as text', async () => {
      await connectTo(acting((stream) => stream.close(constants.NGHTTP2_REFUSED_STREAM)));
      assert.deepEqual(await outcome(), UNKNOWN);
    });

    it('has an unknown outcome if a proxy that got the request answers in the words of grpc-js', async () => {
      const headers = { ...UNAVAILABLE, 'grpc-message': 'No connection established' };
      await connectTo(acting((stream) => stream.respond(headers, { endStream: true })));
      assert.deepEqual(await outcome(), UNKNOWN);
    });
  });
}
