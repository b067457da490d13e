import { TepuiError, formatDuration } from '../../base/primitives/index.js';
import type { api } from '../../protocol/wire/index.js';
import { Deferred } from '../connection/deferred.js';
import type { TreeContext } from './context.js';
import type { WireOperation } from './operations.js';
import { creationFailed, deleteOwnedZnode } from './owned-znodes.js';
import { ownershipController } from './ownership-signal.js';
import type { ZnodeStream } from './stream.js';
import type { ZnodeSubscription } from './subscriptions.js';
import type { CampaignOptions, Grant } from './types.js';
import type { ZnodeSession } from './znode-session.js';

/** How long a call that gives up waits for its contender to be deleted. The deletion goes on afterwards. */
const LEAVE_WAIT_MS = 500;

export interface ContenderRequest {
  /** The operation that creates the contender. Its path is the lock's. */
  readonly contend: WireOperation;
  readonly limits: CampaignOptions;
}

/** One attempt to get a lock in one znode session, from the creation of its znode to the deletion. */
export class LockAttempt {
  private readonly stream: ZnodeStream;
  private readonly context: TreeContext;
  private readonly session: ZnodeSession;
  private readonly request: ContenderRequest;
  private readonly lockPath: string;
  /** Most programs never read a grant's signal, which is costly to make. */
  private controller: AbortController | null = null;
  /** Why the grant has ended, or null. */
  private loss: (() => unknown) | null = null;
  private readonly granted: Deferred<Grant> = new Deferred();
  /** Resolves when the znode is deleted, was never created, or is left to the end of its session. */
  private readonly gone: Deferred<void> = new Deferred();
  private state: 'waiting' | 'holding' | 'leaving' | 'gone' = 'waiting';
  /** Whether a master has said that another contender is ahead. */
  private isQueued = false;
  /** The path of the contender's znode, once the masters have reported it. */
  private path: string | null = null;
  private subscription: ZnodeSubscription | null = null;
  private stopLimits: () => void = () => {};
  private stopListening: () => void = () => {};

  constructor(stream: ZnodeStream, session: ZnodeSession, request: ContenderRequest) {
    this.stream = stream;
    this.context = stream.context;
    this.session = session;
    this.request = request;
    this.lockPath = request.contend.path!;
  }

  /** Joins the lock's queue, and resolves when the lock is granted. */
  acquire(deadlineAt: number): Promise<Grant> {
    const { session } = this;
    this.stopListening = session.onEnd((error) => this.finish(error));
    this.limitWait(deadlineAt);
    const call = { operations: [this.request.contend], owner: session, persists: true, isLock: true };
    this.stream.writes.submit(call, (error, answer) => {
      if (error === null) return this.created(answer!.id, answer!.committed.results[0]!);
      creationFailed(session, `an unknown contender for ${this.lockPath}`, error);
      this.finish(error);
    });
    return this.granted.promise;
  }

  private limitWait(deadlineAt: number): void {
    const { signal, timeoutMs = Infinity } = this.request.limits;
    const { endpoints, world } = this.context;
    const timeOut = (): void => {
      // Callers take LOCK_TIMEOUT to mean that somebody else does the work.
      if (!this.isQueued && endpoints.isFailing()) this.leave(() => endpoints.outageError());
      else this.leave(() => this.timeoutError(`was not granted within ${formatDuration(timeoutMs)}`));
    };
    const hasTimer = timeoutMs > 0 && timeoutMs < Infinity;
    const timer = hasTimer ? world.timers.after(deadlineAt - world.clock.monotonicMs(), timeOut) : null;
    const abort = (): void => this.leave(() => signal!.reason);
    signal?.addEventListener('abort', abort);
    this.stopLimits = () => {
      timer?.cancel();
      signal?.removeEventListener('abort', abort);
    };
  }

