import { assert, crc32c, type NodeId } from '../../../lib/base/primitives/index.js';
import { decodeConfiguration } from '../../../lib/consensus/raft/configuration-codec.js';
import { isJoint, sameNodes } from '../../../lib/consensus/raft/membership.js';
import type { Configuration, LogEntry, LogIndex, Term } from '../../../lib/consensus/raft/types.js';

/** An entry that some node of the group has held. */
interface KnownEntry {
  readonly fingerprint: number;
  /** The term of the previous entry, or null if the node that showed this entry had compacted that one. */
  prevTerm: Term | null;
}

interface Committed {
  readonly term: Term;
  /** The term of the leader that first committed the entry. */
  readonly byTerm: Term;
}

/** The history of the whole Raft group, which no single node knows. Every node's state must agree with it. */
export class GroupHistory {
  private readonly leaders = new Map<Term, NodeId>();
  private readonly votes = new Map<string, NodeId>();
  private readonly entries = new Map<LogIndex, Map<Term, KnownEntry>>();
  private readonly committed = new Map<LogIndex, Committed>();
  private readonly digests = new Map<LogIndex, string>();
  private highest: LogIndex = 0;

  /** The highest index ever committed. */
  get lastCommitted(): LogIndex {
    return this.highest;
  }

  /** Records a leader, and checks that each term has at most one, across all restarts (S1). */
  led(id: NodeId, term: Term): void {
    const known = this.leaders.get(term) ?? id;
    assert(known === id, () => `S1 election safety: ${known} and ${id} both led term ${term}`);
    this.leaders.set(term, id);
  }

  /** Records a vote, and checks that the voter grants all its votes in a term to one candidate (S2). */
  granted(voter: NodeId, term: Term, candidate: NodeId): void {
    const key = `${voter} ${term}`;
    const known = this.votes.get(key) ?? candidate;
    assert(
      known === candidate,
      () => `S2 one vote: ${voter} voted for ${known} and ${candidate} in term ${term}`,
    );
    this.votes.set(key, candidate);
  }

  /**
   * Records an entry and checks log matching (S6): entries with equal index and term are equal, and so are their
   * predecessors. By induction, one step back is enough. Returns true if the entry is new.
   */
  saw(entry: LogEntry, prevTerm: Term | null): boolean {
    const terms = this.entries.get(entry.index) ?? new Map<Term, KnownEntry>();
    this.entries.set(entry.index, terms);
    const fingerprint = fingerprintOf(entry);
    const known = terms.get(entry.term);
    if (known === undefined) {
      terms.set(entry.term, { fingerprint, prevTerm });
      return true;
    }
    const where = (): string => `S6 log matching at ${entry.index} term ${entry.term}`;
    assert(known.fingerprint === fingerprint, () => `${where()}: two different entries`);
    assert(
      known.prevTerm === null || prevTerm === null || known.prevTerm === prevTerm,
      () => `${where()}: after terms ${known.prevTerm} and ${prevTerm}`,
    );
    known.prevTerm ??= prevTerm;
    return false;
  }

  /**
   * Records a commit, and checks that a committed entry never changes (S9). Returns true if the index is newly
   * committed.
   */
  commit(id: NodeId, index: LogIndex, term: Term, byTerm: Term): boolean {
    const known = this.committed.get(index);
    if (known !== undefined) {
      assert(
        known.term === term,
        () => `S9 ${id} commits term ${term} at ${index}, but term ${known.term} was committed there`,
      );
      return false;
    }
    this.committed.set(index, { term, byTerm });
    this.highest = Math.max(this.highest, index);
    return true;
  }

  committedTerm(index: LogIndex): Term | null {
    return this.committed.get(index)?.term ?? null;
  }

  /** Returns the highest index that was committed in a term below `term`. The leader of `term` must hold it (S7). */
  lastCommittedBefore(term: Term): LogIndex {
    let index = this.highest;
    while (index > 0 && (this.committed.get(index)?.byTerm ?? 0) >= term) index--;
    return index;
  }

  /** Checks that a node applies the entry that was committed at its index (S10). */
  applied(id: NodeId, entry: LogEntry): void {
    const term = this.committedTerm(entry.index);
    assert(
      term === entry.term,
      () => `S10 ${id} applies ${entry.index} of term ${entry.term}, committed: ${term}`,
    );
    const known = this.entries.get(entry.index)?.get(entry.term);
    assert(
      known === undefined || known.fingerprint === fingerprintOf(entry),
      () => `S10 ${id} applies other data at ${entry.index} than was committed`,
    );
  }

  /** Checks that all nodes have the same state after applying `index` (S10). */
  digest(id: NodeId, index: LogIndex, digest: string): void {
    const known = this.digests.get(index) ?? digest;
    assert(known === digest, () => `S10 ${id} differs after ${index}: ${digest}, others have ${known}`);
    this.digests.set(index, digest);
  }
}

function fingerprintOf(entry: LogEntry): number {
  return crc32c(entry.data, entry.kind.length);
}

/** Checks that the quorums of consecutive configurations overlap (S17; Raft thesis, §4.3). */
export function checkStep(previous: Configuration, entry: LogEntry): void {
  const next = decodeConfiguration(entry.data);
  const allowed = isJoint(previous)
    ? !isJoint(next) && sameNodes(previous.voters, next.voters)
    : sameNodes(previous.voters, isJoint(next) ? next.outgoing : next.voters);
  assert(
    allowed,
    () => `S17 entry ${entry.index}: ${JSON.stringify(next)} can not follow ${JSON.stringify(previous)}`,
  );
}
