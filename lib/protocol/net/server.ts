import type { ServerHttp2Stream } from 'node:http2';
import type { Server as NetServer, Socket } from 'node:net';
import { Server as TlsServer } from 'node:tls';
import {
  Server,
  ServerCredentials,
  logVerbosity,
  setLogVerbosity,
  type MethodDefinition,
  type ServerDuplexStream,
  type ServerInterceptingCall,
  type ServerInterceptor,
  type ServerOptions,
  type ServerUnaryCall,
  type ServerWritableStream,
  type UntypedHandleCall,
  type sendUnaryData,
} from '@grpc/grpc-js';
import { TepuiError } from '../../base/primitives/index.js';
import {
  checkSize,
  CLIENT_REPLY_LIMIT_BYTES,
  HARD_LIMIT_FACTOR,
  requestFor,
  type GrpcMethod,
  type GrpcService,
  type CallShape,
} from '../wire/index.js';
import { watchAcceptBacklog } from './accept-backlog.js';
import { checkCalls, type ConnectionCheck } from './connection-check.js';
import { gateHandshakes } from './handshake-gate.js';
import { batchWrites } from './batched-writes.js';
import { skipPingsDuring } from './own-heartbeats.js';
import { MAX_UNAUTHENTICATED_CALLS, paceCalls } from './paced-calls.js';
import { ServerStream, callerOf, type Caller } from './server-stream.js';
import { asTepuiError, grpcStatusOf } from './status.js';

type Handler<M> =
  M extends GrpcMethod<infer Request, infer Response, infer S>
    ? S extends 'unary'
      ? (request: Request, caller: Caller) => Promise<Response | EncodedMessage>
      : S extends 'server-stream'
        ? (request: Request, stream: ServerStream<never, Response>) => void
        : (stream: ServerStream<Request, Response>) => void
    : never;

/** The handlers of a service's methods. If a handler throws a TepuiError, the call fails with that error. */
export type Handlers<M> = { readonly [K in keyof M]: Handler<M[K]> };

/** A response that its handler has already encoded. The server concatenates the parts. */
export class EncodedMessage {
  readonly parts: readonly Buffer[];

  constructor(parts: readonly Buffer[]) {
    this.parts = parts;
  }
}

export interface GrpcServerOptions {
  readonly credentials: ServerCredentials;
  /** The highest message size limit among the services on this server. */
  readonly messageLimitBytes: number;
  /** The HTTP/2 flow control window of each stream. Raise it for listeners that carry bulk data. */
  readonly windowBytes?: number;
  /**
   * Closes the connection of a client that has not answered keepalive pings within this time. A power loss or a network
   * partition does not close a TCP connection, and the kernel would accept writes to it for about 15 minutes.
   */
  readonly silenceMs?: number;
  /**
   * The path of a method that has heartbeats of its own. Its connections get no pings, which would cost more than those
   * heartbeats.
   */
  readonly ownHeartbeats?: string;
  /**
   * Tunes the server for thousands of streams of small messages, with batched writes and a longer accept backlog.
   * `accepted` is called for each new connection, and `backlogged` again and again while more wait in that backlog.
   */
  readonly manyClients?: { readonly accepted: () => void; readonly backlogged: () => void };
  /**
   * If true, the server starts only a limited number of calls in each turn of the event loop, and closes connections
   * that flood it.
   */
  readonly paced?: boolean;
  /** Decides which connections are served. Absent: all. */
  readonly check?: ConnectionCheck | undefined;
}

const identity = (bytes: Buffer): Buffer => bytes;

/**
 * Refuses compressed requests. 16 KB can decompress to 16 MB before any of Tepui's limits applies, so a few hundred
 * such requests could exhaust a master's memory. grpc-js has no option for this, so the interceptor changes the call's
 * encoding to a name that grpc-js does not support.
 */
const refuseCompressed: ServerInterceptor = (_, call) => {
  const raw = call as unknown as ServerInterceptingCall & { incomingEncoding: string };
  if (raw.incomingEncoding !== 'identity') raw.incomingEncoding += ': compressed requests are not supported';
  return raw;
};

interface Verifying {
  _verifyContentType(stream: ServerHttp2Stream, headers: object): boolean;
}

/**
 * Makes grpc-js ignore calls that the client has already cancelled. Otherwise grpc-js tries to answer a cancelled call
 * of an unknown method, which throws and crashes the process.
 */
function ignoreCancelledCalls(server: Server): void {
  const raw = server as unknown as Verifying;
  const verify = raw._verifyContentType.bind(server);
  raw._verifyContentType = (stream, headers) =>
    !stream.closed && !stream.destroyed && verify(stream, headers);
}

