import type { SecureContext } from 'node:tls';
import { ByteWriter, TepuiError } from '../../../base/primitives/index.js';
import type { FileCall } from '../../../protocol/files/index.js';
import {
  GrpcChannel,
  channelCredentials,
  loadTls,
  type ClientStream,
  type TlsFiles,
} from '../../../protocol/net/index.js';
import { CLIENT_WINDOW_BYTES, DOWNLOAD_WINDOW_BYTES, agentService } from '../../../protocol/wire/index.js';
import type * as wire from '../../../protocol/wire/index.js';
import type { AgentMessage, LinkEvents, MasterConnector, MasterLink } from '../../common/link.js';
import type { AgentRegistration } from '../../common/types.js';
import { agentMessage, masterMessage, refusalOfClosing, registerMessage } from './messages.js';

type Stream = ClientStream<wire.WireAgentMessage, wire.WireMasterMessage>;

/** Further framework messages are dropped once this many bytes of them are unsent, so that heartbeats are not delayed. */
const MESSAGES_LIMIT_BYTES = 8 << 20;
const MESSAGE_OVERHEAD_BYTES = 512;

/** The standard gRPC health check of one service, which needs no credentials. */
const HEALTH_CHECK: wire.Unary<string, null> = {
  name: 'check',
  path: '/grpc.health.v1.Health/Check',
  shape: 'unary',
  request: {
    encode: (service) => Buffer.from(new ByteWriter(32).uint(0x0a).text(service).finish()),
    decode: String,
  },
  response: { encode: () => Buffer.alloc(0), decode: () => null },
};
/** The gRPC status for a service that the server does not have. */
const NOT_FOUND = 5;

/** Opens streams to the masters. With `tls` the agent shows its certificate. Throws the error TLS if the files are unusable. */
export function grpcConnector(tls: TlsFiles | null): MasterConnector {
  const credentials = tls === null ? null : renewing(tls);
  const open = new Set<GrpcLink>();
  return {
    connect: (address, registration, events) => {
      const link = new GrpcLink(
        new GrpcChannel(address, {
          credentials,
          windowBytes: DOWNLOAD_WINDOW_BYTES,
          onConnected: () => events.onConnected?.(),
        }),
        () => new GrpcChannel(address, { credentials, windowBytes: CLIENT_WINDOW_BYTES }),
        events,
        () => open.delete(link),
      );
      open.add(link);
      link.register(registration);
      return link;
    },
    close: () => {
      for (const link of open) link.close();
    },
  };
}

/**
 * Returns a function that reloads the TLS files for each connection. While they are invalid, as in the middle of a
 * renewal, it returns the last valid context.
 */
function renewing(files: TlsFiles): () => SecureContext {
  const load = (): SecureContext => channelCredentials(loadTls(files), true)!;
  let context = load();
  return () => {
    try {
      context = load();
    } catch (error) {
      if (!(error instanceof TepuiError)) throw error;
    }
    return context;
  };
}

/** One stream to a master. It has its own connection, which closes with the stream. */
class GrpcLink implements MasterLink {
  private readonly channel: GrpcChannel;
  private readonly stream: Stream;
  private readonly events: LinkEvents;
  private readonly onEnded: () => void;
  private readonly openFileChannel: () => GrpcChannel;
  /** A second connection for files, so that heartbeats and updates do not wait behind them. */
  private fileChannel: GrpcChannel | undefined;
  private open = true;
  /** The bytes of framework messages that wait to be sent. */
  private messageBytes = 0;

  constructor(
    channel: GrpcChannel,
    openFileChannel: () => GrpcChannel,
    events: LinkEvents,
    onEnded: () => void,
  ) {
    this.openFileChannel = openFileChannel;
    this.channel = channel;
    this.events = events;
    this.onEnded = onEnded;
    this.stream = channel.open(agentService.methods.connect);
    this.stream.listen({
      message: (message) => {
        if (this.open) this.events.onMessage(masterMessage(message));
      },
      closed: (error) => this.closed(error),
    });
  }

  register(registration: AgentRegistration): void {
    this.write(registerMessage(registration));
  }

  send(message: AgentMessage): void {
    if (message.kind === 'relayed-reply') return this.stream.writeThen(agentMessage(message), message.onSent);
    if (message.kind !== 'executor-message') return this.write(agentMessage(message));
    const bytes = message.data.length + MESSAGE_OVERHEAD_BYTES;
    if (this.messageBytes + bytes > MESSAGES_LIMIT_BYTES) return;
    this.messageBytes += bytes;
    this.stream.writeThen(agentMessage(message), () => (this.messageBytes -= bytes));
  }

  /** A master's stream does not tell its release. Before 0.6.0, its gRPC health check lacks the service `Files`. */
  isMasterOutdated(): Promise<boolean> {
    return this.channel.call(HEALTH_CHECK, 'tepui.v1.Files').then(
      () => false,
      (error: TepuiError) => error.fields['grpcStatus'] === NOT_FOUND,
    );
  }

  readonly callFiles: FileCall = (method, request, deadlineMs) => {
    if (!this.open)
      return Promise.reject(new TepuiError('UNREACHABLE', 'the stream to the master has ended'));
    return (this.fileChannel ??= this.openFileChannel()).call(method, request as never, { deadlineMs });
  };

  close(): void {
    if (!this.open) return;
    this.open = false;
    this.stream.cancel();
    this.channel.close();
    this.fileChannel?.close();
    this.onEnded();
  }

  /** Writes to the stream, and cancels the stream if the message exceeds the protocol's limits and so cannot be encoded. */
  private write(message: wire.WireAgentMessage): void {
    try {
      this.stream.write(message);
    } catch (error) {
      if (!(error instanceof TepuiError)) throw error;
      this.stream.cancel(error);
    }
  }

  private closed(error: TepuiError | null): void {
    if (!this.open) return;
    this.close();
    const refusal = refusalOfClosing(error);
    if (refusal !== undefined) this.events.onMessage(refusal);
    this.events.onClosed(error === null ? 'the master closed the stream' : `${error.code}: ${error.message}`);
  }
}
