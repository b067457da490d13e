import type { SessionId } from '../../../base/primitives/index.js';
import type { AclIdentity, NodeStat, TreeOp } from '../tree/types.js';

type CreateOp = Extract<TreeOp, { readonly op: 'create' }>;

/**
 * One operation of a transaction. An operation with `fromDepth` first creates the missing ancestors of its path whose
 * depth is at least `fromDepth`. The children of the root have depth 1.
 */
export type TransactionOp =
  | TreeOp
  | { readonly op: 'check-absent'; readonly path: string }
  /** A `check` that is refused with FENCED unless the znode exists, has this czxid, and waits for no lock. */
  | { readonly op: 'check-czxid'; readonly path: string; readonly czxid: number; readonly version: number }
  /** A `create` whose missing ancestors become empty persistent znodes with the same ACL. */
  | (Omit<CreateOp, 'op'> & { readonly op: 'create-with-parents'; readonly fromDepth: number })
  /** Creates a lock's contender: an ephemeral sequential znode, whose missing ancestors become provisional containers. */
  | { readonly op: 'contend'; readonly path: string; readonly data: Uint8Array; readonly fromDepth: number };

/** A coordination session, and the proof that a client may use it. */
export interface SessionProof {
  readonly session: SessionId;
  readonly password: Uint8Array;
}

/** Checks and writes of znodes that are applied in order, and either all or none. */
export interface Transaction {
  /** The identities that the ACLs of znodes are checked against. */
  readonly identities: readonly AclIdentity[];
  /** The session that must be open, and that owns new ephemeral znodes. */
  readonly owner: SessionProof | null;
  readonly ops: readonly TransactionOp[];
}

/** A znode that must still exist for a command to run. If it is a contender, it must have its lock. */
export interface Fence {
  readonly path: string;
  /** The znode's czxid. */
  readonly token: number;
}

/** A gRPC client's transaction. Unlike `coordination-write`, it may run inside `in-session`. */
export interface TreeTransaction extends Transaction {
  readonly kind: 'tree-transaction';
}

/** The result of an operation that created or changed a znode. Checks and deletions have no result. */
export interface TransactionWrite {
  /** The operation's position in the transaction, from 0. */
  readonly operation: number;
  /** The path of a sequential znode, or null for another znode. Sessions store results, so they must be small. */
  readonly path: string | null;
  readonly stat: NodeStat;
}
