import type { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import { MalformedError, type SessionId } from '../../base/primitives/index.js';
import type { AttachResult, ClientLink, EndCause } from '../coordination/index.js';
import { onData } from '../../protocol/net/index.js';
import {
  JuteReader,
  readConnectRequest,
  readRequestBody,
  readRequestHeader,
  writeConnectResponse,
  XID,
  type ConnectRequest,
  type JuteWriter,
} from '../../protocol/wire/zookeeper/index.js';
import { endWith } from '../../base/offload/index.js';
import { ClientAccess } from './access/client-access.js';
import type { ConnectionHost } from './connection-host.js';
import type { ConnectionPhase } from './connection-phase.js';
import { frameOf } from './event-frames.js';
import { responseTo } from './connect-request.js';
import { OutputBuffer } from './output-buffer.js';
import { isCutOff } from './read-only.js';
import { remoteOf, type RefusalCause, type RefusalFacts } from './refusals.js';
import type { ReplyChannel } from './reply-channel.js';
import { RequestHandler } from './request-handler.js';
import { RequestIntake, type IntakeOwner } from './request-intake.js';
import { ConnectionTraffic } from './traffic.js';
import { isWord, type ConnectionView, type Word } from './words/index.js';
import { Handshake } from './handshake.js';

const WORD_BYTES = 4;
const NOTHING: Buffer = Buffer.alloc(0);
/** The op code under which the statistics count the connect request. */
const GREETING = 0;

/**
 * The connection of one ZooKeeper client. It moves through its phases from the handshake to the close, and sends
 * replies and events. Its `RequestIntake` decides when each request is handled.
 */
export class ZkServerConnection implements ClientLink, ReplyChannel, ConnectionView, IntakeOwner {
  private readonly socket: Socket;
  private readonly host: ConnectionHost<ZkServerConnection>;
  phase: ConnectionPhase;
  /** Whether the client has a normal session, and said in its connect request that it accepts read-only mode. */
  private acceptsReadOnly = false;
  /** Whether the connection is to be closed once its buffered output is sent. */
  finishing = false;
  /** Whether the session has watch events that are not yet in the output buffer. */
  hasEvents = false;
  private readonly outbox: OutputBuffer;
  private readonly intake: RequestIntake<ZkServerConnection>;
  /** The client's principal and rights. Null before the connect request, and if the master has no `auth` configured. */
  access: ClientAccess | null = null;
  readonly traffic: ConnectionTraffic;
  readonly remote: string;
  readonly openedAtMs: number;

  constructor(socket: Socket, host: ConnectionHost<ZkServerConnection>) {
    this.socket = socket;
    this.host = host;
    this.outbox = new OutputBuffer(socket, host.limits, host.backlog, () => host.dirty(this));
    this.intake = new RequestIntake<ZkServerConnection>(this, socket, host, this.outbox);
    this.traffic = new ConnectionTraffic(host.counters);
    this.remote = remoteOf(socket);
    this.openedAtMs = host.clock.wallMs();
    this.phase = { kind: 'fresh', sinceMs: host.clock.monotonicMs(), head: NOTHING };
    onData(socket, (chunk) => {
      host.totals.receivedBytes += chunk.length;
      this.receive(chunk);
    });
    socket.on('drain', () => this.resume());
    socket.on('error', () => this.onSocketClosed());
    socket.on('close', () => this.onSocketClosed());
  }

  get session(): SessionId | null {
    return this.phase.kind === 'attached' ? this.phase.session.session : null;
  }

  get timeoutMs(): number {
    return this.phase.kind === 'attached' ? this.phase.session.timeoutMs : 0;
  }

  get isSecure(): boolean {
    return this.socket instanceof TLSSocket;
  }

  get isArriving(): boolean {
    return this.phase.kind === 'arriving';
  }

  get reading(): boolean {
    return !this.intake.isPaused && this.phase.kind !== 'leaving';
  }

  /** The size of the replies and events that are still buffered for the client. */
  get unsentBytes(): number {
    return this.outbox.unsentBytes;
  }

  get watchBytes(): number {
    return this.phase.kind === 'attached' ? this.phase.session.watchBytes : 0;
  }

  receive(chunk: Buffer): void {
    const { phase } = this;
    if (this.finishing) return;
    switch (phase.kind) {
      case 'closed':
      case 'leaving':
        return;
      case 'fresh':
        return this.begin(
          phase.sinceMs,
          phase.head.length === 0 ? chunk : Buffer.concat([phase.head, chunk]),
        );
      case 'attached':
        phase.session.heard();
        break;
      case 'greeting':
      case 'arriving':
    }
    this.intake.push(chunk);
  }

  private begin(sinceMs: number, head: Buffer): void {
    if (head.length < WORD_BYTES) {
      this.phase = { kind: 'fresh', sinceMs, head };
      return;
    }
    const word = head.toString('latin1', 0, WORD_BYTES);
    if (isWord(word)) return this.answerFourLetterWord(word);
    this.phase = { kind: 'greeting', sinceMs };
    this.intake.push(head);
  }

  /** Answers a four-letter word and closes the connection. Any further input is ignored. */
  private answerFourLetterWord(word: Word): void {
    this.leave();
    this.traffic.word();
    // ZooKeeper's own tools half-close the socket after they have sent the word.
    this.socket.allowHalfOpen = true;
    const drop = (): void => this.drop();
    endWith(
      this.socket.once('finish', drop),
      this.host.gate?.wordRefusal(word, this.remote) ?? this.host.word(word),
      drop,
    );
  }

  resume(): void {
    this.intake.resume();
  }

  /** Counts and logs the cause, and closes the connection without a reply. */
  refuse(cause: RefusalCause, facts?: RefusalFacts): void {
    if (this.phase.kind !== 'closed') this.refused(cause, facts);
    this.drop();
  }

  refused(cause: RefusalCause, facts?: RefusalFacts): void {
    this.host.refusals.add(cause, this.remote, facts);
  }

  // The next three methods implement `ClientLink`, through which the session notifies the connection.

  eventsWait(): void {
    this.hasEvents = true;
    this.host.eventsWait(this);
  }

  ended(_cause: EndCause): void {
    if (this.phase.kind === 'closed') return;
    // The hub has already detached the session, so `drop` must not detach it again when the socket closes.
    this.phase = { kind: 'closed' };
    // The buffered output is discarded, because it may come from an entry that is still being applied and may yet fail.
    this.socket.destroy();
    this.outbox.close();
    this.host.closed(this);
  }

  full(): boolean {
    return this.outbox.unsentExceeds(1);
  }

  // The members below implement `ReplyChannel`, through which the request handler replies.

  /**
   * The buffer for replies. Pending watch events are written to it first, so that a reply follows all earlier events.
   */
  get out(): JuteWriter {
    if (this.hasEvents) this.writeEvents();
    return this.outbox.out;
  }

  /** Writes the session's pending watch events to the output buffer, and returns their number. */
  writeEvents(): number {
    if (!this.hasEvents || this.phase.kind !== 'attached') return 0;
    this.hasEvents = false;
    const fired = this.phase.session.takeEvents();
    const notices = this.access?.permittedEvents(fired) ?? fired;
    this.outbox.addEvents(notices, frameOf);
    return notices.length;
  }

  answered(): void {
    this.outbox.count();
    this.host.dirty(this);
  }

  owesTooMuch(): boolean {
    return this.outbox.owesTooMuch();
  }

  wasted(bytes: number): void {
    this.outbox.wasted(bytes);
  }

  authFailed(facts?: RefusalFacts): void {
    this.host.counters.authFailed++;
    this.refused('auth_failed', facts);
  }

  isGone(): boolean {
    return this.phase.kind !== 'attached' || this.finishing;
  }

  finish(): void {
    this.finishing = true;
    // Detaching the session drops the requests that were pipelined behind the last reply.
    if (this.phase.kind === 'attached') this.host.hub.detach(this.phase.session);
    this.host.dirty(this);
  }

  drop(): void {
    const { phase } = this;
    if (phase.kind === 'closed') return;
    this.phase = { kind: 'closed' };
    this.socket.destroy();
    this.outbox.close();
    if (phase.kind === 'attached') this.host.hub.detach(phase.session);
    this.host.closed(this);
  }

  /**
   * Sends the buffered output. If the leader has not confirmed the session recently, keeps the output, and the listener
   * calls this method again later.
   */
  flush(): void {
    const { phase } = this;
    if (phase.kind === 'closed' || phase.kind === 'leaving') return;
    // Check this even while the output is held back, because watch events keep arriving.
    if (this.owesTooMuch()) return this.refuse('too_slow');
    if (phase.kind === 'attached' && !this.finishing && !this.host.hub.mayAnswer(phase.session)) {
      this.host.awaitsConfirmation(this);
    } else this.flushOut();
    if (this.finishing) {
      this.leave();
      this.socket.end(() => this.drop());
    } else {
      this.intake.throttle();
      this.resume();
    }
  }

  /**
   * Whether the connection has no held requests and no unsent output. The listener then stops ticking it until it calls
   * `needsTicks` or `dirty` again.
   */
  get isIdle(): boolean {
    return this.phase.kind === 'attached' && !this.intake.isPaused && this.unsentBytes === 0;
  }

  /**
   * Enforces the timeouts for connecting and closing, and retries held output and requests. Called several times a
   * second.
   */
  tick(nowMs: number): void {
    const { phase } = this;
    if ('sinceMs' in phase && nowMs - phase.sinceMs > this.host.limits.greetingMs)
      return phase.kind === 'leaving' ? this.drop() : this.refuse('handshake_timeout');
    // The session was requested while there seemed to be a leader. Disconnect the client, so that it retries here or at
    // another member.
    if (phase.kind === 'arriving' && phase.handshake.hasAsked && isCutOff(this.host.availability()))
      return this.refuse('not_serving');
    this.reconsider();
    if (this.outbox.out.length > 0) this.flush();
    this.outbox.tick();
    if (!this.hasEvents) this.resume();
  }

  /**
   * Disconnects a client that accepts read-only mode. Called while this member serves only reads. The client then
   * reconnects read-only, instead of waiting for replies that this member may not send.
   */
  dropIfAcceptsReadOnly(): void {
    if (this.acceptsReadOnly) this.drop();
  }

  /** Decides again whether to admit or refuse a client that connected while there was no leader. */
  reconsider(): void {
    const { phase } = this;
    if (phase.kind === 'arriving') phase.handshake.decide();
  }

  /**
   * Handles a socket that has closed or failed. If the client's last held request closes its session, its held writes
   * and the close still run.
   */
  private onSocketClosed(): void {
    const { phase } = this;
    if (phase.kind === 'attached') {
      this.host.totals.dropped++;
      this.intake.runFinalWrites(phase.session);
      phase.session.abandon();
    }
    this.drop();
  }

  private leave(): void {
    const { phase } = this;
    this.phase = { kind: 'leaving', sinceMs: this.host.clock.monotonicMs() };
    if (phase.kind === 'attached') this.host.hub.detach(phase.session);
  }

  private flushOut(): void {
    const bytes = this.outbox.send(this.finishing);
    if (bytes !== null) this.traffic.leaves(bytes, this.host.clock.monotonicMs());
  }

  /** Handles one frame that the intake has let through: the connect request, or a request of the session. */
  frame(bytes: Buffer, from: number, to: number): void {
    const { phase } = this;
    switch (phase.kind) {
      case 'greeting':
        return this.handleConnectRequest(readConnectRequest(bytes.subarray(from, to)), phase.sinceMs);
      case 'attached':
        if (this.finishing) return;
        this.request(phase.handler, new JuteReader(bytes, from, to));
        return phase.session.weigh(to - from);
      case 'fresh':
      case 'arriving':
      case 'leaving':
      case 'closed':
    }
  }

  /**
   * Handles the connect request. A client that has seen a later zxid than this member's would read older data here, so
   * it is refused and tries another member.
   */
  private handleConnectRequest(request: ConnectRequest, sinceMs: number): void {
    const zxid = this.host.stateMachine().revision;
    if (request.lastZxidSeen > zxid)
      return this.refuse('zxid_ahead', {
        clientZxid: `0x${request.lastZxidSeen.toString(16)}`,
        zxid: `0x${zxid.toString(16)}`,
      });
    if (!this.enterGate()) return this.refuse('abandoned_sessions');
    this.traffic.request(GREETING);
    this.host.totals.connectRequests++;
    const handshake = new Handshake(request, this.socket, this.host, this);
    this.phase = { kind: 'arriving', sinceMs, handshake };
    handshake.decide();
  }

  private enterGate(): boolean {
    const { socket, host } = this;
    if (host.gate === null) return true;
    if (!host.gate.admits(this.remote)) return false;
    this.access = new ClientAccess(host.gate, this.remote, this);
    if (socket instanceof TLSSocket && socket.authorized)
      this.access.verify(null, socket.getPeerCertificate(), () => {});
    return true;
  }

  leftGate(): void {
    this.access?.close();
  }

  arrived(how: AttachResult): void {
    const { phase, host } = this;
    if (phase.kind !== 'arriving') {
      // The client has disconnected meanwhile. Its session stays alive until it is attached again or expires.
      if (how.kind === 'attached') host.hub.detach(how.session);
      return;
    }
    if (how.kind === 'refused') return this.refuse('session_refused');
    const { request } = phase.handshake;
    writeConnectResponse(this.out, responseTo(request, how));
    if (how.kind === 'no-session') {
      this.refused('session_expired', { session: request.session });
      return this.finish();
    }
    const { session } = how;
    const handler = new RequestHandler(session, this, host.credentials, host.reconfigure, this.access);
    this.phase = { kind: 'attached', session, handler };
    this.acceptsReadOnly = request.readOnly === true && !session.readOnly;
    this.answered();
    this.resume();
  }

  private request(handler: RequestHandler, r: JuteReader): void {
    const { xid, type } = readRequestHeader(r);
    // The statistics would mistake the reply to this xid for an event, and count the request as outstanding forever.
    if (xid !== XID.notification) this.traffic.request(type);
    let request;
    try {
      request = readRequestBody(r, type);
    } catch (error) {
      if (!(error instanceof MalformedError)) throw error;
      return handler.malformed(xid);
    }
    handler.handle(xid, request);
  }
}
