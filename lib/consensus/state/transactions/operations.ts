// The operations that a transaction has in addition to ZooKeeper's.
import { ANY_VERSION, LEVEL_OF } from '../../../base/primitives/index.js';
import { textFault } from '../checks.js';
import type { Refusal } from '../command-context.js';
import type { StateLimits } from '../limits.js';
import { PERMISSION } from '../tree/acl.js';
import { applyOp } from '../tree/apply.js';
import { applyCheck, applySet } from '../tree/change.js';
import { contenderName } from '../tree/contenders.js';
import { applyCreate, isSequential, MAX_SEQUENCE_SUFFIX_LENGTH, sequenceNumber } from '../tree/create.js';
import { otherSemaphoreLimit, SIBLINGS_PER_COMMAND, siblingsToCheck, stillWaits } from '../tree/fences.js';
import {
  EMPTY_OUTCOME,
  refused,
  type OpContext,
  type OpOutcome,
  type TreeTables,
} from '../tree/op-context.js';
import { allows } from '../tree/schemes.js';
import type { AclEntry, CreateMode } from '../tree/types.js';
import { deleteAll } from './delete-all.js';
import type { TransactionOp } from './types.js';
import { refusal } from '../refusals/refusal.js';
import { syntaxFault } from '../tree/paths.js';

/** The most ancestors that one transaction may create. Stored results depend on both limits. */
const PARENTS_PER_TRANSACTION = 1_000;
const CONTENDERS_PER_LOCK = 10_000;

/** A contender joins the queue, follows its znode, and deletes it. */
const CONTENDER_PERMISSIONS = [PERMISSION.create, PERMISSION.read, PERMISSION.delete];

const NO_DATA = new Uint8Array(0);

/** The context of a transaction's operations. */
export interface TransactionContext extends OpContext {
  /** The number of ancestors that the transaction has created so far. */
  parents: number;
  /** The number of locks' children that the transaction's fences and semaphores have looked at so far. */
  siblings: number;
}

/** Returns whether the operation creates the contender of a lock or a semaphore. */
export function isContend(op: TransactionOp): op is Op<'contend' | 'contend-shared'> {
  return op.op === 'contend' || op.op === 'contend-shared';
}

/** Returns whether the operation creates a znode whose name ends with a sequence number. */
export function createsSequential(op: TransactionOp): boolean {
  return isContend(op) || ('mode' in op && isSequential(op.mode));
}

/** Returns a refusal if no znode can have the path, or for `sequential`, the path with a sequence number. */
export function znodePathFault(path: string, sequential: boolean, limits: StateLimits): Refusal | null {
  const long = textFault('path', path, limits.pathBytes + MAX_SEQUENCE_SUFFIX_LENGTH);
  if (long !== null) return long;
  return syntaxFault(sequential ? `${path}0` : path, 'BAD_PATH');
}

/** Applies one operation. A refused operation may have created ancestors, which the undo log takes back. */
export function applyTransactionOp(tree: TreeTables, at: TransactionContext, op: TransactionOp): OpOutcome {
  const { path } = op;
  const fault = znodePathFault(path, createsSequential(op), at.context.limits);
  if (fault !== null) return refused(fault);
  switch (op.op) {
    case 'create':
    case 'set':
    case 'delete':
    case 'set-acl':
    case 'check':
      return applyOp(tree, at, op);
    case 'check-absent': {
      if (tree.nodes.find(path) < 0) return EMPTY_OUTCOME;
      const readable = applyCheck(tree, at, { op: 'check', path, version: ANY_VERSION });
      return readable.ok ? refused(refusal('nodeExists', path)) : readable;
    }
    case 'check-czxid':
      return checkCzxid(tree, at, op);
    case 'create-with-parents':
      return createWithParents(tree, at, op);
    case 'contend':
    case 'contend-shared':
      return contend(tree, at, op);
    case 'put':
      return put(tree, at, op);
    case 'delete-all':
      return deleteAll(tree, at, op);
  }
}

type Op<Name extends TransactionOp['op']> = Extract<TransactionOp, { readonly op: Name }>;

function createWithParents(
  tree: TreeTables,
  at: TransactionContext,
  op: Op<'create-with-parents'>,
): OpOutcome {
  const { path, data, acl, mode, ttlMs } = op;
  const parents = createParents(tree, at, op, (ancestor) =>
    applyCreate(tree, at, emptyZnode(ancestor, acl, 'persistent')),
  );
  return parents.ok ? applyCreate(tree, at, { op: 'create', path, data, acl, mode, ttlMs }) : parents;
}

/** The caller names no ACL, so the new znodes inherit one. Otherwise they would be open to all below a private znode. */
function put(tree: TreeTables, at: TransactionContext, op: Op<'put'>): OpOutcome {
  const { nodes } = tree;
  const { path, data, ephemeral } = op;
  if (path === '/' && ephemeral) return refused(refusal('nodeExists', path));
  if (!ephemeral && nodes.find(path) >= 0)
    return applySet(tree, at, { op: 'set', path, data, version: ANY_VERSION });
  const create = (one: string, mode: CreateMode, bytes: Uint8Array): OpOutcome => {
    const acl = nodes.aclOf(nodes.findParent(one));
    return applyCreate(tree, at, { ...emptyZnode(one, acl, mode), data: bytes }, acl);
  };
  const parents = createParents(tree, at, op, (ancestor) => create(ancestor, 'persistent', NO_DATA));
  return parents.ok ? create(path, ephemeral ? 'ephemeral' : 'persistent', data) : parents;
}

