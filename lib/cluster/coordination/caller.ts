import type { TepuiError } from '../../base/primitives/index.js';
import type { AclIdentity } from '../../consensus/state/index.js';

export type ZnodeAction = 'tree.read' | 'tree.write';

/** The rights of a gRPC client in the tree. They follow changes of tokens and policies while its call lasts. */
export interface ZnodeCaller {
  /** The name by which limits are counted: the team or principal, or the client's host if it has no credentials. */
  readonly name: string;
  /** Returns the account that pays for these writes. Without writes, it is the caller's own. */
  accountFor(ops: readonly { readonly path: string }[]): number;
  /** The identities that the ACLs of znodes are checked against. The array never changes. */
  readonly identities: readonly AclIdentity[];
  /** Returns the error if the policies forbid the action on the path, or null. A refusal goes to the audit log. */
  refusal(action: ZnodeAction, path: string): TepuiError | null;
  /** Returns the error if the caller may not change the znode's ACL, or null. Call it in addition to `refusal`. */
  aclRefusal(path: string): TepuiError | null;
  /** Returns whether `refusal` would return null, without an entry in the audit log. Use it to filter. */
  allows(action: ZnodeAction, path: string): boolean;
  /** Returns a short text that is equal on all masters, and that changes when what the caller may read changes. */
  rightsFingerprint(): string;
}