/**
 * Calls `adapt` with each HTTP/2 server that grpc-js creates. It patches a private method, because grpc-js does not
 * expose these servers.
 */
function onListener(server: Server, adapt: (listener: NetServer) => void): void {
  const raw = server as unknown as { createHttp2Server(credentials: ServerCredentials): NetServer };
  const create = raw.createHttp2Server.bind(server);
  raw.createHttp2Server = (credentials) => {
    const listener = create(credentials);
    adapt(listener);
    return listener;
  };
}

/**
 * The length of the accept backlog. It must hold this master's share of the agents that reconnect when another master
 * fails; with Node's default of 511, the kernel drops or resets their connections. In a much longer backlog, agents
 * would time out before a busy master accepts them.
 */
const ACCEPT_BACKLOG = 2048;

function lengthenBacklog(listener: NetServer): NetServer {
  const listen = listener.listen.bind(listener);
  const longer = (address: object, listening: () => void): NetServer =>
    listen({ ...address, backlog: ACCEPT_BACKLOG }, listening);
  return Object.assign(listener, { listen: longer });
}

/**
 * A gRPC server for typed services on one port. Tepui's own codecs encode and decode the messages instead of grpc-js,
 * so that a refused message gets a Tepui error code.
 */
export class GrpcServer {
  /**
   * The underlying grpc-js server, for services that register themselves on it, such as health checks and reflection.
   */
  readonly raw: Server;
  private readonly credentials: ServerCredentials;
  private readonly pacers: ((peer: string) => void)[] = [];

  constructor({
    credentials,
    messageLimitBytes,
    windowBytes,
    silenceMs,
    ownHeartbeats,
    manyClients,
    paced,
    check,
  }: GrpcServerOptions) {
    const options: ServerOptions = {
      'grpc.max_receive_message_length': messageLimitBytes * HARD_LIMIT_FACTOR,
      'grpc.max_send_message_length': -1,
      // No server has the channelz service, and its records take memory for each connection.
      'grpc.enable_channelz': 0,
      'grpc-node.max_session_memory': Number.MAX_SAFE_INTEGER,
      interceptors: manyClients === undefined ? [refuseCompressed] : [refuseCompressed, batchWrites],
      ...(paced === true && { 'grpc.max_concurrent_streams': MAX_UNAUTHENTICATED_CALLS }),
      ...(windowBytes === undefined ? {} : { 'grpc-node.flow_control_window': windowBytes }),
      ...(silenceMs === undefined
        ? {}
        : { 'grpc.keepalive_time_ms': silenceMs / 3, 'grpc.keepalive_timeout_ms': (silenceMs * 2) / 3 }),
    };
    // grpc-js prints to stderr what it also throws; a program says it once, in its own words.
    if (process.env['GRPC_VERBOSITY'] === undefined) setLogVerbosity(logVerbosity.NONE);
    this.raw = new Server(options);
    ignoreCancelledCalls(this.raw);
    onListener(this.raw, (listener) => {
      if (listener instanceof TlsServer) gateHandshakes(listener);
      if (manyClients !== undefined)
        lengthenBacklog(listener)
          .on('connection', manyClients.accepted)
          .on('connection', watchAcceptBacklog(manyClients.backlogged));
      if (ownHeartbeats !== undefined) skipPingsDuring(listener, ownHeartbeats);
      if (paced === true) this.pacers.push(paceCalls(listener));
      if (check !== undefined) checkCalls(listener, check);
    });
    this.credentials = credentials;
  }

  /** Marks the connection from `peer` as authenticated, which lifts the limits on unauthenticated connections. */
  markAuthenticated(peer: string): void {
    for (const recognize of this.pacers) recognize(peer);
  }

  add<M>(service: GrpcService<M>, handlers: Handlers<M>): void {
    const definition: Record<string, MethodDefinition<Buffer, Buffer>> = {};
    const implementation: Record<string, UntypedHandleCall> = {};
    for (const key of Object.keys(service.methods as object)) {
      const method = service.methods[key as keyof M] as GrpcMethod<unknown, unknown, CallShape>;
      definition[key] = definitionOf(method);
      implementation[key] = handle(method, handlers[key as keyof M]);
    }
    this.raw.addService(definition, implementation);
  }

  /** Fails each call of the method at `path` with `error`, without reading its requests. */
  refuse(path: string, error: TepuiError): void {
    const fail = (call: ServerDuplexStream<Buffer, Buffer>): void =>
      void call.emit('error', grpcStatusOf(error));
    this.raw.register(path, fail, identity, identity, 'bidi');
  }

  /**
   * Starts listening, and resolves with the bound port. If `port` is 0, the system chooses a free port. Rejects with
   * PORT_IN_USE, TLS or CONFIG.
   */
  async listen(host: string, port: number): Promise<number> {
    const address = host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
    return new Promise((resolve, reject) => {
      this.raw.bindAsync(address, this.credentials, (error, bound) => {
        if (error === null) resolve(bound);
        else reject(listenError(address, error));
      });
    });
  }

