import { ANY_VERSION, type MemberId } from '../../../base/primitives/index.js';
import type { MemberSets } from '../../../consensus/replica/index.js';
import {
  allows,
  readConfigText,
  PERMISSION,
  serverNumber,
  SYSTEM,
  type AclIdentity,
  type StateMachine,
} from '../../../consensus/state/index.js';
import { ZK_ERROR, type ReconfigRequest, type ZkError } from '../../../protocol/wire/zookeeper/index.js';
import { hasSameAddresses, parseNumber, parseServer, parseServers, type ServerText } from './server-text.js';

type Servers = ReadonlyMap<number, ServerText>;

/** The membership change that a reconfig request asks for. */
export interface RequestedMembership {
  readonly from: MemberSets;
  readonly to: MemberSets;
}

/**
 * Translates a reconfig request into a membership change, or returns the error. The checks have the same order as in
 * ZooKeeper's PrepRequestProcessor, except that a client without permission does not learn whether there would be a
 * quorum. A reconfig cannot add a new server, because a master joins with a token and its own data directory.
 */
export function checkReconfig(
  stateMachine: StateMachine,
  identities: readonly AclIdentity[],
  request: ReconfigRequest,
): RequestedMembership | ZkError {
  const node = stateMachine.tree.get(SYSTEM.config);
  const present = parseServers(readConfigText(stateMachine.tree));
  // The config znode has not been written yet, or a client has overwritten it. The leader will soon rewrite it.
  if (node === null || typeof present === 'string' || present.size === 0) return ZK_ERROR.reconfigInProgress;
  const { configId } = request;
  if (configId !== ANY_VERSION && configId !== node.stat.mzxid) return ZK_ERROR.badVersion;
  const next = nextServers(present, request);
  if (typeof next === 'number') return next;
  if (!Array.from(next.values()).some(({ votes }) => votes)) return ZK_ERROR.badArguments;
  if (!allows(node.acl, PERMISSION.write, identities)) return ZK_ERROR.noAuth;
  const ids = memberIds(stateMachine);
  const from = membershipOf(present, ids);
  const to = membershipOf(next, ids);
  if (from === null || to === null) return ZK_ERROR.badArguments;
  for (const [number, server] of next) {
    const there = present.get(number);
    if (there === undefined || !hasSameAddresses(server, there)) return ZK_ERROR.badArguments;
  }
  return { from, to };
}

/** Returns whether the config znode lists exactly these voters and learners. */
export function configNodeLists(stateMachine: StateMachine, members: MemberSets): boolean {
  const servers = parseServers(readConfigText(stateMachine.tree));
  if (typeof servers === 'string') return false;
  return (
    servers.size === members.voters.length + members.learners.length &&
    members.voters.every((id) => servers.get(serverNumber(id))?.votes === true) &&
    members.learners.every((id) => servers.get(serverNumber(id))?.votes === false)
  );
}

function nextServers(present: Servers, request: ReconfigRequest): Servers | ZkError {
  if (request.newMembers === null) return incremental(present, request);
  const servers = parseServers(request.newMembers.replaceAll(',', '\n'));
  if (servers === 'no-number') return ZK_ERROR.marshallingError;
  return servers === 'malformed' ? ZK_ERROR.badArguments : servers;
}

function incremental(present: Servers, { joining, leaving }: ReconfigRequest): Servers | ZkError {
  const next = new Map(present);
  for (const text of listed(leaving)) {
    const number = parseNumber(text);
    if (number === null) return ZK_ERROR.marshallingError;
    next.delete(number);
  }
  for (const text of listed(joining)) {
    const [name, place, ...more] = text.split('=').filter((part) => part !== '');
    if (name === undefined || place === undefined || more.length > 0) return ZK_ERROR.badArguments;
    const number = parseNumber(name.slice(name.lastIndexOf('.') + 1));
    if (number === null) return ZK_ERROR.marshallingError;
    const server = parseServer(place);
    if (server === null || server.client === null) return ZK_ERROR.badArguments;
    next.set(number, server);
  }
  return next;
}

function listed(text: string | null): string[] {
  return (text ?? '')
    .split(',')
    .map((part) => part.trim())
    .filter((part) => part !== '');
}

function memberIds(stateMachine: StateMachine): ReadonlyMap<number, MemberId> {
  return new Map(stateMachine.cluster.members().map(({ member }) => [serverNumber(member), member]));
}

/** Maps server numbers to member ids. Returns null if a number belongs to no member. */
function membershipOf(servers: Servers, ids: ReadonlyMap<number, MemberId>): MemberSets | null {
  const voters: MemberId[] = [];
  const learners: MemberId[] = [];
  for (const [number, { votes }] of servers) {
    const member = ids.get(number);
    if (member === undefined) return null;
    (votes ? voters : learners).push(member);
  }
  return { voters, learners };
}
