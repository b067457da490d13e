import { assert, type NodeId } from '../../base/primitives/index.js';
import { advanceCommit } from './commit.js';
import { checkConfig, type RaftConfig } from './config.js';
import { RaftCore, peerOf } from './core.js';
import { deferPreVoteResult, forgetLeader, hintLeaderGone, renewTerm, tickElection } from './election.js';
import { idleTicks } from './idle.js';
import { quorumActiveWithin, tickLeader } from './leader-clock.js';
import { leaseAge } from './lease.js';
import { extendTimeout } from './timeout-extension.js';
import type { ReplicationProgress } from './progress.js';
import { propose, proposeConfiguration } from './proposals.js';
import { awaitCommit, readIndex } from './reads.js';
import { completePersist, hasReady, takeReady } from './ready.js';
import { becomeFollower, noteStepDown } from './roles.js';
import { describeNode } from './status.js';
import { step } from './step.js';
import { transferLeadership } from './transfer.js';
import type {
  Configuration,
  HardState,
  LogIndex,
  LogReader,
  RaftMessage,
  DeferredNotice,
  NoticeDeferral,
  ProposeResult,
  RaftStatus,
  Ready,
  StepDown,
} from './types.js';
import { CoreView, type RaftNodeView } from './view.js';

export interface RaftOptions {
  /** The initial value for `setCampaignAllowed`. The default is true. */
  readonly campaignAllowed?: boolean;
  /** The initial value for `setVoting`. The default is true. */
  readonly voting?: boolean;
  /** How many bytes of durable, committed entries stay in memory, for peers and an apply loop that lag slightly. */
  readonly cacheBytes?: number;
}

/**
 * One member of a Raft cluster, as a pure state machine without I/O or a clock. Comments in this module cite the Raft
 * paper (Ongaro and Ousterhout 2014, extended version) and the Raft thesis (Ongaro 2014).
 *
 * The code that owns the node is called the driver. It feeds in messages, ticks and proposals, and calls `ready()`
 * while `hasReady()` is true. For each `Ready`, it does the following, in any order:
 * - sends the messages;
 * - writes the `Persist`, and then calls `persisted()`;
 * - applies the committed entries, and then calls `applied()`.
 */
export class RaftNode {
  /** A live, read-only view of the node's state. */
  readonly view: RaftNodeView;
  private readonly core: RaftCore;

  /** Starts or restarts a node from its durable state. `config.applied` is the index of the loaded state machine. */
  constructor(
    config: RaftConfig,
    log: LogReader,
    hardState: HardState,
    configuration: Configuration,
    options: RaftOptions = {},
  ) {
    checkConfig(config);
    this.core = new RaftCore(config, log, hardState, configuration, options.cacheBytes);
    this.core.mayCampaign = options.campaignAllowed ?? true;
    this.core.mayVote = options.voting ?? true;
    this.view = new CoreView(this.core);
  }

  /** Handles a message from a peer. A message that is addressed to another node is ignored. */
  step(message: RaftMessage): void {
    step(this.core, message);
  }

  /** Advances the node's logical clock by one tick. */
  tick(): void {
    this.core.now++;
    if (this.core.state.role === 'leader') tickLeader(this.core, this.core.state);
    else tickElection(this.core);
  }

  /**
   * Returns how many of the next ticks would only advance the clock. The driver may deliver those ticks late, but must
   * deliver them before any other input.
   */
  idleTicks(): number {
    return idleTicks(this.core);
  }

  /** Appends one entry for each element of `datas`, in order, or refuses them all. Returns the first entry's index. */
  propose(datas: readonly Uint8Array[]): ProposeResult {
    return propose(this.core, datas);
  }

  /**
   * Starts a membership change to `next`, which must not be joint. If the voters change, the cluster first enters a
   * joint configuration. With `autoLeave` the leader then leaves it by itself. Otherwise the caller must propose the
   * final configuration.
   */
  proposeConfiguration(next: Configuration): ProposeResult {
    return proposeConfiguration(this.core, next);
  }

