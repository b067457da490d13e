import {
  Client,
  Metadata,
  connectivityState,
  type CallOptions as GrpcCallOptions,
  type ChannelOptions,
  type StatusObject,
} from '@grpc/grpc-js';
import { TepuiError } from '../../base/primitives/index.js';
import { formatAddress, parseAddress } from './address.js';
import { CallProgress } from './call-progress.js';
import { ClientStream } from './client-stream.js';
import { OwnedConnections } from './connections.js';
import {
  CLIENT_REPLY_LIMIT_BYTES,
  PEER_MESSAGE_LIMIT_BYTES,
  type Bidi,
  type ServerStreaming,
  type Unary,
} from '../wire/index.js';
import { errorFromStatus } from './status.js';
import type { ChannelSecurity } from './tls.js';

export interface GrpcChannelOptions {
  readonly credentials: ChannelSecurity;
  /** One of the IP addresses of the host's name, to which alone the channel connects. TLS still checks the name. */
  readonly ip?: string | undefined;
  /** The HTTP/2 flow control window of each stream. Raise it for channels that carry bulk data. */
  readonly windowBytes?: number;
  /** Returns the value of the `authorization` metadata. It is called for each gRPC call. */
  readonly authorization?: (() => string) | undefined;
  /** Called when a TCP connection is established, before TLS and HTTP/2 begin. */
  readonly onConnected?: () => void;
}

export interface CallOptions {
  /** The call fails with DEADLINE if it takes longer than this. */
  readonly deadlineMs?: number;
  readonly metadata?: Readonly<Record<string, string>>;
}

interface PreparedCall {
  readonly metadata: Metadata;
  readonly grpcOptions: GrpcCallOptions;
  readonly toError: (status: StatusObject) => TepuiError;
}

/** The size limit for replies: the largest message that any Tepui server may send. */
const REPLY_HARD_LIMIT_BYTES = Math.max(CLIENT_REPLY_LIMIT_BYTES, PEER_MESSAGE_LIMIT_BYTES);

const identity = (bytes: Buffer): Buffer => bytes;

/**
 * A gRPC client with its own, unshared connection to one address. grpc-js reconnects automatically within half a
 * second, but never retries a request that may have been sent. The channel connects at the first call, not in the
 * constructor.
 */
export class GrpcChannel {
  readonly address: string;
  private readonly client: Client;
  private readonly authorization: (() => string) | undefined;
  private readonly connections: OwnedConnections;

  /** Throws CONFIG when `address` is not `host:port`. */
  constructor(
    address: string,
    { credentials, ip, windowBytes, authorization, onConnected }: GrpcChannelOptions,
  ) {
    const { host, port } = parseAddress(address);
    const options: ChannelOptions = {
      'grpc.default_authority': address,
      'grpc.enable_http_proxy': 0,
      'grpc.enable_retries': 0,
      'grpc.service_config_disable_resolution': 1,
      // Without this option, channels to the same address would share one connection and block each other.
      'grpc.use_local_subchannel_pool': 1,
      // The default backoff grows from 1 s to 120 s, which would prolong an outage long after the network has
      // recovered.
      'grpc.initial_reconnect_backoff_ms': 50,
      'grpc.max_reconnect_backoff_ms': 500,
      // No limit is needed here, because each message's codec checks the size when it encodes.
      'grpc.max_send_message_length': -1,
      'grpc.max_receive_message_length': REPLY_HARD_LIMIT_BYTES,
      'grpc-node.max_session_memory': Number.MAX_SAFE_INTEGER,
      ...(windowBytes === undefined ? {} : { 'grpc-node.flow_control_window': windowBytes }),
    };
    this.address = address;
    this.authorization = authorization;
    this.connections = new OwnedConnections(credentials, host, onConnected);
    this.client = new Client(ip === undefined ? address : formatAddress(ip, port), this.connections, options);
  }

  /**
   * Resolves when the channel is connected. Rejects with UNREACHABLE after `deadlineMs`, and the caller should then
   * close the channel. The deadline is needed because the kernel accepts connections for a stopped process, and grpc-js
   * would wait on them forever (grpc/grpc-node#2785).
   */
  async ready(deadlineMs: number): Promise<void> {
    const channel = this.client.getChannel();
    const deadline = Date.now() + deadlineMs;
    // Do not use grpc-js's `waitForReady`. If the channel is closed during that wait, it revives the channel, which
    // then reconnects forever.
    while (!this.connections.isClosed) {
      const state = channel.getConnectivityState(true);
      if (state === connectivityState.READY) return;
      if (state !== channel.getConnectivityState(false)) continue;
      const late = await new Promise((resolve) => channel.watchConnectivityState(state, deadline, resolve));
      if (late) throw new TepuiError('UNREACHABLE', `${this.address} did not answer within ${deadlineMs} ms`);
    }
    throw new TepuiError('UNREACHABLE', `the channel to ${this.address} was closed`);
  }

  /**
   * Makes a unary call. Rejects with a TepuiError: the one that the server sent, or else one derived from the gRPC
   * status.
   */
  async call<Request, Response>(
    method: Unary<Request, Response>,
    request: Request,
    options: CallOptions = {},
  ): Promise<Response> {
    const bytes = method.request.encode(request);
    const { metadata, grpcOptions, toError } = this.prepare(options);
    const response = await new Promise<Buffer | undefined>((resolve, reject) => {
      this.client.makeUnaryRequest(
        method.path,
        identity,
        identity,
        bytes,
        metadata,
        grpcOptions,
        (error, value) => {
          if (error === null) resolve(value);
          else reject(toError(error));
        },
      );
    });
    return method.response.decode(response ?? Buffer.alloc(0));
  }

  /** Opens a bidirectional streaming call. */
  open<Request, Response>(
    method: Bidi<Request, Response>,
    options: CallOptions = {},
  ): ClientStream<Request, Response> {
    const { metadata, grpcOptions, toError } = this.prepare(options);
    const raw = this.client.makeBidiStreamRequest(method.path, identity, identity, metadata, grpcOptions);
    return new ClientStream(raw, method.request, method.response, toError);
  }

  /** Opens a server-streaming call, which sends one request and receives a stream of responses. */
  subscribe<Request, Response>(
    method: ServerStreaming<Request, Response>,
    request: Request,
    options: CallOptions = {},
  ): ClientStream<never, Response> {
    const { metadata, grpcOptions, toError } = this.prepare(options);
    const raw = this.client.makeServerStreamRequest(
      method.path,
      identity,
      identity,
      method.request.encode(request),
      metadata,
      grpcOptions,
    );
    return new ClientStream<never, Response>(raw, null, method.response, toError);
  }

  /** Closes the connection immediately. Calls in progress fail. */
  close(): void {
    this.client.close();
    this.connections.destroy();
  }

  private prepare({ deadlineMs, metadata: headers = {} }: CallOptions): PreparedCall {
    const metadata = new Metadata();
    if (this.authorization !== undefined) metadata.set('authorization', this.authorization());
    for (const [name, value] of Object.entries(headers)) metadata.set(name, value);
    const progress = new CallProgress();
    const deadline = Date.now() + (deadlineMs ?? Infinity);
    return {
      metadata,
      grpcOptions: { credentials: progress.credentials, deadline },
      toError: (status) => errorFromStatus(status, this.address, progress.mayHaveBeenSent),
    };
  }
}
