import type { Random, SessionId } from '../../../base/primitives/index.js';
import { encodeCharged, type ProposalOutcome, type Replica } from '../../../consensus/replica/index.js';
import {
  grantLimit,
  hasLockName,
  isQuotaStatsPath,
  OPEN_ACL,
  type NodeStat,
  type Refusal,
  type Transaction,
  type TreeOp,
  type TreeView,
} from '../../../consensus/state/index.js';
import type { api } from '../../../protocol/wire/index.js';
import { aclBytes } from '../acl.js';
import type { ZnodeCaller } from '../caller.js';
import { extraWorkBytes } from '../connections/index.js';
import { lockPathOf } from '../locks/index.js';
import { toCoordinationResult, refusedBy, type RefusedRequest } from '../service.js';
import { sessionIdFault, SessionUsage, type SessionUse } from '../session-usage.js';
import { ancestorCount, authorizeTransaction } from './authorize.js';
import { deleteAllWorkBytes } from './delete-all.js';
import { TransactionPacer } from './pacer.js';

/** The work of checking and creating one parent, in addition to its path and its ACL. */
const PARENT_BYTES = 256;
/** The memory of a request, and of each of its operations, in addition to their paths, data and ACLs. */
const OBJECT_BYTES = 256;
/** The work of looking at one child of a fence's lock. */
const SIBLING_BYTES = 8;
const SIBLING_NAME_BYTES = 128;
const SHOWN_PATH_LENGTH = 200;

export interface OperationAnswer {
  readonly path: string;
  /** The znode's stat after the operation, or null after a check or a deletion. */
  readonly stat: NodeStat | null;
  /** Set after a `delete_all` that has left a part of the subtree. */
  readonly unfinished?: true;
}

export type TransactionAnswer =
  | {
      readonly kind: 'committed';
      readonly index: number;
      readonly term: number;
      readonly results: readonly OperationAnswer[];
    }
  /** `operation` is the position of the refused operation, or null if the refusal concerns no single operation. */
  | (RefusedRequest & { readonly operation: number | null });

export interface TransactionsOptions {
  readonly replica: Replica;
  readonly random: Random;
  readonly liveness: SessionUse;
}

/** Proposes the transactions of gRPC clients. One caller's transactions are applied in the order of the calls. */
export class Transactions {
  readonly sessions: SessionUsage;
  private readonly options: TransactionsOptions;
  private readonly pacer = new TransactionPacer();

  constructor(options: TransactionsOptions) {
    this.options = options;
    this.sessions = new SessionUsage(options.replica, options.liveness);
  }

  /** Calls `done` once: at once if the request is invalid or forbidden, and otherwise with the proposal's outcome. */
  transact(
    caller: ZnodeCaller,
    request: api.TransactRequest,
    done: (answer: TransactionAnswer) => void,
  ): void {
    const { transaction, session, sequence } = request;
    const refuse = (refusal: Refusal): void => done({ ...refusedBy(refusal), operation: null });
    if (transaction === undefined)
      return refuse({ code: 'INVALID_ARGUMENT', message: 'the request has no transaction' });
    // Refuse a sequence number without a session, since only a session can ensure that a resent transaction is applied
    // once.
    const fault = session === '' && sequence === 0 ? null : sessionIdFault(session);
    if (fault !== null) return refuse(fault);
    const isAccepted = this.pacer.submit(
      caller.name,
      () => sizeBytes(transaction),
      (finished) => this.propose(caller, request, transaction, finished, done),
    );
    if (!isAccepted)
      refuse({ code: 'OVERLOADED', message: `too many costly transactions of ${caller.name} are waiting` });
  }

  /** Authorizes and proposes a transaction. Returns its extra work in bytes, or 0 if it was refused. */
  private propose(
    caller: ZnodeCaller,
    { session, sequence, acknowledged_below: acknowledgedBelow }: api.TransactRequest,
    wanted: api.Transaction,
    finished: (workBytes: number) => void,
    done: (answer: TransactionAnswer) => void,
  ): number {
    const { replica, random } = this.options;
    const { limits, tree } = replica.stateMachine;
    const transaction = authorizeTransaction(wanted, { caller, replica, random });
    if ('code' in transaction) {
      done(refusedAnswer(refusedBy(transaction), transaction.operation, wanted));
      return 0;
    }
    const { identities, owner, ops } = transaction;
    const command = { kind: 'tree-transaction', identities, owner, ops } as const;
    const bytes = encodeCharged(
      replica,
      session === ''
        ? command
        : { kind: 'in-session', session: session as SessionId, sequence, acknowledgedBelow, command },
      caller.accountFor(ops),
    );
    if (bytes.length > limits.commandBytes) {
      const message = `a transaction of ${bytes.length} bytes; the limit is ${limits.commandBytes}`;
      done(refusedAnswer(refusedBy({ code: 'TOO_LARGE', message }), null, wanted));
      return 0;
    }
    if (session !== '') this.sessions.used(session as SessionId);
    const workBytes = transactionWorkBytes(tree, transaction);
    replica.propose(bytes, (outcome) => {
      finished(workBytes);
      done(transactionAnswer(outcome, wanted));
    });
    return workBytes;
  }
}

