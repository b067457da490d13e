// The call OpenScheduler, with which the clients of release 0.5.0 keep a scheduler in znodes.
import { TepuiError, randomHex, type Random } from '../../../base/primitives/index.js';
import {
  OPEN_ACL,
  type StateMachine,
  type TransactionOp,
  type TreeView,
} from '../../../consensus/state/index.js';
import { schedulerPathOf } from '../../../protocol/auth/index.js';
import { TASK_DIRECTORIES, schedulerHeadCodec, type api } from '../../../protocol/wire/index.js';
import { checkNewScheduler } from '../api/create.js';
import { headKey, readHead, wasTornDown } from '../records.js';
import { frameworkOf, readZnodeScheduler, updateHead } from './stored.js';

const CHILDREN = ['status', 'data', 'tasks', ...TASK_DIRECTORIES];
const PERSISTENT = { acl: OPEN_ACL, mode: 'persistent', ttlMs: 0 } as const;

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
      `the masters run the queue of scheduler ${name}; upgrade this program's Tepui client`,
    );
  const stored = readZnodeScheduler(state.tree, path);
  if (czxid !== 0 && (stored?.stat.czxid !== czxid || stored.head.removing))
    throw new TepuiError('FRAMEWORK_REMOVED', `scheduler ${name} has been removed`);
  if (stored === null) return creation(state, principal, name, randomHex(random, 16));
  const { head, stat } = stored;
  if (head.removing)
    throw new TepuiError('OVERLOADED', `an earlier scheduler ${name} is still being removed`);
  const repairs = head.finished ? [] : missingChildren(state.tree, path);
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
    container === null
      ? { op: 'create-with-parents', path, data, fromDepth: 1, ...PERSISTENT }
      : { op: 'set', path, data, version: container.version },
    ...missingChildren(tree, path),
  ];
}

/** Returns the operations that recreate a scheduler's deleted child znodes, which a replica needs to launch or finish. */
function missingChildren(tree: TreeView, head: string): TransactionOp[] {
  return CHILDREN.map((child) => `${head}/${child}`)
    .filter((path) => tree.exists(path) === null)
    .map((path) => ({ op: 'create', path, data: new Uint8Array(0), ...PERSISTENT }));
}
