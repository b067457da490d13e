import { assert, must, type NodeId } from '../../../lib/base/primitives/index.js';
import { checkNode } from './invariants.js';
import { isMember, isVoter } from '../../../lib/consensus/raft/membership.js';
import { hasQuorum } from '../../../lib/consensus/raft/quorum.js';
import type { LogEntry, LogIndex, RaftMessage } from '../../../lib/consensus/raft/types.js';
import type { RaftNodeView } from '../../../lib/consensus/raft/view.js';
import { checkEmitted } from './emissions.js';
import { GroupHistory } from './history.js';
import { checkConfigurationRule, followLog, readWholeLog } from './log-mirror.js';
import { holdsDurably, newObserver, preVoteKey, type DurableView, type Observer } from './observer.js';

/** The input that a Raft node has just handled. `other` is a proposal, a report of the host, or `ready()`. */
export type Cause =
  | { readonly type: 'message'; readonly message: RaftMessage }
  | { readonly type: 'tick' }
  | { readonly type: 'other' };

/**
 * Checks Raft's safety properties, labelled S1 to S20, across a whole group and its history. The simulator or test
 * that runs the nodes must report each event before the next one. A violation throws an `InvariantError` that names
 * the property.
 *
 * ```
 *   started ─► { stepped | emitted | persisted | applied | installed }* ─► stopped ─► started …
 * ```
 */
export class ClusterChecker {
  private readonly history = new GroupHistory();
  private readonly observers = new Map<NodeId, Observer>();

  /** The highest index known to be committed. */
  get lastCommitted(): LogIndex {
    return this.history.lastCommitted;
  }

  /** Reports that a node was constructed from `durable`. Call it before the node's first input. */
  started(node: RaftNodeView, durable: DurableView): void {
    const observer = this.observers.get(node.id) ?? newObserver(node.id, durable);
    this.observers.set(node.id, observer);
    const { hardState } = durable;
    assert(
      observer.damaged || hardState.term >= observer.promisedTerm,
      () =>
        `S3 ${node.id} restarts in term ${hardState.term} after promises of term ${observer.promisedTerm}`,
    );
    assert(
      hardState.term === node.term,
      () => `S3 ${node.id} starts in term ${node.term}, durable is ${hardState.term}`,
    );
    observer.durable = durable;
    observer.view = node;
    restart(observer, node);
    readWholeLog(observer, node, this.history);
    this.check(observer, node, { type: 'other' });
  }

  /** Reports that a node has crashed or stopped, so that only its durable state remains. */
  stopped(id: NodeId): void {
    this.observer(id).view = null;
  }

  /** Reports that a node's disk was damaged as the fault plan allows. Its promises of durability are no longer checked. */
  damaged(id: NodeId): void {
    this.observer(id).damaged = true;
  }

  /** Reports that a node's disk again holds all that the node has promised. */
  repaired(id: NodeId): void {
    this.observer(id).damaged = false;
  }

  /** Checks a node's state. Call it after every input, and after every `ready()`. */
  stepped(id: NodeId, cause: Cause): void {
    const observer = this.observer(id);
    this.check(
      observer,
      must(observer.view, () => `${id} is down`),
      cause,
    );
  }

  /** Checks the messages of a `Ready` against the node's durable state. Call it before any of them is delivered. */
  emitted(id: NodeId, messages: readonly RaftMessage[]): void {
    const observer = this.observer(id);
    for (const message of messages) checkEmitted(observer, message, this.history);
  }

  /** Checks a node's durable state. Call it after a write has completed and was reported to the node with `persisted()`. */
  persisted(id: NodeId): void {
    const observer = this.observer(id);
    const view = must(observer.view, () => `${id} is down`);
    const { durable } = observer;
    assert(
      durable.hardState.term <= view.term,
      () => `S3 ${id}: durable term ${durable.hardState.term} above ${view.term}`,
    );
    const stable = view.stableIndex;
    assert(
      stable === 0 || durable.termAt(stable) === view.termAt(stable),
      () =>
        `S14 ${id} counts ${stable} as durable: term ${durable.termAt(stable)} on disk, ${view.termAt(stable)} in memory`,
    );
    this.check(observer, view, { type: 'other' });
  }

