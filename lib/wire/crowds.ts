// What a gRPC listener needs to serve thousands of streams. grpc-js has no options for it, so this file knows its insides.
import type { ServerHttp2Stream } from 'node:http2';
import type { ListenOptions, Server } from 'node:net';
import type { ServerInterceptingCall, ServerInterceptor } from '@grpc/grpc-js';

/** Connections that wait in the kernel. When a master dies, all of its agents connect to the others at once. */
const BACKLOG = 8192;
/** Bytes that may wait on one stream before its writer has to. */
const BATCH_BYTES = 64 << 10;

/** `accepted` is called for each new connection. */
export function acceptCrowds(listener: Server, accepted: () => void): void {
  const listen = listener.listen.bind(listener);
  const withBacklog = (options: ListenOptions, done: () => void): Server =>
    listen({ ...options, backlog: BACKLOG }, done);
  Object.assign(listener.on('connection', accepted), { listen: withBacklog });
}

/**
 * Sends the messages of one turn as one write. grpc-js waits for each message to leave before it takes the next, which is one
 * message for each round of the event loop: a busy master could then send a framework some dozens a second.
 */
export const batchWrites: ServerInterceptor = (method, call) => {
  const raw = call as unknown as ServerInterceptingCall & { readonly stream: ServerHttp2Stream };
  if (!method.responseStream) return raw;
  const { stream } = raw;
  const send = raw.sendMessage.bind(raw);
  const uncork = (): void => stream.uncork();
  raw.sendMessage = (message: Buffer, next) => {
    if (stream.writableCorked === 0) {
      stream.cork();
      process.nextTick(uncork);
    }
    if (stream.writableLength + message.length > BATCH_BYTES) return send(message, next);
    send(message, ignore);
    next();
  };
  return raw;
};

function ignore(): void {}
