// grpc-js pings every connection at one fixed interval, and has no option to exempt some. So this file replaces the
// `ping` method of their HTTP/2 sessions.
import type { EventEmitter } from 'node:events';
import type { IncomingHttpHeaders, ServerHttp2Stream } from 'node:http2';

type PingAnswer = (error: Error | null, durationMs: number, payload: Buffer) => void;

interface Pinging {
  readonly ping: (answered: PingAnswer) => boolean;
}

/**
 * Sends no keepalive pings on a connection while its latest call of the method at `path` is being served. That method's
 * handler must end the call of a silent client by itself. The pings then resume, and close the connection.
 */
export function skipPingsDuring(listener: EventEmitter, path: string): void {
  listener.on('stream', (stream: ServerHttp2Stream, headers: IncomingHttpHeaders) => {
    const { session } = stream;
    if (headers[':path'] !== path || session === undefined) return;
    const ping = (answered: PingAnswer): boolean => {
      // A dead client never closes its half of the stream, and unsent messages would delay the end of the other half.
      if (stream.destroyed || stream.writableEnded || stream.writableLength > 0)
        return (Object.getPrototypeOf(session) as Pinging).ping.call(session, answered);
      // grpc-js starts a ping's timeout after `ping` returns, so the answer must come after that.
      process.nextTick(answered, null);
      return true;
    };
    Object.assign(session, { ping });
  });
}