  /** Reports that a node's state machine has applied an entry. Call it for each entry, in order. */
  applied(id: NodeId, entry: LogEntry): void {
    const observer = this.observer(id);
    assert(
      entry.index === observer.applied + 1,
      () => `S11 ${id} applies ${entry.index} after ${observer.applied}: a gap or a repetition`,
    );
    observer.applied = entry.index;
    this.history.applied(id, entry);
  }

  /** Reports that a node's state machine was replaced by a snapshot that ends at `index`. */
  installed(id: NodeId, index: LogIndex): void {
    const observer = this.observer(id);
    assert(
      index >= observer.applied,
      () => `S12 ${id}: state goes back from ${observer.applied} to ${index}`,
    );
    observer.applied = index;
  }

  /** Reports the digest of a node's state after it has applied `index`, and checks that all nodes agree on it. */
  digest(id: NodeId, index: LogIndex, digest: string): void {
    this.history.digest(id, index, digest);
  }

  /**
   * Checks that the last committed entry is durable on a quorum of `view`'s configuration (S9). It is costly, so call
   * it at the end of a run.
   */
  checkDurability(view: RaftNodeView): void {
    const index = this.history.lastCommitted;
    const term = this.history.committedTerm(index) ?? 0;
    assert(
      index === 0 || hasQuorum(view.configuration, (id) => holdsDurably(this.observers.get(id), index, term)),
      () => `S9 entry ${index} of term ${term} was committed and is no longer durable on a quorum`,
    );
  }

  private observer(id: NodeId): Observer {
    return must(this.observers.get(id), () => `${id} was never started`);
  }

  private check(observer: Observer, view: RaftNodeView, cause: Cause): void {
    checkNode(view);
    checkTermAndVote(observer, view);
    if (cause.type === 'message') noteMessage(observer, view, cause.message);
    followLog(observer, view, this.history);
    this.checkCommit(observer, view);
    checkConfigurationRule(observer, view);
    if (view.role === 'leader') this.checkLeader(observer, view, cause);
    remember(observer, view);
  }

  /** Checks that the commit index never falls, and that each newly committed entry is valid (S8, S9, S12). */
  private checkCommit(observer: Observer, view: RaftNodeView): void {
    if (view.commit === observer.commit) return;
    const { id, commit } = view;
    assert(commit > observer.commit, () => `S12 ${id}: commit falls from ${observer.commit} to ${commit}`);
    let isNew = false;
    for (let index = observer.commit + 1; index <= commit; index++) {
      const term = view.termAt(index);
      if (term !== null && this.history.commit(id, index, term, view.term)) isNew = true;
    }
    if (isNew) this.checkFirstCommit(observer, view);
  }

  /**
   * Checks that the first node to commit an entry is a leader, with an entry of its own term that is durable on a
   * quorum (S8).
   */
  private checkFirstCommit(observer: Observer, view: RaftNodeView): void {
    const { id, commit, term } = view;
    // A leader that commits its own removal has already stepped down when this check runs.
    const led = view.role === 'leader' || (observer.role === 'leader' && observer.term === term);
    assert(led, () => `S8 ${id}, a ${view.role}, is the first to commit ${commit}`);
    const entryTerm = view.termAt(commit);
    assert(
      entryTerm === term,
      () => `S8 leader ${id} of term ${term} commits ${commit} of term ${entryTerm} by counting`,
    );
    assert(
      hasQuorum(view.configuration, (node) => holdsDurably(this.observers.get(node), commit, term)),
      () => `S8 leader ${id} commits ${commit} of term ${term} that no quorum holds durably`,
    );
    for (const other of this.observers.values()) {
      const leader = other.view;
      if (leader === null || leader.role !== 'leader' || leader.term <= term) continue;
      const complete = leader.termAt(commit) === term || leader.baseIndex() >= commit;
      assert(
        complete,
        () => `S7 ${leader.id} leads term ${leader.term} without ${commit}, committed in ${term}`,
      );
    }
  }

  private checkLeader(observer: Observer, view: RaftNodeView, cause: Cause): void {
    if (observer.role !== 'leader' || observer.term !== view.term) this.checkElected(observer, view);
    const { id, configuration } = view;
    assert(
      isVoter(configuration, id) || view.configurationIndex > view.commit,
      () => `S18 ${id} still leads although a configuration without it is committed`,
    );
    this.checkMatch(observer, view);
    // Forget removed peers, so that one that returns gets a new election timeout.
    for (const peer of observer.heard.keys()) if (!isMember(configuration, peer)) observer.heard.delete(peer);
    if (cause.type === 'tick') checkQuorumHeard(observer, view);
  }