  /**
   * Returns a function that hands this server a connection which another listener accepted. That listener is
   * responsible for TLS.
   */
  injector(): (connection: Socket) => void {
    const injector = this.raw.createConnectionInjector(ServerCredentials.createInsecure());
    return (connection) => injector.injectConnection(connection);
  }

  /** Stops the server. Calls in progress get `graceMs` to finish, and are then cancelled. */
  async stop(graceMs: number): Promise<void> {
    await new Promise<void>((resolve) => {
      const deadline = setTimeout(() => {
        this.raw.forceShutdown();
        resolve();
      }, graceMs);
      this.raw.tryShutdown(() => {
        clearTimeout(deadline);
        resolve();
      });
    });
  }
}

/** Converts a failure to listen at `address` into a TepuiError with the code PORT_IN_USE, TLS or CONFIG. */
export function listenError(address: string, error: Error): TepuiError {
  const options = { fields: { address }, cause: error };
  if (error.message.includes('EADDRINUSE')) {
    return new TepuiError('PORT_IN_USE', `${address} is in use by another program`, options);
  }
  if (/SSL|TLS|certificate|PEM/i.test(error.message)) {
    return new TepuiError('TLS', `${address}: ${error.message}`, options);
  }
  return new TepuiError('CONFIG', `cannot listen at ${address}: ${error.message}`, options);
}

function definitionOf(method: GrpcMethod<unknown, unknown, CallShape>): MethodDefinition<Buffer, Buffer> {
  return {
    path: method.path,
    requestStream: method.shape === 'bidi' || method.shape === 'client-stream',
    responseStream: method.shape === 'bidi' || method.shape === 'server-stream',
    requestSerialize: identity,
    requestDeserialize: identity,
    responseSerialize: identity,
    responseDeserialize: identity,
  };
}

function handle(method: GrpcMethod<unknown, unknown, CallShape>, handler: unknown): UntypedHandleCall {
  switch (method.shape) {
    case 'unary':
      return unary(method, handler as Handler<GrpcMethod<unknown, unknown, 'unary'>>);
    case 'server-stream':
      return serverStream(method, handler as Handler<GrpcMethod<unknown, unknown, 'server-stream'>>);
    case 'bidi':
      return bidi(method, handler as Handler<GrpcMethod<unknown, unknown, 'bidi'>>);
    case 'client-stream':
      throw new TypeError(`${method.path}: calls that only stream requests are not served`);
  }
}

function requestOf(method: GrpcMethod<unknown, unknown, CallShape>, handler: object, bytes: Buffer): unknown {
  return requestFor(handler, bytes.length, () => method.request.decode(bytes));
}

function unary(
  method: GrpcMethod<unknown, unknown, CallShape>,
  handler: (request: unknown, caller: Caller) => Promise<unknown>,
) {
  const answer = async (call: ServerUnaryCall<Buffer, Buffer>): Promise<Buffer> => {
    const response = await handler(requestOf(method, handler, call.request), callerOf(call));
    if (!(response instanceof EncodedMessage)) return method.response.encode(response);
    const sizeBytes = response.parts.reduce((sum, part) => sum + part.length, 0);
    checkSize(method.path, sizeBytes, CLIENT_REPLY_LIMIT_BYTES);
    return Buffer.concat(response.parts);
  };
  return (call: ServerUnaryCall<Buffer, Buffer>, done: sendUnaryData<Buffer>): void => {
    answer(call).then(
      (response) => {
        done(null, response);
      },
      (error: unknown) => {
        done(grpcStatusOf(asTepuiError(error)));
      },
    );
  };
}

function serverStream(
  method: GrpcMethod<unknown, unknown, CallShape>,
  handler: (request: unknown, stream: ServerStream<never, unknown>) => void,
) {
  return (call: ServerWritableStream<Buffer, Buffer>): void => {
    const stream = new ServerStream<never, unknown>(call, callerOf(call), null, method.response);
    try {
      handler(requestOf(method, handler, call.request), stream);
    } catch (error) {
      stream.fail(asTepuiError(error));
    }
  };
}

function bidi(
  method: GrpcMethod<unknown, unknown, CallShape>,
  handler: (stream: ServerStream<unknown, unknown>) => void,
) {
  return (call: ServerDuplexStream<Buffer, Buffer>): void => {
    const stream = new ServerStream<unknown, unknown>(call, callerOf(call), method.request, method.response);
    try {
      handler(stream);
    } catch (error) {
      stream.fail(asTepuiError(error));
    }
  };
}
