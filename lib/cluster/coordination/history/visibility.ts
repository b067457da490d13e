import { TepuiError } from '../../../base/primitives/index.js';
import { allows, PERMISSION, type AclEntry, type TreeView } from '../../../consensus/state/index.js';
import type { ZnodeCaller } from '../caller.js';

/** Returns whether the caller sees a znode with this ACL. The rule is the same for states and for changes. */
export function isVisible(caller: ZnodeCaller, path: string, acl: readonly AclEntry[]): boolean {
  return allows(acl, PERMISSION.read, caller.identities) && caller.allows('tree.read', path);
}

/** Throws if the caller may not read the znode that its request names. Filtering it out would make it look absent. */
export function requireReadable(caller: ZnodeCaller, tree: TreeView, path: string): void {
  const refusal = caller.refusal('tree.read', path);
  if (refusal !== null) throw refusal;
  const acl = tree.acl(path);
  if (acl !== null && !allows(acl, PERMISSION.read, caller.identities))
    throw new TepuiError('NO_AUTH', `no permission to read ${path}`);
}
