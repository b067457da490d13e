import { pathFault, TepuiError } from '../../base/primitives/index.js';
import {
  allows,
  PERMISSION,
  type AclEntry,
  type Refusal,
  type StateMachine,
  type ZnodeView,
} from '../../consensus/state/index.js';
import type { api } from '../../protocol/wire/index.js';
import { visibleAcl } from './acl.js';
import type { ZnodeCaller } from './caller.js';

/** The most children that one reply may list. Listing more would block the event loop for other clients. */
const LISTED_CHILDREN = 100_000;
/** The limit on the total size of the listed children's names. More would not fit into a message to the client. */
const LISTED_BYTES = 4 << 20;

export interface ZnodeRead {
  readonly znode: ZnodeView;
  readonly children: readonly string[];
  readonly acl: readonly AclEntry[];
}

/** Reads a znode from this master's state. Returns null if it does not exist, and throws if the read is refused. */
export function readZnode(
  stateMachine: StateMachine,
  caller: ZnodeCaller,
  request: Omit<api.ReadZnodeRequest, 'consistency'>,
): ZnodeRead | null {
  const { path } = request;
  const { tree, limits } = stateMachine;
  // A sequential znode's path may be a little longer than the limit, so only a path far beyond it is an error.
  if (path.length > 2 * limits.pathBytes)
    throw new TepuiError(
      'TOO_LARGE',
      `a path of ${path.length} characters; the limit is ${limits.pathBytes}`,
    );
  const fault = pathFault(path);
  if (fault !== null) throw new TepuiError('BAD_PATH', fault);
  const denial = caller.refusal('tree.read', path);
  if (denial !== null) throw denial;
  const znode = request.without_data ? tree.peek(path) : tree.get(path);
  if (znode === null) return null;
  // As in ZooKeeper's getACL, a client that may change an ACL may also read it.
  const onlyAcl = request.acl && request.without_data && !request.children;
  if (!allows(znode.acl, PERMISSION.read | (onlyAcl ? PERMISSION.admin : 0), caller.identities))
    throw new TepuiError('NO_AUTH', `no permission to read ${path}`);
  const tooMany = request.children ? listingFault(stateMachine, path, znode.stat.numChildren) : null;
  if (tooMany !== null) throw new TepuiError(tooMany.code, tooMany.message);
  return {
    znode: request.without_data ? { ...znode, data: new Uint8Array(0) } : znode,
    children: request.children ? tree.children(path)! : [],
    acl: request.acl ? visibleAcl(znode.acl, caller.identities) : [],
  };
}

/** Returns a refusal if the znode's children are too many for one reply, or null. */
function listingFault({ tree }: StateMachine, path: string, children: number): Refusal | null {
  if (children > LISTED_CHILDREN) {
    const message = `${path} has ${children} children; at most ${LISTED_CHILDREN} are listed`;
    return { code: 'TOO_LARGE', message };
  }
  if (tree.childBytes(path) <= LISTED_BYTES) return null;
  const message = `the names of the children of ${path} are more than ${LISTED_BYTES} bytes`;
  return { code: 'TOO_LARGE', message };
}
