import { TepuiError, formatDuration, type TimerHandle } from '../../base/primitives/index.js';
import type { MasterConnection, CallStream, StreamHandlers } from './master-connection.js';
import type { Endpoints } from './endpoints.js';
import type { StreamTypes } from './messages.js';
import { isDenial, memberAnswered } from './refusals.js';
import type { SystemPorts } from '../../base/tools/system/index.js';

export interface LinkHandlers<M extends keyof StreamTypes> {
  /**
   * Called after connecting and before the stream opens. `done(null)` opens the stream. An error counts as a failure of
   * this master.
   */
  prepare?(connection: MasterConnection, done: (error: TepuiError | null) => void): void;
  opened(stream: CallStream<StreamTypes[M]['request']>, connection: MasterConnection): void;
  message(reply: StreamTypes[M]['reply']): void;
  drained(): void;
  /** Called when the open stream is lost. The link reconnects by itself. */
  lost(error: TepuiError): void;
  /**
   * Called when a master refuses the credentials of a new connection. The link keeps retrying unless the handler calls
   * `stop`.
   */
  denied?(error: TepuiError): void;
  /**
   * Returns whether the error that ended the stream concerns only this stream, and a retry would not fix it. The link
   * then stops and calls `refused` instead of `lost`, and the connection's other streams stay.
   */
  isFinal?(error: TepuiError): boolean;
  refused?(error: TepuiError): void;
  /** Returns how long the open stream may be silent before the link replaces it, in ms. */
  silenceMs(): number;
  /**
   * True if the stream is one of many on its connection. It then shares their probes of the master, backs off by itself,
   * and leaves the connection open if a master refuses it.
   */
  readonly sharesConnection?: boolean;
}

type LinkState<M extends keyof StreamTypes> =
  | { readonly kind: 'idle' }
  | { readonly kind: 'waiting'; readonly timer: TimerHandle }
  | { readonly kind: 'dialling'; readonly connection: MasterConnection }
  | OpenState<M>;

interface OpenState<M extends keyof StreamTypes> {
  readonly kind: 'open';
  readonly connection: MasterConnection;
  readonly stream: CallStream<StreamTypes[M]['request']>;
  heardAt: number;
  /** Whether at least one message has arrived on this stream. */
  hasReceived: boolean;
  watch: TimerHandle | null;
}

/**
 * Keeps one stream open to some master. It dials, opens the stream and watches it for silence. After any failure it
 * moves on to the next address. Callbacks from an earlier connection are ignored, because the state object has changed.
 */
export class StreamLink<M extends keyof StreamTypes> {
  private readonly method: M;
  private readonly endpoints: Endpoints;
  private readonly world: SystemPorts;
  private readonly handlers: LinkHandlers<M>;
  private state: LinkState<M> = { kind: 'idle' };
  /** The failed attempts since the last message. */
  private failures = 0;

  constructor(method: M, endpoints: Endpoints, world: SystemPorts, handlers: LinkHandlers<M>) {
    this.method = method;
    this.endpoints = endpoints;
    this.world = world;
    this.handlers = handlers;
  }

  start(): void {
    if (this.state.kind === 'idle') this.dial();
  }

  /**
   * Cancels the stream, and calls no handler afterwards. The connections stay open, for the owner of the endpoints to
   * close.
   */
  stop(): void {
    const former = this.transitionTo({ kind: 'idle' });
    if (former.kind === 'open') former.stream.cancel();
  }

  /** Abandons the open stream and tries the next master. For `keep`, see {@link Endpoints.failed}. */
  restart(error: TepuiError, keep = false): void {
    if (this.state.kind === 'open') this.fail(this.state.connection, error, keep);
  }

  /** Records that the master of the open stream is serving requests, so that the client stays with it. */
  markServing(): void {
    if (this.state.kind === 'open') this.endpoints.markServing(this.state.connection);
  }

  /** Counts the silence from now on. Call it when `silenceMs` has become finite. */
  expectMessages(): void {
    const { state } = this;
    if (state.kind !== 'open') return;
    state.heardAt = this.world.clock.monotonicMs();
    if (state.watch === null) this.watchSilence(state);
  }