  /**
   * Requests a read index, which covers every write that has been answered so far (Raft thesis §6.4). The result
   * arrives in `Ready.reads`. Messages may be lost, so the caller must retry after a timeout.
   *
   * `context` must never repeat, even after a restart, because a delayed reply would then confirm a later read. Derive
   * it from the boot counter.
   */
  readIndex(context: number): void {
    readIndex(this.core, context);
  }

  /** Transfers leadership to the voter `to`. Proposals are refused meanwhile, for at most one election timeout. */
  transferLeadership(to: NodeId): 'started' | 'refused' {
    return transferLeadership(this.core, to);
  }

  /**
   * Makes a leader step down and campaign at once, so that a new term begins. Its log is the most up-to-date, so it
   * will probably win, but another node may. Does nothing on other nodes.
   */
  renewTerm(): void {
    if (this.core.state.role === 'leader') renewTerm(this.core);
  }

  /**
   * Reports that the leader's process is known to be gone. The node forgets its leader, so that it can grant votes at
   * once, and campaigns repeatedly, starting in one or two ticks. With leases, both wait until its lease promise ends.
   */
  campaignHint(): void {
    hintLeaderGone(this.core);
  }

  /**
   * Forgets the current leader, so that this node grants votes without waiting for its election timeout. It does not
   * campaign.
   */
  forgetLeader(): void {
    forgetLeader(this.core);
  }

  /** Reports that a snapshot was sent to `peer` completely. The peer will acknowledge it with an append reply. */
  snapshotSent(peer: NodeId): void {
    const state = this.peer(peer)?.state;
    if (state?.kind === 'snapshot') state.sentAtTick = this.core.now;
  }

  /**
   * Reports that sending a snapshot to `peer` failed. The leader requests another once the peer answers a heartbeat.
   */
  snapshotFailed(peer: NodeId): void {
    const progress = this.peer(peer);
    if (progress?.state.kind === 'snapshot') progress.becomeProbe(progress.match + 1, true);
  }

  /**
   * Reports that messages to `peer` may have been lost. The leader stops pipelining and probes the peer's log again.
   */
  unreachable(peer: NodeId): void {
    const progress = this.peer(peer);
    if (progress?.state.kind === 'replicate') progress.becomeProbe(progress.match + 1);
  }

  /**
   * Reports that a large message from `peer` is still arriving. Heartbeats and their replies are queued behind it, so
   * the peer does not count as silent.
   */
  noteReceivingFrom(peer: NodeId): void {
    if (this.core.leader === peer) this.core.restartElectionTimer();
    else this.noteSendingTo(peer);
  }

  /**
   * Reports that a large message from this node is still arriving at `peer`. The peer's replies are delayed by it, so a
   * leader does not count the peer as lost when it checks its quorum.
   */
  noteSendingTo(peer: NodeId): void {
    const progress = this.peer(peer);
    if (progress !== undefined) progress.busyTick = this.core.now;
  }

  /**
   * Allows or forbids campaigning. The driver forbids it while it cannot lead, such as while it loads its state or
   * recovers lost entries.
   */
  setCampaignAllowed(allowed: boolean): void {
    this.core.mayCampaign = allowed;
  }

  /**
   * Allows or forbids voting and campaigning. The driver forbids them while the log lacks entries that this node once
   * acknowledged. A candidate or leader then steps down, because the nodes that voted for it may lack those entries
   * too.
   */
  setVoting(voting: boolean): void {
    const { core } = this;
    core.mayVote = voting;
    if (voting || core.state.role === 'follower') return;
    noteStepDown(core, 'recovering');
    becomeFollower(core, core.term, null);
  }

  /** Why and in which term this node last stopped being the leader, or null if that has never happened. */
  get lastStepDown(): StepDown | null {
    return this.core.lastStepDown;
  }

