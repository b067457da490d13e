import { TepuiError, type TimerHandle } from '../../base/primitives/index.js';
import {
  FRAME_LIMIT_BYTES,
  JuteWriter,
  NO_SESSION,
  OP,
  PASSWORD_BYTES,
  writeRequest,
  XID,
  ZK_ERROR,
  type ConnectResponse,
  type JuteReader,
  type ReplyHeader,
  type ZkRequest,
} from '../../protocol/wire/zookeeper/index.js';
import type { SystemPorts } from '../../base/tools/system/index.js';
import { ZooKeeperConnection } from './connection.js';
import { serverError } from './errors.js';
import { PendingZkRequest, type SettleRequest } from './pending.js';
import { Servers } from './servers.js';
import { PersistentWatches } from './watched.js';
import type { ConnectWire } from './wire.js';

/** The most requests that may wait for replies. Further requests are refused with OVERLOADED. */
const OUTSTANDING_LIMIT = 1000;
/** How long `close` waits for the server to confirm that the session is closed. */
const CLOSE_MS = 1000;

/** An authentication scheme and its secret, such as `digest` and `user:password`. */
export interface ZkCredentials {
  readonly scheme: string;
  readonly secret: string;
}

export interface ZkSessionOptions {
  /** The addresses of some or all servers, each as `host:port`. */
  readonly servers: readonly string[];
  /**
   * The requested session timeout, which is how long the session outlives its connection. By default, servers grant
   * between 4 and 40 s.
   */
  readonly sessionTimeoutMs: number;
  readonly credentials: readonly ZkCredentials[];
  /** The servers' `jute.maxbuffer`, if it differs from the default. */
  readonly maxRequestBytes?: number | undefined;
}

export interface SessionPorts {
  readonly connect: ConnectWire;
  readonly world: SystemPorts;
}

export interface ZkSessionListener {
  /**
   * Called for a watch event. `type` is 1 for created, 2 for deleted, 3 for data changed, and 4 for children changed.
   */
  event(type: number, path: string): void;
  /**
   * Called when the connection is lost, while the session looks for another server. After `leftMs` the session may have
   * expired.
   */
  interrupted(error: TepuiError, leftMs: number): void;
  /** Called when the session has reconnected, and its watches have been sent to the new server. */
  resumed(): void;
  /** Called with SESSION_EXPIRED or AUTH_FAILED when the session is over. No further callback follows. */
  ended(error: TepuiError): void;
}

type State =
  | { readonly kind: 'new' }
  | { readonly kind: 'pausing'; readonly timer: TimerHandle }
  | { readonly kind: 'greeting' | 'attached'; readonly connection: ZooKeeperConnection }
  | { readonly kind: 'closing'; readonly connection: ZooKeeperConnection; readonly done: () => void }
  | { readonly kind: 'ended'; readonly error: TepuiError };

/**
 * A session with a ZooKeeper ensemble. It opens with the first request, moves to another server when its connection is
 * lost, and sends requests in the order of submission. A request that was in flight on a lost connection is resent if
 * it is safe to repeat, and otherwise fails with OUTCOME_UNKNOWN.
 */
export class ZooKeeperSession {
  private readonly options: ZkSessionOptions;
  private readonly ports: SessionPorts;
  private readonly listener: ZkSessionListener;
  private readonly servers: Servers;
  private readonly watched: PersistentWatches = new PersistentWatches();
  private state: State = { kind: 'new' };
  private id: string = NO_SESSION;
  private password: Uint8Array = new Uint8Array(PASSWORD_BYTES);
  /** The session timeout that the server granted. */
  private timeoutMs = 0;
  private lastZxid = 0;
  private xid = 0;
  /** The requests that were sent on the current connection and await replies, in the order sent. */
  private sent: PendingZkRequest[] = [];
  private unsent: PendingZkRequest[] = [];

  constructor(options: ZkSessionOptions, ports: SessionPorts, listener: ZkSessionListener) {
    this.options = options;
    this.ports = ports;
    this.listener = listener;
    this.servers = new Servers(options.servers, ports.world);
  }

