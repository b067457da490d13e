import { Metadata, status as Status, type ServiceError, type StatusObject } from '@grpc/grpc-js';
import {
  InvariantError,
  PREVIOUS_RELEASE,
  TepuiError,
  errorMessage,
  type ErrorCode,
} from '../../base/primitives/index.js';
import { errorFromRefusal, retryAdviceOf } from '../wire/index.js';
import { CERTIFICATE_REFUSED } from './handshake-failure.js';

/**
 * Maps each Tepui error code to a gRPC status. Generic gRPC clients act on the status, while Tepui's clients act on the
 * error code.
 */
export const GRPC_STATUS: Readonly<Record<ErrorCode, Status>> = {
  MALFORMED: Status.INVALID_ARGUMENT,
  TOO_LARGE: Status.RESOURCE_EXHAUSTED,
  INVALID_ARGUMENT: Status.INVALID_ARGUMENT,
  HOST_NOT_READY: Status.FAILED_PRECONDITION,
  UNSUPPORTED: Status.UNIMPLEMENTED,
  CONFIG: Status.INVALID_ARGUMENT,
  BAD_SPEC: Status.INVALID_ARGUMENT,
  HOST_BLOCKED: Status.FAILED_PRECONDITION,
  BUILD_FAILED: Status.FAILED_PRECONDITION,
  USAGE: Status.INVALID_ARGUMENT,
  NO_LEADER: Status.UNAVAILABLE,
  NOT_LEADER: Status.UNAVAILABLE,
  RATE_LIMITED: Status.RESOURCE_EXHAUSTED,
  OVERLOADED: Status.RESOURCE_EXHAUSTED,
  GROWTH_REFUSED: Status.RESOURCE_EXHAUSTED,
  DIVERGED: Status.UNAVAILABLE,
  TRANSFERRING: Status.UNAVAILABLE,
  OUTCOME_UNKNOWN: Status.UNKNOWN,
  DEADLINE: Status.DEADLINE_EXCEEDED,
  OUT_OF_RANGE: Status.OUT_OF_RANGE,
  UNREACHABLE: Status.UNAVAILABLE,
  SHUTTING_DOWN: Status.UNAVAILABLE,
  SESSION_EXPIRED: Status.FAILED_PRECONDITION,
  SEQUENCE_STALE: Status.FAILED_PRECONDITION,
  SESSION_LIMIT: Status.RESOURCE_EXHAUSTED,
  FENCED: Status.FAILED_PRECONDITION,
  ZNODE_SESSION_LOST: Status.FAILED_PRECONDITION,
  LOCK_LOST: Status.ABORTED,
  LOCK_TIMEOUT: Status.ABORTED,
  NODE_EXISTS: Status.ALREADY_EXISTS,
  NO_NODE: Status.NOT_FOUND,
  BAD_VERSION: Status.FAILED_PRECONDITION,
  NOT_EMPTY: Status.FAILED_PRECONDITION,
  BAD_PATH: Status.INVALID_ARGUMENT,
  BAD_ARGUMENTS: Status.INVALID_ARGUMENT,
  NO_AUTH: Status.PERMISSION_DENIED,
  INVALID_ACL: Status.INVALID_ARGUMENT,
  NO_CHILDREN_FOR_EPHEMERALS: Status.FAILED_PRECONDITION,
  QUOTA_EXCEEDED: Status.RESOURCE_EXHAUSTED,
  SESSION_EXISTS: Status.ALREADY_EXISTS,
  SESSION_MOVED: Status.FAILED_PRECONDITION,
  AUTH_FAILED: Status.UNAUTHENTICATED,
  UNKNOWN_FRAMEWORK: Status.NOT_FOUND,
  FRAMEWORK_REMOVED: Status.FAILED_PRECONDITION,
  FRAMEWORK_DISCONNECTED: Status.FAILED_PRECONDITION,
  UNKNOWN_AGENT: Status.NOT_FOUND,
  AGENT_REMOVED: Status.FAILED_PRECONDITION,
  AGENT_UNREACHABLE: Status.FAILED_PRECONDITION,
  AGENT_IN_USE: Status.FAILED_PRECONDITION,
  STALE_CONNECTION: Status.ABORTED,
  SEQUENCE_GAP: Status.FAILED_PRECONDITION,
  UNKNOWN_UPDATE: Status.FAILED_PRECONDITION,
  UNKNOWN_RUN: Status.NOT_FOUND,
  INVALID_OFFER: Status.FAILED_PRECONDITION,
  INSUFFICIENT_RESOURCES: Status.FAILED_PRECONDITION,
  TASK_EXISTS: Status.ALREADY_EXISTS,
  UNKNOWN_TASK: Status.NOT_FOUND,
  TASK_ENDED: Status.FAILED_PRECONDITION,
  TASK_FAILED: Status.ABORTED,
  RESULT_PENDING: Status.FAILED_PRECONDITION,
  RESULT_EXPIRED: Status.NOT_FOUND,
  UNKNOWN_SCHEDULER: Status.NOT_FOUND,
  UNKNOWN_UPLOAD: Status.NOT_FOUND,
  FILE_MISSING: Status.NOT_FOUND,
  FILES_FULL: Status.FAILED_PRECONDITION,
  SOFTWARE_MISSING: Status.FAILED_PRECONDITION,
  SOFTWARE_FULL: Status.FAILED_PRECONDITION,
  UPLOADS_FULL: Status.FAILED_PRECONDITION,
  UNKNOWN_SECRET: Status.NOT_FOUND,
  UNKNOWN_RECEIVER: Status.NOT_FOUND,
  NOT_DELIVERED: Status.FAILED_PRECONDITION,
  ACME_FAILED: Status.FAILED_PRECONDITION,
  SECRET_EXISTS: Status.ALREADY_EXISTS,
  SECRET_IN_USE: Status.FAILED_PRECONDITION,
  UNKNOWN_SERVICE: Status.NOT_FOUND,
  UNKNOWN_VOLUME: Status.NOT_FOUND,
  NOT_IN_TRASH: Status.NOT_FOUND,
  VOLUME_IN_USE: Status.FAILED_PRECONDITION,
  COPY_FAILED: Status.FAILED_PRECONDITION,
  BACKUP_FAILED: Status.FAILED_PRECONDITION,
  COPY_LOST: Status.ABORTED,
  UNKNOWN_CONTAINER: Status.NOT_FOUND,
  NO_FILE: Status.NOT_FOUND,
  PORT_CLOSED: Status.FAILED_PRECONDITION,
  FOREIGN_CLUSTER: Status.FAILED_PRECONDITION,
  FOREIGN_MEMBER: Status.FAILED_PRECONDITION,
  UNKNOWN_MEMBER: Status.NOT_FOUND,
  TOKEN_REFUSED: Status.UNAUTHENTICATED,
  MASTER_ABSENT: Status.FAILED_PRECONDITION,
  KEY_MISSING: Status.FAILED_PRECONDITION,
  RESTORING: Status.FAILED_PRECONDITION,
  RESTORE_LOST: Status.FAILED_PRECONDITION,
  RESTORED: Status.ABORTED,
  CHANGE_PENDING: Status.FAILED_PRECONDITION,
  QUORUM_AT_RISK: Status.FAILED_PRECONDITION,
  NEWER_FORMAT: Status.FAILED_PRECONDITION,
  FORMER_GENERATION: Status.FAILED_PRECONDITION,
  RETIRED: Status.FAILED_PRECONDITION,
  REMOVED: Status.FAILED_PRECONDITION,
  FOLDER_IN_USE: Status.FAILED_PRECONDITION,
  FOLDER_OCCUPIED: Status.FAILED_PRECONDITION,
  RECOVERY_NOT_NEEDED: Status.FAILED_PRECONDITION,
  PORT_IN_USE: Status.FAILED_PRECONDITION,
  STORAGE: Status.INTERNAL,
  DAMAGED: Status.DATA_LOSS,
  SNAPSHOT_DAMAGED: Status.DATA_LOSS,
  TLS: Status.UNAUTHENTICATED,
  UNAUTHENTICATED: Status.UNAUTHENTICATED,
  PERMISSION_DENIED: Status.PERMISSION_DENIED,
  INTERNAL: Status.INTERNAL,
};

