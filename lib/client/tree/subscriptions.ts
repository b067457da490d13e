import {
  TepuiError,
  backoffMs,
  formatDuration,
  type BackoffOptions,
  type TimerHandle,
} from '../../base/primitives/index.js';
import type { Given, api } from '../../protocol/wire/index.js';
import { isRepeatable } from '../connection/refusals.js';
import { refusalError, requestId, type ChannelUser, type ZnodeChannel } from './channel.js';
import type { TreeContext } from './context.js';

/** Masters send a message every 2 s on a stream that has a subscription. */
export const SILENCE_MS = 6000;
const RETRY: BackoffOptions = { firstMs: 50, maxMs: 2000, factor: 2 };

export interface ZnodeSubscriptionHandlers {
  /**
   * Returns the request that starts the subscription. It is called for each attempt, so it can say where to resume. With
   * null, the attempt waits for `resume`.
   */
  request(): Given<Omit<api.ZnodeRequest, 'id'>> | null;
  message(reply: api.ZnodeReply): void;
  /** Called when no master serves the subscription, with the time of the last message from one that did. */
  interrupted?(heardAt: number, reason: () => TepuiError, isRefused: boolean): void;
  /** Called when the subscription has stopped because of an error that a retry would not fix. */
  failed(error: TepuiError): void;
}

/** The watches, subtree reads and contenders of a `Tree`. Each new stream resumes all of them. */
export class TreeSubscriptions implements ChannelUser {
  readonly context: TreeContext;
  readonly channel: ZnodeChannel;
  readonly started: Set<ZnodeSubscription> = new Set();
  /** Those that the present stream has. */
  readonly byId: Map<number, ZnodeSubscription> = new Map();
  isAttached = false;
  private lastNumber = 0;

  constructor(context: TreeContext, channel: ZnodeChannel) {
    this.context = context;
    this.channel = channel;
  }

  create(handlers: ZnodeSubscriptionHandlers): ZnodeSubscription {
    return new ZnodeSubscription(this, handlers);
  }

  /** Each attempt has a new id, so that late replies to an earlier one are ignored. */
  newId(): number {
    return requestId('subscription', ++this.lastNumber);
  }

  has(id: number): boolean {
    return this.byId.has(id);
  }

  attach(): void {
    this.isAttached = true;
    for (const subscription of this.started) subscription.resume();
  }

  detach(heardAt: number): void {
    this.isAttached = false;
    for (const subscription of this.started) subscription.interrupt(heardAt, null);
  }

  heard(): void {}

  receive(reply: api.ZnodeReply): void {
    this.byId.get(reply.id)?.receive(reply);
  }

  drained(): void {}

  denied(error: TepuiError): void {
    for (const subscription of this.started) subscription.fail(error);
  }
}

/** One subscription, which is started again whenever its stream breaks or a master refuses it for a while. */
export class ZnodeSubscription {
  private readonly all: TreeSubscriptions;
  private readonly handlers: ZnodeSubscriptionHandlers;
  /** The id of the present attempt, or null between attempts. */
  private id: number | null = null;
  private hasReply = false;
  private refusals = 0;
  /** Why a master has ended the last attempt, or null if its stream broke. */
  private refusal: TepuiError | null = null;
  private retry: TimerHandle | null = null;
  private deadline: TimerHandle | null = null;

  constructor(all: TreeSubscriptions, handlers: ZnodeSubscriptionHandlers) {
    this.all = all;
    this.handlers = handlers;
  }

  /** Starts the subscription. It fails unless a reply arrives within the call timeout. */
  start(): void {
    this.all.started.add(this);
    this.expectReply();
    this.all.channel.start();
    this.resume();
  }

  /** Takes over the subscription that a `lock` request with this id has started at the master. */
  adopt(id: number): void {
    this.all.started.add(this);
    this.begin(id);
  }

  /** Begins an attempt, unless one is going on or must wait. */
  resume(): void {
    const { all } = this;
    if (this.id !== null || this.retry !== null || !all.isAttached || !all.started.has(this)) return;
    const request = this.handlers.request();
    if (request !== null) all.channel.send({ ...request, id: this.begin(all.newId()) });
  }

  /** Lets a watch send this many further complete replies in its present attempt. */
  addCredit(credit: number): void {
    if (this.id !== null) this.all.channel.send({ id: this.id, credit });
  }

  /** Makes the subscription fail unless a reply arrives within the call timeout. */
  expectReply(): void {
    const { world, callTimeoutMs } = this.all.context;
    this.deadline ??= world.timers.after(callTimeoutMs, () => {
      const { code, message } = this.reason();
      this.fail(new TepuiError(code, `no reply in ${formatDuration(callTimeoutMs)}: ${message}`));
    });
  }

  /** With `hasEnded`, the master has ended the subscription itself. */
  stop(hasEnded: boolean = false): void {
    if (this.id !== null && !hasEnded) this.all.channel.send({ id: this.id, cancel: true });
    this.endAttempt();
    this.clearDeadline();
    this.all.started.delete(this);
  }

  receive(reply: api.ZnodeReply): void {
    if (reply.refused !== undefined) return this.refused(refusalError(reply.refused));
    this.hasReply = true;
    this.refusals = 0;
    this.clearDeadline();
    this.all.channel.markServing();
    this.handlers.message(reply);
  }

  interrupt(heardAt: number, refusal: TepuiError | null): void {
    this.endAttempt();
    this.refusal = refusal;
    this.handlers.interrupted?.(heardAt, () => this.reason(), refusal !== null);
  }

  fail(error: TepuiError): void {
    this.stop();
    this.handlers.failed(error);
  }

  private refused(error: TepuiError): void {
    const { channel, context } = this.all;
    // The stream's token may have expired, and a new stream gets a renewed one.
    if (error.code === 'UNAUTHENTICATED' && this.hasReply) return channel.restart(error, true);
    this.interrupt(context.world.clock.monotonicMs(), error);
    if (!isRepeatable(error)) return this.fail(error);
    this.retry = context.world.timers.after(backoffMs(RETRY, this.refusals++, context.world.random), () => {
      this.retry = null;
      this.resume();
    });
  }

  private reason(): TepuiError {
    return this.refusal ?? this.all.context.endpoints.outageError();
  }

  private begin(id: number): number {
    this.id = id;
    this.hasReply = false;
    if (this.all.byId.set(id, this).size === 1) this.all.channel.expectHeartbeats();
    return id;
  }

  private endAttempt(): void {
    if (this.id !== null) this.all.byId.delete(this.id);
    this.id = null;
    this.retry?.cancel();
    this.retry = null;
  }

  private clearDeadline(): void {
    this.deadline?.cancel();
    this.deadline = null;
  }
}
