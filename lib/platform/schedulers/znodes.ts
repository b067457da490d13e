// The znodes of a scheduler: `lock` is its replicas' election, `data` is for its program, and `active` fences off former
// replicas.
import { utf8Decode } from '../../base/primitives/index.js';
import {
  OPEN_ACL,
  type AclIdentity,
  type PlainCommand,
  type RecordsWrite,
  type TransactionOp,
  type TreeTransaction,
  type TreeView,
} from '../../consensus/state/index.js';

const DELETIONS_PER_COMMAND = 500;
/** Limits the paths in one command, since paths can be long and a command's size is limited. */
const PATH_CHARACTERS_PER_COMMAND = 200_000;

/** The identity with which the masters write znodes, and to which no ACL applies. */
const MASTER: readonly AclIdentity[] = [{ scheme: 'super', id: '' }];

/**
 * Returns the path of the znode that each newly active replica recreates. A check of its czxid therefore passes for as long
 * as no other replica has been active. Its data names the replica's latest stream.
 */
export function fencePath(path: string): string {
  return `${path}/active`;
}

/** Returns whether a replica's election znode (`contender`, with the czxid `token`) holds the lock of the scheduler at `path`. */
export function holdsLock(
  tree: TreeView,
  path: string,
  { contender, token }: { readonly contender: string; readonly token: number },
): boolean {
  return (
    contender.startsWith(`${path}/lock/`) &&
    tree.exists(contender)?.czxid === token &&
    !tree.stillWaits(contender)
  );
}

export function createZnodeOp(path: string, data: Uint8Array = new Uint8Array(0)): TransactionOp {
  return { op: 'create-with-parents', path, data, fromDepth: 1, acl: OPEN_ACL, mode: 'persistent', ttlMs: 0 };
}

export function deleteZnodeOp(path: string): TransactionOp {
  return { op: 'delete', path, version: -1 };
}

export function masterTransaction(ops: readonly TransactionOp[]): TreeTransaction {
  return { kind: 'tree-transaction', identities: MASTER, owner: null, ops };
}

/** Returns the command that commits a transaction and a write of records together. */
export function withZnodes(transaction: TreeTransaction, command: RecordsWrite): PlainCommand {
  return { kind: 'with-transaction', fence: null, transaction, command };
}

/** Returns as many znodes of a subtree as one command deletes, each after all of its children. */
export function firstToDelete(tree: TreeView, top: string): string[] {
  const doomed: string[] = [];
  let characters = 0;
  const stack = [{ path: top, isListed: false }];
  while (
    stack.length > 0 &&
    doomed.length < DELETIONS_PER_COMMAND &&
    characters < PATH_CHARACTERS_PER_COMMAND
  ) {
    const next = stack.at(-1)!;
    if (next.isListed) {
      doomed.push(stack.pop()!.path);
      characters += next.path.length;
      continue;
    }
    next.isListed = true;
    // List only as many children as the command still takes. If there are more, the command is full before it reaches their
    // parent.
    let left = DELETIONS_PER_COMMAND - doomed.length;
    tree.forEachChild(next.path, (bytes, from, to) => {
      if (left-- > 0) stack.push({ path: `${next.path}/${utf8Decode(bytes, from, to)}`, isListed: false });
    });
  }
  return doomed;
}