/**
 * The keys of the trailing metadata that carry the Tepui error code, whether the request may have taken effect
 * despite the error, and whether a retry can help.
 */
const CODE_KEY = 'tepui-code';
const UNKNOWN_KEY = 'tepui-outcome-unknown';
const RETRY_KEY = 'tepui-retry';

/** Error messages are truncated to this length, so that they fit into the HTTP/2 trailers that carry them. */
const DETAILS_LENGTH = 4096;

/**
 * Returns the truncated error message as well-formed Unicode. Truncation can split a surrogate pair, and grpc-js would
 * throw when it percent-encodes the remaining half.
 */
function detailsOf({ message }: TepuiError): string {
  return Buffer.from(message.slice(0, DETAILS_LENGTH)).toString();
}

/** Returns the gRPC status, with trailing metadata, with which a server reports `error`. */
export function grpcStatusOf(error: TepuiError): StatusObject {
  const metadata = new Metadata();
  metadata.set(CODE_KEY, error.code);
  metadata.set(UNKNOWN_KEY, String(error.certainty === 'unknown'));
  metadata.set(RETRY_KEY, retryAdviceOf(error.code).toLowerCase().replace('_', '-'));
  return { code: GRPC_STATUS[error.code], details: detailsOf(error), metadata };
}

/**
 * Converts whatever a handler threw into a TepuiError. An `InvariantError` is rethrown, because it must crash the
 * process.
 */
