import { TepuiError, type SliceQueue } from '../../../base/primitives/index.js';
import type { Replica } from '../../../consensus/replica/index.js';
import type { ReplySink, ServedStream } from '../sink.js';
import type { MonitoredStream, StreamMonitor, StreamRegistration } from '../stream-monitor.js';
import type { FollowedLock, LockFollower } from './followed-lock.js';
import type { LockLimits } from './limits.js';
import type { LockSubject } from './subjects.js';

const UNITS_PER_REPLY = 10;

/** What all streams of one caller use. */
export interface CallerUsage {
  streams: number;
  unreadBytes: number;
  /** The streams that wait for `unreadBytes` to fall. */
  readonly paused: Set<LockFollower>;
}

export interface LockStreamContext {
  readonly replica: Replica;
  readonly monitor: StreamMonitor;
  /** The queue for replies to contenders, which must not wait behind the many streams that watch a leader. */
  readonly urgentWork: SliceQueue;
  readonly work: SliceQueue;
  readonly limits: LockLimits;
}

/** One AwaitLock or WatchLeader stream. It queues no replies, but sends the present state whenever it can. */
export class LockStream<Reply> implements ServedStream, MonitoredStream, LockFollower {
  readonly contender: string | null;
  private readonly context: LockStreamContext;
  private readonly subject: LockSubject<Reply>;
  private readonly sink: ReplySink<Reply>;
  private readonly usage: CallerUsage;
  private readonly onlyChanges: boolean;
  private readonly released: () => void;
  private registration: StreamRegistration | null = null;
  private lock: FollowedLock | null = null;
  /** The key of the last reply, or null if the next reply is due even if nothing has changed. */
  private sentKey: string | null = null;
  /** The bytes of data in the last reply while the stream waits for `drained`, and null otherwise. */
  private unreadBytes: number | null = null;

  constructor(
    context: LockStreamContext,
    subject: LockSubject<Reply>,
    sink: ReplySink<Reply>,
    usage: CallerUsage,
    onlyChanges: boolean,
    released: () => void,
  ) {
    this.contender = subject.contender;
    this.context = context;
    this.subject = subject;
    this.sink = sink;
    this.usage = usage;
    this.onlyChanges = onlyChanges;
    this.released = released;
  }

  get isOpen(): boolean {
    return this.registration !== null;
  }

  open(): void {
    this.registration = this.context.monitor.add(this);
  }

  follow(lock: FollowedLock): void {
    this.lock = lock;
    lock.add(this);
  }

  wake(): void {
    (this.contender === null ? this.context.work : this.context.urgentWork).add(this.step);
  }

  heartbeat(): void {
    if (this.unreadBytes !== null) return;
    // Run a step even if no heartbeat is sent, since the step also checks the caller's rights.
    if (!this.onlyChanges) this.sentKey = null;
    this.context.work.add(this.step);
  }

  /** Sends the state if it has changed, and returns the cost in units. */
  private readonly step = (): number => {
    const { usage } = this;
    const queue = this.lock?.completeQueue ?? null;
    if (queue === null || this.unreadBytes !== null) return 1;
    const seen = this.subject.observe(this.context.replica.stateMachine, queue);
    if (seen instanceof TepuiError) {
      this.fail(seen);
      return UNITS_PER_REPLY;
    }
    if (seen.key === this.sentKey) return 1;
    if (seen.dataBytes > 0 && usage.unreadBytes >= this.context.limits.unreadBytesPerCaller) {
      usage.paused.add(this);
      return 1;
    }
    this.sentKey = seen.key;
    this.registration?.wrote();
    if (!this.sink.write(seen.reply()) && this.isOpen) {
      this.unreadBytes = seen.dataBytes;
      usage.unreadBytes += seen.dataBytes;
    }
    if (seen.isLast) this.end(null);
    return UNITS_PER_REPLY + (seen.dataBytes >> 10);
  };

  drained(): void {
    if (this.unreadBytes === null) return;
    this.releaseUnread();
    this.wake();
  }

  fail(error: TepuiError): void {
    this.end(error);
  }

  closed(): void {
    if (this.registration === null) return;
    this.registration.remove();
    this.registration = null;
    this.usage.paused.delete(this);
    this.releaseUnread();
    this.context.urgentWork.remove(this.step);
    this.context.work.remove(this.step);
    this.lock?.remove(this);
    this.released();
  }

  private end(error: TepuiError | null): void {
    if (!this.isOpen) return;
    this.closed();
    this.sink.end(error);
  }

  private releaseUnread(): void {
    const { usage } = this;
    const bytes = this.unreadBytes ?? 0;
    this.unreadBytes = null;
    if (bytes === 0) return;
    usage.unreadBytes -= bytes;
    for (const stream of usage.paused) stream.wake();
    usage.paused.clear();
  }
}