  private dial(): void {
    const connection = this.endpoints.current();
    const dialling = { kind: 'dialling', connection } as const;
    this.transitionTo(dialling);
    const ifCurrent = (next: () => void) => (error: TepuiError | null) => {
      if (this.state !== dialling) return;
      if (error === null) next();
      else this.fail(connection, error, memberAnswered(error));
    };
    const prepare = this.handlers.prepare?.bind(this.handlers);
    const open = (): void => this.open(connection);
    const prepared = prepare === undefined ? open : (): void => prepare(connection, ifCurrent(open));
    if (this.handlers.sharesConnection === true) this.endpoints.whenReady(connection, ifCurrent(prepared));
    else connection.ready(this.endpoints.connectTimeoutMs(), ifCurrent(prepared));
  }

  private open(connection: MasterConnection): void {
    let open: OpenState<M> | null = null;
    const handlers: StreamHandlers<StreamTypes[M]['reply']> = {
      message: (reply) => {
        if (open === null || this.state !== open) return;
        open.heardAt = this.world.clock.monotonicMs();
        open.hasReceived = true;
        this.failures = 0;
        this.handlers.message(reply);
      },
      drain: () => {
        if (open !== null && this.state === open) this.handlers.drained();
      },
      ended: (error) => {
        if (open !== null && this.state === open) this.streamEnded(open, error);
      },
    };
    const stream = connection.open(this.method, handlers);
    const heardAt = this.world.clock.monotonicMs();
    open = {
      kind: 'open',
      connection,
      stream,
      heardAt,
      hasReceived: false,
      watch: null,
    };
    this.transitionTo(open);
    this.watchSilence(open);
    this.handlers.opened(stream, connection);
  }

  private streamEnded({ connection }: OpenState<M>, error: TepuiError): void {
    if (this.handlers.isFinal?.(error) === true) {
      this.stop();
      this.handlers.refused?.(error);
      return;
    }
    const isRefusal = memberAnswered(error) || isDenial(error);
    this.fail(connection, error, isRefusal && this.handlers.sharesConnection === true);
  }

  /**
   * Fails the stream if two checks in a row find it silent for too long. `silentSince` is the value of `heardAt` at the
   * first of those checks, or null.
   */
  private watchSilence(open: OpenState<M>, silentSince: number | null = null): void {
    const silence = this.handlers.silenceMs();
    open.watch = null;
    if (!Number.isFinite(silence)) return;
    const quietMs = this.world.clock.monotonicMs() - open.heardAt;
    // Only the second check fails the stream, because this process may have stalled while messages waited to be read.
    if (open.heardAt === silentSince) {
      const message = `${open.connection.address} has been silent for ${formatDuration(quietMs)}`;
      const reason = `silent for ${formatDuration(quietMs)}`;
      this.fail(open.connection, new TepuiError('UNREACHABLE', message, { fields: { reason } }), false);
      return;
    }
    const doubt = quietMs > silence ? open.heardAt : null;
    open.watch = this.world.timers.after(Math.max(10, silence - quietMs + 1), () => {
      if (this.state === open) this.watchSilence(open, doubt);
    });
  }

  private fail(connection: MasterConnection, error: TepuiError, keep: boolean): void {
    const former = this.state;
    if (former.kind === 'open') former.stream.cancel();
    // `failed` delays only the stream that reports a failure first.
    const ownDelayMs =
      this.handlers.sharesConnection === true ? this.endpoints.delayAfter(++this.failures) : 0;
    const delayMs = Math.max(ownDelayMs, this.endpoints.failed(connection, error, keep));
    const timer = this.world.timers.after(delayMs, () => {
      if (this.state.kind === 'waiting' && this.state.timer === timer) this.dial();
    });
    this.transitionTo({ kind: 'waiting', timer });
    if (former.kind === 'open') this.handlers.lost(error);
    // A stream that was working may have ended because its token expired. It gets one more try, perhaps with a renewed
    // token.
    if (isDenial(error) && !(former.kind === 'open' && former.hasReceived)) this.handlers.denied?.(error);
  }

  /**
   * Switches to the next state, cancels the timers of the previous state, and returns the previous state. All state
   * changes go through this method.
   */
  private transitionTo(next: LinkState<M>): LinkState<M> {
    const former = this.state;
    if (former.kind === 'waiting') former.timer.cancel();
    if (former.kind === 'open') former.watch?.cancel();
    this.state = next;
    return former;
  }
}
