import {
  PREVIOUS_RELEASE,
  TepuiError,
  isNewerRelease,
  isErrorCode,
  type ErrorCode,
  type MemberId,
  type ClusterId,
  type NodeId,
} from '../../base/primitives/index.js';
import { PEER_PROTOCOL, type Hello } from '../../protocol/wire/index.js';
import type { PeerHello, TransportHandlers } from './types.js';

/** The reason why one master rejects a handshake with another. */
export interface Rejection {
  readonly code: ErrorCode;
  readonly message: string;
}

export function toWire({ listeners, acknowledged, holds, ...hello }: PeerHello): Hello {
  return {
    protocol: PEER_PROTOCOL,
    member_id: hello.memberId,
    node_id: hello.nodeId,
    boot: hello.boot,
    start: hello.start,
    cluster_id: hello.clusterId ?? '',
    generation: hello.generation,
    unbound: hello.unbound,
    release: hello.release,
    pid: hello.pid,
    memory_budget_bytes: hello.memoryBudgetBytes,
    http: listeners.http ?? '',
    grpc: listeners.grpc ?? '',
    zk: listeners.zk ?? '',
    peer: listeners.peer ?? '',
    acknowledged_term: acknowledged.term,
    acknowledged_index: acknowledged.index,
    acknowledged_node: acknowledged.node ?? '',
    holds_term: holds.term,
    holds_index: holds.index,
    damaged: holds.damaged,
    voters: holds.voters,
    outgoing: holds.outgoing,
  };
}

export function fromWire(hello: Hello): PeerHello {
  const { boot, start, generation, unbound, release, pid, http, grpc, zk, peer } = hello;
  return {
    memberId: hello.member_id as MemberId,
    nodeId: hello.node_id as NodeId,
    boot,
    start,
    clusterId: (hello.cluster_id as ClusterId) || null,
    generation,
    unbound,
    release,
    pid,
    memoryBudgetBytes: hello.memory_budget_bytes,
    listeners: { http: http || null, grpc: grpc || null, zk: zk || null, peer: peer || null },
    acknowledged: {
      term: hello.acknowledged_term,
      index: hello.acknowledged_index,
      node: (hello.acknowledged_node as NodeId) || null,
    },
    holds: {
      term: hello.holds_term,
      index: hello.holds_index,
      damaged: hello.damaged,
      voters: hello.voters as readonly NodeId[],
      outgoing: hello.outgoing as readonly NodeId[],
    },
  };
}

/**
 * Checks a hello's release and protocol version, and that its node id belongs to its member id. Returns null if the hello is valid.
 */
export function checkForm(hello: Hello): Rejection | null {
  const { version } = PREVIOUS_RELEASE;
  // A hello has no command level.
  if (isNewerRelease(version, hello.release)) {
    const message =
      `${hello.member_id} runs release ${hello.release}, which cannot work beside a release after ${version}. ` +
      `Upgrade it to ${version} first, or stop all masters and upgrade them together`;
    return { code: 'UNSUPPORTED', message };
  }
  if (hello.protocol !== PEER_PROTOCOL) {
    const message = `${hello.member_id} (${hello.release}) speaks peer protocol ${hello.protocol}, this member ${PEER_PROTOCOL}`;
    return { code: 'UNSUPPORTED', message };
  }
  if (hello.member_id === '' || !hello.node_id.startsWith(`${hello.member_id}@`)) {
    return {
      code: 'MALFORMED',
      message: `node '${hello.node_id}' does not belong to member '${hello.member_id}'`,
    };
  }
  return null;
}

/** Validates and converts a hello from a unary call or its reply. Throws if the hello is invalid. */
export function fromCall(hello: Hello): PeerHello {
  const rejection = checkForm(hello);
  if (rejection !== null) throw new TepuiError(rejection.code, rejection.message);
  return fromWire(hello);
}

/**
 * Checks a received hello: first its format, and then its contents through the handlers. Returns null to accept the
 * peer.
 */
export function check(handlers: TransportHandlers, hello: Hello): Rejection | null {
  return checkForm(hello) ?? handlers.evaluate(fromWire(hello));
}

/** Returns a rejection if the master that answered at `address` is not the one that was dialled, and otherwise null. */
export function wrongMember(expected: MemberId, address: string, hello: Hello): Rejection | null {
  if (hello.member_id === expected) return null;
  return { code: 'FOREIGN_MEMBER', message: `${address} is member ${hello.member_id}, not ${expected}` };
}

/** Converts a rejection that a peer sent. An unknown error code, from a newer release, becomes UNSUPPORTED. */
export function rejectionOf(code: string, message: string): Rejection {
  return isErrorCode(code) ? { code, message } : { code: 'UNSUPPORTED', message: `${code}: ${message}` };
}

/**
 * Returns the rejection in a stream's error if the peer itself sent the error code. Returns null for network and gRPC
 * errors.
 */
export function rejectionIn(error: TepuiError): Rejection | null {
  const byPeer = !('grpcStatus' in error.fields) && error.code !== 'UNREACHABLE';
  return byPeer ? { code: error.code, message: error.message } : null;
}
