import { repeat, type TimerHandle } from '../../../base/primitives/index.js';
import { ClusterClock } from '../../../consensus/replica/index.js';
import { STAGING_SILENCE_MS, type PlainCommand } from '../../../consensus/state/index.js';
import { proposeCommand, type MasterContext } from '../context.js';
import type { LeaderLoop } from '../leader-loop.js';

export interface CollectorLimits {
  /** The interval between two rounds of collection. */
  readonly intervalMs: number;
  /** How long a container must have been empty. Its clients may still list it, or be about to create a child. */
  readonly emptyContainerMs: number;
  /**
   * The maximum number of znodes that one round proposes to delete. The next round continues where this one stopped.
   */
  readonly nodesPerRound: number;
}

/** For comparison, ZooKeeper's ContainerManager runs once a minute, and deletes at most 10,000 znodes in that time. */
export const COLLECTOR_LIMITS: CollectorLimits = {
  intervalMs: 5_000,
  emptyContainerMs: 60_000,
  nodesPerRound: 1_000,
};

/**
 * The leader's garbage collector. It deletes container znodes that have been empty for a while, and znodes whose TTL has
 * expired. Each proposal carries the zxids that the znode had when it was examined, so a znode that changed or got a
 * child in the meantime is kept.
 *
 * It also abandons a restore that has stopped making progress. The staged data counts against the memory budget, and
 * could block all other writes, including another restore.
 */
export class Collector implements LeaderLoop {
  private readonly context: MasterContext;
  private readonly limits: CollectorLimits;
  /**
   * Approximates the timestamp that a new log entry would get. The last entry's timestamp is not enough, because it
   * does not advance while the cluster is idle.
   */
  private readonly clusterClock: ClusterClock;
  /**
   * The timer of the rounds. Each `start` creates a new one, so callbacks also use it to detect that they are from an
   * earlier run.
   */
  private timer: TimerHandle | null = null;
  /** The number of unfinished proposals and scans since `start`. A new round begins only when it is zero. */
  private inFlight = 0;
  /** The position at which the next scan of the znodes resumes. */
  private from = 0;
  /** The state's revision at each round of the last `emptyContainerMs`. A znode records no time when a child leaves. */
  private recentRounds: { readonly atMs: number; readonly revision: number }[] = [];
  /** The revision of the latest round before those, or -1. */
  private emptySince = -1;

  constructor(context: MasterContext, limits: CollectorLimits) {
    this.context = context;
    this.limits = limits;
    const { clock, replica } = context;
    this.clusterClock = new ClusterClock({
      wallMs: () => clock.wallMs(),
      nowMs: () => clock.monotonicMs(),
      appliedStampMs: () => replica.stateMachine.clockMs,
    });
  }

  start(): void {
    this.inFlight = 0;
    this.from = 0;
    this.recentRounds = [];
    this.emptySince = -1;
    this.timer = repeat(this.context.timers, this.limits.intervalMs, () => {
      if (this.inFlight === 0) this.round();
    });
  }

  stop(): void {
    this.timer?.cancel();
    this.timer = null;
  }

  private round(): void {
    const { replica, clock } = this.context;
    const { recentRounds } = this;
    const atMs = clock.monotonicMs();
    recentRounds.push({ atMs, revision: replica.stateMachine.revision });
    while (recentRounds.length > 0 && atMs - recentRounds[0]!.atMs >= this.limits.emptyContainerMs)
      this.emptySince = recentRounds.shift()!.revision;
    const nowMs = this.clusterClock.stampMs();
    this.scan(nowMs, this.limits.nodesPerRound);
    const { staging } = replica.stateMachine.restores;
    if (staging !== null && nowMs - staging.touchedMs >= STAGING_SILENCE_MS) {
      this.propose({ kind: 'restore-abandon', restore: staging.restore });
    }
  }

  /**
   * Scans for expired znodes and proposes their deletion. It scans one batch per event loop turn, until it has found
   * `limit` znodes or reached the end.
   */
  private scan(nowMs: number, limit: number): void {
    const { coordination } = this.context.replica.stateMachine;
    const { from, emptySince } = this;
    const { nodes, next } = coordination.findExpiredNodes(nowMs, { from, limit, emptySince });
    for (const { path, czxid, mzxid, pzxid } of nodes) {
      this.propose({ kind: 'coordination-collect', path, czxid, mzxid, pzxid });
    }
    this.from = next ?? 0;
    const left = limit - nodes.length;
    if (next === null || left === 0) return;
    const ended = this.begin();
    this.context.timers.soon(() => {
      if (ended()) this.scan(nowMs, left);
    });
  }

  private propose(command: PlainCommand): void {
    proposeCommand(this.context, command, this.begin());
  }

  /**
   * Counts a proposal or scan as in flight, and returns the function to call when that work ends. That function returns
   * false if the collector was stopped in the meantime.
   */
  private begin(): () => boolean {
    const { timer } = this;
    this.inFlight++;
    return () => {
      if (this.timer !== timer) return false;
      this.inFlight--;
      return true;
    };
  }
}
