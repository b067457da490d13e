// A server resets one stream of a busy connection, and the client cancels the other as soon as it hears of that.
import { once } from 'node:events';
import { constants, createServer, type ServerHttp2Stream } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { GrpcChannel } from '../../../../lib/protocol/net/index.js';
import { znodesService } from '../../../../lib/protocol/wire/index.js';

const ROUNDS = 20;

const streams: ServerHttp2Stream[] = [];
const server = createServer().on('stream', (stream: ServerHttp2Stream) => {
  stream.on('error', () => undefined).resume();
  stream.respond({ 'content-type': 'application/grpc' }, { waitForTrailers: true });
  streams.push(stream);
});
await once(server.listen(0, '127.0.0.1'), 'listening');
const channel = new GrpcChannel(`127.0.0.1:${(server.address() as AddressInfo).port}`, { credentials: null });
const { keepAlive } = znodesService.methods;
const method = { ...keepAlive, request: { ...keepAlive.request, encode: () => Buffer.alloc(8) } };

for (let round = 0; round < ROUNDS; round++) {
  const [reset, other] = [channel.open(method), channel.open(method)];
  reset.listen({ message: () => undefined, closed: () => other.cancel() });
  other.listen({ message: () => undefined, closed: () => undefined });
  for (let turn = 0; !other.closed; turn++) {
    other.write(null as never);
    if (streams.length === 2 && turn > round) streams.splice(0)[0]!.close(constants.NGHTTP2_CANCEL);
    await nextTurn();
  }
}
channel.close();
server.close();
console.log('every stream closed');
