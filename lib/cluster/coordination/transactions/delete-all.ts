// Chooses the znodes that one step of deleting a subtree deletes.
import { utf8Length } from '../../../base/primitives/index.js';
import type { DeleteAllOp, TreeView } from '../../../consensus/state/index.js';
import type { ZnodeCaller } from '../caller.js';

/** A step ends with the znode that reaches one of these limits. It costs no more than a transaction of deletions. */
const ZNODES_PER_STEP = 1_000;
const PATH_BYTES_PER_STEP = 256 << 10;
const DATA_BYTES_PER_STEP = 8 << 20;
/** The work of deleting one znode, and of each character of its path. Two full steps use up a caller's share. */
const DELETION_BYTES = 2_048;
const PATH_WEIGHT = 8;

/**
 * Lists the znodes for one step of `delete_all`, children first. This master's tree may lag, so the step may delete
 * nothing, but the master has caught up when it replies. A denied znode is passed on for apply to refuse, so that a
 * resent step gets its first reply.
 */
export function planDeleteAll(tree: TreeView, caller: ZnodeCaller, top: string): DeleteAllOp {
  const descendants: string[] = [];
  let pathBytes = 0;
  let dataBytes = 0;
  for (const { path, dataLength } of tree.bottomUp(top)) {
    if (caller.refusal('tree.write', path) !== null)
      return { op: 'delete-all', path: top, descendants: [], denied: highestDenied(caller, top, path) };
    descendants.push(path);
    pathBytes += utf8Length(path);
    dataBytes += dataLength;
    if (
      descendants.length >= ZNODES_PER_STEP ||
      pathBytes >= PATH_BYTES_PER_STEP ||
      dataBytes >= DATA_BYTES_PER_STEP
    )
      break;
  }
  return { op: 'delete-all', path: top, descendants, denied: '' };
}

/** Returns the first denied znode on the way from `top` to `denied`. The caller must not learn the names below it. */
function highestDenied(caller: ZnodeCaller, top: string, denied: string): string {
  for (let end = denied.indexOf('/', top.length + 1); end > 0; end = denied.indexOf('/', end + 1))
    if (!caller.allows('tree.write', denied.slice(0, end))) return denied.slice(0, end);
  return denied;
}

/** Estimates the work of planning and applying a step, which a short request causes (see `extraWorkBytes`). */
export function deleteAllWorkBytes({ descendants, denied }: DeleteAllOp): number {
  if (denied !== '') return ZNODES_PER_STEP * DELETION_BYTES;
  return descendants.reduce((bytes, path) => bytes + DELETION_BYTES + PATH_WEIGHT * path.length, 0);
}
