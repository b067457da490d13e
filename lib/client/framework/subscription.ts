import { TepuiError } from '../../base/primitives/index.js';
import { errorFromRefusal, type SchedulerReply, type api } from '../../protocol/wire/index.js';
import type { MasterConnection, CallStream } from '../connection/master-connection.js';
import type { Endpoints } from '../connection/endpoints.js';
import { StreamLink } from '../connection/link.js';
import type { Call, MesosSchedulerEvent, FrameworkInfo, OfferConstraints } from './mesos.js';
import type { StreamTypes } from '../connection/messages.js';
import { isRepeatable } from '../connection/refusals.js';
import { CallSession } from '../connection/session.js';
import type { SystemPorts } from '../../base/tools/system/index.js';

type SchedulerStream = CallStream<StreamTypes['scheduler']['request']>;

/** A call of a framework, and the transaction that commits with it. */
export interface FrameworkCall {
  readonly call: Call;
  readonly transaction: api.Transaction | undefined;
}

export interface SubscriptionOptions {
  /** Whether to use the method ConnectWithTransactions, which a `fence` needs too. */
  readonly transactions: boolean;
  readonly fence: api.Fence | undefined;
  readonly endpoints: Endpoints;
  readonly world: SystemPorts;
  /** Returns the `FrameworkInfo` without its id. It is called for each SUBSCRIBE. */
  readonly info: () => FrameworkInfo;
  readonly constraints?: OfferConstraints | undefined;
  readonly id: string;
  /** Returns the roles whose offers are suppressed. It is called for each SUBSCRIBE. */
  readonly suppressed: () => readonly string[];
  readonly callTimeoutMs: number;
  /** Called when a new stream is subscribed and calls can be sent on it. */
  subscribed(index: number): void;
  event(event: MesosSchedulerEvent, index: number): void;
  lost(error: TepuiError): void;
  /**
   * Called when the subscription has ended for good, because the masters refuse the framework or another scheduler has
   * taken it over.
   */
  ended(error: TepuiError): void;
}

type Stage =
  | { readonly kind: 'disconnected' }
  | { readonly kind: 'subscribing'; readonly sequence: number }
  | { readonly kind: 'subscribed' }
  | { readonly kind: 'ended' };

/** The connection counts as dead after this many heartbeat intervals without a message. */
const MISSED_HEARTBEATS = 3;
const DEFAULT_HEARTBEAT_MS = 5000;
/** How long the masters may still carry out a SUBSCRIBE that the client abandoned without a reply. */
const ABANDONED_SUBSCRIBE_MS = 60_000;

/** The upper limit on the `patience_ms` that the client accepts from a master. */
const MAX_ALLOWED_SILENCE_MS = 10_000;

/**
 * How long to wait for a reply from a responsive master. It is well above the time of an election, because a framework
 * loses its offers when it changes streams.
 */
const ANSWER_TIMEOUT_MS = 3000;

/**
 * The text of the ERROR event that a stream gets when a newer stream takes over its framework. Mesos uses the same
 * text.
 */
const FAILED_OVER = 'Framework failed over';

/**
 * Keeps a framework subscribed. It holds one stream to some master, sends SUBSCRIBE on each new stream, and then sends
 * the framework's calls. Every SUBSCRIBE names the framework's id, so it is safe to run twice: the masters register an
 * unknown id, and reconnect a known one. It also names the instance, so it loses to a scheduler that has started since.
 */
export class FrameworkSubscription {
  readonly session: CallSession<FrameworkCall, number>;
  private readonly options: SubscriptionOptions;
  private readonly link: StreamLink<'scheduler' | 'schedulerWithTransactions'>;
  private stage: Stage = { kind: 'disconnected' };
  private heartbeatMs = DEFAULT_HEARTBEAT_MS;
  /** The last `patience_ms` that a master sent, which says how long it may be silent. */
  private allowedSilenceMs = 0;
  /** The `SchedulerRequest.instance` of this scheduler, or 0 before its first SUBSCRIBE. */
  private instance = 0;
  private abandonedSubscribeUntil = -Infinity;
  private stream: { readonly connection: MasterConnection; readonly stream: SchedulerStream } | null = null;

  constructor(options: SubscriptionOptions) {
    this.options = options;
    const { endpoints, world } = options;
    this.session = new CallSession<FrameworkCall, number>({
      world,
      window: 256,
      // The queue must hold an ACCEPT for each agent of a large cluster, and an acknowledgement for each of their
      // tasks.
      queueLimit: 250_000,
      graceMsPerCall: 10,
      callTimeoutMs: options.callTimeoutMs,
      answerTimeoutMs: ANSWER_TIMEOUT_MS,
      alsoRepeatable: 'FRAMEWORK_DISCONNECTED',
      stuck: (error, keep) => this.link.restart(error, keep),
      trouble: () => endpoints.outageError(),
    });
    const method = options.transactions ? 'schedulerWithTransactions' : 'scheduler';
    this.link = new StreamLink(method, endpoints, world, {
      prepare: (connection, done) => this.session.prepare(connection, done),
      opened: (stream, connection) => this.subscribe(stream, connection),
      message: (reply) => this.receive(reply),
      drained: () => this.session.drained(),
      lost: (error) => this.disconnected(error),
      denied: (error) => this.end(error),
      isFinal: (error) => options.transactions && error.code === 'UNSUPPORTED' && !isRepeatable(error),
      refused: (error) => this.end(error),
      silenceMs: () =>
        Math.max(this.heartbeatMs * MISSED_HEARTBEATS, this.heartbeatMs + 2 * this.allowedSilenceMs),
    });
  }

