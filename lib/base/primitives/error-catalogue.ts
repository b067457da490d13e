import type { ErrorCode } from './error-codes.js';

/**
 * The one catalogue of coded errors. Every refusal that a person or a program may meet has its code here. The listeners
 * translate codes to gRPC and HTTP status in one table each.
 *
 * `certainty` matters most: `not-done` means that surely nothing changed, and `unknown` that the change may have
 * happened or may still happen. The two are never confused.
 */
export type Certainty = 'not-done' | 'unknown';

export interface CatalogueEntry {
  readonly certainty: Certainty;
  /** What happened, for the reference page. */
  readonly meaning: string;
  /** What the reader can do about it. */
  readonly remedy: string;
}

export const CATALOGUE: Readonly<Record<ErrorCode, CatalogueEntry>> = {
  // Input
  MALFORMED: {
    certainty: 'not-done',
    meaning: 'The message cannot be decoded, or its fields contradict each other.',
    remedy: 'Send a message that fits the schema.',
  },
  TOO_LARGE: {
    certainty: 'not-done',
    meaning: 'A message, value or list exceeds its size limit.',
    remedy: 'Send less at once; the error names the limit.',
  },
  INVALID_ARGUMENT: {
    certainty: 'not-done',
    meaning: 'A field has an invalid value.',
    remedy: 'Correct the value that the message names.',
  },
  UNSUPPORTED: {
    certainty: 'not-done',
    meaning: 'This release does not support the call, command or resource type.',
    remedy: 'Use a call that this release supports, or upgrade.',
  },
  HOST_NOT_READY: {
    certainty: 'not-done',
    meaning: 'A host lacks something that its master or agent needs.',
    remedy: 'Correct that, and run the same command again.',
  },
  CONFIG: {
    certainty: 'not-done',
    meaning: 'A configuration key, file or address is invalid.',
    remedy: 'Correct the configuration; docs/reference/configuration.md lists every key.',
  },
  HOST_BLOCKED: {
    certainty: 'not-done',
    meaning: '`tepui reboot-host`, `tepui upgrade-host` or `tepui leave` cannot go on safely.',
    remedy: 'Remove the cause, and run the command again. It is safe to repeat.',
  },
  BUILD_FAILED: {
    certainty: 'not-done',
    meaning: 'An image could not be built, pushed, or looked up in its registry.',
    remedy: "No service was changed. Read the builder's output, and apply again.",
  },
  BAD_SPEC: {
    certainty: 'not-done',
    meaning: 'A file of services or jobs is invalid.',
    remedy: 'Nothing was changed. Correct the file and apply it again.',
  },
  USAGE: {
    certainty: 'not-done',
    meaning: 'A flag or argument is unknown, missing or invalid.',
    remedy: 'See --help.',
  },
  // Group
  NO_LEADER: {
    certainty: 'not-done',
    meaning: 'No leader was found before the deadline. Nothing was sent.',
    remedy: 'Retry. If the error persists, run `tepui status`.',
  },
  NOT_LEADER: {
    certainty: 'not-done',
    meaning: 'A request that needs the leader reached another master.',
    remedy: 'Retry; the request will go to the new leader.',
  },
  OVERLOADED: {
    certainty: 'not-done',
    meaning: 'A queue is full, or the disk cannot keep up.',
    remedy: 'Retry later, at a lower rate.',
  },
  RATE_LIMITED: {
    certainty: 'not-done',
    meaning: 'The caller is beyond one of its limits at this master.',
    remedy:
      "Retry at a lower rate or with fewer streams, or raise the limit under `limits` in the masters' configuration.",
  },
  GROWTH_REFUSED: {
    certainty: 'not-done',
    meaning:
      'The masters are low on memory or disk space. New work is refused; stopping and deleting still work.',
    remedy: 'Delete data that you do not need, or add memory or disk space.',
  },
  DIVERGED: {
    certainty: 'not-done',
    meaning: "The masters' copies of the state differ, and no copy has a majority.",
    remedy:
      'Run `tepui status` to see which masters differ. Wipe the wrong ones, and retry when the alarm has cleared.',
  },
  TRANSFERRING: {
    certainty: 'not-done',
    meaning: 'Leadership is being transferred to another master.',
    remedy: 'Retry in a moment.',
  },
  OUTCOME_UNKNOWN: {
    certainty: 'unknown',
    meaning: 'The request was sent, but its result was lost. It may have been applied.',
    remedy: 'Retry with the same session and sequence number, or read the state to check.',
  },
  DEADLINE: {
    certainty: 'unknown',
    meaning: 'The request was sent, but no response arrived in time. It may have been applied.',
    remedy: 'Retry with the same session and sequence number, or read the state to check.',
  },
  OUT_OF_RANGE: {
    certainty: 'not-done',
    meaning: 'The events after the given index are no longer kept. The error names the oldest one.',
    remedy: 'List again, and resume from the index of that list.',
  },
  UNREACHABLE: {
    certainty: 'not-done',
    meaning: 'No master could be reached.',
    remedy: 'Check the addresses, and that the masters are running.',
  },
  SHUTTING_DOWN: {
    certainty: 'not-done',
    meaning: 'The process is shutting down.',
    remedy: 'Use another master.',
  },
  // Sessions
  SESSION_EXPIRED: {
    certainty: 'unknown',
    meaning: 'The session has expired or is unknown. Its unanswered requests may have been applied.',
    remedy: 'Open a new session, and check the result of each unanswered request.',
  },
  SEQUENCE_STALE: {
    certainty: 'unknown',
    meaning: 'The client has already acknowledged the response to this sequence number.',
    remedy: 'The response is no longer kept; read the state to check the result.',
  },
  SESSION_LIMIT: {
    certainty: 'not-done',
    meaning: 'The session has too many unacknowledged responses.',
    remedy: 'Acknowledge responses, or keep fewer requests in flight.',
  },
  // Tree
  FENCED: {
    certainty: 'not-done',
    meaning:
      'A transaction checked that a znode was created at a certain revision, but that znode is gone. For a fenced write, the lock is lost.',
    remedy: 'Stop the work that the lock protects. Take the lock again, and read the state before you go on.',
  },
  ZNODE_SESSION_LOST: {
    certainty: 'not-done',
    meaning:
      'The znode session has ended or was not renewed in time, so its ephemeral znodes and locks are lost.',
    remedy:
      'Create the ephemeral znodes and take the locks again. The SDK opens a new znode session by itself.',
  },
  LOCK_LOST: {
    certainty: 'not-done',
    meaning: 'The znode of a contender for a lock or an election was deleted.',
    remedy: 'Stop the work that the lock protects, and take the lock again.',
  },
  LOCK_TIMEOUT: {
    certainty: 'not-done',
    meaning: 'Another contender still had the lock when the time to wait was over.',
    remedy: 'Try again later, or wait longer.',
  },
  NODE_EXISTS: {
    certainty: 'not-done',
    meaning: 'The znode already exists.',
    remedy: 'Use set, or choose another path.',
  },
  NO_NODE: {
    certainty: 'not-done',
    meaning: 'The znode or its parent does not exist.',
    remedy: 'Check the path, or create the znode first.',
  },
  BAD_VERSION: {
    certainty: 'not-done',
    meaning: 'The version is not the expected one.',
    remedy: 'Read the current version and retry.',
  },
  NOT_EMPTY: {
    certainty: 'not-done',
    meaning: 'A znode that has children cannot be deleted.',
    remedy: 'Delete the children first.',
  },
  BAD_PATH: {
    certainty: 'not-done',
    meaning: 'The znode path is invalid.',
    remedy: 'Use an absolute path without empty, `.` or `..` parts.',
  },
  BAD_ARGUMENTS: {
    certainty: 'not-done',
    meaning: 'The path, flags or TTL of a coordination request are invalid.',
    remedy: 'Correct the path, the flags or the TTL.',
  },
  NO_AUTH: {
    certainty: 'not-done',
    meaning:
      "The ACL of the znode or of its parent denies the operation. The ZooKeeper port also reports a policy's denial with this code.",
    remedy:
      'Authenticate as an identity that the ACL allows. On a secure cluster, its policy must allow the path too.',
  },
  INVALID_ACL: {
    certainty: 'not-done',
    meaning: 'The ACL is empty, or contains an invalid identity.',
    remedy: 'Give an ACL with at least one valid identity of a supported scheme.',
  },
  NO_CHILDREN_FOR_EPHEMERALS: {
    certainty: 'not-done',
    meaning: 'An ephemeral znode cannot have children.',
    remedy: 'Choose a parent that is not ephemeral.',
  },
  QUOTA_EXCEEDED: {
    certainty: 'not-done',
    meaning:
      "The change would exceed a team's share of the masters, a role's disk limit, or a hard quota on a znode or its ancestor.",
    remedy: 'Free some of what the quota counts, or raise the quota.',
  },
  SESSION_EXISTS: {
    certainty: 'not-done',
    meaning: 'A coordination session with this id is already open.',
    remedy: 'Choose another session id.',
  },
  SESSION_MOVED: {
    certainty: 'not-done',
    meaning: 'The session moved to another connection after the write was sent.',
    remedy: 'Use the connection to which the session has moved.',
  },
  AUTH_FAILED: {
    certainty: 'not-done',
    meaning: 'A password or other credential is wrong.',
    remedy: 'Correct the credentials.',
  },
  // Cluster
  UNKNOWN_FRAMEWORK: {
    certainty: 'not-done',
    meaning: 'No framework has this id.',
    remedy: 'Check the framework id. A new framework must subscribe first.',
  },
  FRAMEWORK_REMOVED: {
    certainty: 'not-done',
    meaning: 'The framework was torn down by itself, by an operator or by its failover timeout.',
    remedy: 'Subscribe without an id to get a new one.',
  },
  FRAMEWORK_DISCONNECTED: {
    certainty: 'not-done',
    meaning: 'The call needs a subscription, and the framework has none.',
    remedy: 'Subscribe again.',
  },
  UNKNOWN_AGENT: {
    certainty: 'not-done',
    meaning: 'No agent has this id.',
    remedy: 'Check the agent id. A new agent must register without one.',
  },
  AGENT_REMOVED: {
    certainty: 'not-done',
    meaning: 'The agent was removed from the cluster.',
    remedy: 'Register without an id to get a new one.',
  },
  AGENT_UNREACHABLE: {
    certainty: 'not-done',
    meaning: 'The agent has not been heard from for too long, and gets no new tasks.',
    remedy: 'Use an offer from another agent.',
  },
  AGENT_IN_USE: {
    certainty: 'not-done',
    meaning: 'Another host with the same agent id was active a moment ago.',
    remedy: 'If the data directory of the agent was copied, empty the copy. Otherwise wait.',
  },
  STALE_CONNECTION: {
    certainty: 'not-done',
    meaning: 'A newer connection of the same framework or agent has replaced this one.',
    remedy: 'Use the newer connection, or connect again.',
  },
  SEQUENCE_GAP: {
    certainty: 'not-done',
    meaning: 'A status update does not follow the previous one of its task.',
    remedy: 'Send the updates of a task in order, starting after the last confirmed one.',
  },
  UNKNOWN_RUN: {
    certainty: 'not-done',
    meaning: "The job has had no such run, or the run has left the job's history.",
    remedy: '`tepui jobs history JOB` lists the runs that are kept.',
  },
  UNKNOWN_UPDATE: {
    certainty: 'not-done',
    meaning: 'The acknowledgement is not for the oldest unacknowledged status update.',
    remedy: 'Acknowledge the oldest unacknowledged update first.',
  },
  INVALID_OFFER: {
    certainty: 'not-done',
    meaning:
      'The offer was used, declined, rescinded or made by an earlier leader, or cannot be combined with the others.',
    remedy: 'Wait for a new offer.',
  },
  INSUFFICIENT_RESOURCES: {
    certainty: 'not-done',
    meaning: 'The request needs more resources than the offers contain, or than the agent has left.',
    remedy: 'Ask for no more than the offers contain.',
  },
  TASK_EXISTS: {
    certainty: 'not-done',
    meaning: 'The framework already has a task with this id.',
    remedy: 'Give every task a unique id.',
  },
  TASK_ENDED: {
    certainty: 'not-done',
    meaning: 'A KILL carried a transaction, but the task had already ended, so nothing was written.',
    remedy: "Wait for the task's last status update, which says how it ended.",
  },
  TASK_FAILED: {
    certainty: 'unknown',
    meaning:
      "The last attempt of a scheduler's task failed, was lost or was cancelled. It may have done some or all of its work. That result is stored.",
    remedy: 'Read the result in the error. To run the work again, use a new id, or forget the task.',
  },
  RESULT_PENDING: {
    certainty: 'not-done',
    meaning: "A scheduler's task was submitted with `withResult`, and those writes have not been committed.",
    remedy: 'Let a replica run the task again with `withResult`, or forget the task.',
  },
  RESULT_EXPIRED: {
    certainty: 'not-done',
    meaning: "The task has run, and its result has outlived the scheduler's `taskRetentionMs`.",
    remedy: 'To run the work again, use a new id, or forget the task.',
  },
  UNKNOWN_SCHEDULER: {
    certainty: 'not-done',
    meaning: 'The principal has no scheduler with this name.',
    remedy: 'Check the name and the principal with `tepui schedulers`.',
  },
  UNKNOWN_TASK: {
    certainty: 'not-done',
    meaning: 'The framework has no task with this id.',
    remedy: 'Reconcile to learn which tasks exist.',
  },
  SOFTWARE_MISSING: {
    certainty: 'not-done',
    meaning: "Masters lack a package's archive.",
    remedy: 'Run `tepui doctor`. `tepui upgrade NAME` sends the archive again.',
  },
  SOFTWARE_FULL: {
    certainty: 'not-done',
    meaning: "A package's archive exceeds a `software` limit of the masters.",
    remedy: 'Free some disk, raise the limit, or give `--software-dir`.',
  },
  FILE_MISSING: {
    certainty: 'not-done',
    meaning: "The masters' store lacks the file, or the caller's team does not hold it.",
    remedy: 'Upload the file again. If a task produced it, forget that task and run it again.',
  },
  FILES_FULL: {
    certainty: 'not-done',
    meaning: 'The file exceeds a `files` limit of the masters, or their disks are too full.',
    remedy:
      'Forget tasks or remove schedulers whose files you no longer need, free some disk, or raise the limit.',
  },
  UNKNOWN_UPLOAD: {
    certainty: 'not-done',
    meaning: 'The masters have no complete upload with this id.',
    remedy: 'Send the directory again with `tepui run --upload`.',
  },
  UPLOADS_FULL: {
    certainty: 'not-done',
    meaning: 'The masters keep as many uploads as they may.',
    remedy:
      'Wait for other runs to finish, or remove the jobs that `tepui run --gang` has left: see `tepui jobs`. A service keeps the uploads and local files of its last 20 versions, until you delete it.',
  },
  UNKNOWN_SECRET: {
    certainty: 'not-done',
    meaning: 'No secret has this name.',
    remedy: '`tepui secrets` lists those that exist, and `tepui secrets set` stores one.',
  },
  UNKNOWN_RECEIVER: {
    certainty: 'not-done',
    meaning: 'No receiver of notifications has that name.',
    remedy: '`tepui notifications` lists the receivers.',
  },
  NOT_DELIVERED: {
    certainty: 'not-done',
    meaning: 'A receiver of notifications did not accept a test.',
    remedy: 'Check its address and password, and that the masters can reach it.',
  },
  ACME_FAILED: {
    certainty: 'not-done',
    meaning: 'The ACME account was not registered, or a certificate cannot be ordered now.',
    remedy: 'Take the step that the message names. `tepui acme status` shows what each host name waits for.',
  },
  SECRET_EXISTS: {
    certainty: 'not-done',
    meaning: 'A secret of this name exists, and keeps its value.',
    remedy: 'Choose another name, or replace the value with `tepui secrets set`.',
  },
  SECRET_IN_USE: {
    certainty: 'not-done',
    meaning: 'A service or job refers to the secret.',
    remedy: 'Remove it from their specs first, or delete it anyway with `tepui secrets remove --force`.',
  },
  UNKNOWN_SERVICE: {
    certainty: 'not-done',
    meaning: 'There is no service or job with this name.',
    remedy: '`tepui services` and `tepui jobs` list them.',
  },
  UNKNOWN_VOLUME: {
    certainty: 'not-done',
    meaning: 'No volume has this name, or the agent or instance has no such volume.',
    remedy:
      '`tepui volumes` lists those that exist, and `tepui volumes orphans` those that the masters do not know.',
  },
  NOT_IN_TRASH: {
    certainty: 'not-done',
    meaning: 'No connected agent has the volume in its trash.',
    remedy:
      '`tepui volumes trash` lists what is there. An empty volume is not kept, and an entry expires after `volumes.trashMs`.',
  },
  VOLUME_IN_USE: {
    certainty: 'not-done',
    meaning: 'A task, an export, an import or a move uses the volume.',
    remedy:
      'Unless the message names a remedy, wait until the copy is over, or stop the users that `tepui volumes show NAME` lists. To remove a shared volume, take it out of their specs.',
  },
  COPY_FAILED: {
    certainty: 'not-done',
    meaning:
      "The agent could not read or write a volume's files, or refused the archive. The volume is unchanged.",
    remedy: 'Remove the cause, and repeat the command.',
  },
  COPY_LOST: {
    certainty: 'not-done',
    meaning: 'The agent was restarted during an export or import, or heard nothing of it for 60 s.',
    remedy: 'Repeat the command.',
  },
  BACKUP_FAILED: {
    certainty: 'not-done',
    meaning: 'Backups are off, or a backup could not be saved, found or read.',
    remedy: 'See docs/guides/backups.md.',
  },
  UNKNOWN_CONTAINER: {
    certainty: 'not-done',
    meaning: 'The task is not running, or the agent has no such container.',
    remedy: 'Check that the task is running, and start the command again.',
  },
  PORT_CLOSED: {
    certainty: 'not-done',
    meaning: 'The agent could not connect to the port of a task for `tepui port-forward`.',
    remedy:
      'Check with `tepui logs` that the task listens on that port. In a network of its own, it must not listen on loopback only.',
  },
  NO_FILE: {
    certainty: 'not-done',
    meaning:
      'The sandbox or the file does not exist, or agents do not serve the file, such as a pipe, a secret file or a link out of the sandbox.',
    remedy:
      'If the task has a sandbox, check the path with `tepui files list`. While it runs, `tepui exec` reads whatever the task can.',
  },
  // Identity and disk
  FOREIGN_CLUSTER: {
    certainty: 'not-done',
    meaning: 'A data directory, master or agent belongs to another cluster.',
    remedy: 'Check the data directory and the addresses of the masters.',
  },
  FOREIGN_MEMBER: {
    certainty: 'not-done',
    meaning: 'The data directory belongs to another member, or a peer is not a member.',
    remedy: "Use this member's own data directory, or an empty one.",
  },
  UNKNOWN_MEMBER: {
    certainty: 'not-done',
    meaning: 'The cluster has no such member, or the change does not apply to it.',
    remedy: 'Run `tepui members` to list the members.',
  },
  TOKEN_REFUSED: {
    certainty: 'not-done',
    meaning: 'The join token is used, revoked, expired or from another cluster.',
    remedy: 'Get a new token with `tepui join-tokens create`, or without `tepui init`, `tepui members add`.',
  },
  MASTER_ABSENT: {
    certainty: 'not-done',
    meaning: 'A key can be retired only while every master answers.',
    remedy: 'Start the missing master, or remove it with `tepui members remove`.',
  },
  KEY_MISSING: {
    certainty: 'not-done',
    meaning: "A master lacks one of the cluster's keys, which snapshot files do not contain.",
    remedy: 'Give it the file of `tepui keys export` with `tepui keys import`.',
  },
  CHANGE_PENDING: {
    certainty: 'not-done',
    meaning: 'Another membership change is in progress.',
    remedy: 'Retry when that change has finished.',
  },
  RESTORING: {
    certainty: 'not-done',
    meaning: 'Another restore of the cluster is in progress.',
    remedy: 'Wait for that restore to finish. An abandoned one expires after ten minutes.',
  },
  RESTORE_LOST: {
    certainty: 'not-done',
    meaning: 'The restore that this request continues is no longer in progress.',
    remedy: 'Start the restore again; `tepui status` shows the last one.',
  },
  RESTORED: {
    certainty: 'not-done',
    meaning: 'The cluster was restored from a snapshot while the request waited.',
    remedy: 'Read the restored state, then retry if the request still applies.',
  },
  QUORUM_AT_RISK: {
    certainty: 'not-done',
    meaning: 'The change would leave too few reachable voters.',
    remedy: 'Bring back the voters that the error names, then retry.',
  },
  NEWER_FORMAT: {
    certainty: 'not-done',
    meaning: 'The data was written by a newer release.',
    remedy: 'Run a release at least as new as the one that wrote the data.',
  },
  FORMER_GENERATION: {
    certainty: 'not-done',
    meaning: 'The member has data from before the cluster was recovered or restored.',
    remedy:
      'Restart the master. It moves its old data aside and joins the recovered cluster as a new instance.',
  },
  RETIRED: {
    certainty: 'not-done',
    meaning: 'Another data directory of the same member has replaced this one.',
    remedy:
      'Leave this master stopped. Only if its replacement is gone for good, delete the file `retired` in its data directory: it then moves its old data aside and joins again.',
  },
  REMOVED: {
    certainty: 'not-done',
    meaning: 'The member was removed from the cluster.',
    remedy: 'To add it again, empty its data directory and run `tepui members add`.',
  },
  FOLDER_IN_USE: {
    certainty: 'not-done',
    meaning: 'Another process is using the data directory.',
    remedy: 'Stop the process that uses the data directory.',
  },
  FOLDER_OCCUPIED: {
    certainty: 'not-done',
    meaning: 'The directory must be empty, but contains data.',
    remedy: 'Choose an empty directory, or pass --replace to move this one aside.',
  },
  RECOVERY_NOT_NEEDED: {
    certainty: 'not-done',
    meaning: 'The cluster has a leader or can elect one, so `tepui recover` could only lose data.',
    remedy: 'Start all remaining masters. They will elect a leader, and no data is lost.',
  },
  PORT_IN_USE: {
    certainty: 'not-done',
    meaning: 'Another program is listening on the address.',
    remedy: 'Stop the other program, or choose other ports.',
  },
  STORAGE: {
    certainty: 'unknown',
    meaning: 'Opening, writing or syncing a file failed. A master exits after this error.',
    remedy: 'Check the disk, then restart the process.',
  },
  DAMAGED: {
    certainty: 'not-done',
    meaning: 'Data on disk is corrupt or missing.',
    remedy: 'See docs/operations/incidents.md#damaged-data. The master does not vote until it is repaired.',
  },
  SNAPSHOT_DAMAGED: {
    certainty: 'not-done',
    meaning: 'The snapshot file is corrupt, or is not a snapshot file.',
    remedy: 'Use another snapshot file, or save a new one.',
  },
  TLS: {
    certainty: 'not-done',
    meaning: 'A certificate or key is unreadable, mismatched or untrusted.',
    remedy: 'Check the certificate, the key and the CA certificate.',
  },
  UNAUTHENTICATED: {
    certainty: 'not-done',
    meaning: 'The token, password or certificate is missing, wrong, expired or revoked.',
    remedy:
      "Give a valid token with TEPUI_TOKEN or --token. Masters and agents need a certificate from the cluster's CA.",
  },
  PERMISSION_DENIED: {
    certainty: 'not-done',
    meaning: 'No policy of the caller allows the action on this target.',
    remedy: 'Run `tepui whoami` to see what you may do, and ask an administrator for a policy.',
  },
  INTERNAL: {
    certainty: 'unknown',
    meaning: 'Tepui has a bug.',
    remedy: 'Please report this bug, with the log.',
  },
};