  hasReady(): boolean {
    return hasReady(this.core);
  }

  /**
   * Returns the pending work for the driver. Nothing is returned twice. `hold` lets a leader hold back commit notices
   * until new entries carry the commit index or `releaseCommitNotices` is called. Release them soon, because followers need them
   * to apply entries.
   */
  ready(hold: NoticeDeferral = 'none'): Ready {
    return takeReady(this.core, hold);
  }

  /** The kind of commit notices that the leader is currently holding back. */
  get deferredNotice(): DeferredNotice {
    const { state } = this.core;
    return state.role === 'leader' ? state.deferredNotice : 'none';
  }

  /** Makes the next `Ready` consider the commit notices that were held back. */
  releaseCommitNotices(): void {
    const { state } = this.core;
    if (state.role === 'leader' && state.deferredNotice !== 'none') state.sendDue = true;
  }

  /** Reports that a client at `peer` is waiting for `index` to commit. Commit notices for that peer are then urgent. */
  noteAwaitedCommit(peer: NodeId, index: LogIndex): void {
    const { state } = this.core;
    if (state.role === 'leader') awaitCommit(state, peer, index);
  }

  /** Reports that a client at any peer may be waiting for `index`, or by default for what has been committed so far. */
  noteAwaitedEverywhere(index: LogIndex = this.core.commit): void {
    const { state } = this.core;
    if (state.role === 'leader') for (const { id } of state.peers) awaitCommit(state, id, index);
  }

  /** Reports that the outstanding `Persist` is durable. */
  persisted(): void {
    const { core } = this;
    assert(core.outstandingWrite !== null, 'persisted() without an outstanding write');
    completePersist(core);
    if (core.state.role === 'leader') advanceCommit(core, core.state);
  }

  /** Reports that the state machine includes everything up to `index`, from applied entries or from a snapshot. */
  applied(index: LogIndex): void {
    this.core.applyTo(index);
  }

  /**
   * Returns whether this node is the leader and has heard from a quorum within the last `ticks` ticks. After a stall,
   * it returns false until a quorum has answered a new round of heartbeats.
   */
  quorumActiveWithin(ticks: number): boolean {
    const { core } = this;
    if (core.state.role !== 'leader' || !core.state.reads.verified) return false;
    return quorumActiveWithin(core, core.state, ticks);
  }

  /**
   * Reports that the event loop stalled for about `ticks` ticks, so what this node knows of its peers may be stale. A
   * leader answers no read until a quorum has answered a new round of heartbeats. A pre-candidate waits to see whether
   * another node has been elected meanwhile.
   */
  stalled(ticks: number = Infinity): void {
    const { core } = this;
    if (ticks >= core.config.electionTicks) core.resumedTick = core.now;
    deferPreVoteResult(core);
    if (core.state.role !== 'leader') return;
    extendTimeout(core, ticks);
    core.counters.doubts++;
    core.state.reads.invalidateRounds();
  }

  /**
   * Returns the ticks since the start of the newest heartbeat round that a quorum has answered. No other leader can be
   * elected until `Configuration.leaseMs` after that start, provided that all clocks run at the same rate.
   *
   * Returns null if this node has no lease: leases are off, it has committed nothing in this term, it is transferring
   * leadership or has sent TimeoutNow, or no round has succeeded since the last stall.
   */
  leaseAgeTicks(): number | null {
    const { state } = this.core;
    return state.role === 'leader' ? leaseAge(this.core, state) : null;
  }

  /**
   * Returns the configuration that applies at `index`, which must not be below the log's base. A state flush at that
   * index stores it.
   */
  configurationAt(index: LogIndex): Configuration {
    return this.core.membership.at(index, this.core.log);
  }

  status(): RaftStatus {
    return describeNode(this.core);
  }

  private peer(id: NodeId): ReplicationProgress | undefined {
    const { state } = this.core;
    return state.role === 'leader' ? peerOf(state, id) : undefined;
  }
}
