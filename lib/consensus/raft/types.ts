import type { NodeId } from '../../base/primitives/index.js';
import type { CatchUpState } from './catch-up.js';

/** Terms and log indexes are safe integers that start at 1. The value 0 means "before the first". */
export type Term = number;
export type LogIndex = number;

export type EntryKind = 'normal' | 'noop' | 'configuration';

/** One log entry. `data` is a batch of commands, which is opaque to Raft, or an encoded configuration. */
export interface LogEntry {
  readonly term: Term;
  readonly index: LogIndex;
  readonly kind: EntryKind;
  readonly data: Uint8Array;
}

/**
 * The cluster's membership. `outgoing` holds the old voters of a joint configuration, and is otherwise empty. In a
 * joint configuration, every decision needs a majority of `voters` and a majority of `outgoing` (Raft thesis §4.3).
 * Learners receive entries, but count in no quorum.
 *
 * A `leaseMs` above 0 enables leader leases: after hearing from the leader, a node helps to elect no other for that
 * long.
 */
export interface Configuration {
  readonly voters: readonly NodeId[];
  readonly outgoing: readonly NodeId[];
  readonly learners: readonly NodeId[];
  /** The voters in `outgoing` that become learners when the joint phase ends. */
  readonly learnersNext: readonly NodeId[];
  /** Whether the leader appends the final configuration by itself once the joint one is committed. */
  readonly autoLeave: boolean;
  readonly leaseMs: number;
}

/**
 * The term and vote, which must be durable before the node sends a vote, a vote request or an append reply (Raft paper,
 * Figure 2). The commit index is not stored.
 */
export interface HardState {
  readonly term: Term;
  readonly vote: NodeId | null;
}

/** Describes the last entry that a snapshot or a state flush includes (Raft paper §7). */
export interface SnapshotMeta {
  readonly index: LogIndex;
  readonly term: Term;
  /** The configuration that applies at `index`. */
  readonly configuration: Configuration;
}

/** Synchronous read access to the durable log. It always reflects the last completed `Persist`. */
export interface LogReader {
  /**
   * Returns the log's base, the last entry that a snapshot or a compaction covers. No entry after the base is missing.
   */
  base(): SnapshotMeta;
  /** Returns the index of the first entry that is kept, or `lastIndex() + 1` if the log is empty. */
  firstIndex(): LogIndex;
  /** Returns the index of the last durable entry, or the base's index if the log is empty. */
  lastIndex(): LogIndex;
  /** Returns the term of the entry or base at `index`, or null if the index is compacted away or beyond the end. */
  termAt(index: LogIndex): Term | null;
  /**
   * Returns the index of the last configuration entry below `from`, or null if none is kept. It does not read the disk.
   */
  configurationBelow(from: LogIndex): LogIndex | null;
  /** Returns entries of `[from, to)`: at least one, and beyond that no more than fit in `maxBytes` of data. */
  read(from: LogIndex, to: LogIndex, maxBytes: number): LogEntry[];
}

interface Envelope {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly term: Term;
}

/**
 * RequestVote (Raft paper §5.2). With `pre` it is a pre-vote, which changes no state at the voter (Raft thesis §9.6).
 */
export interface VoteRequest extends Envelope {
  readonly type: 'vote';
  readonly pre: boolean;
  readonly lastIndex: LogIndex;
  readonly lastTerm: Term;
  /** Set in a leadership transfer. The voter then considers the request even if it has just heard from its leader. */
  readonly transfer: boolean;
}

export interface VoteReply extends Envelope {
  readonly type: 'vote-reply';
  readonly pre: boolean;
  readonly granted: boolean;
}

/**
 * AppendEntries (Raft paper §5.3): the entries that follow `prevIndex` and `prevTerm`, and the leader's commit index.
 * An append without entries is either a probe of the follower's log or a commit notice, which only announces a new
 * commit index.
 */
export interface Append extends Envelope {
  readonly type: 'append';
  readonly prevIndex: LogIndex;
  readonly prevTerm: Term;
  readonly entries: readonly LogEntry[];
  readonly commit: LogIndex;
}

