import type { Socket } from 'node:net';
import { MalformedError } from '../../base/primitives/index.js';
import type { AttachedSession } from '../coordination/index.js';
import { FrameLengthError, ZkFrameSplitter } from '../../protocol/wire/zookeeper/index.js';
import type { ClientAccess } from './access/client-access.js';
import type { ConnectionHost } from './connection-host.js';
import type { ConnectionPhase } from './connection-phase.js';
import { HeldRequests } from './held-requests.js';
import type { OutputBuffer } from './output-buffer.js';
import type { RefusalCause, RefusalFacts } from './refusals.js';
import type { ConnectionTraffic } from './traffic.js';
import type { Waiter } from './waiting-line.js';

/**
 * If the proposal queue is fuller than this fraction (about 2,000 small writes), the member is busy and
 * `outstandingWhileBusy` applies.
 */
const BUSY_QUEUE_SHARE = 0.02;
/**
 * The held writes of a client that closed its session and disconnected are not throttled, so they are capped at this
 * multiple of `outstandingBytes`. Ordinary writes never reach the cap. Only short writes that cause a lot of work do
 * (see `extraWorkBytes`).
 */
const FINAL_WRITES_FACTOR = 4;

/** The members of a connection that its intake uses. `ZkServerConnection` describes them. */
export interface IntakeOwner extends Waiter {
  readonly phase: ConnectionPhase;
  readonly access: ClientAccess | null;
  readonly finishing: boolean;
  readonly hasEvents: boolean;
  readonly traffic: ConnectionTraffic;
  frame(bytes: Buffer, from: number, to: number): void;
  refuse(cause: RefusalCause, facts?: RefusalFacts): void;
}

/**
 * Splits one connection's input into frames, and applies backpressure: it passes a frame to the connection at once, or
 * holds the frame back until the client is within its limits.
 */
export class RequestIntake<Connection extends IntakeOwner> {
  private readonly connection: Connection;
  private readonly socket: Socket;
  private readonly host: ConnectionHost<Connection>;
  private readonly outbox: OutputBuffer;
  private readonly splitter: ZkFrameSplitter = new ZkFrameSplitter();
  /** Whether new requests are held back. Once `held` is full, the socket is no longer read either. */
  isPaused = false;
  private readonly held: HeldRequests = new HeldRequests();
  /** Whether `takeHeld` is running. A held connect request can be answered at once, which calls `resume` again. */
  private taking = false;

  constructor(
    connection: Connection,
    socket: Socket,
    host: ConnectionHost<Connection>,
    outbox: OutputBuffer,
  ) {
    this.connection = connection;
    this.socket = socket;
    this.host = host;
    this.outbox = outbox;
  }

  /** Takes bytes from the socket. A malformed frame closes the connection. */
  push(chunk: Buffer): void {
    this.splitter.limitBytes = this.host.stateMachine().treeLimits.requestBytes;
    try {
      this.splitter.pushInPlace(chunk, (bytes, from, to) => {
        // Hold the request back while events wait, too. A reply would force this connection's events to be written
        // ahead of their turn, and thousands of clients may ping at once.
        if (this.held.length > 0 || this.connection.hasEvents || !this.hasCapacity())
          this.held.add(bytes, from, to);
        else this.connection.frame(bytes, from, to);
      });
      this.connection.traffic.arrived(this.host.clock.monotonicMs());
    } catch (error) {
      if (!(error instanceof MalformedError)) throw error;
      return this.refuseFrame(error);
    }
    this.throttle();
  }

  private refuseFrame(error: MalformedError): void {
    const { connection } = this;
    // The first bytes of another protocol, such as HTTP or TLS, also read as a huge length. So only a client with a
    // session counts as sending too large a request.
    if (error instanceof FrameLengthError && error.lengthBytes > 0 && connection.phase.kind === 'attached')
      connection.refuse('request_too_large', {
        bytes: error.lengthBytes,
        limitBytes: this.splitter.limitBytes,
      });
    else connection.refuse('malformed', { error: error.message });
  }

