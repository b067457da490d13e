import { between, type NodeId } from '../../base/primitives/index.js';
import type { RaftCore, FastElection } from './core.js';
import { isBoundByLease } from './lease.js';
import { votersOf } from './membership.js';
import { extensionTicks } from './timeout-extension.js';
import { voteOutcome } from './quorum.js';
import { becomeCandidate, becomeFollower, becomeLeader, becomePreCandidate, noteStepDown } from './roles.js';
import type { VoteReply, VoteRequest } from './types.js';

/** The kinds of campaign: a pre-vote, a normal election, and an election that a leadership transfer asked for. */
export type CampaignKind = 'pre' | 'election' | 'transfer';

/**
 * Returns whether this node may campaign. It must be a voter in a configuration that may still be in use, the driver
 * must allow it, and its own disk write must not have hung for an election timeout.
 */
export function isPromotable(core: RaftCore): boolean {
  const { outstandingWrite, config } = core;
  const diskStalled =
    outstandingWrite !== null && core.now - outstandingWrite.sinceTick >= config.electionTicks;
  if (!core.mayCampaign || !core.mayVote || diskStalled) return false;
  return core.membership.mayBeNeededAsVoter(core.id, core.commit, core.log);
}

/** Starts an election (Raft paper §5.2), or the pre-vote that asks whether one could be won (Raft thesis §9.6). */
export function campaign(core: RaftCore, kind: CampaignKind): void {
  if (!isPromotable(core) || (kind !== 'transfer' && isBoundByLease(core))) return;
  if (kind === 'pre') becomePreCandidate(core);
  else becomeCandidate(core);
  for (const id of votersOf(core.configuration)) if (id !== core.id) requestVote(core, id, kind);
  if (kind === 'pre') tallyVotes(core);
  else voteForSelf(core);
}

function requestVote(core: RaftCore, to: NodeId, kind: CampaignKind): void {
  const { id: from, log } = core;
  const { lastIndex, lastTerm } = log;
  const transfer = kind === 'transfer';
  const request = { type: 'vote', from, to, lastIndex, lastTerm, transfer } as const;
  if (kind === 'pre') core.send({ ...request, pre: true, term: core.term + 1 });
  else core.sendDurable({ ...request, pre: false, term: core.term });
}

/**
 * Sends the candidate's own vote through the outbox, so that it counts only once it is durable, like any other vote.
 */
function voteForSelf(core: RaftCore): void {
  const { id, term } = core;
  core.sendDurable({ type: 'vote-reply', from: id, to: id, term, pre: false, granted: true });
}

/**
 * Returns whether this node leads, or has heard from a leader so recently that it must ignore vote requests. This keeps
 * other nodes from disrupting a working leader (Raft paper §6, Raft thesis §4.2.3).
 */
export function hasRecentLeader(core: RaftCore): boolean {
  if (core.state.role === 'leader' || isBoundByLease(core)) return true;
  return core.leader !== null && core.electionElapsed < core.config.electionTicks + extensionTicks(core);
}

/**
 * Handles RequestVote. A node grants at most one vote per term (Raft paper §5.2), and only to a candidate whose log is
 * at least as up-to-date as its own (§5.4.1).
 */
export function handleVote(core: RaftCore, message: VoteRequest): void {
  if (message.pre) return handlePreVote(core, message);
  const granted = mayGrantVote(core, message);
  if (granted) {
    core.vote = message.from;
    core.restartElectionTimer();
    postponeFastElection(core, 0);
  }
  core.sendDurable({
    type: 'vote-reply',
    from: core.id,
    to: message.from,
    term: core.term,
    pre: false,
    granted,
  });
}

/**
 * Handles a pre-vote request (Raft thesis §9.6). A pre-vote promises nothing, so two extra rules can protect an
 * election that is already under way:
 * - While this node writes a vote to disk, it does not answer. Any answer would make some node write again, and the
 *   next vote would wait behind that write.
 * - If two nodes with equal logs start pre-votes at about the same time, the one with the greater id rejects the other.
 *   Otherwise both would win their pre-votes and then split the vote.
 */
