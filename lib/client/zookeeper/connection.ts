import { MalformedError, TepuiError, type TimerHandle } from '../../base/primitives/index.js';
import {
  ZkFrameSplitter,
  JuteReader,
  JuteWriter,
  OP,
  readConnectResponse,
  readEvent,
  readReplyHeader,
  writeConnectRequest,
  writeRequest,
  XID,
  type ConnectRequest,
  type ConnectResponse,
  type ReplyHeader,
  type ZkRequest,
} from '../../protocol/wire/zookeeper/index.js';
import type { SystemPorts } from '../../base/tools/system/index.js';
import type { ConnectWire, Wire } from './wire.js';

/**
 * The largest reply that the client accepts. It exceeds the limit for requests, because a reply may list many children.
 */
const ANSWER_LIMIT_BYTES = 64 << 20;

export interface ConnectionListener {
  /**
   * Called with the server's response to the handshake. The listener must call `serve` if the response grants the
   * session.
   */
  handshakeAnswered(response: ConnectResponse): void;
  /** Called before `lost` if the server has accepted the connection, but has not answered the handshake in time. */
  handshakeOverdue(): void;
  answered(header: ReplyHeader, body: JuteReader): void;
  event(type: number, path: string, zxid: number): void;
  /**
   * Called once when the connection is lost, as the last callback. `reached` is true if the connection had been
   * established.
   */
  lost(error: TepuiError, reached: boolean): void;
}

type Phase =
  | { readonly kind: 'connecting' }
  | { readonly kind: 'greeting' }
  | { readonly kind: 'serving'; readonly timeoutMs: number }
  | { readonly kind: 'closed' };

/**
 * One connection to one ZooKeeper server: the handshake, and then request and reply frames. It pings after a third of
 * the session timeout without a request. It gives up after two thirds without a message from the server, which leaves a
 * third to find another server before the session expires.
 */
export class ZooKeeperConnection {
  readonly address: string;
  private readonly world: SystemPorts;
  private readonly listener: ConnectionListener;
  private readonly greeting: ConnectRequest;
  private readonly splitter: ZkFrameSplitter = new ZkFrameSplitter(ANSWER_LIMIT_BYTES);
  private readonly writer: JuteWriter = new JuteWriter(1024);
  private readonly wire: Wire;
  private phase: Phase = { kind: 'connecting' };
  private timer: TimerHandle;
  private sentAtMs = 0;
  private heardAtMs = 0;

  /**
   * Starts connecting at once, and sends `greeting` as the handshake. Gives up if the session is not granted within
   * `greetingMs`.
   */
  constructor(
    address: string,
    greeting: ConnectRequest,
    greetingMs: number,
    connect: ConnectWire,
    world: SystemPorts,
    listener: ConnectionListener,
  ) {
    this.address = address;
    this.greeting = greeting;
    this.world = world;
    this.listener = listener;
    this.timer = world.timers.after(greetingMs, () => {
      if (this.phase.kind === 'greeting') listener.handshakeOverdue();
      this.abort('gave no answer in time');
    });
    this.wire = connect(address, {
      open: () => this.sendHandshake(),
      data: (chunk) => this.receive(chunk),
      closed: (error) => this.end(error),
    });
  }

  /** The time since the last message from the server. */
  get silentMs(): number {
    return this.world.clock.monotonicMs() - this.heardAtMs;
  }

  /**
   * Starts normal operation once the session is granted. From now on the connection sends pings and watches for
   * silence.
   */
  serve(timeoutMs: number): void {
    this.phase = { kind: 'serving', timeoutMs };
    this.watchSilence(timeoutMs);
  }

  /** Sends a request, and returns the xid that its reply will carry. */
  send(xid: number, request: ZkRequest): number {
    const own = writeRequest(this.writer, xid, request);
    this.sentAtMs = this.world.clock.monotonicMs();
    this.wire.send(this.writer.take());
    return own;
  }

  /** Closes the connection without notifying the listener. */
  close(): void {
    if (this.phase.kind === 'closed') return;
    this.phase = { kind: 'closed' };
    this.timer.cancel();
    this.wire.destroy();
  }

  /** Closes the connection and reports it as lost, because the server's reply is invalid or overdue. */
  abort(reason: string): void {
    const message = `${this.address} ${reason}`;
    this.end(new TepuiError('UNREACHABLE', message, { fields: { reason } }));
  }

  private end(error: TepuiError): void {
    const { kind } = this.phase;
    if (kind === 'closed') return;
    this.close();
    this.listener.lost(error, kind !== 'connecting');
  }

  private sendHandshake(): void {
    if (this.phase.kind !== 'connecting') return;
    this.phase = { kind: 'greeting' };
    writeConnectRequest(this.writer, this.greeting);
    this.sentAtMs = this.world.clock.monotonicMs();
    this.wire.send(this.writer.take());
  }

  private receive(chunk: Buffer): void {
    this.heardAtMs = this.world.clock.monotonicMs();
    try {
      this.splitter.push(chunk, (frame) => this.frame(frame));
    } catch (error) {
      if (!(error instanceof MalformedError)) throw error;
      this.abort(`sent a malformed reply (${error.message})`);
    }
  }

  private frame(frame: Buffer): void {
    if (this.phase.kind === 'closed') return;
    if (this.phase.kind !== 'serving') return this.listener.handshakeAnswered(readConnectResponse(frame));
    const body = new JuteReader(frame);
    const header = readReplyHeader(body);
    if (header.xid === XID.ping) return;
    if (header.xid !== XID.notification) return this.listener.answered(header, body);
    const { type, path } = readEvent(body);
    this.listener.event(type, path, header.zxid);
  }

  private watchSilence(timeoutMs: number): void {
    this.timer.cancel();
    const nowMs = this.world.clock.monotonicMs();
    if (nowMs - this.heardAtMs >= (timeoutMs * 2) / 3) {
      return this.abort(`was silent for ${Math.round(nowMs - this.heardAtMs)} ms`);
    }
    if (nowMs - this.sentAtMs >= timeoutMs / 3) this.send(0, { op: OP.ping });
    const dueMs = Math.min(this.sentAtMs + timeoutMs / 3, this.heardAtMs + (timeoutMs * 2) / 3);
    this.timer = this.world.timers.after(Math.max(1, Math.ceil(dueMs - nowMs)), () => {
      this.watchSilence(timeoutMs);
    });
  }
}
