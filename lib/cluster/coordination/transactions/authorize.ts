// Turns a client's transaction into the state machine's, if it is valid and the caller's policies allow it.
import { ANY_VERSION, randomHex, TepuiError, type Random } from '../../../base/primitives/index.js';
import type { Replica } from '../../../consensus/replica/index.js';
import {
  createsSequential,
  isContend,
  isQuotaStatsPath,
  MAX_TTL_MS,
  OPEN_ACL,
  OPERATIONS_PER_TRANSACTION,
  wasRolledBackSince,
  znodePathFault,
  type CreateMode,
  type Refusal,
  type Transaction,
  type TransactionOp,
} from '../../../consensus/state/index.js';
import type { api } from '../../../protocol/wire/index.js';
import { aclBytes, parseAcl } from '../acl.js';
import type { ZnodeCaller } from '../caller.js';
import { QUOTA_STATS_PER_MULTI } from '../connections/index.js';
import { parseSessionKey } from '../znode-sessions/index.js';
import { planDeleteAll } from './delete-all.js';

/** The most ancestors that the paths of a transaction's operations with parents may have. Each needs a policy check. */
const ANCESTORS_PER_TRANSACTION = 10_000;
/** The limit on an ACL that parents get too, because every master processes the ACL once for each parent. */
const PARENTS_ACL_BYTES = 4_096;

/** A refusal, with the position of the operation that caused it, or null if it concerns the whole transaction. */
export interface TransactionRefusal extends Refusal {
  readonly operation: number | null;
}

export interface AuthorizeContext {
  readonly caller: ZnodeCaller;
  readonly replica: Replica;
  readonly random: Random;
}

/** Returns the transaction for the state machine, with one operation for each of the client's, or the first refusal. */
export function authorizeTransaction(
  { operations, znode_session }: api.Transaction,
  context: AuthorizeContext,
): Transaction | TransactionRefusal {
  const { caller, replica } = context;
  let operation: number | null = null;
  try {
    if (operations.length > OPERATIONS_PER_TRANSACTION) {
      const message = `a transaction of ${operations.length} operations; the limit is ${OPERATIONS_PER_TRANSACTION}`;
      throw new TepuiError('TOO_LARGE', message);
    }
    const owner = znode_session === '' ? null : parseSessionKey(znode_session);
    const ops = operations.map((one, position) => {
      operation = position;
      const op = translate(one, context);
      if (
        op.op === 'delete-all' &&
        (position < operations.length - 1 || operations.slice(0, -1).some(({ check }) => check === undefined))
      )
        throw invalid('it must be the last operation of its transaction, and only checks may precede it');
      if (owner === null && isEphemeral(op))
        throw invalid('it needs a znode session; set znode_session to the key from OpenZnodeSession');
      authorize(op, context);
      return op;
    });
    operation = null;
    checkCost(ops);
    return {
      identities: caller.identities,
      owner,
      ops: ops.map((op) =>
        op.op === 'delete-all'
          ? planDeleteAll(replica.stateMachine.tree, caller, op.path)
          : withAllowedParents(op, caller),
      ),
    };
  } catch (error) {
    if (!(error instanceof TepuiError)) throw error;
    return { code: error.code, message: error.message, operation };
  }
}

/** Returns the number of znodes between the root and the path. */
export function ancestorCount(path: string): number {
  let count = 0;
  for (let at = path.indexOf('/', 1); at > 0; at = path.indexOf('/', at + 1)) count++;
  return count;
}

function translate(operation: api.Operation, { random, replica }: AuthorizeContext): TransactionOp {
  const {
    path,
    check,
    create,
    set,
    set_acl,
    put,
    register,
    contend,
    contend_shared: reader,
    contend_semaphore: semaphore,
  } = operation;
  const fault = znodePathFault(path, create?.sequential === true, replica.stateMachine.limits);
  if (fault !== null) throw new TepuiError(fault.code, fault.message);
  // Refuse a fence from before a restore. A master that has yet to apply the restore passes this test, but its proposal
  // then belongs to an earlier history.
  if (check?.unrestored === true && wasRolledBackSince(check.czxid ?? 0, replica.stateMachine))
    throw new TepuiError('FENCED', 'the cluster was restored since this fence was made');
  if (check !== undefined) return checkOp(path, check);
  if (create !== undefined) return createOp(path, create);
  if (set !== undefined) return { op: 'set', path, data: set.data, version: set.version ?? ANY_VERSION };
  if (set_acl !== undefined)
    return { op: 'set-acl', path, acl: parseAcl(set_acl.acl), version: set_acl.aversion ?? ANY_VERSION };
  if (put !== undefined) return { op: 'put', path, data: put.data, fromDepth: 1, ephemeral: false };
  if (register !== undefined) return { op: 'put', path, data: register.data, fromDepth: 1, ephemeral: true };
  if (contend !== undefined)
    return {
      op: 'contend',
      path: contenderPath(path, contend.election, random),
      data: contend.value,
      fromDepth: 1,
    };
  if (semaphore?.limit === 0) throw invalid('the limit of a semaphore must be at least 1');
  const data = (reader ?? semaphore)?.value;
  if (data !== undefined)
    return {
      op: 'contend-shared',
      path: contenderPath(path, false, random),
      data,
      fromDepth: 1,
      limit: semaphore?.limit ?? 0,
    };
  if (operation.delete_all !== undefined) return { op: 'delete-all', path, descendants: [], denied: '' };
  if (operation.delete === undefined) throw invalid('it has no kind, such as create or set');
  return { op: 'delete', path, version: operation.delete.version ?? ANY_VERSION };
}

