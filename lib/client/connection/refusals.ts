import type { ErrorCode, TepuiError } from '../../base/primitives/index.js';
import { retryAdviceFor } from '../../protocol/wire/index.js';

/** Returns whether the request may be sent again. Within a session, the repeated request takes effect at most once. */
export function isRepeatable(error: TepuiError): boolean {
  return keepsSequence(error) || retryAdviceFor(error) === 'NEW_REQUEST';
}

/** Returns whether a refused call may be resent with the same sequence number. */
export function keepsSequence(error: TepuiError): boolean {
  return retryAdviceFor(error) === 'SAME_REQUEST';
}

/**
 * The error codes with which a reachable master refuses a request, for example for lack of a leader or of capacity. The
 * connection itself is healthy.
 */
const REFUSALS_OF_REACHABLE_MASTER: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  'NO_LEADER',
  'NOT_LEADER',
  'OVERLOADED',
  'RATE_LIMITED',
  'DIVERGED',
  'TRANSFERRING',
  'SESSION_EXPIRED',
  'SESSION_LIMIT',
]);

/** Returns whether the error is a reply from the master, in which case the connection is worth keeping. */
export function memberAnswered(error: TepuiError): boolean {
  return REFUSALS_OF_REACHABLE_MASTER.has(error.code) || 'retry' in error.fields;
}

/**
 * Returns whether the credentials or the policies caused the error. Another master or a later attempt would then give
 * the same reply.
 */
export function isDenial({ code }: TepuiError): boolean {
  return code === 'UNAUTHENTICATED' || code === 'PERMISSION_DENIED';
}
