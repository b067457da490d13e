import type { Clock } from '../../base/primitives/index.js';
import type { LeadershipView, Replica } from '../../consensus/replica/index.js';
import type { StateEvent } from '../../consensus/state/index.js';
import { RecentHistogram } from '../metrics/index.js';

/** The durations that this member's replica measures. */
export interface DiskTimings {
  /** Synced writes of the Raft log. */
  readonly sync: RecentHistogram;
  /** State flushes, which take the place of ZooKeeper's snapshots. */
  readonly flush: RecentHistogram;
}

/** Counts elections and what a leader does, as ZooKeeper's ServerMetrics does. */
export class EnsembleStatistics {
  readonly disk: DiskTimings;
  /** For each election, the time for which this member had no leader that served. */
  readonly elections: RecentHistogram;
  /** How often this member has begun to wait for a leader. */
  looking = 0;
  /** The number of sessions that expired while this member led. */
  expiredSessions = 0;
  private readonly replica: Replica;
  private readonly clock: Clock;
  private view: LeadershipView | null = null;
  /** The monotonic time at which this member began to wait for a leader, or got its present leader. */
  private sinceMs = 0;
  private revision = 0;
  private readonly commits = { leading: 0, following: 0 };

  constructor(replica: Replica, clock: Clock, disk?: DiskTimings) {
    this.replica = replica;
    this.clock = clock;
    this.disk = disk ?? { sync: new RecentHistogram(clock), flush: new RecentHistogram(clock) };
    this.elections = new RecentHistogram(clock);
  }

  get leaderUptimeMs(): number {
    return this.view?.kind === 'leading' ? this.clock.monotonicMs() - this.sinceMs : 0;
  }

  /** Returns the number of commands that this member has applied as the leader, and as a follower. */
  committed(): { readonly leading: number; readonly following: number } {
    this.countCommits();
    return this.commits;
  }

  /** Call this at the start, and whenever the leadership changes. */
  leadershipChanged(): void {
    this.countCommits();
    const [before, view] = [this.view, this.replica.leadership()];
    this.view = view;
    const nowMs = this.clock.monotonicMs();
    const had = before !== null && hasLeader(before);
    if (had && hasLeader(view) && view.term === before.term) return;
    if (had || before === null) {
      this.looking++;
      this.sinceMs = view.kind === 'none' ? view.since : nowMs;
    }
    if (!hasLeader(view)) return;
    this.elections.observe(nowMs - this.sinceMs);
    this.sinceMs = nowMs;
  }

  applied(event: StateEvent): void {
    if (event.kind === 'coordination-ended' && event.cause === 'expired' && this.view?.kind === 'leading')
      this.expiredSessions++;
  }

  /** The revision jumps when the whole state is loaded or replaced, and those commands were not applied here. */
  stateReplaced(revision: number): void {
    this.revision = revision;
  }

  private countCommits(): void {
    const { revision } = this.replica.stateMachine;
    const kind = this.view?.kind;
    if (kind === 'leading' || kind === 'following')
      this.commits[kind] += Math.max(0, revision - this.revision);
    this.revision = revision;
  }
}

function hasLeader({ kind }: LeadershipView): boolean {
  return kind === 'leading' || kind === 'following';
}
