import { assert } from '../../../lib/base/primitives/index.js';
import type { PeerProgress } from '../../../lib/consensus/raft/types.js';
import type { RaftNodeView } from '../../../lib/consensus/raft/view.js';

/**
 * Checks the invariants of one node, which hold after every input whatever the others do. Labels such as S11, which the
 * cluster's checks use too, each name one property of the protocol.
 */
export function checkNode(node: RaftNodeView): void {
  checkOrder(node);
  if (node.role === 'leader') checkLeader(node);
}

/** Checks that applied ≤ handed out ≤ commit ≤ last, stable ≤ last, and the last entry's term ≤ the node's term (S11). */
function checkOrder(node: RaftNodeView): void {
  const { id, applied, handedOut, commit, lastIndex, stableIndex } = node;
  assert(
    applied <= handedOut && handedOut <= commit && commit <= lastIndex,
    () => `S11 order: ${indexesOf(node)}`,
  );
  assert(stableIndex <= lastIndex, () => `S11 stable beyond the end: ${indexesOf(node)}`);
  assert(
    node.firstIndex <= applied + 1 || node.baseIndex() > applied,
    () => `S11 log begins late: ${indexesOf(node)}`,
  );
  const lastTerm = node.termAt(lastIndex) ?? 0;
  assert(lastTerm <= node.term, () => `S11 ${id}: last entry of term ${lastTerm}, own term ${node.term}`);
}

function checkLeader(node: RaftNodeView): void {
  const { id, lastIndex } = node;
  assert(
    node.leader === id && node.vote === id,
    () => `S2 ${id} leads term ${node.term} it did not vote itself for`,
  );
  assert(node.uncommittedBytes >= 0, () => `S16 ${id}: ${node.uncommittedBytes} uncommitted bytes`);
  for (const peer of node.peers()) {
    assert(
      0 <= peer.match && peer.match < peer.next && peer.next <= lastIndex + 1,
      () => `S16 progress: ${progressOf(node, peer)}`,
    );
    assert(peer.inflightMessages <= node.maxInflightMessages, () => `S16 window: ${progressOf(node, peer)}`);
    assert(
      peer.state === 'replicate' || peer.inflightMessages === 0,
      () => `S16 in flight while not streaming: ${progressOf(node, peer)}`,
    );
  }
  // Count pending changes only after the leader's first commit, since inherited ones may be committed without its
  // knowing.
  const settled = node.commit >= (node.leadingFrom ?? 0);
  assert(
    !settled || node.uncommittedConfigurations <= 1,
    () => `S17 ${id}: ${node.uncommittedConfigurations} pending changes`,
  );
}

function indexesOf({ id, applied, handedOut, commit, stableIndex, lastIndex }: RaftNodeView): string {
  return `${id}: applied ${applied}, handed out ${handedOut}, commit ${commit}, stable ${stableIndex}, last ${lastIndex}`;
}

function progressOf({ id, lastIndex }: RaftNodeView, peer: PeerProgress): string {
  return (
    `${id}: ${peer.id} ${peer.state} match ${peer.match} next ${peer.next} last ${lastIndex}, ` +
    `in flight ${peer.inflightMessages} messages, ${peer.inflightBytes} B`
  );
}