function checkCzxid(
  tree: TreeTables,
  at: TransactionContext,
  { path, czxid, version }: Op<'check-czxid'>,
): OpOutcome {
  const row = tree.nodes.find(path);
  if (row < 0) return refused(refusal('fenceGone', path));
  const checked = applyCheck(tree, at, { op: 'check', path, version });
  const found = tree.nodes.czxid.get(row);
  if (!checked.ok && checked.code === 'NO_AUTH') return checked;
  if (found !== czxid) return refused(refusal('fenceRecreated', path, found, czxid));
  if (tree.level() < LEVEL_OF.grantedFences) return checked;
  at.siblings += siblingsToCheck(tree.nodes, row, path);
  if (at.siblings > SIBLINGS_PER_COMMAND) return refused(refusal('tooManySiblings', SIBLINGS_PER_COMMAND));
  return stillWaits(tree.nodes, row, path) ? refused(refusal('fenceWaits', path)) : checked;
}

/** The contender and its new ancestors inherit an ACL, so that whoever may not use a lock cannot disturb its contenders. */
function contend(tree: TreeTables, at: TransactionContext, op: Op<'contend' | 'contend-shared'>): OpOutcome {
  const { nodes } = tree;
  const parents = createParents(tree, at, op, (ancestor) => createProvisional(tree, at, ancestor));
  if (!parents.ok) return parents;
  const { data } = op;
  const lock = nodes.findParent(op.path);
  if (nodes.children(lock) >= CONTENDERS_PER_LOCK)
    return refused(refusal('tooManyContenders', CONTENDERS_PER_LOCK));
  const acl = nodes.aclOf(lock);
  if (!CONTENDER_PERMISSIONS.every((permission) => allows(acl, permission, at.identities))) {
    return refused(refusal('lockAcl'));
  }
  const limit = op.op === 'contend' ? null : op.limit;
  if (limit !== null && limit > 0) {
    at.siblings += nodes.children(lock);
    if (at.siblings > SIBLINGS_PER_COMMAND) return refused(refusal('tooManySiblings', SIBLINGS_PER_COMMAND));
    const other = otherSemaphoreLimit(nodes, lock, limit);
    if (other !== null) return refused(refusal('semaphoreLimit', other, limit));
  }
  const path =
    tree.level() < LEVEL_OF.grantedFences
      ? op.path
      : contenderPath(op.path, nodes.creations.get(lock), limit);
  return applyCreate(tree, at, { ...emptyZnode(path, acl, 'ephemeral-sequential'), data }, acl);
}

/** Replaces the proposer's `_c_UUID-lock-` or `_c_UUID-latch-`, as in release 0.5.0, by a name that kazoo knows too. */
function contenderPath(path: string, creations: number, limit: number | null): string {
  const nameAt = path.lastIndexOf('/') + 1;
  const stem = /^(.*)-(?:lock|latch)-$/.exec(path.slice(nameAt))?.[1];
  return stem === undefined
    ? path
    : path.slice(0, nameAt) + contenderName(stem, sequenceNumber(creations), limit);
}

function createProvisional(tree: TreeTables, at: OpContext, path: string): OpOutcome {
  const { nodes } = tree;
  const acl = nodes.aclOf(nodes.findParent(path));
  const outcome = applyCreate(tree, at, emptyZnode(path, acl, 'container'), acl);
  if (outcome.ok) nodes.setProvisional(nodes.find(path), true);
  return outcome;
}

function emptyZnode(path: string, acl: readonly AclEntry[], mode: CreateMode): Op<'create'> {
  return { op: 'create', path, data: NO_DATA, acl, mode, ttlMs: 0 };
}

function createParents(
  tree: TreeTables,
  at: TransactionContext,
  { path, fromDepth }: { readonly path: string; readonly fromDepth: number },
  create: (ancestor: string) => OpOutcome,
): OpOutcome {
  const missing: string[] = [];
  for (let end = path.lastIndexOf('/'); end > 0; end = path.lastIndexOf('/', end - 1)) {
    const ancestor = path.slice(0, end);
    if (tree.nodes.find(ancestor) >= 0) break;
    if (++at.parents > PARENTS_PER_TRANSACTION)
      return refused(refusal('tooManyParents', PARENTS_PER_TRANSACTION));
    missing.push(ancestor);
  }
  const highest = missing.at(-1);
  if (highest !== undefined && highest.split('/').length - 1 < fromDepth)
    return refused(refusal('noAncestor', highest));
  for (const ancestor of missing.toReversed()) {
    const outcome = create(ancestor);
    if (!outcome.ok) return outcome;
  }
  return EMPTY_OUTCOME;
}
