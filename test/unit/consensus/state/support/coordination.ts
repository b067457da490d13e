import {
  below,
  chance,
  pick,
  randomHex,
  type NodeId,
  type Random,
  type SessionId,
} from '../../../../../lib/base/primitives/index.js';
import {
  OPEN_ACL,
  SYSTEM,
  type AclEntry,
  type CreateMode,
  type StateMachine,
  type PlainCommand,
  type TransactionOp,
  type TreeOp,
} from '../../../../../lib/consensus/state/index.js';

const MODES: readonly CreateMode[] = [
  'persistent',
  'persistent-sequential',
  'ephemeral',
  'ephemeral-sequential',
  'container',
  'ttl',
];
const ACLS: readonly (readonly AclEntry[])[] = [
  OPEN_ACL,
  OPEN_ACL,
  OPEN_ACL,
  [],
  [{ permissions: 31, scheme: 'auth', id: '' }],
  [{ permissions: 31, scheme: 'digest', id: 'u:p' }],
  [{ permissions: 17, scheme: 'world', id: 'anyone' }],
];
const MEMBER = 'm1@0000000000000001' as NodeId;

/** Returns a random command of a ZooKeeper session, for a znode at or below `path`. */
export function randomCoordinationCommand(
  random: Random,
  stateMachine: StateMachine,
  path: string,
): PlainCommand {
  const view = stateMachine.coordination;
  const sessions = view.sessions();
  const arrival = {
    password: new Uint8Array(16).fill(below(random, 2)),
    timeoutMs: 4000,
    identities: [{ scheme: 'ip', id: `10.0.0.${below(random, 9)}` }],
    member: MEMBER,
  };
  if (sessions.length < 3) {
    // About half of these random ids are not valid session ids.
    return { kind: 'coordination-open', session: randomHex(random, 8) as SessionId, ...arrival };
  }
  const session = pick(random, sessions);
  const attachment = view.get(session)!.attachment - (chance(random, 0.1) ? 1 : 0);
  switch (below(random, 15)) {
    case 0:
      return { kind: 'coordination-attach', session, ...arrival };
    case 1:
      return { kind: 'coordination-close', session, attachment };
    case 2:
      return { kind: 'coordination-expire', session, attachment };
    case 3: {
      const identity = { scheme: 'digest', id: pick(random, ['u:p', 'v:q']) };
      return { kind: 'coordination-authenticate', session, attachment, identity };
    }
    case 4: {
      const mortal = view.childlessContainersAndTtlNodes();
      if (mortal.length > 0) {
        const { path: at, czxid, mzxid, pzxid } = pick(random, mortal);
        return { kind: 'coordination-collect', path: at, czxid, mzxid, pzxid };
      }
      break;
    }
    case 5: {
      const mzxid = stateMachine.tree.exists(SYSTEM.config)?.mzxid ?? 0;
      const servers = `server.${below(random, 4)}=a:1:1:participant`;
      return { kind: 'coordination-members', servers, mzxid: chance(random, 0.2) ? mzxid + 1 : mzxid };
    }
    case 6:
      return { kind: 'coordination-delete-container', session, attachment, path };
    case 7:
    case 8:
    case 9: {
      const password = chance(random, 0.9) ? view.get(session)!.password : arrival.password;
      const owner = chance(random, 0.8) ? { session, password } : null;
      const ops = Array.from({ length: below(random, 4) }, () => transactionOp(random, stateMachine, path));
      return { kind: 'tree-transaction', identities: [{ scheme: 'digest', id: 'u:p' }], owner, ops };
    }
    default:
  }
  const multi = chance(random, 0.3);
  const ops = Array.from({ length: multi ? below(random, 5) : 1 }, () => op(random, stateMachine, path));
  return { kind: 'coordination-write', session, attachment, ops, multi };
}

export function transactionOp(random: Random, stateMachine: StateMachine, path: string): TransactionOp {
  const child = `${path === '/' ? '' : path}/n${below(random, 6)}`;
  const deep = {
    path: `${child}/n${below(random, 6)}`,
    data: new Uint8Array(3),
    fromDepth: below(random, 3),
  };
  switch (below(random, 7)) {
    case 0:
      return { op: 'check-absent', path: child };
    case 1: {
      const czxid = (stateMachine.tree.exists(path)?.czxid ?? 0) + (chance(random, 0.2) ? 1 : 0);
      return { op: 'check-czxid', path, czxid, version: -1 };
    }
    case 2:
      return {
        op: 'create-with-parents',
        ...deep,
        acl: pick(random, ACLS),
        mode: pick(random, MODES),
        ttlMs: 0,
      };
    case 3:
      return { op: 'contend', ...deep };
    default:
      return op(random, stateMachine, path);
  }
}

function op(random: Random, stateMachine: StateMachine, path: string): TreeOp {
  const child = `${path === '/' ? '' : path}/n${below(random, 6)}`;
  const version = chance(random, 0.6) ? -1 : (stateMachine.tree.exists(path)?.version ?? 0);
  const data = chance(random, 0.2) ? null : new Uint8Array(below(random, 100)).fill(7);
  switch (below(random, 8)) {
    case 0:
      return { op: 'set', path: pick(random, [path, child]), data, version };
    case 1:
    case 2:
      return { op: 'delete', path: pick(random, [path, child]), version };
    case 3:
      return { op: 'set-acl', path, acl: pick(random, ACLS), version: -1 };
    case 4:
      return { op: 'check', path, version };
    default: {
      const mode = pick(random, MODES);
      const ttlMs = mode === 'ttl' ? below(random, 50) : 0;
      return { op: 'create', path: child, data, acl: pick(random, ACLS), mode, ttlMs };
    }
  }
}
