import type { TepuiError } from '../../base/primitives/index.js';
import type { ReadConsistency } from '../../protocol/wire/index.js';
import type { ConnectionOptions } from '../connection/connection.js';

/** The options of a `Tree`. */
export interface TreeOptions extends ConnectionOptions {
  /**
   * How long the SDK keeps trying a call, in ms. The call then rejects, with DEADLINE if it is a write that may have
   * taken effect. It does not limit the wait for a lock, or a watch that has started. Default: 30,000.
   */
  readonly callTimeoutMs?: number;
  /**
   * The most writes that may be in flight at once. Further writes wait in the client. Default: 256. Values above 1,000
   * act as 1,000, because the masters keep at most 1,024 replies per session.
   */
  readonly window?: number;
  /**
   * How long the masters keep this client's ephemeral znodes and locks after its last renewal, in ms. The client gives
   * them up after two thirds of that time, which leaves one third to stop the work that a lock protects. The masters
   * raise it to at least 1 s and three election timeouts, and lower it to at most 24 hours. Default: 10,000.
   */
  readonly sessionTimeoutMs?: number;
  /**
   * Called once for each lost znode session, after the signals of its ephemeral znodes and locks have aborted. The next
   * call that needs a znode session opens a new one. `Tree.close` does not cause a call.
   *
   * You may create your ephemeral znodes again at once. The SDK lets the last third of `sessionTimeoutMs` pass, and then
   * deletes the old ones. If that wait would exceed half of `callTimeoutMs`, `create` rejects with NODE_EXISTS instead.
   */
  readonly onSessionLost?: (error: TepuiError) => void;
}

/** The data to write to a znode, at most 1 MiB: bytes, a string as UTF-8, or `{ json: value }` as JSON. */
export type ZnodeData = Uint8Array | string | { readonly json: unknown };

/** The data that was read from a znode. */
export interface ZnodeContent {
  readonly path: string;
  readonly data: Uint8Array;
  /** Decodes `data` as UTF-8. */
  text(): string;
  /** Parses `data` as JSON. Throws MALFORMED if it is not JSON, as when it is empty. */
  json(): unknown;
}

/** A znode with its data and metadata. */
export interface Znode extends ZnodeContent {
  readonly stat: Stat;
}

/**
 * A znode as it was at revision `index`. `children` holds the sorted names of its children in a result of
 * `Tree.children`, and is empty in a result of `Tree.get`.
 */
export interface Found extends Znode {
  readonly index: number;
  readonly children: readonly string[];
}

/** A znode and all znodes below it, as they were at revision `index`. A parent precedes its children. */
export interface Subtree {
  readonly index: number;
  readonly znodes: readonly Znode[];
}

/** The options of a read. */
export interface ReadOptions {
  /**
   * LINEARIZABLE, the default, reflects every write that was acknowledged before the read began. LOCAL reads the state
   * of the connected master, which needs no leader but may be stale.
   */
  readonly consistency?: ReadConsistency;
}

/** One entry of an ACL, as in ZooKeeper. */
export interface ZnodeAcl {
  /** `world`, `sasl`, `ip`, `digest` or `x509`. In a write, `auth` stands for the caller's principal. */
  readonly scheme: string;
  /** Who gets the permissions, such as `anyone` for the scheme `world`, or a principal's name for `sasl`. */
  readonly id: string;
  /** Letters of `cdrwa`: create and delete children, read, write, and administer the ACL. */
  readonly permissions: string;
}

/** A znode's ACL at revision `index`. `stat.aversion` is the ACL's version. */
export interface FoundAcl {
  readonly index: number;
  readonly acl: readonly ZnodeAcl[];
  readonly stat: Stat;
}

/**
 * The result of a write. `index` is the revision at which the write took effect. It can be compared with the `index` of
 * any other reply from the same cluster.
 */
export interface Written {
  readonly index: number;
  /** The Raft term of the log entry that holds the write. A higher term means a later leader. */
  readonly term: number;
  /** The znode's metadata after the write. */
  readonly stat: Stat;
}

/** The options of `Tree.create`. */
export interface CreateOptions {
  /** The znode is deleted when this client closes or loses its znode session. It cannot have children. */
  readonly ephemeral?: boolean | undefined;
  /** Appends ten digits to the name, which are higher than those of each earlier child of the parent. */
  readonly sequential?: boolean | undefined;
  /** The znode is deleted some time after its last child. It cannot be ephemeral or sequential, or have a TTL. */
  readonly container?: boolean | undefined;
  /** The znode is deleted once it has no children and has not been set for this long. It cannot be ephemeral. */
  readonly ttlMs?: number | undefined;
  /** Also creates the missing ancestors, as empty persistent znodes with the same ACL. */
  readonly parents?: boolean | undefined;
  /** Default: everybody may do everything. */
  readonly acl?: readonly ZnodeAcl[] | undefined;
}

