import { observeCatchUp } from './acknowledgements.js';
import { peerOf, type RaftCore, type RaftLeader } from './core.js';
import { hasQuorum } from './quorum.js';
import { becomeFollower, noteStepDown } from './roles.js';
import { sendPeriodicHeartbeat, isActive, isBusy } from './sending.js';
import { onlyOwnDiskHangs, watchOtherDisks } from './slow-disk.js';
import { expireTransfer, handOver } from './transfer.js';

/** Handles one tick on the leader: checks the quorum and its own disk, expires timeouts, and sends heartbeats. */
export function tickLeader(core: RaftCore, leader: RaftLeader): void {
  const { electionTicks, heartbeatTicks } = core.config;
  if (!quorumActiveOrBusy(core, leader, electionTicks)) {
    // CheckQuorum (Raft thesis §6.2): a leader that cannot reach a quorum steps down, since another leader may exist.
    core.counters.quorumLosses++;
    noteStepDown(core, 'no-quorum');
    becomeFollower(core, core.term, null);
    return;
  }
  watchOtherDisks(core, leader);
  if (onlyOwnDiskHangs(core, leader)) {
    core.counters.diskHandOvers++;
    handOver(core, leader, 'slow-disk');
    return;
  }
  expireTransfer(core, leader);
  retryAfterSnapshot(core, leader);
  for (const peer of leader.peers) {
    observeCatchUp(core, peer);
    // A lagging peer gets entries from disk in rate-limited batches, so try to send it the next batch on each tick.
    if (peer.sendable && peer.next <= core.log.lastIndex) leader.sendDue = true;
  }
  if (core.now - leader.lastHeartbeatTick >= heartbeatTicks) sendPeriodicHeartbeat(core, leader);
}

/** Returns whether the leader has heard from a quorum, counting itself, within the last `ticks` ticks. */
export function quorumActiveWithin(core: RaftCore, leader: RaftLeader, ticks: number): boolean {
  return hasQuorum(core.configuration, (id) => {
    if (id === core.id) return true;
    const peer = peerOf(leader, id);
    return peer !== undefined && isActive(core, peer, ticks);
  });
}

/**
 * Like `quorumActiveWithin`, but also counts peers whose replies are stuck behind a large message. That is enough to
 * remain the leader, but it does not prove leadership.
 */
function quorumActiveOrBusy(core: RaftCore, leader: RaftLeader, ticks: number): boolean {
  return hasQuorum(core.configuration, (id) => {
    if (id === core.id) return true;
    const peer = peerOf(leader, id);
    return peer !== undefined && (isActive(core, peer, ticks) || isBusy(core, peer, ticks));
  });
}

/** Probes each peer that has not acknowledged a completely sent snapshot within an election timeout. */
function retryAfterSnapshot(core: RaftCore, leader: RaftLeader): void {
  for (const peer of leader.peers) {
    if (peer.state.kind !== 'snapshot' || peer.state.sentAtTick === null) continue;
    if (core.now - peer.state.sentAtTick < core.config.electionTicks) continue;
    peer.becomeProbe(core.log.lastIndex + 1);
    leader.sendDue = true;
  }
}
