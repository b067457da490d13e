import type { NodeTable } from './nodes.js';
import { CONTAINER, PERSISTENT } from './owner.js';
import type { TreeOp } from './types.js';
import type { UndoLog } from './undo.js';

/**
 * Makes a provisional znode persistent, and leaves any other znode as it is. A _provisional_ znode is a container that
 * a lock has created on its path. No client has asked for its deletion, so it must stay once a client relies on it.
 * Call this before the znode is changed.
 */
export function keepIfProvisional(nodes: NodeTable, row: number, undo: UndoLog | null): void {
  if (!nodes.isProvisional(row)) return;
  nodes.setProvisional(row, false);
  nodes.setOwner(row, PERSISTENT);
  const path = nodes.path(row);
  // Find the znode by path, because rolling back a later delete may re-create it in another row.
  undo?.push(() => {
    const again = nodes.find(path);
    nodes.setProvisional(again, true);
    nodes.setOwner(again, CONTAINER);
  });
}

/**
 * Keeps the provisional znode on which a ZooKeeper client's successful op relies: the znode that it has checked, or the
 * parent of kazoo's contender. Unlike Curator, kazoo creates a lock's znode only once, and fails for good without it.
 */
export function keepForZooKeeperClient(nodes: NodeTable, op: TreeOp): void {
  if (op.op === 'check') keepIfProvisional(nodes, nodes.find(op.path), null);
  else if (op.op === 'create' && op.path.endsWith('lock__'))
    keepIfProvisional(nodes, nodes.findParent(op.path), null);
}