/**
 * Returns the path prefix of a new contender, in Curator's format. Once all masters support it, apply turns this into a
 * name that kazoo knows too.
 */
function contenderPath(lock: string, isElection: boolean, random: Random): string {
  const uuid = [4, 2, 2, 2, 6].map((bytes) => randomHex(random, bytes)).join('-');
  return `${lock === '/' ? '' : lock}/_c_${uuid}-${isElection ? 'latch' : 'lock'}-`;
}

function checkOp(path: string, { absent, version, czxid }: api.OperationCheck): TransactionOp {
  if (absent) {
    if (version === undefined && czxid === undefined) return { op: 'check-absent', path };
    throw invalid('absent cannot be combined with version or czxid');
  }
  if (czxid === undefined) return { op: 'check', path, version: version ?? ANY_VERSION };
  return { op: 'check-czxid', path, czxid, version: version ?? ANY_VERSION };
}

function createOp(path: string, create: api.OperationCreate): TransactionOp {
  const { data, ttl_ms: ttlMs } = create;
  const mode = createMode(create);
  const acl = create.acl.length === 0 ? OPEN_ACL : parseAcl(create.acl);
  if (!create.parents) return { op: 'create', path, data, acl, mode, ttlMs };
  if (aclBytes(acl) > PARENTS_ACL_BYTES)
    throw new TepuiError('TOO_LARGE', 'the ACL is too long to be given to parents; create the parents first');
  return { op: 'create-with-parents', path, data, acl, mode, ttlMs, fromDepth: 1 };
}

function createMode({ ephemeral, sequential, container, ttl_ms }: api.OperationCreate): CreateMode {
  if (ttl_ms > MAX_TTL_MS) throw invalid(`a TTL of ${ttl_ms} ms; the limit is ${MAX_TTL_MS}`);
  if (container) {
    if (ephemeral || sequential || ttl_ms > 0)
      throw invalid('a container cannot be ephemeral or sequential, or have a TTL');
    return 'container';
  }
  if (ephemeral && ttl_ms > 0) throw invalid('an ephemeral znode cannot have a TTL');
  const life = ephemeral ? 'ephemeral' : ttl_ms > 0 ? 'ttl' : 'persistent';
  return sequential ? `${life}-sequential` : life;
}

function isEphemeral(op: TransactionOp): boolean {
  if (op.op === 'put') return op.ephemeral;
  return isContend(op) || ('mode' in op && op.mode.startsWith('ephemeral'));
}

function authorize(op: TransactionOp, { caller }: AuthorizeContext): void {
  const isCheck = op.op === 'check' || op.op === 'check-absent' || op.op === 'check-czxid';
  // The sequence number makes the new znode a sibling of the requested path, so a rule for that exact path must not
  // match.
  const path = createsSequential(op) ? `${op.path}0` : op.path;
  const denial =
    caller.refusal(isCheck ? 'tree.read' : 'tree.write', path) ??
    (op.op === 'set-acl' ? caller.aclRefusal(path) : null);
  if (denial !== null) throw denial;
}

function checkCost(ops: readonly TransactionOp[]): void {
  let ancestors = 0;
  let quotaStats = 0;
  for (const op of ops) {
    if ('fromDepth' in op) ancestors += ancestorCount(op.path);
    if (('mode' in op || op.op === 'put') && isQuotaStatsPath(op.path)) quotaStats++;
  }
  if (ancestors > ANCESTORS_PER_TRANSACTION) {
    const message = `the operations that create parents have ${ancestors} ancestors; the limit is ${ANCESTORS_PER_TRANSACTION}`;
    throw new TepuiError('TOO_LARGE', message);
  }
  if (quotaStats > QUOTA_STATS_PER_MULTI) {
    const message = `a transaction creates at most ${QUOTA_STATS_PER_MULTI} znodes with a quota's statistics`;
    throw new TepuiError('TOO_LARGE', message);
  }
}

/**
 * Limits the ancestors that an operation may create to the nearest ones that the caller may write. Which of them are
 * missing is known only in apply. A quota's statistics are never created as a parent, because that counts a subtree.
 */
function withAllowedParents(op: TransactionOp, caller: ZnodeCaller): TransactionOp {
  if (!('fromDepth' in op)) return op;
  const { path } = op;
  let fromDepth = ancestorCount(path) + 1;
  for (let end = path.lastIndexOf('/'); end > 0; end = path.lastIndexOf('/', end - 1)) {
    const ancestor = path.slice(0, end);
    if (isQuotaStatsPath(ancestor) || !caller.allows('tree.write', ancestor)) break;
    fromDepth--;
  }
  return fromDepth === op.fromDepth ? op : { ...op, fromDepth };
}

function invalid(message: string): TepuiError {
  return new TepuiError('INVALID_ARGUMENT', message);
}
