import { countsQuota, type TreeOp, type TreeView } from '../../state/index.js';

/** More than a connection may have under way: a count can go through the whole tree. */
const COUNT_BYTES = 2 ** 29;

/**
 * What a write makes every member go through beyond its own bytes, as far as that shows before it is done. A thousand short
 * requests fit into one entry, which is applied in one turn of the loop and is part of one cut.
 */
export function hiddenBytes(tree: TreeView, ops: readonly TreeOp[]): number {
  let bytes = 0;
  for (const op of ops) {
    // The record is written again, with its data.
    if (op.op === 'set-acl') bytes += tree.exists(op.path)?.dataLength ?? 0;
    else if (op.op === 'create' && countsQuota(op.path)) return COUNT_BYTES;
  }
  return bytes;
}