export interface AppendReply extends Envelope {
  readonly type: 'append-reply';
  /**
   * On success, the last index that is durable and matches the leader's log. On rejection, the append's `prevIndex`.
   */
  readonly index: LogIndex;
  readonly rejected: boolean;
  /**
   * On rejection, the highest index at which the follower's log may match, and its term there. The leader uses them to
   * skip whole terms.
   */
  readonly hintIndex: LogIndex;
  readonly hintTerm: Term;
}

/**
 * Asserts the sender's leadership. Unlike in the Raft paper, it is separate from `Append` and has no consistency check,
 * so `commit` never exceeds the receiver's match index.
 */
export interface Heartbeat extends Envelope {
  readonly type: 'heartbeat';
  readonly commit: LogIndex;
  /**
   * The number of the leader's newest read round, or 0 if there is none. The reply echoes it. It only rises within a
   * term.
   */
  readonly round: number;
}

export interface HeartbeatReply extends Envelope {
  readonly type: 'heartbeat-reply';
  readonly round: number;
}

/**
 * A follower's request for a read index (Raft thesis §6.4). `context` is the follower's unique number for the request.
 */
export interface ReadIndexRequest extends Envelope {
  readonly type: 'read';
  readonly context: number;
}

export interface ReadIndexReply extends Envelope {
  readonly type: 'read-reply';
  readonly context: number;
  /**
   * The index that the follower must apply before it reads. -1 is a refusal: the sender is not the leader, or has too
   * many reads waiting.
   */
  readonly index: LogIndex;
}

/**
 * InstallSnapshot (Raft paper §7), which replaces the state up to `meta.index`. The snapshot's data is transferred
 * outside Raft. Once the driver has received all of it, the driver passes this message to its own node, with the
 * snapshot's sender as `from`.
 */
export interface InstallSnapshot extends Envelope {
  readonly type: 'snapshot';
  readonly meta: SnapshotMeta;
}

/** Tells the target of a leadership transfer to start an election at once (Raft thesis §3.10). */
export interface TimeoutNow extends Envelope {
  readonly type: 'timeout-now';
}

export type RaftMessage =
  | VoteRequest
  | VoteReply
  | Append
  | AppendReply
  | Heartbeat
  | HeartbeatReply
  | ReadIndexRequest
  | ReadIndexReply
  | InstallSnapshot
  | TimeoutNow;

/** The names of all message types, so that tests can check that the codec covers each one. */
export const MESSAGE_TYPES: readonly RaftMessage['type'][] = [
  'vote',
  'vote-reply',
  'append',
  'append-reply',
  'heartbeat',
  'heartbeat-reply',
  'read',
  'read-reply',
  'snapshot',
  'timeout-now',
];

/**
 * One atomic, durable write. The driver writes it as one synced batch, in the order truncation, snapshot, entries, hard
 * state, and then calls `persisted()`. At most one `Persist` is outstanding at a time.
 */
export interface Persist {
  /** The entries at and above this index must be removed. Null if nothing is truncated. */
  readonly truncateFrom: LogIndex | null;
  /** A snapshot that replaces the whole log. The driver switches to the received state directory in the same batch. */
  readonly snapshot: SnapshotMeta | null;
  /** The entries to append. They are contiguous, and directly follow what remains after the truncation. */
  readonly entries: readonly LogEntry[];
  /** The term and vote, or null if they have not changed since the last `Persist`. */
  readonly hardState: HardState | null;
  /** The log's latest configuration after this write, to be stored beside the log. Null if it has not changed. */
  readonly configuration: Configuration | null;
}

export interface ReadState {
  readonly context: number;
  /**
   * The index that must be applied before the read is served. -1 means that the read was refused, and should be
   * retried.
   */
  readonly index: LogIndex;
}

export type RaftRole = 'follower' | 'pre-candidate' | 'candidate' | 'leader';

/** Why a leader stopped leading. */
export type StepDownCause =
  /** The leader did not hear from a quorum for an election timeout. */
  | 'no-quorum'
  /** A write to the leader's own disk hung, while the disks of a quorum of other members worked. */
  | 'slow-disk'
  /** A configuration in which the leader is not a voter was committed. */
  | 'no-vote'
  /** The leader saw a later term after it had sent TimeoutNow in a leadership transfer. */
  | 'transfer'
  /** The leader saw a later term that no transfer had caused. */
  | 'later-term'
  /** The driver called `setVoting(false)`, because the log has lost entries. */
  | 'recovering'
  /** The driver called `renewTerm`. */
  | 'renewal';

