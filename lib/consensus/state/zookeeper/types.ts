import type { NodeId, SessionId } from '../../../base/primitives/index.js';
import type { AclIdentity, TreeOp } from '../tree/types.js';

/**
 * A coordination session is a ZooKeeper client's session. It owns ephemeral znodes, expires when its client is silent,
 * and can move between masters. Each reconnection increments the session's attachment number, and each write carries
 * the number under which it was sent. A write that is delayed at the previous master is therefore refused once the
 * session has moved.
 */

/**
 * Opens a ZooKeeper session. The master that the client connects to draws the id (16 hexadecimal digits) and the
 * password (16 bytes).
 */
export interface CoordinationOpen {
  readonly kind: 'coordination-open';
  readonly session: SessionId;
  readonly password: Uint8Array;
  readonly timeoutMs: number;
  readonly identities: readonly AclIdentity[];
  /** The master to which the client is connected. */
  readonly member: NodeId;
}

/**
 * Reconnects a session, at the same or another master. Increments the attachment number, and replaces the session's
 * identities with those of the new connection.
 */
export interface CoordinationAttach {
  readonly kind: 'coordination-attach';
  readonly session: SessionId;
  readonly password: Uint8Array;
  readonly timeoutMs: number;
  readonly identities: readonly AclIdentity[];
  readonly member: NodeId;
}

/** Adds an identity to the session after the client has authenticated with it. */
export interface CoordinationAuthenticate {
  readonly kind: 'coordination-authenticate';
  readonly session: SessionId;
  readonly attachment: number;
  readonly identity: AclIdentity;
}

/** Ends the session, and deletes its ephemeral znodes. */
export interface CoordinationClose {
  readonly kind: 'coordination-close';
  readonly session: SessionId;
  readonly attachment: number;
}

/**
 * Expires a session from which the leader has not heard within its timeout. Has no effect if the session has
 * reconnected since.
 */
export interface CoordinationExpire {
  readonly kind: 'coordination-expire';
  readonly session: SessionId;
  readonly attachment: number;
}

/** A session's write: either one op, or a multi whose ops are applied atomically. */
export interface CoordinationWrite {
  readonly kind: 'coordination-write';
  readonly session: SessionId;
  readonly attachment: number;
  readonly ops: readonly TreeOp[];
  /**
   * Whether this is a multi, whose result lists the outcomes of the ops, including a refusal. If false, `ops` must have
   * exactly one op.
   */
  readonly multi: boolean;
}

/**
 * A client's deleteContainer request, which ZooKeeper's servers use to remove empty containers. It deletes a childless
 * znode unless the znode is ephemeral.
 */
export interface CoordinationDeleteContainer {
  readonly kind: 'coordination-delete-container';
  readonly session: SessionId;
  readonly attachment: number;
  readonly path: string;
}

/**
 * Deletes an empty container or an expired TTL znode that the leader has found. Has no effect if the znode's zxids have
 * changed since.
 */
export interface CoordinationCollect {
  readonly kind: 'coordination-collect';
  readonly path: string;
  readonly czxid: number;
  readonly mzxid: number;
  readonly pzxid: number;
}

/** Updates the list of masters in `/zookeeper/config`. The leader proposes it when that znode is out of date. */
export interface CoordinationMembers {
  readonly kind: 'coordination-members';
  /** The `server.N=…` lines. Apply appends the `version` line. */
  readonly servers: string;
  /**
   * The znode's mzxid when the leader read it, or 0 if the list was never written. The command has no effect if the
   * mzxid has changed since.
   */
  readonly mzxid: number;
}

export type CoordinationCommand =
  | CoordinationOpen
  | CoordinationAttach
  | CoordinationAuthenticate
  | CoordinationClose
  | CoordinationExpire
  | CoordinationWrite
  | CoordinationDeleteContainer
  | CoordinationCollect
  | CoordinationMembers;

export interface CoordinationSession {
  readonly timeoutMs: number;
  readonly attachment: number;
  readonly member: NodeId;
  readonly identities: readonly AclIdentity[];
  readonly password: Uint8Array;
}

/** A container or a TTL znode, which the leader may have to delete. */
export interface CollectableNode {
  readonly path: string;
  readonly kind: 'container' | 'ttl';
  readonly ttlMs: number;
  readonly czxid: number;
  readonly mzxid: number;
  readonly pzxid: number;
  readonly ctimeMs: number;
  readonly mtimeMs: number;
  readonly children: number;
  /** The number of children ever created under the znode. */
  readonly creations: number;
}

export interface CoordinationView {
  readonly size: number;
  get(session: SessionId): CoordinationSession | null;
  /** Returns the ids of all open sessions, sorted. */
  sessions(): readonly SessionId[];
  /** The number of ephemeral znodes of all sessions. */
  readonly ephemeralCount: number;
  /**
   * Returns how much the session's ephemeral znodes count against its limit. Each znode counts once per 256 bytes of
   * its path, rounded up.
   */
  ephemeralWeightOf(session: SessionId): number;
  /** Returns the paths of the session's ephemeral znodes, sorted. */
  ephemerals(session: SessionId): string[];
  /** Returns all containers and TTL znodes that have no children. */
  childlessContainersAndTtlNodes(): CollectableNode[];
  /**
   * Scans part of the tree for childless containers and TTL znodes that are due for deletion at `nowMs`. A container
   * that never had a child is kept, because a client may be waiting for its first child, and Curator's caches up to 4.0
   * never notice that a deleted container is re-created.
   */
  findExpiredNodes(nowMs: number, slice: CollectableScan): CollectableScanResult;
}

/**
 * One step of the scan for expired znodes. The scan is split into steps, because there may be a million znodes that
 * have not expired.
 */
export interface CollectableScan {
  /** The row at which to start: 0, or the `next` of the previous step. */
  readonly from: number;
  readonly limit: number;
  /** A container has expired only if it has had no child since this revision. */
  readonly emptySince: number;
}

export interface CollectableScanResult {
  /** The expired znodes that this step found, at most `limit` of them. */
  readonly nodes: readonly CollectableNode[];
  /** The row at which the next step starts, or null if the scan is finished. */
  readonly next: number | null;
}
