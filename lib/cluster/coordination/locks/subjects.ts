// Computes what AwaitLock and WatchLeader report, and checks that the caller may see it.
import { TepuiError, pathFault } from '../../../base/primitives/index.js';
import {
  MAX_SEQUENCE_SUFFIX_LENGTH,
  PERMISSION,
  allows,
  hasSequenceNumber,
  type Contender,
  type NodeStat,
  type StateMachine,
} from '../../../consensus/state/index.js';
import type { ZnodeCaller } from '../caller.js';
import { lockPathOf, type LockQueue } from './queue.js';

const NO_DATA = new Uint8Array(0);

export interface LockUpdate {
  readonly index: number;
  readonly state: 'WAITING' | 'GRANTED' | 'LOST';
}

export interface LeaderUpdate {
  readonly index: number;
  /** The first contender. Its data is empty if the caller may not read it. */
  readonly leader: { readonly path: string; readonly data: Uint8Array; readonly stat: NodeStat } | null;
}

/** The present state of a stream's subject. */
export interface SubjectState<Reply> {
  /** A summary of the state. The client gets a reply whenever it changes. */
  readonly key: string;
  readonly dataBytes: number;
  /** Whether the stream ends after this reply. */
  readonly isLast: boolean;
  reply(): Reply;
}

/** What one stream follows: a contender, or a lock's leader. */
export interface LockSubject<Reply> {
  readonly lockPath: string;
  /**
   * The path of the contender that the stream follows, or null if it follows the first contender, which is the leader.
   */
  readonly contender: string | null;
  /** Returns why the request is invalid or forbidden, whatever the tree holds, or null. */
  refusal(state: StateMachine): TepuiError | null;
  observe(state: StateMachine, queue: LockQueue): SubjectState<Reply> | TepuiError;
}

export function contenderSubject({ path, token }: Contender, caller: ZnodeCaller): LockSubject<LockUpdate> {
  const noContender = (reason: string) =>
    new TepuiError(
      'INVALID_ARGUMENT',
      `${path} is not a contender, because ${reason}; send the path and stat.czxid from the result of a contend operation`,
    );
  return {
    lockPath: lockPathOf(path),
    contender: path,
    refusal: (state) =>
      pathRefusal(state, path) ??
      policyRefusal(caller, path) ??
      (hasSequenceNumber(path) ? null : noContender('its name does not end in a sequence number')) ??
      (token > 0 ? null : noContender('the token is 0')),
    observe({ tree, revision: index }, queue) {
      const refusal = policyRefusal(caller, path);
      if (refusal !== null) return refusal;
      const node = tree.peek(path);
      let state: LockUpdate['state'] = 'LOST';
      if (node?.stat.czxid === token) {
        if (!allows(node.acl, PERMISSION.read, caller.identities)) return aclRefusal(path);
        if (node.stat.ephemeralOwner === null) return noContender('it is not ephemeral');
        state = queue.granted.has(path) ? 'GRANTED' : 'WAITING';
      }
      return { key: state, dataBytes: 0, isLast: state === 'LOST', reply: () => ({ index, state }) };
    },
  };
}

export function leaderSubject(lockPath: string, caller: ZnodeCaller): LockSubject<LeaderUpdate> {
  return {
    lockPath,
    contender: null,
    refusal: (state) => pathRefusal(state, lockPath) ?? policyRefusal(caller, lockPath),
    observe({ tree, revision: index }, { contenders: [first] }) {
      const refusal = policyRefusal(caller, lockPath);
      if (refusal !== null) return refusal;
      const lockAcl = tree.acl(lockPath);
      if (lockAcl !== null && !allows(lockAcl, PERMISSION.read, caller.identities))
        return aclRefusal(lockPath);
      if (first === undefined)
        return { key: '', dataBytes: 0, isLast: false, reply: () => ({ index, leader: null }) };
      const { path } = first;
      const { acl, stat } = tree.peek(path)!;
      const mayRead = caller.allows('tree.read', path) && allows(acl, PERMISSION.read, caller.identities);
      return {
        key: `${path} ${stat.mzxid} ${mayRead}`,
        dataBytes: mayRead ? stat.dataLength : 0,
        isLast: false,
        reply: () => ({ index, leader: { path, data: mayRead ? tree.get(path)!.data : NO_DATA, stat } }),
      };
    },
  };
}

function pathRefusal({ limits }: StateMachine, path: string): TepuiError | null {
  if (path.length > limits.pathBytes + MAX_SEQUENCE_SUFFIX_LENGTH)
    return new TepuiError('TOO_LARGE', `the path is longer than ${limits.pathBytes} bytes`);
  const fault = pathFault(path);
  return fault === null ? null : new TepuiError('BAD_ARGUMENTS', fault);
}

/**
 * Returns the policies' refusal, or null. It asks `allows` first, because in `auth.mode: log` each `refusal` adds to
 * the audit log.
 */
function policyRefusal(caller: ZnodeCaller, path: string): TepuiError | null {
  return caller.allows('tree.read', path) ? null : caller.refusal('tree.read', path);
}

function aclRefusal(path: string): TepuiError {
  return new TepuiError('NO_AUTH', `the ACL of ${path} does not let the caller read it`);
}
