import type { OutgoingHttpHeaders, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { writeChunk } from '../../../protocol/net/index.js';
import type { Connections } from './connections.js';
import type { HttpLimits } from './limits.js';

/** Neither method is called synchronously, or after `HttpEventStream.end`. */
export interface StreamListener {
  /** Writing may continue after `HttpEventStream.write` returned false. */
  drained(): void;
  /** The client closed or lost the connection. Not called when the listener shuts down. */
  closed(): void;
}

/** A response that stays open. All methods do nothing once the stream has ended. */
export interface HttpEventStream {
  /** Sends status 200. With `stuckMs`, the connection is closed once nothing could be written for that long. */
  open(headers: OutgoingHttpHeaders, stuckMs?: number): void;
  /** Sends exactly one HTTP chunk. False asks the caller to wait for `drained`. */
  write(chunk: Uint8Array): boolean;
  /** Ends the response if it was opened. */
  end(): void;
}

/** The streaming responses of a listener. */
export class EventStreams {
  private readonly connections: Connections;
  private readonly limits: HttpLimits;
  /** A pinned connection is closed here, even if its stream has ended. */
  private readonly sockets: Map<Socket, HttpEventStream> = new Map();

  constructor(connections: Connections, limits: HttpLimits) {
    this.connections = connections;
    this.limits = limits;
  }

  create(
    socket: Socket,
    response: ServerResponse,
    common: OutgoingHttpHeaders,
    listener: StreamListener,
    hold: (bytes: number) => (() => void) | undefined,
  ): HttpEventStream {
    let state: 'pending' | 'open' | 'ended' = 'pending';
    const lost = (): void => {
      if (state === 'ended') return;
      state = 'ended';
      socket.destroy();
      listener.closed();
    };
    const stream: HttpEventStream = {
      open: (headers, stuckMs = 0) => {
        if (state !== 'pending') return;
        state = 'open';
        response.writeHead(200, { ...headers, ...common });
        response.flushHeaders();
        socket.setTimeout(stuckMs);
      },
      write: (chunk) => state === 'open' && writeChunk(response, chunk, hold(chunk.length)),
      end: () => {
        if (state === 'open') {
          socket.setTimeout(this.limits.stuckMs);
          response.end();
        }
        state = 'ended';
        socket.off('end', lost).off('close', lost);
      },
    };
    response.on('drain', () => {
      if (state === 'open') listener.drained();
    });
    if (socket.destroyed || socket.readableEnded) {
      setImmediate(lost);
      return stream;
    }
    // The server allows half-open connections, so a client that closes its socket causes only `end`.
    socket.once('end', lost).once('close', lost);
    if (!this.sockets.has(socket)) socket.once('close', () => this.sockets.delete(socket));
    this.sockets.set(socket, stream);
    this.connections.useAsFramework(socket, response);
    this.connections.pin(socket);
    return stream;
  }

  /** Ends every stream with a last chunk: some clients reconnect only after a response that ended properly. */
  close(): void {
    for (const [socket, stream] of this.sockets) {
      stream.end();
      // The kernel still delivers what it was given. A client that does not read must not delay the shutdown.
      setImmediate(() => socket.destroy());
    }
  }
}