  /** Checks that a new leader is the only one of its term, and has all committed entries (S1, S7). */
  private checkElected(observer: Observer, view: RaftNodeView): void {
    const { id, term } = view;
    this.history.led(id, term);
    const index = this.history.lastCommittedBefore(term);
    const expected = this.history.committedTerm(index);
    assert(
      index === 0 || view.baseIndex() >= index || view.termAt(index) === expected,
      () =>
        `S7 ${id} leads term ${term} with term ${view.termAt(index)} at ${index}, committed was ${expected}`,
    );
    observer.heard.clear();
    observer.match.clear();
  }

  /** Checks that each peer durably holds the leader's match index for it, unless the peer is in a later term (S15). */
  private checkMatch(observer: Observer, view: RaftNodeView): void {
    for (const peer of view.matches()) {
      if (peer.match <= (observer.match.get(peer.id) ?? 0)) continue;
      observer.match.set(peer.id, peer.match);
      const other = this.observers.get(peer.id);
      const term = view.termAt(peer.match);
      if (other === undefined || term === null || other.durable.hardState.term > view.term) continue;
      assert(
        holdsDurably(other, peer.match, term),
        () => `S15 ${view.id} counts ${peer.match} of term ${term} as durable at ${peer.id}, where it is not`,
      );
    }
  }
}

function restart(observer: Observer, node: RaftNodeView): void {
  observer.role = 'follower';
  observer.term = node.term;
  observer.vote = node.vote;
  observer.commit = 0;
  observer.applied = node.applied;
  observer.heard.clear();
  observer.grantable.clear();
  observer.match.clear();
}

/** Checks that a node's term never falls, and that its vote does not change within a term (S3, S4). */
function checkTermAndVote(observer: Observer, view: RaftNodeView): void {
  const { id, term, vote } = view;
  assert(term >= observer.term, () => `S3 ${id}: term falls from ${observer.term} to ${term}`);
  assert(
    term > observer.term || observer.vote === null || vote === observer.vote,
    () => `S4 ${id} changes its vote in term ${term} from ${observer.vote} to ${vote}`,
  );
}

/** Checks that a pre-vote request changes no state (S19), and records when each peer was heard (for S20). */
function noteMessage(observer: Observer, view: RaftNodeView, message: RaftMessage): void {
  if (message.term === view.term) observer.heard.set(message.from, observer.ticks);
  if (message.type !== 'vote' || !message.pre) return;
  const { id, term, vote, electionElapsed } = view;
  assert(
    term === observer.term && vote === observer.vote && electionElapsed === observer.electionElapsed,
    () => `S19 a pre-vote changed ${id}: term ${observer.term} to ${term}, vote ${observer.vote} to ${vote}`,
  );
  const lastTerm = view.termAt(view.lastIndex) ?? 0;
  const complete =
    message.lastTerm > lastTerm || (message.lastTerm === lastTerm && message.lastIndex >= view.lastIndex);
  const leaderHeard = view.leader !== null && electionElapsed < view.electionTicks;
  if (complete && !leaderHeard) observer.grantable.add(preVoteKey(message.from, message.term));
}

/** Checks that no leader goes longer than an election timeout and a tick without hearing from a quorum (S20). */
function checkQuorumHeard(observer: Observer, view: RaftNodeView): void {
  const limit = view.electionTicks + 1;
  const heard = hasQuorum(view.configuration, (id) => {
    if (id === view.id) return true;
    const tick = observer.heard.get(id);
    if (tick === undefined) observer.heard.set(id, observer.ticks);
    return observer.ticks - (tick ?? observer.ticks) <= limit;
  });
  assert(heard, () => `S20 ${view.id} has led for more than ${limit} ticks without hearing a quorum`);
  observer.ticks++;
}

function remember(observer: Observer, view: RaftNodeView): void {
  observer.role = view.role;
  observer.term = view.term;
  observer.vote = view.vote;
  observer.commit = view.commit;
  observer.electionElapsed = view.electionElapsed;
}