export interface StepDown {
  /** The term in which the node was the leader. */
  readonly term: Term;
  readonly cause: StepDownCause;
  /** The peer whose message carried a later term, or null for the other causes. */
  readonly peer: NodeId | null;
}

export interface Leadership {
  readonly role: RaftRole;
  readonly term: Term;
  readonly leader: NodeId | null;
}

/**
 * Which commit notices the leader may hold back: none, only those that no client is known to wait for (`idle`), or all.
 * A commit notice is an empty append that announces a new commit index.
 */
export type NoticeDeferral = 'none' | 'idle' | 'all';

/**
 * Which commit notices the leader has held back: none, only ones that no client is known to wait for (`idle`), or at
 * least one that a client waits for (`awaited`).
 */
export type DeferredNotice = 'none' | 'idle' | 'awaited';

/**
 * The work that the driver has to do. It may handle the fields in any order, unless a field's comment says otherwise.
 */
export interface Ready {
  /** Messages that may be sent at once, without waiting for `persist` to become durable. */
  readonly messages: readonly RaftMessage[];
  /** The next write. Null if nothing needs writing, or if `persisted()` has not been called for the previous write. */
  readonly persist: Persist | null;
  /** New entries that are committed and durable on this node. Apply them in order, and then call `applied()`. */
  readonly committed: readonly LogEntry[];
  readonly reads: readonly ReadState[];
  /**
   * The peers whose next entry was compacted away. Send each a snapshot, and then call `snapshotSent()` or
   * `snapshotFailed()`.
   */
  readonly snapshotsWanted: readonly NodeId[];
  /** The new role, term and leader, or null if none of them has changed since the last `Ready`. */
  readonly leadership: Leadership | null;
}

export type ProposeResult =
  | { readonly ok: true; readonly index: LogIndex; readonly term: Term }
  | {
      readonly ok: false;
      readonly reason: 'not-leader' | 'transferring' | 'overloaded' | 'pending-configuration';
    };

/** The leader's view of replication to one peer. `SendState` in `progress.ts` explains the states. */
export interface PeerProgress {
  readonly id: NodeId;
  readonly state: 'probe' | 'replicate' | 'snapshot';
  /** The highest index known to be durable at the peer. Invariant: 0 ≤ `match` < `next`. */
  readonly match: LogIndex;
  readonly next: LogIndex;
  readonly recentlyActive: boolean;
  readonly inflightMessages: number;
  readonly inflightBytes: number;
  readonly learner: boolean;
  /** How well the peer keeps up with the log (Raft thesis §4.2.1). A learner that is `caught-up` may become a voter. */
  readonly catchUp: CatchUpState;
  /** The number of catch-up rounds in a row that took an election timeout or longer. At 10, the peer is `too-slow`. */
  readonly slowRounds: number;
  /** The newest round of heartbeats that the peer has answered in this term. Compare it with `RaftStatus.round`. */
  readonly answeredRound: number;
}

/** Counts the events that interrupted this node's leadership since the node started. */
export interface RaftCounters {
  /**
   * How often the event loop stalled while this node was the leader. Each stall voids the lease, and makes the leader
   * confirm its leadership again.
   */
  readonly doubts: number;
  /** How often the node gave up leadership because its own disk hung while the others' worked. */
  readonly diskHandOvers: number;
  /** How often the node gave up leadership because it did not hear from a quorum for an election timeout. */
  readonly quorumLosses: number;
}

export interface RaftStatus {
  readonly id: NodeId;
  readonly role: RaftRole;
  readonly term: Term;
  readonly vote: NodeId | null;
  readonly leader: NodeId | null;
  readonly commit: LogIndex;
  readonly applied: LogIndex;
  readonly lastIndex: LogIndex;
  readonly configuration: Configuration;
  /** The progress of each peer. It is empty unless this node is the leader. */
  readonly peers: readonly PeerProgress[];
  /**
   * The number of the leader's newest round of heartbeats for reads or the lease. It is 0 if there has been none in
   * this term, and on other nodes.
   */
  readonly round: number;
  readonly transferTo: NodeId | null;
  readonly uncommittedBytes: number;
  readonly counters: RaftCounters;
}
