import { TepuiError, type TurnBudget } from '../../../base/primitives/index.js';
import type { Replica } from '../../../consensus/replica/index.js';
import { hasSequenceNumber, type StateEvent } from '../../../consensus/state/index.js';
import type { ZnodeCaller } from '../caller.js';
import type { ReplySink, ServedStream } from '../sink.js';
import type { StreamMonitor } from '../stream-monitor.js';
import { FollowedLock } from './followed-lock.js';
import { LOCK_LIMITS, type LockLimits } from './limits.js';
import { lockPathOf } from './queue.js';
import { LockStream, type CallerUsage, type LockStreamContext } from './stream.js';
import {
  contenderSubject,
  leaderSubject,
  type LeaderUpdate,
  type LockSubject,
  type LockUpdate,
} from './subjects.js';

export interface LockServiceOptions {
  readonly replica: Replica;
  readonly budget: TurnBudget;
  /** The monitor that sends heartbeats, and ends the streams when the master stops. */
  readonly monitor: StreamMonitor;
  readonly limits?: LockLimits;
}

interface LockStreamRequest {
  readonly afterIndex: number;
  /** Whether to leave out the heartbeats, which repeat the state. */
  readonly onlyChanges?: boolean;
}

/**
 * The work allowed in one turn of the event loop. A unit is about the cost of looking up one znode, or of sending 1
 * KiB.
 */
const UNITS_PER_TURN = 2_000;
const REFUSED_STREAM: ServedStream = { drained() {}, closed() {} };

/** Serves AwaitLock and WatchLeader from this master's copy of the tree. It writes nothing to the log. */
export class LockService {
  private readonly context: LockStreamContext;
  private readonly locks = new Map<string, FollowedLock>();
  private readonly callers = new Map<string, CallerUsage>();
  private streams = 0;
  private unlisten: (() => void) | null = null;

  constructor({ replica, budget, monitor, limits = LOCK_LIMITS }: LockServiceOptions) {
    const queue = () => budget.queue({ unitsPerTurn: UNITS_PER_TURN });
    this.context = { replica, monitor, limits, urgentWork: queue(), work: queue() };
  }

  start(): void {
    this.unlisten = this.context.replica.listen({
      applied: (events) => this.applied(events),
      reset: () => this.locks.forEach((lock) => lock.rebuild()),
    });
  }

  stop(): void {
    this.unlisten?.();
  }

  usage(): { readonly streams: number; readonly locks: number } {
    return { streams: this.streams, locks: this.locks.size };
  }

  /**
   * Streams whether a contender has the lock. It needs no linearizable read: a state that has the contender also has
   * all earlier ones.
   */
  awaitLock(
    request: LockStreamRequest & { readonly contender: string; readonly token: number },
    caller: ZnodeCaller,
    sink: ReplySink<LockUpdate>,
  ): ServedStream {
    const { contender: path, token, afterIndex } = request;
    return this.open(contenderSubject({ path, token }, caller), request, caller, sink, (ready) =>
      this.context.monitor.reach(Math.max(token, afterIndex), ready),
    );
  }

  /**
   * Streams an election's leader. A new stream starts with a linearizable read. A resumed one waits only for its last
   * reply's revision.
   */
  watchLeader(
    request: LockStreamRequest & { readonly path: string },
    caller: ZnodeCaller,
    sink: ReplySink<LeaderUpdate>,
  ): ServedStream {
    const { path, afterIndex } = request;
    const { monitor } = this.context;
    return this.open(leaderSubject(path, caller), request, caller, sink, (ready) =>
      afterIndex === 0 ? monitor.confirm(ready) : monitor.reach(afterIndex, ready),
    );
  }

  /** Sends the replies that would otherwise wait for the next turn, as far as this turn allows. */
  sendDueReplies(): void {
    const { urgentWork, work } = this.context;
    // Run `urgentWork` twice, since building a lock's queue in `work` makes its contenders' replies due.
    for (const queue of [urgentWork, work, urgentWork]) queue.runWaiting();
  }

  private open<Reply>(
    subject: LockSubject<Reply>,
    { onlyChanges = false }: LockStreamRequest,
    { name }: ZnodeCaller,
    sink: ReplySink<Reply>,
    catchUp: (ready: (error: TepuiError | null) => void) => void,
  ): ServedStream {
    const { replica, monitor } = this.context;
    const usage = this.callers.get(name) ?? { streams: 0, unreadBytes: 0, paused: new Set() };
    const refusal = subject.refusal(replica.stateMachine) ?? monitor.refusal() ?? this.overload(name, usage);
    if (refusal !== null) {
      sink.end(refusal);
      return REFUSED_STREAM;
    }
    this.callers.set(name, usage);
    this.streams++;
    usage.streams++;
    const stream = new LockStream(this.context, subject, sink, usage, onlyChanges, () => {
      this.streams--;
      if (--usage.streams === 0) this.callers.delete(name);
    });
    stream.open();
    catchUp((error) => {
      if (error !== null) stream.fail(error);
      else if (stream.isOpen) stream.follow(this.lockAt(subject.lockPath));
    });
    return stream;
  }

  private overload(name: string, usage: CallerUsage): TepuiError | null {
    const { streams, streamsPerCaller } = this.context.limits;
    const tooMany = (who: string, most: number) =>
      new TepuiError('OVERLOADED', `${who} already has ${most} streams that follow locks or elections`);
    if (usage.streams >= streamsPerCaller) return tooMany(`at this master, ${name}`, streamsPerCaller);
    return this.streams >= streams ? tooMany('this master', streams) : null;
  }

  private lockAt(path: string): FollowedLock {
    const lock = this.locks.get(path) ?? new FollowedLock(this.context, path, () => this.locks.delete(path));
    this.locks.set(path, lock);
    return lock;
  }

  /** Returns whether the event is the deletion of a sequential znode that leaves siblings behind. */
  private readonly mayPassLockOn = (event: StateEvent): boolean => {
    if (event.kind !== 'tree-changed' || event.change !== 'deleted' || !hasSequenceNumber(event.path))
      return false;
    return (this.context.replica.stateMachine.tree.exists(lockPathOf(event.path))?.numChildren ?? 0) > 0;
  };

  private applied(events: readonly StateEvent[]): void {
    const { replica } = this.context;
    // Announce the commit to all followers at once, since the Raft leader does not know at which master the next
    // contender waits.
    if (replica.leadership().kind === 'leading' && events.some(this.mayPassLockOn)) replica.announceCommit();
    if (this.locks.size === 0) return;
    let changed: Set<FollowedLock> | undefined;
    for (const event of events) {
      if (event.kind !== 'tree-changed' || !hasSequenceNumber(event.path)) continue;
      const lock = this.locks.get(lockPathOf(event.path));
      if (lock === undefined) continue;
      lock.childChanged(event.path);
      (changed ??= new Set()).add(lock);
    }
    if (changed === undefined) return;
    for (const lock of changed) lock.entryApplied();
    // Reply now, so that the next contender does not wait for the rest of this turn's entries.
    this.sendDueReplies();
  }
}