  private created(id: number, { path, stat }: api.OperationResult): void {
    const token = stat!.czxid;
    let index = 0;
    const subscription = this.stream.subscriptions.create({
      request: () => ({ await_lock: { contender: path, token, after_index: index } }),
      message: ({ lock }) => {
        ({ index } = lock!);
        this.receive(lock!, path, token);
      },
      // In an outage, the end of the znode session ends the attempt. A master at its limit may refuse for ever.
      interrupted: (_, __, isRefused) => void (isRefused && subscription.expectReply()),
      failed: (cause) => {
        const message = `the contender ${path} can no longer be followed: ${cause.message}`;
        const error = this.state === 'holding' ? new TepuiError('LOCK_LOST', message, { cause }) : cause;
        this.leave(() => error);
      },
    });
    this.path = path;
    this.subscription = subscription;
    subscription.adopt(id);
    if (this.state !== 'waiting') subscription.stop();
    if (this.state === 'leaving') this.deleteZnode(path);
  }

  private receive({ state }: api.AwaitLockReply, path: string, token: number): void {
    this.session.endIfOverdue();
    if (state === 'LOST') this.finish(new TepuiError('LOCK_LOST', `the contender ${path} was deleted`));
    if (this.state !== 'waiting') return;
    if (state === 'GRANTED') this.grant(path, token);
    else if (this.request.limits.timeoutMs === 0)
      this.leave(() => this.timeoutError('is held by another contender'));
    else this.reportWaiting(path, token);
  }

  private reportWaiting(path: string, token: number): void {
    if (this.isQueued) return;
    this.isQueued = true;
    const { onWaiting } = this.request.limits;
    // The program's callback runs later, so that it cannot interrupt the stream by throwing.
    if (onWaiting !== undefined) queueMicrotask(() => onWaiting({ path, token }));
  }

  private grant(path: string, token: number): void {
    this.state = 'holding';
    this.stopLimits();
    const release = (): Promise<void> => {
      this.session.endIfOverdue();
      this.leave(() => new TepuiError('LOCK_LOST', `the lock ${this.lockPath} was released`));
      return this.gone.promise;
    };
    const signal = (): AbortSignal => this.signal();
    this.granted.resolve({
      token,
      path,
      get signal() {
        return signal();
      },
      fence: { op: 'check', path, czxid: token },
      release,
    });
  }

  private signal(): AbortSignal {
    if (this.controller === null) {
      this.controller = ownershipController(() => this.session.endIfOverdue());
      if (this.loss !== null) this.controller.abort(this.loss());
    }
    return this.controller.signal;
  }

  /** Gives up the wait or the lock, and deletes the znode as soon as its path is known. */
  private leave(reason: () => unknown): void {
    if (this.stopContending('leaving', reason) && this.path !== null) this.deleteZnode(this.path);
  }

  /** Records that there is nothing more to delete. `reason` counts only if the contender had not left before. */
  private finish(reason?: TepuiError): void {
    this.stopContending('gone', () => reason);
    this.state = 'gone';
    this.stopListening();
    this.gone.resolve();
  }

  /** Ends the wait or the grant. Returns false if it had ended before. */
  private stopContending(next: 'leaving' | 'gone', reason: () => unknown): boolean {
    const { state } = this;
    if (state !== 'waiting' && state !== 'holding') return false;
    this.state = next;
    this.stopLimits();
    this.subscription?.stop();
    if (state === 'waiting') this.rejectWhenGone(reason());
    else {
      this.loss = reason;
      this.controller?.abort(reason());
    }
    return true;
  }

  /** Delays the rejection, so that the caller's next attempt or read normally does not find the contender. */
  private rejectWhenGone(reason: unknown): void {
    const timer = this.context.world.timers.after(LEAVE_WAIT_MS, () => this.granted.reject(reason));
    void this.gone.promise.then(() => {
      timer.cancel();
      this.granted.reject(reason);
    });
  }

  /** No other znode ever has the contender's path, so the deletion is safe to repeat. */
  private deleteZnode(path: string): void {
    const owner = { writes: this.stream.writes, session: this.session, timers: this.context.world.timers };
    deleteOwnedZnode(owner, [{ path, delete: {} }], () => this.finish());
  }

  private timeoutError(what: string): TepuiError {
    return new TepuiError('LOCK_TIMEOUT', `the lock ${this.lockPath} ${what}`);
  }
}
