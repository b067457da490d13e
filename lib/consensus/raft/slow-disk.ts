// Decides whether a leader whose own write hangs should hand over. Such a leader applies nothing but still sends
// heartbeats, so its followers would never replace it. A hand-over helps only if the other disks work. When all disks
// stall together, as on shared storage, an election would only prolong the pause.
import { appendAsLeader } from './append.js';
import { peerOf, type RaftCore, type RaftLeader } from './core.js';
import { hasQuorum } from './quorum.js';
import { isActive } from './sending.js';
import type { LogIndex } from './types.js';

/**
 * Tests the other members' disks once the leader's write has taken half an election timeout. Entries from before that
 * prove nothing, because the others may have synced them just before their own disks stalled. So the leader appends a
 * no-op entry. Call it on each tick.
 */
export function watchOtherDisks(core: RaftCore, leader: RaftLeader): void {
  const write = core.outstandingWrite;
  if (write === null || core.now - write.sinceTick < core.config.electionTicks / 2) return;
  // The target of a transfer needs the whole log, so the log must not grow meanwhile.
  if (leader.diskTest === null && leader.transfer === null && hasQuorumOfOthers(core, leader, 0))
    leader.diskTest = { index: appendTestEntry(core, leader), passedTick: null };
  const test = leader.diskTest;
  if (test === null) return;
  if (hasQuorumOfOthers(core, leader, test.index)) test.passedTick ??= core.now;
  else test.passedTick = null;
}

/** Returns whether a quorum of other members has been ahead of the leader's hung write for an election timeout. */
export function onlyOwnDiskHangs(core: RaftCore, leader: RaftLeader): boolean {
  const passedTick = leader.diskTest?.passedTick ?? null;
  return passedTick !== null && core.now - passedTick >= core.config.electionTicks;
}

/**
 * Reuses the previous test's entry if nothing has followed it. Otherwise, on a disk that is always slow, the write of
 * each such entry would cause the next.
 */
function appendTestEntry(core: RaftCore, leader: RaftLeader): LogIndex {
  if (leader.lastDiskTestIndex !== core.log.lastIndex)
    leader.lastDiskTestIndex = appendAsLeader(core, leader, 'noop', new Uint8Array(0));
  return leader.lastDiskTestIndex;
}

/** Returns whether the peers that answer and have synced `index` are a quorum without the leader. */
function hasQuorumOfOthers(core: RaftCore, leader: RaftLeader, index: LogIndex): boolean {
  return hasQuorum(core.configuration, (id) => {
    const peer = peerOf(leader, id);
    return peer !== undefined && peer.match >= index && isActive(core, peer, core.config.electionTicks - 1);
  });
}
