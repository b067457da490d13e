import type { RaftCore } from './core.js';
import { readRoundDue } from './reads.js';
import { sendAll } from './sending.js';
import { handleVoteReply } from './election.js';
import type { LogEntry, Leadership, NoticeDeferral, Persist, ReadState, Ready } from './types.js';
import type { NodeId } from '../../base/primitives/index.js';

const NOTHING: readonly never[] = [];
/**
 * The maximum number of entries, however small, that are read from disk and handed out before the driver has applied
 * them. Without this limit, the driver would keep asking for more in the same turn of the event loop.
 */
const ENTRIES_FROM_DISK = 1024;

/** Returns whether `takeReady` has any work for the driver. */
export function hasReady(core: RaftCore): boolean {
  return (
    core.outbox.hasMessages() ||
    (core.outstandingWrite === null && (needsWrite(core) || core.outbox.hasWaiting())) ||
    hasCommitted(core) ||
    core.reads.length > 0 ||
    core.snapshotsWanted.length > 0 ||
    hasUnsent(core) ||
    leadershipChanged(core)
  );
}

/** Collects all pending work for the driver. Nothing is returned twice. */
export function takeReady(core: RaftCore, hold: NoticeDeferral): Ready {
  if (core.outstandingWrite === null && !needsWrite(core)) releaseWaitingMessages(core);
  const persist = takePersist(core);
  if (core.state.role === 'leader') sendAll(core, core.state, hold);
  return {
    messages: core.outbox.take(),
    persist,
    committed: takeCommitted(core),
    reads: takeReads(core),
    snapshotsWanted: takeSnapshotsWanted(core),
    leadership: takeLeadership(core),
  };
}

/** Records that the write in flight is durable, and releases the messages that waited for it. */
export function completePersist(core: RaftCore): void {
  core.log.acknowledge();
  core.outstandingWrite = null;
  if (core.state.role === 'leader') core.state.diskTest = null;
  sendDurableMessages(core);
  core.log.trim(core.commit);
}

function needsWrite(core: RaftCore): boolean {
  return core.hardStateChanged || core.configurationChanged || core.log.hasUnwritten();
}

function takePersist(core: RaftCore): Persist | null {
  const dirty = needsWrite(core);
  if (core.outstandingWrite !== null) {
    // Nothing has changed since the write in flight began, so it also covers the messages that were queued meanwhile.
    if (!dirty) core.outbox.attachWaiting();
    return null;
  }
  if (!dirty) return null;
  const configuration = core.configurationChanged ? core.configuration : null;
  core.configurationChanged = false;
  core.outstandingWrite = { sinceTick: core.now };
  core.outbox.attachWaiting();
  const { truncateFrom, snapshot, entries } = core.log.takeUnwritten();
  return { truncateFrom, snapshot, entries, hardState: core.takeHardState(), configuration };
}

/** Releases the messages that wait for durability. Call it only when all state is already durable. */
function releaseWaitingMessages(core: RaftCore): void {
  core.outbox.attachWaiting();
  sendDurableMessages(core);
}

function sendDurableMessages(core: RaftCore): void {
  for (const message of core.outbox.takeDurable(core.term)) {
    // This vote was granted before the driver learned that this node has lost entries. The candidate may lack those
    // entries too, so drop the vote.
    if (message.type === 'vote-reply' && message.granted && !core.mayVote) continue;
    if (message.to !== core.id) core.send(message);
    else if (message.type === 'vote-reply') handleVoteReply(core, message);
  }
}

function hasUnsent(core: RaftCore): boolean {
  const { state } = core;
  return state.role === 'leader' && (state.sendDue || readRoundDue(core, state));
}

/**
 * Returns whether committed entries can be handed out. An entry must also be durable on this node, or the node could
 * apply it, answer a client, and then lose the entry in a crash.
 */
function hasCommitted(core: RaftCore): boolean {
  const upTo = Math.min(core.commit, core.log.stable);
  return core.handedOut < upTo && core.handedOutBytes < core.config.maxCommittedBytes;
}

function takeCommitted(core: RaftCore): readonly LogEntry[] {
  if (!hasCommitted(core)) return NOTHING;
  const upTo = Math.min(core.commit, core.log.stable);
  const { maxCommittedBytes } = core.config;
  const space = maxCommittedBytes - core.handedOutBytes;
  const leastBytes = core.log.isOnlyOnDisk(core.handedOut + 1)
    ? Math.floor(maxCommittedBytes / ENTRIES_FROM_DISK)
    : 0;
  const entries = core.log.read(core.handedOut + 1, upTo + 1, space);
  core.handedOut += entries.length;
  for (const entry of entries) core.handedOutBytes += Math.max(leastBytes, entry.data.length);
  return entries;
}

function takeReads(core: RaftCore): readonly ReadState[] {
  if (core.reads.length === 0) return NOTHING;
  const { reads } = core;
  core.reads = [];
  return reads;
}

function takeSnapshotsWanted(core: RaftCore): readonly NodeId[] {
  if (core.snapshotsWanted.length === 0) return NOTHING;
  const wanted = core.snapshotsWanted;
  core.snapshotsWanted = [];
  return wanted;
}

function leadershipChanged(core: RaftCore): boolean {
  const { role, term, leader } = core.reportedLeadership;
  return role !== core.state.role || term !== core.term || leader !== core.leader;
}

function takeLeadership(core: RaftCore): Leadership | null {
  if (!leadershipChanged(core)) return null;
  core.reportedLeadership = { role: core.state.role, term: core.term, leader: core.leader };
  return core.reportedLeadership;
}
