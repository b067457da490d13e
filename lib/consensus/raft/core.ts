import { assert, below, type NodeId } from '../../base/primitives/index.js';
import type { RaftConfig } from './config.js';
import { ConfigurationHistory } from './configuration-history.js';
import { RaftNodeLog } from './log.js';
import { isVoter } from './membership.js';
import { RaftOutbox } from './outbox.js';
import type { ReplicationProgress } from './progress.js';
import type { ReadRounds } from './read-rounds.js';
import type {
  Configuration,
  HardState,
  Leadership,
  LogIndex,
  LogReader,
  RaftMessage,
  DeferredNotice,
  ReadState,
  SnapshotMeta,
  StepDown,
  Term,
} from './types.js';

export interface Follower {
  readonly role: 'follower';
  leader: NodeId | null;
  /** The highest index that this follower has acknowledged to the leader of the current term. */
  acknowledged: LogIndex;
}

export interface RaftCandidate {
  readonly role: 'pre-candidate' | 'candidate';
  readonly votes: Map<NodeId, boolean>;
  /**
   * Set for a pre-candidate whose event loop stalled: it may not start a real election before this tick, even if it has
   * won the pre-vote. Null otherwise. See `deferPreVoteResult`.
   */
  deferredUntilTick: number | null;
}

/** A leadership transfer in progress (Raft thesis §3.10). */
export interface LeadershipTransfer {
  readonly to: NodeId;
  readonly sinceTick: number;
  /** Whether TimeoutNow was sent to the target. */
  timeoutNowSent: boolean;
}

/** A leader's test of the other members' disks, which lasts while one write of its own hangs (see `slow-disk.ts`). */
export interface DiskTest {
  /** The index of the entry that the other members must sync. */
  readonly index: LogIndex;
  /** The tick since which a quorum of other members has that entry, or null. */
  passedTick: number | null;
}

export interface RaftLeader {
  readonly role: 'leader';
  /** The index of the no-op entry that this leader appended at the start of its term (Raft paper §8). */
  readonly firstIndex: LogIndex;
  /** The replication progress of every other member, sorted by id. */
  peers: ReplicationProgress[];
  readonly reads: ReadRounds;
  transfer: LeadershipTransfer | null;
  /**
   * Whether this leader has sent TimeoutNow in this term. The receiver may be elected in spite of lease promises,
   * however late the message arrives, so the leader has no lease for the rest of the term.
   */
  timeoutNowSentInTerm: boolean;
  lastHeartbeatTick: number;
  diskTest: DiskTest | null;
  /** The index of the last entry that this leader appended for a `DiskTest`, or 0. */
  lastDiskTestIndex: LogIndex;
  /** The bytes of data in this term's entries that are not yet committed. */
  uncommittedBytes: number;
  /** Whether the leader may have something new to send since the last `Ready`. */
  sendDue: boolean;
  /**
   * The kind of commit notices that the last `Ready` held back. They are sent with the next entries, or when released.
   */
  deferredNotice: DeferredNotice;
}

/** Returns the progress of peer `id`, if the leader has such a peer. Clusters are small, so a scan beats a map. */
export function peerOf(leader: RaftLeader, id: NodeId): ReplicationProgress | undefined {
  return leader.peers.find((peer) => peer.id === id);
}

export type RoleState = Follower | RaftCandidate | RaftLeader;

/** The schedule of fast, repeated campaigns that follows a hint that the leader's process is gone. */
export interface FastElection {
  /** The tick of the next campaign. */
  nextTick: number;
  /** The tick at which the fast campaigns stop and the normal election timer takes over. */
  readonly untilTick: number;
  /** The number of elections since the hint that were not decided in time. */
  attempts: number;
}

/** The `Persist` that the driver is currently writing. */
export interface OutstandingWrite {
  readonly sinceTick: number;
}

/**
 * The state of one Raft node (Raft paper, Figure 2). The algorithm consists of functions that operate on this state,
 * and `RaftNode` is their public interface.
 */
export class RaftCore {
  readonly config: RaftConfig;
  readonly id: NodeId;
  readonly log: RaftNodeLog;
  readonly membership: ConfigurationHistory;
  readonly outbox: RaftOutbox = new RaftOutbox();

  term: Term;
  vote: NodeId | null;
  state: RoleState = { role: 'follower', leader: null, acknowledged: 0 };
  /** The commit index. Invariant: `applied` ≤ `handedOut` ≤ `commit` ≤ the log's last index. */
  commit: LogIndex;
  /** The index of the last committed entry that was handed to the driver to apply. */
  handedOut: LogIndex;
  applied: LogIndex;
  /**
   * The bytes of entry data that were handed out since the driver last had nothing left to apply. Entries that were
   * read from disk count with a minimum size (see `ENTRIES_FROM_DISK`).
   */
  handedOutBytes = 0;