  start(): void {
    this.link.start();
  }

  stop(): void {
    this.stage = { kind: 'ended' };
    this.link.stop();
    this.session.detach();
  }

  private subscribe(stream: SchedulerStream, connection: MasterConnection): void {
    const { id: value, info, suppressed, constraints, fence } = this.options;
    const number = this.session.reserveStamp();
    this.stream = { connection, stream };
    this.stage = { kind: 'subscribing', sequence: number.sequence };
    const subscribe = {
      framework_info: { ...info(), id: { value } },
      suppressed_roles: suppressed(),
      ...(constraints && { offer_constraints: constraints }),
    };
    const instance = (this.instance ||= this.session.firstRevision);
    stream.write({
      ...number,
      instance,
      fence,
      call: { type: 'SUBSCRIBE', framework_id: { value }, subscribe },
    });
  }

  private receive(reply: SchedulerReply): void {
    if (reply.kind === 'event') {
      this.noteAllowedSilence(Math.min(reply.patienceMs ?? 0, MAX_ALLOWED_SILENCE_MS));
      this.receiveEvent(reply.event, reply.index);
      return;
    }
    if (this.stage.kind === 'subscribing' && this.stage.sequence === reply.sequence) {
      if (reply.kind === 'refused') this.subscribeRefused(errorFromRefusal(reply.refusal));
      return;
    }
    if (reply.kind === 'accepted') {
      this.session.answered(reply.sequence, reply.index);
      return;
    }
    const error = callError(reply);
    this.session.refusedWith(reply.sequence, error);
    if (error.code === 'FRAMEWORK_DISCONNECTED') this.link.restart(error, true);
    else if (error.code === 'LOCK_LOST') this.end(error);
  }

  private noteAllowedSilence(allowedSilenceMs: number): void {
    this.session.heardEvent(allowedSilenceMs);
    if (allowedSilenceMs === 0) return;
    this.allowedSilenceMs = allowedSilenceMs;
    this.options.endpoints.expectSilence(allowedSilenceMs);
  }

  private receiveEvent(event: MesosSchedulerEvent, index: number): void {
    if (event.type === 'SUBSCRIBED') {
      this.subscribed(index, event.subscribed.heartbeat_interval_seconds ?? 0);
    } else if (event.type === 'ERROR') {
      this.errorEvent(event.error.message);
    } else if (event.type !== 'HEARTBEAT' && this.stage.kind === 'subscribed') {
      this.options.event(event, index);
    }
  }

  private subscribed(index: number, heartbeatSeconds: number): void {
    const { stage, stream } = this;
    if (stage.kind !== 'subscribing' || stream === null) return;
    if (heartbeatSeconds > 0) this.heartbeatMs = heartbeatSeconds * 1000;
    // A cluster that was formed anew has lower revisions. Keeping the old number would defeat every later run.
    this.instance = Math.min(this.instance, index);
    this.stage = { kind: 'subscribed' };
    this.link.markServing();
    const framework_id = { value: this.options.id };
    this.session.attach(stream.connection, (number, { call, transaction }) => {
      return stream.stream.write({ ...number, call: { ...call, framework_id }, transaction });
    });
    this.options.subscribed(index);
  }

  private subscribeRefused(error: TepuiError): void {
    if (isRepeatable(error)) this.link.restart(error, true);
    else this.end(error);
  }

  /**
   * Handles an ERROR event, which is the last event of a stream. If another scheduler has taken over the framework, the
   * subscription ends, so that the two do not fight over the id. The exception is a takeover that may come from this
   * client's own abandoned SUBSCRIBE. In that case and after any other error, the client subscribes again, and the
   * masters refuse it for good if the framework was removed or a newer instance has subscribed.
   */
  private errorEvent(message: string): void {
    const error = new TepuiError('FRAMEWORK_DISCONNECTED', message);
    const ownStray =
      this.stage.kind === 'subscribed' &&
      this.options.world.clock.monotonicMs() < this.abandonedSubscribeUntil;
    if (message !== FAILED_OVER || ownStray) this.link.restart(error, true);
    else this.end(error);
  }

  private disconnected(error: TepuiError): void {
    const { stage } = this;
    this.stream = null;
    if (stage.kind === 'ended') return;
    if (stage.kind === 'subscribing') {
      this.abandonedSubscribeUntil = this.options.world.clock.monotonicMs() + ABANDONED_SUBSCRIBE_MS;
    }
    this.stage = { kind: 'disconnected' };
    this.session.detach();
    if (stage.kind === 'subscribed') this.options.lost(error);
  }

  private end(error: TepuiError): void {
    if (this.stage.kind === 'ended') return;
    this.stop();
    this.options.ended(error);
  }
}

function callError({
  refusal,
  failedOperation,
  failedTask,
}: SchedulerReply & { kind: 'refused' }): TepuiError {
  const error = errorFromRefusal(refusal);
  if (failedOperation === undefined && !failedTask) return error;
  const fields = {
    ...error.fields,
    ...(failedOperation !== undefined && { operation: failedOperation }),
    ...(failedTask && { task: failedTask }),
  };
  return new TepuiError(error.code, error.message, { fields });
}
