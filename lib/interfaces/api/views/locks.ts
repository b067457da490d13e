// Who has a lock, and who waits for it. The generators yield now and then, for `inSlices`.
import { LOCK_LIMITS, LockQueue } from '../../../cluster/coordination/index.js';
import type { Replica } from '../../../consensus/replica/index.js';
import { PERMISSION, allows, hasLockName, type TreeView } from '../../../consensus/state/index.js';
import type { Access } from '../../../protocol/auth/index.js';
import type { api } from '../../../protocol/wire/index.js';

const SHOWN_CONTENDERS = 100;
const SHOWN_BYTES = 256;
const CHILDREN_PER_YIELD = 10;

interface LockViewer {
  readonly replica: Replica;
  readonly access: Pick<Access, 'allows'>;
}

/** Returns the lock at `path`, or undefined if the znode is none. */
export function* lockAt(viewer: LockViewer, path: string): Generator<void, api.ZnodeLock | undefined> {
  return (yield* locksAt(viewer, [path], SHOWN_CONTENDERS)).get(path);
}

/** Returns the locks among the znodes, by path. All znodes together may have as many children as one lock. */
export function* locksAt(
  viewer: LockViewer,
  paths: readonly string[],
  shownContenders: number,
): Generator<void, Map<string, api.ZnodeLock>> {
  const tree = (): TreeView => viewer.replica.stateMachine.tree;
  const childCount = (path: string): number => tree().exists(path)?.numChildren ?? 0;
  const locks = new Map<string, api.ZnodeLock>();
  let { children, childBytes } = LOCK_LIMITS;
  for (const path of paths.filter(childCount).sort((a, b) => childCount(a) - childCount(b))) {
    if (!mayRead(viewer, path)) continue;
    if ((children -= childCount(path)) < 0 || (childBytes -= tree().childBytes(path)) < 0) break;
    const queue = new LockQueue(tree(), path);
    while (queue.read(tree(), CHILDREN_PER_YIELD) > 0) yield;
    const contenders = queue.contenders.map((contender) => contender.path);
    if (!contenders.some(hasLockName)) continue;
    locks.set(path, {
      total: contenders.length,
      holding: queue.granted.size,
      contenders: contenders.slice(0, shownContenders).map((one) => describeContender(viewer, one)),
    });
  }
  return locks;
}

function describeContender(viewer: LockViewer, path: string): api.ZnodeContender {
  const node = mayRead(viewer, path) ? viewer.replica.stateMachine.tree.peek(path) : null;
  return {
    name: path.slice(path.lastIndexOf('/') + 1),
    value: Uint8Array.from(node?.data.subarray(0, SHOWN_BYTES) ?? []),
    value_length: node?.stat.dataLength ?? 0,
    session: node?.stat.ephemeralOwner ?? '',
    token: node?.stat.czxid ?? 0,
    created_at_ms: node?.stat.ctimeMs ?? 0,
  };
}

function mayRead({ replica, access }: LockViewer, path: string): boolean {
  const acl = replica.stateMachine.tree.acl(path);
  return acl !== null && allows(acl, PERMISSION.read, []) && access.allows('tree.read', { path });
}
