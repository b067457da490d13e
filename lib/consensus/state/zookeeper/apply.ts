import {
  LEVEL_OF,
  PASSWORD_BYTES,
  equalBytes,
  type NodeId,
  type SessionId,
} from '../../../base/primitives/index.js';
import type { CommandResult } from '../results.js';
import type { State } from '../state.js';
import { applyMulti, applyOp } from '../tree/apply.js';
import { applyDeleteUnowned, removeNode } from '../tree/change.js';
import type { OpContext } from '../tree/op-context.js';
import { authExpansionLength } from '../tree/schemes.js';
import { addSystemNodes } from '../tree/system-nodes.js';
import type { AclIdentity } from '../tree/types.js';
import {
  succeeded,
  effectResult,
  refuse,
  refuseWith,
  type Refusal,
  type CommandContext,
} from '../command-context.js';
import { keepForZooKeeperClient } from '../tree/provisional.js';
import { hasIdentity, identitiesFault } from './identities.js';
import type {
  CoordinationAttach,
  CoordinationAuthenticate,
  CoordinationClose,
  CoordinationCollect,
  CoordinationDeleteContainer,
  CoordinationExpire,
  CoordinationOpen,
  CoordinationSession,
  CoordinationWrite,
} from './types.js';

/**
 * A session id must be a positive 64-bit number. With the highest bit set, a znode's owner would be read as a container
 * or a TTL.
 */
const ID = /^[0-7][0-9a-f]{15}$/;

export function applyOpen(state: State, context: CommandContext, command: CoordinationOpen): CommandResult {
  const { session, timeoutMs, member } = command;
  const fault = idFault(session) ?? connectFault(context, command);
  if (fault !== null) return refuseWith(context, fault);
  const { coordination } = state;
  if (coordination.get(session) !== null)
    return refuse(context, 'SESSION_EXISTS', `session ${session} is open`);
  const limit = context.limits.sessions;
  if (coordination.table.records >= limit) {
    return refuse(
      context,
      'GROWTH_REFUSED',
      `the limit of ${limit} ZooKeeper sessions is reached. Close unused clients, or wait until their sessions expire`,
    );
  }
  addSystemNodes(state.tree, context);
  coordination.put(session, {
    timeoutMs,
    attachment: 1,
    member,
    identities: copyIdentities(command.identities),
    password: command.password.slice(),
  });
  context.events.push({ kind: 'coordination-opened', revision: context.revision, session });
  return succeeded(context, { kind: 'attached', attachment: 1 });
}

export function applyAttach(
  state: State,
  context: CommandContext,
  command: CoordinationAttach,
): CommandResult {
  const { session, timeoutMs, member } = command;
  const fault = connectFault(context, command);
  if (fault !== null) return refuseWith(context, fault);
  const before = state.coordination.get(session);
  if (before === null) return refuse(context, 'SESSION_EXPIRED', `session ${session} is not open`);
  if (!equalBytes(before.password, command.password)) {
    return refuse(context, 'AUTH_FAILED', `wrong password for session ${session}`);
  }
  const attachment = before.attachment + 1;
  const identities = copyIdentities(command.identities);
  state.coordination.put(session, { ...before, timeoutMs, attachment, member, identities });
  context.events.push({
    kind: 'coordination-attached',
    revision: context.revision,
    session,
    attachment,
    member,
  });
  return succeeded(context, { kind: 'attached', attachment });
}

export function applyAuthenticate(
  state: State,
  context: CommandContext,
  command: CoordinationAuthenticate,
): CommandResult {
  const { session, identity } = command;
  const open = findAttachedSession(state, command);
  if ('code' in open) return refuseWith(context, open);
  if (hasIdentity(open.identities, identity)) return effectResult(context, false);
  const identities = [...open.identities, identity];
  const fault = identitiesFault(context.limits, identities);
  if (fault !== null) return refuseWith(context, fault);
  state.coordination.put(session, { ...open, identities: copyIdentities(identities) });
  return effectResult(context, true);
}

export function applyClose(state: State, context: CommandContext, command: CoordinationClose): CommandResult {
  const open = findAttachedSession(state, command);
  if ('code' in open) return refuseWith(context, open);
  end(state, context, command.session, open.member, 'closed');
  return effectResult(context, true);
}

export function applyExpire(
  state: State,
  context: CommandContext,
  command: CoordinationExpire,
): CommandResult {
  const open = findAttachedSession(state, command);
  if ('code' in open) return effectResult(context, false);
  end(state, context, command.session, open.member, 'expired');
  return effectResult(context, true);
}