  /**
   * Sends or queues a request. `settle` is called once, with the reply or an error, at the latest after `timeoutMs`.
   */
  submit(request: ZkRequest, what: string, timeoutMs: number, settle: SettleRequest): void {
    const pending = new PendingZkRequest(request, what, settle);
    const refused = this.refused(request, what);
    if (refused !== null) return pending.failed(refused);
    pending.setTimer(this.ports.world.timers.after(timeoutMs, () => this.timeOut(pending, timeoutMs)));
    if (this.state.kind === 'attached') return this.send(this.state.connection, pending);
    this.unsent.push(pending);
    if (this.state.kind === 'new') this.connect();
  }

  /** Remembers a persistent watch, so that every new connection sets it again. */
  keepWatching(path: string, recursive: boolean): void {
    this.watched.add(path, recursive);
  }

  /**
   * Closes the session at the server if it is connected, and otherwise leaves it to expire. `done` is called within
   * about a second.
   */
  close(done: () => void): void {
    const { state } = this;
    const error = new TepuiError('SHUTTING_DOWN', 'the session is being closed');
    if (state.kind !== 'attached') {
      this.end(error);
      return done();
    }
    const { connection } = state;
    const late = this.ports.world.timers.after(CLOSE_MS, () =>
      connection.abort('did not confirm closing the session'),
    );
    const finish = (): void => {
      if (this.state.kind !== 'closing') return;
      late.cancel();
      connection.close();
      this.end(error);
      done();
    };
    this.state = { kind: 'closing', connection, done: finish };
    const closing = new PendingZkRequest({ op: OP.closeSession }, 'close', finish);
    this.send(connection, closing);
  }

  private refused(request: ZkRequest, what: string): TepuiError | null {
    const { state } = this;
    if (state.kind === 'ended') return state.error;
    if (state.kind === 'closing') return new TepuiError('SHUTTING_DOWN', 'the session is being closed');
    if (this.sent.length + this.unsent.length >= OUTSTANDING_LIMIT) {
      return new TepuiError('OVERLOADED', `${OUTSTANDING_LIMIT} requests are already waiting for replies`);
    }
    const sizeBytes = sizeOf(request);
    const limitBytes = this.options.maxRequestBytes ?? FRAME_LIMIT_BYTES;
    if (sizeBytes <= limitBytes) return null;
    // Refuse the request here, because a server would close the connection without an error message.
    return new TepuiError(
      'TOO_LARGE',
      `${what}: ${sizeBytes} bytes; the limit for a request is ${limitBytes}`,
    );
  }

  private connect(): void {
    const { servers, options, ports } = this;
    const greeting = {
      protocolVersion: 0,
      lastZxidSeen: this.lastZxid,
      timeoutMs: options.sessionTimeoutMs,
      session: this.id,
      password: this.password,
      readOnly: false,
    };
    const connection: ZooKeeperConnection = new ZooKeeperConnection(
      servers.current,
      greeting,
      servers.handshakeTimeoutMs(),
      ports.connect,
      ports.world,
      {
        handshakeAnswered: (response) => this.handshakeAnswered(connection, response),
        handshakeOverdue: () => servers.slow(),
        answered: (header, body) => this.answered(connection, header, body),
        event: (type, path, zxid) => {
          this.recordZxid(zxid);
          this.listener.event(type, path);
        },
        lost: (error, reached) => this.lost(error, reached),
      },
    );
    this.state = { kind: 'greeting', connection };
  }

  private handshakeAnswered(connection: ZooKeeperConnection, response: ConnectResponse): void {
    if (response.timeoutMs <= 0 || response.session === NO_SESSION) {
      connection.close();
      // The session has expired. Any writes in flight were already failed as unknown when their connection was lost.
      return this.fail(serverError(ZK_ERROR.sessionExpired, connection.address));
    }
    const again = this.id !== NO_SESSION;
    this.id = response.session;
    this.password = Uint8Array.from(response.password);
    this.timeoutMs = response.timeoutMs;
    this.servers.serving();
    connection.serve(response.timeoutMs);
    this.state = { kind: 'attached', connection };
    for (const one of this.options.credentials) this.authenticate(connection, one);
    const watches = this.watched.request(this.lastZxid);
    if (watches !== null) this.send(connection, new PendingZkRequest(watches, 'watch', () => undefined));
    const { unsent } = this;
    this.unsent = [];
    for (const pending of unsent) this.send(connection, pending);
    if (again) this.listener.resumed();
  }

