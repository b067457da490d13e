import { TepuiError } from '../../base/primitives/index.js';
import { BATCH_HEADER, type ClientStream, type GrpcChannel } from '../../protocol/net/index.js';
import {
  ZNODE_BATCH_BYTES,
  ZNODE_REQUEST_STREAM,
  agentService,
  schedulerService,
  schedulersService,
  znodesService,
  type Bidi,
} from '../../protocol/wire/index.js';
import type { CallStream, StreamHandlers } from './master-connection.js';
import type { StreamTypes } from './messages.js';

/** A stream with the extra method that its connection needs to end it. */
export interface OpenStream<Request> extends CallStream<Request> {
  /**
   * Ends the stream because its connection was closed, and calls the `ended` handler. Does nothing if the stream has
   * already ended.
   */
  connectionClosed(): void;
}

/** Opens a gRPC stream to a master. `gone` is called when the stream ends or is cancelled. */
export function openGrpcStream<M extends keyof StreamTypes>(
  channel: GrpcChannel,
  method: M,
  handlers: StreamHandlers<StreamTypes[M]['reply']>,
  gone: () => void,
): OpenStream<StreamTypes[M]['request']> {
  type Request = StreamTypes[M]['request'];
  type Reply = StreamTypes[M]['reply'];
  const stream = new GrpcStream<Request, Reply>(channel.address, handlers, gone);
  if (method === 'generated') {
    stream.beginAtFirstWrite((first) => {
      const addressed = first as StreamTypes['generated']['request'];
      return channel.subscribe(addressed.method, addressed.request);
    });
  } else {
    const bidi: unknown = BIDI_METHODS[method as BidiName];
    const metadata =
      method === 'scheduler' || method === 'schedulerWithTransactions' ? { [BATCH_HEADER]: '1' } : {};
    const opened = channel.open(bidi as Bidi<Request, Reply>, { metadata });
    if (method === 'znodes') opened.joinRequests(ZNODE_BATCH_BYTES);
    stream.begin(opened);
  }
  return stream;
}

type BidiName = Exclude<keyof StreamTypes, 'generated'>;

const BIDI_METHODS: Record<BidiName, unknown> = {
  scheduler: schedulerService.methods.connect,
  schedulerWithTransactions: schedulerService.methods.connectWithTransactions,
  attach: schedulersService.methods.attach,
  agent: agentService.methods.connect,
  znodes: ZNODE_REQUEST_STREAM,
  keepAlive: znodesService.methods.keepAlive,
};

class GrpcStream<Request, Reply> implements OpenStream<Request> {
  private readonly address: string;
  private readonly handlers: StreamHandlers<Reply>;
  private readonly gone: () => void;
  private stream: ClientStream<Request, Reply> | null = null;
  private openWith: ((request: Request) => ClientStream<never, Reply>) | null = null;
  private live = true;

  constructor(address: string, handlers: StreamHandlers<Reply>, gone: () => void) {
    this.address = address;
    this.handlers = handlers;
    this.gone = gone;
  }

  /** Delays opening the stream until the first `write`, because a server stream is opened by its only request. */
  beginAtFirstWrite(open: (request: Request) => ClientStream<never, Reply>): void {
    this.openWith = open;
  }

  begin(stream: ClientStream<never, Reply> | ClientStream<Request, Reply>): void {
    this.stream = stream;
    stream.listen({
      message: (reply) => {
        if (this.live) this.handlers.message(reply);
      },
      closed: (error) => {
        if (this.end()) this.handlers.ended(error ?? this.unreachable('closed the stream'));
      },
    });
  }

  write(request: Request): boolean {
    if (!this.live) return true;
    if (this.openWith !== null) {
      this.begin(this.openWith(request));
      this.openWith = null;
      return true;
    }
    if (this.stream === null || this.stream.write(request)) return true;
    this.stream.drained(() => {
      if (this.live) this.handlers.drain();
    });
    return false;
  }

  cancel(): void {
    if (this.end()) this.stream?.cancel();
  }

  private end(): boolean {
    const was = this.live;
    this.live = false;
    if (was) this.gone();
    return was;
  }

  connectionClosed(): void {
    if (!this.end()) return;
    this.stream?.cancel();
    this.handlers.ended(this.unreachable('was disconnected by this client'));
  }

  private unreachable(reason: string): TepuiError {
    return new TepuiError('UNREACHABLE', `${this.address} ${reason}`, { fields: { reason } });
  }
}
