import { assert, type NodeId } from '../../base/primitives/index.js';
import { appendAsLeader } from './append.js';
import { peerOf, type RaftCore, type RaftLeader } from './core.js';
import { membersOf } from './membership.js';
import { ReplicationProgress } from './progress.js';
import { ReadRounds } from './read-rounds.js';
import { refuseReads } from './reads.js';
import type { StepDownCause, Term } from './types.js';

/**
 * All transitions between roles are in this file (Raft paper, Figure 4). The pre-candidate comes from Raft thesis §9.6.
 */

/**
 * Becomes a follower of `leader`, or of no known leader if it is null. The vote is cleared only if the term increases.
 */
export function becomeFollower(core: RaftCore, term: Term, leader: NodeId | null): void {
  assert(term >= core.term, () => `term would fall from ${core.term} to ${term}`);
  const previous = core.state;
  if (term > core.term) {
    core.term = term;
    core.vote = null;
  }
  core.state = { role: 'follower', leader, acknowledged: 0 };
  core.drawElectionTimeout();
  if (previous.role !== 'follower' || leader !== null) core.restartElectionTimer();
  if (leader !== null) core.fastElection = null;
  if (previous.role === 'leader') refuseReads(core, previous.reads.takeAll());
}

/** Records why the leader steps down. Call it before `becomeFollower`. Does nothing if this node is not the leader. */
export function noteStepDown(core: RaftCore, cause: StepDownCause, peer: NodeId | null = null): void {
  if (core.state.role === 'leader') core.lastStepDown = { term: core.term, cause, peer };
}

/** Starts a pre-vote, which changes neither the term nor the vote (Raft thesis §9.6). */
export function becomePreCandidate(core: RaftCore): void {
  assert(core.state.role !== 'leader', 'a leader does not campaign');
  core.state = { role: 'pre-candidate', votes: new Map([[core.id, true]]), deferredUntilTick: null };
  core.drawElectionTimeout();
  core.restartElectionTimer();
}

/** Increments the term and votes for this node (Raft paper §5.2). The vote is counted only once it is durable. */
export function becomeCandidate(core: RaftCore): void {
  assert(core.state.role !== 'leader', 'a leader does not campaign');
  core.term++;
  core.vote = core.id;
  core.state = { role: 'candidate', votes: new Map(), deferredUntilTick: null };
  core.drawElectionTimeout();
  core.restartElectionTimer();
}

/**
 * Becomes the leader, and appends a no-op entry whose commit also commits all earlier entries (Raft paper §5.4.2, §8).
 */
export function becomeLeader(core: RaftCore): void {
  assert(core.state.role === 'candidate', () => `a ${core.state.role} can not become leader`);
  const leader: RaftLeader = {
    role: 'leader',
    firstIndex: core.log.lastIndex + 1,
    peers: [],
    reads: new ReadRounds(),
    transfer: null,
    timeoutNowSentInTerm: false,
    lastHeartbeatTick: core.now,
    diskTest: null,
    lastDiskTestIndex: 0,
    uncommittedBytes: 0,
    sendDue: true,
    deferredNotice: 'none',
  };
  core.state = leader;
  core.fastElection = null;
  trackMembers(core, leader);
  appendAsLeader(core, leader, 'noop', new Uint8Array(0));
}

/** Updates the leader's list of peers from the current configuration. Existing peers keep their progress. */
export function trackMembers(core: RaftCore, leader: RaftLeader): void {
  const { learners } = core.configuration;
  const next = core.log.lastIndex + 1;
  leader.peers = membersOf(core.configuration)
    .filter((id) => id !== core.id)
    .map((id) => {
      const learner = learners.includes(id);
      const known = peerOf(leader, id);
      if (known === undefined) return new ReplicationProgress(id, learner, next, core.now, core.config);
      known.learner = learner;
      return known;
    });
  leader.sendDue = true;
}