  private authenticate(connection: ZooKeeperConnection, { scheme, secret }: ZkCredentials): void {
    const request: ZkRequest = { op: OP.auth, scheme, credentials: Buffer.from(secret) };
    const settle: SettleRequest = (error, err) => {
      if (error !== null || err === ZK_ERROR.ok) return;
      // Mark the other requests as not sent, so that they fail as not done. Credentials are sent first, and a server
      // ignores everything after refused credentials.
      if (err === ZK_ERROR.authFailed) for (const pending of this.sent) pending.xid = null;
      this.fail(serverError(ZK_ERROR.authFailed, `auth ${scheme}`));
    };
    this.send(connection, new PendingZkRequest(request, `auth ${scheme}`, settle));
  }

  private send(connection: ZooKeeperConnection, pending: PendingZkRequest): void {
    if (pending.settled) return;
    this.xid = this.xid >= 0x7fff_ffff ? 1 : this.xid + 1;
    pending.xid = connection.send(this.xid, pending.request);
    this.sent.push(pending);
  }

  private answered(connection: ZooKeeperConnection, header: ReplyHeader, body: JuteReader): void {
    this.recordZxid(header.zxid);
    // Replies arrive in the order of the requests, except that a server may answer an auth request ahead of earlier
    // requests.
    const at = header.xid === XID.auth ? this.sent.findIndex(({ xid }) => xid === XID.auth) : 0;
    const pending = this.sent[at];
    if (pending?.xid !== header.xid) {
      return connection.abort(`answered ${header.xid} where ${pending?.xid ?? 'nothing'} was next`);
    }
    this.sent.splice(at, 1);
    pending.answered(header.err, body);
  }

  private lost(error: TepuiError, reached: boolean): void {
    const { state } = this;
    if (state.kind === 'closing') return state.done();
    const leftMs = state.kind === 'attached' ? this.timeoutMs - state.connection.silentMs : null;
    const { sent } = this;
    const again = sent.filter(
      (one) => one.isRepeatable && one.xid !== XID.auth && one.xid !== XID.setWatches,
    );
    const unknown = sent.filter((one) => !one.isRepeatable);
    for (const pending of again) pending.xid = null;
    this.sent = [];
    this.unsent = [...again, ...this.unsent].filter((one) => !one.settled);
    const delayMs = this.servers.failed(error, reached);
    const timer = this.ports.world.timers.after(delayMs, () => this.connect());
    this.state = { kind: 'pausing', timer };
    for (const pending of unknown) pending.failed(error);
    if (leftMs !== null) this.listener.interrupted(error, Math.max(0, leftMs));
  }

  /**
   * Fails a request whose timeout has passed. A request that was sent stays in `sent`, because its reply will still
   * arrive in that position.
   */
  private timeOut(pending: PendingZkRequest, timeoutMs: number): void {
    const { state } = this;
    this.unsent = this.unsent.filter((one) => one !== pending);
    if (state.kind !== 'attached') return pending.failed(this.servers.outageError());
    const message = `${state.connection.address} gave no answer within ${timeoutMs} ms`;
    pending.failed(new TepuiError('NO_LEADER', message));
  }

  private recordZxid(zxid: number): void {
    if (zxid > this.lastZxid) this.lastZxid = zxid;
  }

  /** Ends the session for good, and notifies the listener. */
  private fail(error: TepuiError): void {
    this.end(error);
    this.listener.ended(error);
  }

  private end(error: TepuiError): void {
    const { state } = this;
    if (state.kind === 'ended') return;
    if (state.kind === 'pausing') state.timer.cancel();
    else if (state.kind !== 'new') state.connection.close();
    this.state = { kind: 'ended', error };
    const left = [...this.sent, ...this.unsent];
    this.sent = [];
    this.unsent = [];
    for (const pending of left) pending.failed(error);
  }
}

function sizeOf(request: ZkRequest): number {
  const writer = new JuteWriter(256);
  writeRequest(writer, 0, request);
  return writer.length - 4;
}