  /** The node's logical clock: the number of ticks since it was constructed. */
  now = 0;
  /**
   * The tick at which the election timer was last reset, such as by a leader's message, a granted vote or a campaign.
   */
  electionTick = 0;
  /** The randomised election timeout in ticks. It is drawn again whenever the node becomes a follower or campaigns. */
  electionTimeout = 0;
  fastElection: FastElection | null = null;
  /** The tick at which this node last heard from a leader of any term. The node's start counts as such a contact. */
  leaderContactTick = 0;
  /** The leader that this node heard from at `leaderContactTick`. */
  lastLeader: NodeId | null = null;
  /** The tick until which this node uses an extended election timeout (see `timeout-extension.ts`). */
  patientUntilTick = 0;
  /** The tick at which the driver last reported that the event loop had stalled for an election timeout or longer. */
  resumedTick: number = -Infinity;
  /**
   * The driver clears `mayCampaign` while this node cannot lead, and `mayVote` while its log lacks acknowledged
   * entries.
   */
  mayCampaign = true;
  mayVote = true;

  outstandingWrite: OutstandingWrite | null = null;
  /** Whether a configuration entry was appended or truncated since the last `Persist`. */
  configurationChanged = false;
  /** The term and vote that were last handed to the driver for writing. */
  private writtenHardState: HardState;

  /** The results of read requests, to be returned in the next `Ready`. */
  reads: ReadState[] = [];
  snapshotsWanted: NodeId[] = [];
  /** Counts of stalls and step-downs, which `RaftCounters` describes. */
  readonly counters = { doubts: 0, diskHandOvers: 0, quorumLosses: 0 };
  /** Why and in which term this node last stopped being the leader. */
  lastStepDown: StepDown | null = null;
  /** The role, term and leader that were last reported to the driver. */
  reportedLeadership: Leadership;

  constructor(
    config: RaftConfig,
    log: LogReader,
    hardState: HardState,
    configuration: Configuration,
    cacheBytes?: number,
  ) {
    this.config = config;
    this.id = config.id;
    this.log = new RaftNodeLog(log, cacheBytes);
    this.membership = new ConfigurationHistory(this.log.lastIndex, configuration);
    this.term = hardState.term;
    this.vote = hardState.vote;
    this.writtenHardState = hardState;
    this.reportedLeadership = { role: 'follower', term: hardState.term, leader: null };
    this.applied = config.applied;
    this.commit = Math.max(config.applied, log.base().index);
    this.handedOut = config.applied;
    assert(
      this.commit <= this.log.lastIndex,
      () =>
        `state is at ${this.commit} but the log ends at ${this.log.lastIndex}: the log was truncated or replaced`,
    );
    assert(
      this.log.firstIndex <= config.applied + 1,
      () => `state is at ${config.applied} but the log begins at ${this.log.firstIndex}: entries are missing`,
    );
    this.drawElectionTimeout();
  }

  get configuration(): Configuration {
    return this.membership.current;
  }

  get leader(): NodeId | null {
    if (this.state.role === 'leader') return this.id;
    return this.state.role === 'follower' ? this.state.leader : null;
  }

  get hardStateChanged(): boolean {
    return this.term !== this.writtenHardState.term || this.vote !== this.writtenHardState.vote;
  }

  takeHardState(): HardState | null {
    if (!this.hardStateChanged) return null;
    this.writtenHardState = { term: this.term, vote: this.vote };
    return this.writtenHardState;
  }

  isVoter(id: NodeId): boolean {
    return isVoter(this.configuration, id);
  }

  /** Draws a new random election timeout, so that split votes do not repeat (Raft paper §5.2). */
  drawElectionTimeout(): void {
    const { electionTicks, random } = this.config;
    this.electionTimeout = electionTicks + below(random, electionTicks);
  }

  restartElectionTimer(): void {
    this.electionTick = this.now;
  }

  /** The number of ticks since the election timer was last reset. */
  get electionElapsed(): number {
    return this.now - this.electionTick;
  }

  /** Whether a long stall of the event loop has just ended. Messages read now may be an election timeout old. */
  get justResumed(): boolean {
    return this.now - this.resumedTick <= 1;
  }

  /** Records that the driver has applied every entry up to `index` to the state machine. */
  applyTo(index: LogIndex): void {
    assert(
      index >= this.applied && index <= this.handedOut,
      () =>
        `applied(${index}) is outside [${this.applied}, ${this.handedOut}], the range of entries that were handed out`,
    );
    this.applied = index;
    if (index === this.handedOut) this.handedOutBytes = 0;
    this.membership.prune(index);
  }

  send(message: RaftMessage): void {
    this.outbox.send(message);
  }

  sendDurable(message: RaftMessage): void {
    this.outbox.sendDurable(message);
  }

  /** Replaces the log, the configuration and the commit index with those of an installed snapshot. */
  restore(meta: SnapshotMeta): void {
    this.log.restore(meta);
    this.membership.reset(meta.index, meta.configuration);
    this.configurationChanged = true;
    this.commit = meta.index;
    this.handedOut = meta.index;
    this.handedOutBytes = 0;
  }
}
