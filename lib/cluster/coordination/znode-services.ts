import type {
  Clock,
  Random,
  SessionId,
  SliceQueue,
  Timers,
  TurnBudget,
} from '../../base/primitives/index.js';
import type { Replica } from '../../consensus/replica/index.js';
import { LockService } from './locks/index.js';
import type { SessionUse } from './session-usage.js';
import { ZnodeWatches, type WatchLimits } from './history/index.js';
import { StreamMonitor } from './stream-monitor.js';
import { Transactions } from './transactions/index.js';
import { ZnodeSessions } from './znode-sessions/index.js';

export interface ZnodeServicesOptions {
  readonly replica: Replica;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly budget: TurnBudget;
  readonly random: Random;
  readonly liveness: SessionUse;
  /** The election timeout, from which the shortest timeout of a znode session follows. */
  readonly electionMs: number;
  /** Sends the leader a liveness report that names these sessions, and returns what `Replica.reportLiveness` returns. */
  readonly report: (sessions: readonly SessionId[]) => number;
  /** The namespaces of the records that give callers their rights: policies and tokens. */
  readonly accessNamespaces: readonly string[];
  /** The limits of watches. The default is `WATCH_LIMITS`. */
  readonly watchLimits?: WatchLimits;
}

/** The parts of one master that serve the gRPC service Znodes. */
export class ZnodeServices {
  readonly replica: Replica;
  readonly budget: TurnBudget;
  /** The queue in which streams decode their requests, in steps. Callers take turns. */
  readonly requestWork: SliceQueue;
  readonly monitor: StreamMonitor;
  readonly locks: LockService;
  readonly transactions: Transactions;
  readonly sessions: ZnodeSessions;
  readonly watches: ZnodeWatches;
  private readonly parts: readonly { start(): void; stop(): void }[];

  constructor(options: ZnodeServicesOptions) {
    this.replica = options.replica;
    this.budget = options.budget;
    this.requestWork = options.budget.queue();
    const monitor = (this.monitor = new StreamMonitor(options));
    this.locks = new LockService({ ...options, monitor });
    this.transactions = new Transactions(options);
    this.sessions = new ZnodeSessions(options, monitor);
    this.watches = new ZnodeWatches({ ...options, monitor, limits: options.watchLimits });
    this.parts = [monitor, this.sessions, this.watches, this.locks];
  }

  start(): void {
    for (const part of this.parts) part.start();
  }

  /** Ends all streams with an error after which their clients continue at another master. */
  stop(): void {
    for (const part of this.parts.toReversed()) part.stop();
  }
}
