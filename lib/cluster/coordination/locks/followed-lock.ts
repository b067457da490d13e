import { TepuiError, type SliceQueue } from '../../../base/primitives/index.js';
import type { Replica } from '../../../consensus/replica/index.js';
import type { Contender } from '../../../consensus/state/index.js';
import type { LockLimits } from './limits.js';
import { LockQueue } from './queue.js';

const CHILDREN_PER_STEP = 500;

/** A client's stream that follows a lock. */
export interface LockFollower {
  /**
   * The path of the contender that the stream follows, or null if it follows the first contender, which is the leader.
   */
  readonly contender: string | null;
  /** Schedules the stream to send its state, if that has changed. */
  wake(): void;
  fail(error: TepuiError): void;
}

export interface FollowedLockContext {
  readonly replica: Replica;
  readonly work: SliceQueue;
  readonly limits: LockLimits;
}

/** A lock that has streams at this master. It builds the lock's queue, and wakes the streams that a change concerns. */
export class FollowedLock {
  private readonly context: FollowedLockContext;
  private readonly path: string;
  private readonly abandoned: () => void;
  private readonly followers = new Map<string | null, Set<LockFollower>>();
  private queue: LockQueue | null = null;
  /** The first contender when the streams were last woken. */
  private first: Contender | undefined;
  private firstChanged = false;
  /** The contenders that had the lock when the streams were last woken. */
  private granted: ReadonlySet<string> = new Set();

  /** `abandoned` is called when the last stream has left. */
  constructor(context: FollowedLockContext, path: string, abandoned: () => void) {
    this.context = context;
    this.path = path;
    this.abandoned = abandoned;
  }

  get completeQueue(): LockQueue | null {
    return this.queue?.isComplete === true ? this.queue : null;
  }

  add(follower: LockFollower): void {
    const same = this.followers.get(follower.contender) ?? new Set();
    this.followers.set(follower.contender, same.add(follower));
    if (this.queue === null) this.rebuild();
    else follower.wake();
  }

  remove(follower: LockFollower): void {
    const same = this.followers.get(follower.contender)!;
    same.delete(follower);
    if (same.size === 0) this.followers.delete(follower.contender);
    if (this.followers.size > 0) return;
    this.context.work.remove(this.step);
    this.abandoned();
  }

  rebuild(): void {
    this.queue = null;
    this.context.work.add(this.step);
  }

  /** Takes one step of building the queue, and returns its cost in units. */
  private readonly step = (): number => {
    const { replica, work, limits } = this.context;
    const { tree } = replica.stateMachine;
    let units = 1;
    if (this.queue === null) {
      const children = tree.exists(this.path)?.numChildren ?? 0;
      if (children > limits.children || tree.childBytes(this.path) > limits.childBytes) {
        this.failAsTooLarge();
        return Math.min(children, limits.children);
      }
      this.queue = new LockQueue(tree, this.path);
      units += children;
    }
    units += this.queue.read(tree, CHILDREN_PER_STEP);
    if (this.queue.isComplete) {
      this.first = this.queue.contenders[0];
      this.granted = this.queue.granted;
      for (const contender of this.followers.keys()) this.wake(contender);
    } else work.add(this.step);
    return units;
  };

  /** Takes note of a child that the last entry has created, set or deleted. Call `entryApplied` after the last one. */
  childChanged(path: string): void {
    this.queue?.update(this.context.replica.stateMachine.tree, path);
    this.wake(path);
    if (path === this.first?.path) this.firstChanged = true;
  }

  entryApplied(): void {
    const queue = this.completeQueue;
    if (queue === null) return;
    const { contenders, granted } = queue;
    if (contenders.length > this.context.limits.children) return this.failAsTooLarge();
    for (const path of granted) if (!this.granted.has(path)) this.wake(path);
    this.granted = granted;
    const [first] = contenders;
    if (first === this.first && !this.firstChanged) return;
    this.first = first;
    this.firstChanged = false;
    this.wake(null);
  }

  private wake(contender: string | null): void {
    for (const follower of this.followers.get(contender) ?? []) follower.wake();
  }

  private failAsTooLarge(): void {
    const { children, childBytes } = this.context.limits;
    const error = new TepuiError(
      'TOO_LARGE',
      `the lock ${this.path} has more than ${children} children, or their names have more than ${childBytes} bytes`,
    );
    for (const same of this.followers.values()) for (const follower of same) follower.fail(error);
  }
}