function handlePreVote(core: RaftCore, message: VoteRequest): void {
  if (isPersistingVote(core)) return;
  const rival = isRival(core, message);
  const granted = mayGrantVote(core, message) && !(rival && core.id > message.from);
  const term = granted ? message.term : core.term;
  core.send({ type: 'vote-reply', from: core.id, to: message.from, term, pre: true, granted });
}

function mayGrantVote(core: RaftCore, message: VoteRequest): boolean {
  const { lastIndex, lastTerm } = message;
  return core.mayVote && isFreeToVote(core, message) && core.log.isUpToDate(lastIndex, lastTerm);
}

/** Returns whether this node is still writing a vote to disk, for itself or for another candidate. */
function isPersistingVote(core: RaftCore): boolean {
  return core.vote !== null && core.leader === null && core.outstandingWrite !== null;
}

/** Two pre-votes count as simultaneous if they start less than this many ticks apart. */
const RIVAL_TICKS = 3;

/**
 * Returns whether the sender competes with this node's own pre-vote: that pre-vote has just started, the two logs end
 * in the same entry, and the sender has not rejected this node.
 */
function isRival(core: RaftCore, { from, lastIndex, lastTerm }: VoteRequest): boolean {
  const { state, log } = core;
  if (state.role !== 'pre-candidate' || core.electionElapsed >= RIVAL_TICKS) return false;
  return state.votes.get(from) !== false && lastIndex === log.lastIndex && lastTerm === log.lastTerm;
}

/** Returns whether the term, earlier votes and the lease promise leave this node free to vote for the sender. */
function isFreeToVote(core: RaftCore, message: VoteRequest): boolean {
  if (message.term < core.term || (!message.transfer && isBoundByLease(core))) return false;
  if (message.pre) return message.term > core.term;
  return core.vote === message.from || (core.vote === null && core.leader === null);
}

export function handleVoteReply(core: RaftCore, message: VoteReply): void {
  const { state } = core;
  const awaited = message.pre ? 'pre-candidate' : 'candidate';
  if (state.role !== awaited) return;
  if (message.granted && message.term !== core.term + (message.pre ? 1 : 0)) return;
  if (!state.votes.has(message.from)) state.votes.set(message.from, message.granted);
  if (message.from === core.id) awaitVotersDisks(core);
  tallyVotes(core);
}

/** The most election timeouts that a candidate adds to its timeout because its own vote took long to write. */
const SLOW_VOTE_TIMEOUTS = 4;

/**
 * The vote requests are sent only once the candidate's own vote is durable, so the election starts only then. The
 * voters' disks may be just as slow, so the candidate waits that long again before its next campaign.
 */
function awaitVotersDisks(core: RaftCore): void {
  const writeTicks = Math.min(core.electionElapsed, SLOW_VOTE_TIMEOUTS * core.config.electionTicks);
  postponeFastElection(core, writeTicks + 1);
  core.restartElectionTimer();
  core.electionTimeout += writeTicks;
}

/** Tallies the votes. Winning a pre-vote starts a real election, and winning that makes this node the leader. */
function tallyVotes(core: RaftCore): void {
  const { state } = core;
  if (state.role !== 'pre-candidate' && state.role !== 'candidate') return;
  const outcome = voteOutcome(core.configuration, state.votes);
  if (outcome === 'lost') becomeFollower(core, core.term, null);
  else if (outcome === 'won' && state.role === 'candidate') becomeLeader(core);
  else if (outcome === 'won' && core.now >= (state.deferredUntilTick ?? 0)) campaign(core, 'election');
}