  /** Runs the held writes and the close of a client that closed its session and disconnected. Drops other held requests. */
  runFinalWrites(session: AttachedSession): void {
    const frames = this.held.takeFinalWrites();
    const mostBytes = FINAL_WRITES_FACTOR * this.host.limits.outstandingBytes;
    for (const frame of frames) {
      const endsSession = frame === frames.at(-1);
      if (endsSession || session.waitingBytes <= mostBytes) this.connection.frame(frame, 0, frame.length);
    }
  }

  /**
   * Holds back further requests while the client has too much unread output, has too many outstanding requests, or has
   * no session yet. The socket is still read until `held` is full, because a disconnect shows only after the bytes that
   * were sent before it.
   */
  throttle(): void {
    if (this.connection.phase.kind === 'closed' || (this.held.length === 0 && !this.mustHoldRequests(1)))
      return;
    this.isPaused = true;
    this.host.needsTicks(this.connection);
    if (this.held.isFull) this.socket.pause();
    this.queueUp();
  }

  /**
   * Joins the line of connections that wait for space in the proposal queue, if nothing else holds back this
   * connection's requests.
   */
  private queueUp(): void {
    const { waitingLine } = this.host;
    if (this.held.length === 0 || this.connection.phase.kind === 'closed') return;
    if (!waitingLine.admits(this.connection) && !this.mustHoldRequests(0.5))
      waitingLine.join(this.connection);
  }

  /** Continues with the paused reads and the held requests, as far as the client is back within half of its limits. */
  resume(): void {
    const { connection } = this;
    if (connection.phase.kind === 'attached' && !this.outbox.unsentExceeds(0.5))
      connection.phase.session.proceed();
    if (!this.isPaused || this.taking || connection.phase.kind === 'closed' || this.mustHoldRequests(0.5))
      return;
    if (this.takeHeld()) this.isPaused = false;
    else this.queueUp();
    if (!this.held.isFull) this.socket.resume();
  }

  /**
   * Processes held requests while there is capacity, and returns false if some remain. This may run during the apply of
   * an entry, so a malformed frame must not throw.
   */
  private takeHeld(): boolean {
    let taken = 0;
    this.taking = true;
    try {
      taken = this.held.drainWhile(
        () => this.hasCapacity(),
        (bytes, from, to) => this.connection.frame(bytes, from, to),
      );
    } catch (error) {
      if (!(error instanceof MalformedError)) throw error;
      this.refuseFrame(error);
    }
    this.taking = false;
    const { phase, finishing, traffic } = this.connection;
    // The client's pings may be stuck behind the held requests, so processing a held request counts as hearing from the
    // client.
    if (taken > 0 && phase.kind === 'attached' && !finishing) phase.session.heard();
    traffic.arrived(this.host.clock.monotonicMs());
    return this.held.length === 0;
  }

  private hasCapacity(): boolean {
    return this.host.waitingLine.admits(this.connection) && !this.mustHoldRequests(1);
  }

  /**
   * Returns whether requests must wait: the client has no session yet, a login is being verified, or its outstanding
   * requests or unsent output exceed the fraction `share` of their limits.
   */
  private mustHoldRequests(share: number): boolean {
    const { phase, access } = this.connection;
    if (phase.kind === 'arriving') return true;
    if (access?.verifying === true) return true;
    if (phase.kind === 'attached' && phase.handler.verifying) return true;
    const session = phase.kind === 'attached' ? phase.session : null;
    const { outstanding, outstandingWhileBusy, outstandingBytes } = this.host.limits;
    const busy = this.host.waitingLine.load() > BUSY_QUEUE_SHARE;
    const most = busy ? Math.min(outstanding, outstandingWhileBusy) : outstanding;
    if ((session?.depth ?? 0) > most * share || session?.waitsForCapacity === true) return true;
    if ((session?.waitingBytes ?? 0) > outstandingBytes * share) return true;
    return this.outbox.unsentExceeds(share);
  }
}