function transactionAnswer(outcome: ProposalOutcome, wanted: api.Transaction): TransactionAnswer {
  const answer = toCoordinationResult(outcome, (index, term) => ({ index, term }));
  const result = outcome.kind === 'applied' ? outcome.result : null;
  if (answer.kind === 'refused')
    return refusedAnswer(answer, result?.ok === false ? (result.operation ?? null) : null, wanted);
  const writes = result?.ok === true && result.value.kind === 'transaction' ? result.value.writes : null;
  if (writes === null) {
    const message = 'the session has used this sequence number for a request that was not a transaction';
    return refusedAnswer(refusedBy({ code: 'INVALID_ARGUMENT', message }), null, wanted);
  }
  const results = wanted.operations.map(({ path }): OperationAnswer => ({ path, stat: null }));
  for (const { operation, path, stat } of writes) {
    // The result may belong to a longer transaction that had this sequence number.
    const asked = wanted.operations[operation];
    if (asked === undefined) continue;
    results[operation] =
      asked.delete_all === undefined
        ? { path: path ?? asked.path, stat }
        : { path: asked.path, stat: null, unfinished: true };
  }
  return { kind: 'committed', index: answer.value.index, term: answer.value.term, results };
}

/** Names the refused operation in the message, unless it is the only one and the message has its path. */
function refusedAnswer(
  refusal: RefusedRequest,
  operation: number | null,
  wanted: api.Transaction,
): TransactionAnswer {
  if (operation === null || operation >= wanted.operations.length) return { ...refusal, operation: null };
  if (wanted.operations.length === 1 && refusal.message.includes(wanted.operations[0]!.path))
    return { ...refusal, operation };
  return { ...refusal, message: `${describeOperation(wanted, operation)}: ${refusal.message}`, operation };
}

/** Names an operation of a transaction for an error message, as in `operation 2 (create /a)`. */
export function describeOperation({ operations }: api.Transaction, position: number): string {
  const operation = operations[position]!;
  return `operation ${position} (${kindOf(operation) ?? 'on'} ${operation.path.slice(0, SHOWN_PATH_LENGTH)})`;
}

type OperationKind = Exclude<keyof api.Operation, 'path'>;

function kindOf(operation: api.Operation): OperationKind | undefined {
  const keys = Object.keys(operation) as (keyof api.Operation)[];
  return keys.find((key): key is OperationKind => key !== 'path' && operation[key] !== undefined);
}

/** Estimates the work that a transaction causes on every master beyond its own size (see `extraWorkBytes`). */
export function transactionWorkBytes(tree: TreeView, { ops, identities }: Transaction): number {
  const plain: TreeOp[] = [];
  let bytes = 0;
  for (const op of ops) {
    if (op.op === 'create' || op.op === 'set-acl') plain.push(op);
    if (op.op === 'create-with-parents') plain.push({ ...op, op: 'create' });
    if (op.op === 'put' && isQuotaStatsPath(op.path))
      plain.push({ op: 'create', path: op.path, data: op.data, acl: OPEN_ACL, mode: 'persistent', ttlMs: 0 });
    if (op.op === 'delete-all') bytes += deleteAllWorkBytes(op);
    if (op.op === 'check-czxid' && hasLockName(op.path))
      bytes += siblingWorkBytes(tree, op.path, grantLimit(op.path) ?? 0);
    if (op.op === 'contend-shared' && op.limit > 0) bytes += siblingWorkBytes(tree, op.path, 0);
    if ('fromDepth' in op)
      bytes +=
        ancestorCount(op.path) * (PARENT_BYTES + op.path.length + aclBytes('acl' in op ? op.acl : OPEN_ACL));
  }
  return bytes + extraWorkBytes(tree, plain, () => identities);
}

/** The work of looking at a contender's siblings, and of reading the names of up to `named` of them. */
function siblingWorkBytes(tree: TreeView, contender: string, named: number): number {
  const siblings = tree.exists(lockPathOf(contender))?.numChildren ?? 0;
  return SIBLING_BYTES * siblings + SIBLING_NAME_BYTES * Math.min(siblings, named);
}

function sizeBytes({ operations }: api.Transaction): number {
  let bytes = OBJECT_BYTES;
  for (const operation of operations) {
    const kind = kindOf(operation);
    const {
      data,
      value,
      acl = [],
    } = ((kind && operation[kind]) ?? {}) as Partial<api.OperationCreate & api.OperationContend>;
    bytes += OBJECT_BYTES + operation.path.length + ((data ?? value)?.length ?? 0) + aclBytes(acl);
  }
  return bytes;
}