/**
 * Delays the result of a pre-vote after the event loop has stalled. Another node may have been elected meanwhile, and
 * acting on the stale replies would depose it. So the replies count only if no leader is heard for two heartbeat
 * intervals.
 *
 * The delay applies once per pre-vote, because a process that is starved of CPU stalls repeatedly and may be the only
 * one that can win.
 */
export function deferPreVoteResult(core: RaftCore): void {
  const { state, config } = core;
  if (state.role !== 'pre-candidate' || state.deferredUntilTick !== null) return;
  const ticks = 2 * config.heartbeatTicks;
  state.deferredUntilTick = core.now + ticks;
  core.restartElectionTimer();
  postponeFastElection(core, ticks);
}

/** The ranges, in ticks, of the delay before the first campaign after `hintLeaderGone`, and between the later ones. */
const FAST_ELECTION_FIRST_TICKS = { low: 1, high: 2 } as const;
const FAST_ELECTION_RETRY_TICKS = { low: 2, high: 3 } as const;

/**
 * Reacts to evidence that the leader's process is gone: forgets the leader, and schedules a campaign within a few
 * ticks.
 */
export function hintLeaderGone(core: RaftCore): void {
  if (core.state.role === 'leader' || core.fastElection !== null) return;
  core.fastElection = {
    nextTick: core.now + randomTicks(core, FAST_ELECTION_FIRST_TICKS),
    untilTick: core.now + 2 * core.config.electionTicks,
    attempts: 0,
  };
  forgetLeader(core);
}

/**
 * Makes the leader step down and campaign for the next term. This works like a leadership transfer to itself: there is
 * no pre-vote, and nodes vote even though they have just heard from a leader.
 */
export function renewTerm(core: RaftCore): void {
  noteStepDown(core, 'renewal');
  becomeFollower(core, core.term, null);
  campaign(core, 'transfer');
}

/** Makes a follower forget its leader, so that it can grant votes again. Does nothing while a lease promise lasts. */
export function forgetLeader(core: RaftCore): void {
  if (core.state.role !== 'follower') return;
  if (isBoundByLease(core)) return;
  core.state.leader = null;
}

/** Handles one tick on a node that is not the leader, and campaigns if a timeout has expired. */
export function tickElection(core: RaftCore): void {
  const { fastElection, state } = core;
  if (state.role === 'pre-candidate' && core.now === state.deferredUntilTick) tallyVotes(core);
  else if (fastElection !== null && core.now >= fastElection.nextTick) retryFastElection(core, fastElection);
  else if (core.electionElapsed >= core.electionTimeout + extensionTicks(core)) campaign(core, 'pre');
}

/**
 * Repeats the fast campaign after `hintLeaderGone`, until the normal election timer would have fired anyway. Votes have
 * to wait for disks, so each undecided election doubles the time for the next one, up to a factor of 8.
 */
function retryFastElection(core: RaftCore, fastElection: FastElection): void {
  if (isPersistingVote(core) && core.now < fastElection.untilTick) return postponeFastElection(core, 0);
  if (core.state.role === 'candidate') fastElection.attempts++;
  const growth = 2 ** Math.min(fastElection.attempts, 3);
  fastElection.nextTick = core.now + randomTicks(core, FAST_ELECTION_RETRY_TICKS, growth);
  if (core.now >= fastElection.untilTick) core.fastElection = null;
  forgetLeader(core);
  if (core.leader === null) campaign(core, 'pre');
}

/**
 * Postpones the next fast campaign by `ticks` plus the usual delay, so that it does not disturb an election that is
 * under way.
 */
function postponeFastElection(core: RaftCore, ticks: number): void {
  const { fastElection } = core;
  if (fastElection === null) return;
  fastElection.nextTick = Math.max(
    fastElection.nextTick,
    core.now + ticks + randomTicks(core, FAST_ELECTION_RETRY_TICKS),
  );
}

function randomTicks(
  core: RaftCore,
  range: { readonly low: number; readonly high: number },
  growth = 1,
): number {
  return between(core.config.random, range.low * growth, range.high * growth);
}
