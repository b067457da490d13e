import { TepuiError, type Clock, type Logger, type Timers } from '../../../base/primitives/index.js';
import { commit, type Replica } from '../../../consensus/replica/index.js';
import { type PlainCommand, type StateMachine } from '../../../consensus/state/index.js';
import { isBelowSchedulers, parseSchedulerPath } from '../../../protocol/auth/index.js';
import { LeaderTimer } from '../../../cluster/master/index.js';
import {
  childPaths,
  expiryOf,
  frameworkOf,
  principalPaths,
  readZnodeScheduler,
  updateHead,
  type ZnodeScheduler,
} from './stored.js';
import { wasTornDown } from '../records.js';
import { masterTransaction, deleteZnodeOp, firstToDelete } from '../znodes.js';

const HEADS_PER_STEP = 500;
const RETRY_MS = 1_000;
/** The longest timer. A longer wait is split into parts, since the wall clock can jump. */
const LONGEST_WAIT_MS = 60_000;

export interface SchedulerRemoverPorts {
  readonly replica: Replica;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly logger: Logger;
}

/** The leader's loop that removes the schedulers in znodes which are marked for removal, or whose retention has passed. */
export class SchedulerRemover {
  private readonly ports: SchedulerRemoverPorts;
  private readonly timer: LeaderTimer;
  private isLeading = false;
  /** The principals' znodes whose schedulers this leader has not listed yet. */
  private unlisted: string[] = [];
  /** The paths of the schedulers that this leader has not read yet, or that have changed since. */
  private readonly unread: Set<string> = new Set();
  /** Maps a scheduler's path to when the next step of its removal is due, in ms since the Unix epoch. */
  private readonly due: Map<string, number> = new Map();

  constructor(ports: SchedulerRemoverPorts) {
    this.ports = ports;
    this.timer = new LeaderTimer(ports, () => this.step());
  }

  /** Starts the loop, and returns a function that stops it. */
  start(): () => void {
    const forget = this.ports.replica.listen({
      changed: (event) => {
        if (!this.isLeading || event.kind !== 'tree-changed' || !isBelowSchedulers(event.path)) return;
        if (parseSchedulerPath(event.path) === null) return;
        this.unread.add(event.path);
        this.wake();
      },
      reset: () => this.restart(this.isLeading),
    });
    const stop = this.timer.start(
      () => this.restart(true),
      () => this.restart(false),
    );
    return () => {
      forget();
      stop();
    };
  }

  private restart(isLeading: boolean): void {
    this.isLeading = isLeading;
    this.unread.clear();
    this.due.clear();
    this.unlisted = isLeading ? principalPaths(this.ports.replica.stateMachine.tree) : [];
    if (this.unlisted.length > 0) this.wake();
  }

  private wake(): void {
    this.timer.cancel();
    this.timer.after(0);
  }

  private async step(): Promise<void> {
    this.readHeads();
    const { clock } = this.ports;
    const [path, dueMs] = this.earliest();
    if (dueMs <= clock.wallMs()) await this.advance(path);
    const hasUnread = this.unlisted.length > 0 || this.unread.size > 0;
    const waitMs = hasUnread ? 0 : this.earliest()[1] - clock.wallMs();
    if (waitMs < Infinity) this.timer.after(Math.max(0, Math.min(Math.ceil(waitMs), LONGEST_WAIT_MS)));
  }

  private readHeads(): void {
    const { tree } = this.ports.replica.stateMachine;
    const parent = this.unread.size === 0 ? this.unlisted.pop() : undefined;
    for (const path of parent === undefined ? [] : childPaths(tree, parent)) this.unread.add(path);
    let left = HEADS_PER_STEP;
    for (const path of this.unread) {
      if (left-- === 0) break;
      this.unread.delete(path);
      const stored = readZnodeScheduler(tree, path);
      const dueMs = stored?.head.removing === true ? this.ports.clock.wallMs() : stored && expiryOf(stored);
      if (dueMs === null) this.due.delete(path);
      else this.due.set(path, dueMs);
    }
  }

  private earliest(): readonly [path: string, dueMs: number] {
    let earliest: readonly [string, number] = ['', Infinity];
    for (const entry of this.due) if (entry[1] < earliest[1]) earliest = entry;
    return earliest;
  }

  /** Commits the next step of one removal, and then lets the other removals have their turn. */
  private async advance(path: string): Promise<void> {
    const { replica, clock, logger } = this.ports;
    const stored = readZnodeScheduler(replica.stateMachine.tree, path);
    this.due.delete(path);
    if (stored === null || !(stored.head.removing || (expiryOf(stored) ?? Infinity) <= clock.wallMs()))
      return;
    let delayMs = RETRY_MS;
    try {
      await commit(replica, nextRemovalStep(replica.stateMachine, stored));
      delayMs = 0;
    } catch (error) {
      if (!(error instanceof TepuiError)) throw error;
      logger.debug(
        { path, code: error.code },
        "a step of a scheduler's removal was refused, and will be repeated",
      );
    }
    if (this.isLeading) this.due.set(path, clock.wallMs() + delayMs);
  }
}

function nextRemovalStep(state: StateMachine, stored: ZnodeScheduler): PlainCommand {
  const { path, stat, head } = stored;
  if (!head.removing) return masterTransaction(updateHead(stored, { removing: true }));
  const framework = frameworkOf(state, stored);
  const hasReplicas = state.tree.descendants(`${path}/lock`) > 0;
  if (!hasReplicas && framework !== null && !wasTornDown(framework))
    return {
      kind: 'framework-teardown',
      frameworkId: framework.frameworkId,
      cause: 'asked',
      subscription: 0,
    };
  const doomed = firstToDelete(state.tree, hasReplicas ? `${path}/lock` : path);
  return masterTransaction([
    { op: 'check-czxid', path, czxid: stat.czxid, version: -1 },
    ...doomed.map(deleteZnodeOp),
  ]);
}