export function asTepuiError(thrown: unknown): TepuiError {
  if (thrown instanceof InvariantError) throw thrown;
  if (thrown instanceof TepuiError) return thrown;
  const detail = errorMessage(thrown);
  return new TepuiError('INTERNAL', detail, { cause: thrown });
}

function textOf(metadata: Metadata, key: string): string {
  const value = metadata.get(key)[0];
  return typeof value === 'string' ? value : '';
}

/**
 * Converts the status of a failed call into a TepuiError. If the status has Tepui's trailing metadata, the result is
 * the server's own error. Otherwise the code is derived from the status, the message starts with `address`, and the
 * call counts as "not done" only if the caller knows that the request never left this process.
 */
export function errorFromStatus(
  failed: StatusObject | ServiceError,
  address: string | null = null,
  mayHaveBeenSent: boolean = true,
): TepuiError {
  const code = textOf(failed.metadata, CODE_KEY);
  if (code !== '') {
    return errorFromRefusal({
      code,
      message: failed.details,
      outcomeUnknown: textOf(failed.metadata, UNKNOWN_KEY) === 'true',
      retry: textOf(failed.metadata, RETRY_KEY).toUpperCase().replace('-', '_'),
    });
  }
  const remedy = failed.code === Status.UNIMPLEMENTED ? OLDER_MASTER : '';
  const details = failed.details.replace(EMPTY_NOTE, '') + remedy;
  const derived = codeFromGrpcStatus(failed, mayHaveBeenSent);
  return new TepuiError(derived, address === null ? details : `${address}: ${details}`, {
    fields: { grpcStatus: failed.code },
  });
}

/** A master lacks a method only if it is older than the caller. */
const OLDER_MASTER = `. This master runs an older release. Upgrade the masters one release at a time: this client needs ${PREVIOUS_RELEASE.version} or later, and its own release for new features`;

/** Matches the empty note that grpc-js appends to its error messages when the name resolver has nothing to report. */
const EMPTY_NOTE = /\s*Resolution note:\s*$/;

const PLAIN: Partial<Record<Status, ErrorCode>> = {
  [Status.DEADLINE_EXCEEDED]: 'DEADLINE',
  [Status.UNIMPLEMENTED]: 'UNSUPPORTED',
  [Status.UNAUTHENTICATED]: 'UNAUTHENTICATED',
};

function codeFromGrpcStatus({ code, details }: StatusObject, mayHaveBeenSent: boolean): ErrorCode {
  if (code === Status.UNAVAILABLE && !mayHaveBeenSent) {
    // Both codes mean "not done". The text is Tepui's own, from the failed handshake.
    return details.includes(CERTIFICATE_REFUSED) ? 'TLS' : 'UNREACHABLE';
  }
  return PLAIN[code] ?? 'OUTCOME_UNKNOWN';
}