/** The result of `Tree.create`. */
export interface Created extends Written {
  /** The znode's path, with the digits that a sequential znode has got. */
  readonly path: string;
  /**
   * Only for an ephemeral znode: aborts when its znode session is lost or closed, before the masters delete the znode.
   * It does not abort if a client deletes the znode.
   */
  readonly signal?: AbortSignal;
}

/** An operation that refuses its transaction unless the znode meets a condition. By default, the znode must exist. */
export interface CheckOperation {
  readonly op: 'check';
  readonly path: string;
  /** The znode must have this `stat.version` (BAD_VERSION). */
  readonly version?: number | undefined;
  /** The znode must exist and have this `stat.czxid` (FENCED). */
  readonly czxid?: number | undefined;
  /** With `czxid`, the cluster must not have been restored since the znode was created (FENCED). `Scheduler.fence` sets it. */
  readonly unrestored?: boolean | undefined;
  /** The znode must not exist (NODE_EXISTS). It cannot be combined with the other conditions. */
  readonly absent?: boolean | undefined;
}

/**
 * One operation of `Tree.transaction`. The writes work like the methods of the same names, and each operation sees the
 * effects of the earlier ones.
 */
export type TransactionOperation =
  | CheckOperation
  | ({ readonly op: 'create'; readonly path: string; readonly data?: ZnodeData | undefined } & CreateOptions)
  | {
      readonly op: 'set';
      readonly path: string;
      readonly data: ZnodeData;
      readonly version?: number | undefined;
    }
  | { readonly op: 'put'; readonly path: string; readonly data: ZnodeData }
  | { readonly op: 'delete'; readonly path: string; readonly version?: number | undefined }
  | {
      readonly op: 'setAcl';
      readonly path: string;
      readonly acl: readonly ZnodeAcl[];
      readonly aversion?: number | undefined;
    };

/** The result of one operation of a transaction. */
export interface TransactionStep {
  /** The znode's path, with the digits that a sequential znode has got. */
  readonly path: string;
  /** The znode's metadata after the operation, or null after a check or a deletion. */
  readonly stat: Stat | null;
  /** Only for a new ephemeral znode, as in {@link Created}. */
  readonly signal?: AbortSignal;
}

/** The result of `Tree.transaction`. All operations took effect at revision `index`. */
export interface Transacted {
  readonly index: number;
  /** The Raft term of the log entry that holds the transaction. */
  readonly term: number;
  /** One result for each operation. */
  readonly results: readonly TransactionStep[];
}

/** The options of `Tree.watchLeader`. */
export interface WatchLeaderOptions {
  /** Aborting this signal ends the iteration without an error. */
  readonly signal?: AbortSignal | undefined;
  /** Called when no master has served the watch for 6 s, so that the last update may be out of date. The watch goes on. */
  readonly onStale?: ((reason: TepuiError) => void) | undefined;
  /** Called after `onStale`, when a master serves the watch again. */
  readonly onCurrent?: (() => void) | undefined;
}

/** The options of `Tree.watch`. */
export interface ZnodeWatchOptions extends WatchLeaderOptions {
  /** Also watches all znodes below the path. */
  readonly recursive?: boolean | undefined;
  /**
   * Starts with the changes after this revision instead of with the state, for a caller whose copy is as of that
   * revision. The watch still starts with the state if the master no longer has those changes, or if a policy or a
   * token has changed since.
   */
  readonly afterIndex?: number | undefined;
}

/** A change of one znode, with the znode as it was right afterwards. A deleted znode has empty data. */
export type ZnodeChange =
  | (Znode & { readonly type: 'created' | 'changed' })
  | (ZnodeContent & { readonly type: 'deleted'; readonly stat: null });

/**
 * An update from `Tree.watch`. A copy to which all updates so far were applied equals the tree at revision `index`. A
 * znode is not sent again when only its ACL or its children change, so the fields of `stat` for those may be older.
 */
