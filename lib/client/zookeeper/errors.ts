import { TepuiError, type ErrorCode } from '../../base/primitives/index.js';
import { ZK_ERROR } from '../../protocol/wire/zookeeper/index.js';

/** Maps each of ZooKeeper's error numbers to a Tepui error code and a description. */
const SERVER_ERRORS: Readonly<Record<number, readonly [ErrorCode, string]>> = {
  [ZK_ERROR.systemError]: [
    'OVERLOADED',
    'refused for now because of a full disk, the memory budget, load or an alarm (see `tepui status`)',
  ],
  [ZK_ERROR.marshallingError]: ['MALFORMED', 'the server could not read the request'],
  [ZK_ERROR.unimplemented]: ['UNSUPPORTED', 'the server does not support this operation'],
  [ZK_ERROR.badArguments]: ['BAD_ARGUMENTS', 'the path, a flag or the TTL is invalid'],
  [ZK_ERROR.noNode]: ['NO_NODE', 'no such node'],
  [ZK_ERROR.noAuth]: ['NO_AUTH', 'the ACL or a policy does not allow it'],
  [ZK_ERROR.badVersion]: ['BAD_VERSION', 'the node has another version'],
  [ZK_ERROR.noChildrenForEphemerals]: ['NO_CHILDREN_FOR_EPHEMERALS', 'ephemeral nodes have no children'],
  [ZK_ERROR.nodeExists]: ['NODE_EXISTS', 'the node exists'],
  [ZK_ERROR.notEmpty]: ['NOT_EMPTY', 'the node has children'],
  [ZK_ERROR.sessionExpired]: ['SESSION_EXPIRED', 'the session has expired'],
  [ZK_ERROR.invalidAcl]: ['INVALID_ACL', 'the ACL is empty or has an invalid scheme or id'],
  [ZK_ERROR.authFailed]: ['AUTH_FAILED', 'the credentials were refused'],
  [ZK_ERROR.notReadOnly]: ['UNSUPPORTED', 'the server only serves reads'],
  [ZK_ERROR.sessionClosedRequireSasl]: [
    'NO_AUTH',
    'the server requires a login of a scheme that it accepts; `tepui zk` takes --auth, --token or --cert',
  ],
  [ZK_ERROR.quotaExceeded]: ['QUOTA_EXCEEDED', 'the quota is exceeded'],
  [ZK_ERROR.throttled]: ['OVERLOADED', 'the server is throttling requests'],
};

/**
 * Returns the error for a request that the server refused with the number `err`. `what` describes the request. An
 * unknown number becomes INTERNAL, whose outcome counts as unknown.
 */
export function serverError(err: number, what: string): TepuiError {
  const [code, words] = SERVER_ERRORS[err] ?? ['INTERNAL', `the server answered with error ${err}`];
  return new TepuiError(code, `${what}: ${words}`, { fields: { err }, notDone: code !== 'INTERNAL' });
}

/**
 * Returns the error for a write that was sent before the connection broke or the time ran out. The write may have taken
 * effect, or may still do so.
 */
export function outcomeUnknown(what: string, cause: TepuiError): TepuiError {
  return new TepuiError('OUTCOME_UNKNOWN', `${what}: ${cause.message}`, { cause });
}
