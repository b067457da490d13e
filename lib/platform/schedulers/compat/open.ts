// The call OpenScheduler, which keeps a framework's id in a znode, in the format of release 0.5.0's schedulers.
import { TepuiError, randomHex, type Random } from '../../../base/primitives/index.js';
import type { StateMachine, TransactionOp, TreeView } from '../../../consensus/state/index.js';
import { schedulerPathOf } from '../../../protocol/auth/index.js';
import { schedulerHeadCodec, type api } from '../../../protocol/wire/index.js';
import { checkNewScheduler } from '../api/create.js';
import { headKey, readHead, wasTornDown } from '../records.js';
import { createZnodeOp } from '../znodes.js';
import { frameworkOf, readZnodeScheduler, updateHead } from './stored.js';

/**
 * Returns the reply to OpenScheduler, or the operations that must be committed before there is one. Throws a TepuiError
 * if the call is refused.
 */
export function planOpen(
  state: StateMachine,
  random: Random,
  principal: string,
  { name, czxid }: api.OpenSchedulerRequest,
): api.OpenSchedulerReply | TransactionOp[] {
  const path = schedulerPathOf(principal, name);
  if (readHead(state, headKey(name, path)) !== null)
    throw new TepuiError(
      'UNSUPPORTED',
      `the masters run the queue of scheduler ${name}; open it with a client's Scheduler, or use another name`,
    );
  const stored = readZnodeScheduler(state.tree, path);
  if (czxid !== 0 && (stored?.stat.czxid !== czxid || stored.head.removing))
    throw new TepuiError('FRAMEWORK_REMOVED', `scheduler ${name} has been removed`);
  if (stored === null) return creation(state, principal, name, randomHex(random, 16));
  const { head, stat } = stored;
  if (head.removing)
    throw new TepuiError('OVERLOADED', `an earlier scheduler ${name} is still being removed`);
  const repairs = head.finished ? [] : missingData(state.tree, path);
  if (repairs.length > 0)
    return [{ op: 'check-czxid', path, czxid: stat.czxid, version: stat.version }, ...repairs];
  if (head.finished || !wasTornDown(frameworkOf(state, stored)))
    return { path, czxid: stat.czxid, version: stat.version, head };
  if (czxid === 0) return updateHead(stored, { framework_id: randomHex(random, 16) });
  const message = `the framework of scheduler ${name} was torn down; start the program again to go on with its tasks`;
  throw new TepuiError('FRAMEWORK_REMOVED', message);
}

function creation(
  state: StateMachine,
  principal: string,
  name: string,
  frameworkId: string,
): TransactionOp[] {
  const { tree } = state;
  const path = schedulerPathOf(principal, name);
  checkNewScheduler(state, principal, name, path);
  const data = schedulerHeadCodec.encode({
    framework_id: frameworkId,
    finished: false,
    retention_ms: 0,
    removing: false,
  });
  const container = tree.exists(path);
  return [
    container === null ? createZnodeOp(path, data) : { op: 'set', path, data, version: container.version },
    ...missingData(tree, path),
  ];
}

/** Returns the operation that creates the znode for the program's own data, unless that znode exists. */
function missingData(tree: TreeView, path: string): TransactionOp[] {
  return tree.exists(`${path}/data`) === null ? [createZnodeOp(`${path}/data`)] : [];
}