export type WatchUpdate =
  | {
      /** `znodes` replaces the caller's copy. It is empty if the watched znode does not exist. */
      readonly type: 'state';
      readonly index: number;
      /**
       * - `start`: the watch has begun.
       * - `behind`: the master no longer has all changes since the last update, as after a restart or for a slow caller.
       * - `replaced`: a restore or a snapshot has replaced the master's state.
       * - `rights`: a policy or an ACL has changed what the caller may read.
       */
      readonly reason: 'start' | 'behind' | 'replaced' | 'rights';
      /** A parent precedes its children. */
      readonly znodes: readonly Znode[];
    }
  | {
      /** `changes` has all changes of one revision, such as those of one transaction, in order. */
      readonly type: 'changes';
      readonly index: number;
      readonly changes: readonly ZnodeChange[];
    };

/** The options of `Tree.campaign`. They limit the wait, and have no effect once the lock is granted. */
export interface CampaignOptions {
  /** Aborting this signal ends the wait, and the call rejects with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
  /**
   * How long to wait before the call rejects with LOCK_TIMEOUT, in ms. With 0, the call rejects as soon as it finds
   * that the lock is taken. If no master could be reached, the error says that instead. Default: no limit.
   */
  readonly timeoutMs?: number | undefined;
  /**
   * Called if the call has to wait for another contender, with this contender's path and token. It is called again if
   * the call has had to join the queue again.
   */
  readonly onWaiting?: ((contender: Pick<Grant, 'path' | 'token'>) => void) | undefined;
}

/** The options of `Tree.semaphore`. */
export interface SemaphoreOptions extends CampaignOptions {
  /** What others see of this contender, such as its host's name. Default: nothing. */
  readonly value?: ZnodeData | undefined;
}

/** The options of `Tree.lock`. */
export interface LockOptions extends SemaphoreOptions {
  /** Takes the lock as a reader. Readers have it together, unless a writer is ahead of them in the queue. */
  readonly shared?: boolean | undefined;
}

/** An ephemeral znode that `Tree.register` keeps in existence. */
export interface Registration {
  readonly path: string;
  /** False from the loss of the znode until this client has created it again, and after `release`. */
  readonly isPresent: boolean;
  /** Deletes the znode for good. It resolves once the znode is deleted or its znode session is lost, and never rejects. */
  release(): Promise<void>;
}

/** A lock, or a place in a semaphore, that this client has got. */
export interface Grant {
  /**
   * The fencing token, which is higher than that of each contender that came earlier. Send it with each write to another
   * system, which must refuse a token below the highest that it has seen.
   */
  readonly token: number;
  /** The path of the contender's znode. */
  readonly path: string;
  /**
   * Aborts when this client no longer has the lock. The `code` of its reason is:
   * - ZNODE_SESSION_LOST if the znode session was not renewed in time. A running process learns this a third of
   *   `sessionTimeoutMs` before the masters can pass the lock on.
   * - LOCK_LOST if the lock was released, or its contender was deleted or can no longer be followed.
   * - SHUTTING_DOWN if the `Tree` was closed.
   *
   * `aborted` and `throwIfAborted` read the clock, so they are right even just after the process was frozen. It can
   * freeze again before its next write, however, so only `fence` and `token` make a write safe.
   */
  readonly signal: AbortSignal;
  /** An operation for `Tree.transaction`, which refuses the transaction with FENCED once the contender is gone. */
  readonly fence: CheckOperation;
  /**
   * Aborts `signal` and releases the lock. It resolves once the contender is deleted or its znode session is lost. It
   * never rejects, and may be called again or after a loss.
   */
  release(): Promise<void>;
}

/** An election that this client has won. */
export interface ElectionGrant extends Grant {
  /** Replaces the value that others see. Rejects with FENCED or ZNODE_SESSION_LOST if this client no longer leads. */
  setValue(value: ZnodeData): Promise<void>;
}

/** The contender that has a lock or leads an election. Its data is its value, and is empty if the caller may not read it. */
export interface Leader extends Znode {
  /** The leader's fencing token. */
  readonly token: number;
}

/** The revisions, times and sizes of a znode, named as in ZooKeeper's Stat. */
export interface Stat {
  readonly czxid: number;
  readonly mzxid: number;
  readonly pzxid: number;
  readonly ctimeMs: number;
  readonly mtimeMs: number;
  readonly version: number;
  readonly cversion: number;
  readonly dataLength: number;
  readonly numChildren: number;
  readonly aversion: number;
  /** The id of the session that owns the znode. It is empty unless the znode is ephemeral. */
  readonly ephemeralOwner: string;
}