export function applyWrite(state: State, context: CommandContext, command: CoordinationWrite): CommandResult {
  const { session, ops } = command;
  const open = findAttachedSession(state, command);
  if ('code' in open) return refuseWith(context, open);
  const { identities } = open;
  const tree = state.treeAndQuotas;
  if (command.multi) {
    const letters = authExpansionLength(ops, identities);
    if (letters > context.limits.commandBytes) {
      // Apply the size limit as if the client had sent the expanded ids. Otherwise, a multi with many distinct ACLs
      // could store hundreds of times its own size.
      return refuse(context, 'INVALID_ACL', `\`auth\` stands for ${letters} letters in ${ops.length} ops`);
    }
    const outcomes = applyMulti(tree, { context, session, identities }, ops);
    return succeeded(context, { kind: 'multi', outcomes });
  }
  const op = ops[0];
  if (op === undefined || ops.length > 1)
    return refuse(context, 'INVALID_ARGUMENT', `${ops.length} ops, not 1`);
  const outcome = applyOp(tree, { context, session, identities, undo: null }, op);
  if (outcome.ok && tree.level() >= LEVEL_OF.grantedFences) keepForZooKeeperClient(tree.nodes, op);
  return outcome.ok ? succeeded(context, outcome.value) : refuse(context, outcome.code, outcome.message);
}

export function applyDeleteContainer(
  state: State,
  context: CommandContext,
  command: CoordinationDeleteContainer,
): CommandResult {
  const open = findAttachedSession(state, command);
  if ('code' in open) return refuseWith(context, open);
  const at: OpContext = { context, session: command.session, identities: open.identities, undo: null };
  const outcome = applyDeleteUnowned(state.treeAndQuotas, at, command.path);
  return outcome.ok ? succeeded(context) : refuse(context, outcome.code, outcome.message);
}

export function applyCollect(
  state: State,
  context: CommandContext,
  command: CoordinationCollect,
): CommandResult {
  const { tree } = state;
  const row = tree.find(command.path);
  if (row < 0 || tree.children(row) > 0) return effectResult(context, false);
  const same =
    tree.czxid.get(row) === command.czxid &&
    tree.mzxid.get(row) === command.mzxid &&
    tree.pzxid.get(row) === command.pzxid;
  const owner = tree.owner(row);
  const over =
    owner.kind === 'container' ||
    (owner.kind === 'ttl' && context.nowMs - tree.mtimeMs.get(row) > owner.ttlMs);
  if (!same || !over) return effectResult(context, false);
  removeNode(state.treeAndQuotas, anonymousContext(context), row, command.path);
  return effectResult(context, true);
}

/**
 * Returns the command's session, or a refusal if the session has ended or has reconnected since the command was sent.
 */
function findAttachedSession(
  state: State,
  { session, attachment }: { readonly session: SessionId; readonly attachment: number },
): CoordinationSession | Refusal {
  const open = state.coordination.get(session);
  if (open === null) return { code: 'SESSION_EXPIRED', message: `session ${session} is not open` };
  if (open.attachment === attachment) return open;
  const message = `session ${session} moved: attachment ${open.attachment}, not ${attachment}`;
  return { code: 'SESSION_MOVED', message };
}

/** Ends the session, and deletes its ephemeral znodes in path order. */
function end(
  state: State,
  context: CommandContext,
  session: SessionId,
  member: NodeId,
  cause: 'closed' | 'expired',
): void {
  for (const { row, path } of state.tree.nodesOwnedBy(session)) {
    removeNode(state.treeAndQuotas, anonymousContext(context), row, path);
  }
  state.coordination.delete(session);
  context.events.push({ kind: 'coordination-ended', revision: context.revision, session, member, cause });
}

function anonymousContext(context: CommandContext): OpContext {
  return { context, session: null, identities: [], undo: null };
}

/** Copies the identities, so that the session's record shares no objects with the command. */
function copyIdentities(identities: readonly AclIdentity[]): readonly AclIdentity[] {
  return identities.map(({ scheme, id }) => ({ scheme, id }));
}

function idFault(session: SessionId): Refusal | null {
  if (ID.test(session) && !/^0+$/.test(session)) return null;
  return {
    code: 'INVALID_ARGUMENT',
    message: 'a session id is 16 hexadecimal digits, above 0 as a signed number',
  };
}

function connectFault(
  context: CommandContext,
  command: CoordinationOpen | CoordinationAttach,
): Refusal | null {
  const { password, timeoutMs } = command;
  const { sessionTimeoutMinMs, sessionTimeoutMaxMs } = context.limits;
  if (password.length !== PASSWORD_BYTES) {
    return {
      code: 'INVALID_ARGUMENT',
      message: `a password of ${password.length} bytes, not ${PASSWORD_BYTES}`,
    };
  }
  if (timeoutMs < sessionTimeoutMinMs || timeoutMs > sessionTimeoutMaxMs) {
    const range = `${sessionTimeoutMinMs} to ${sessionTimeoutMaxMs} ms`;
    return {
      code: 'INVALID_ARGUMENT',
      message: `a session timeout of ${timeoutMs} ms; allowed are ${range}`,
    };
  }
  return identitiesFault(context.limits, command.identities);
}
