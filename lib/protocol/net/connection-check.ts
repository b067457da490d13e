// Lets a listener serve a connection only after a check of who made it.
import type { EventEmitter } from 'node:events';
import type { ServerHttp2Stream } from 'node:http2';
import type { Socket } from 'node:net';
import { TepuiError } from '../../base/primitives/index.js';
import { grpcStatusOf } from './status.js';

/**
 * Returns the reason to refuse an accepted connection, or null if it may be served. It returns a promise only while it
 * has to look the client up, and is cheap to call again for the same socket.
 */
export type ConnectionCheck = (socket: Socket) => string | null | Promise<string | null>;

/** Calls `serve` once the check has admitted the socket, and closes a refused one. The socket keeps its bytes meanwhile. */
export function serveIfAdmitted(socket: Socket, check: ConnectionCheck | undefined, serve: () => void): void {
  const decide = (refusal: string | null): void => {
    if (refusal !== null) socket.destroy();
    else if (!socket.destroyed) serve();
  };
  const verdict = check?.(socket) ?? null;
  if (!(verdict instanceof Promise)) return decide(verdict);
  socket.on('error', () => undefined);
  void verdict.then(decide);
}

/** Makes an HTTP/2 server fail the gRPC calls of a refused connection with PERMISSION_DENIED, before it reads them. */
export function checkCalls(listener: EventEmitter, check: ConnectionCheck): void {
  const emit = listener.emit.bind(listener);
  listener.emit = (event: string, ...rest: unknown[]): boolean => {
    if (event !== 'stream') return emit(event, ...rest);
    const stream = rest[0] as ServerHttp2Stream;
    const { session } = stream;
    if (session === undefined || session.destroyed) return true;
    const verdict = check(session.socket);
    if (verdict === null) return emit(event, ...rest);
    stream.on('error', () => undefined);
    void Promise.resolve(verdict).then((refusal) => {
      if (stream.destroyed || stream.closed || session.destroyed) return;
      if (refusal === null) return void emit(event, ...rest);
      refuseCall(stream, refusal);
      // The client's next call then makes a new connection, which is checked again.
      session.close();
    });
    return true;
  };
}

function refuseCall(stream: ServerHttp2Stream, refusal: string): void {
  const { code, details, metadata } = grpcStatusOf(new TepuiError('PERMISSION_DENIED', refusal));
  const status = { 'grpc-status': code, 'grpc-message': encodeURI(details), ...metadata.toHttp2Headers() };
  stream.respond({ ':status': 200, 'content-type': 'application/grpc', ...status }, { endStream: true });
  stream.resume();
}
