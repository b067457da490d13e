import { accountOf } from '../../../protocol/auth/index.js';
import { TepuiError, type SessionId } from '../../../base/primitives/index.js';
import {
  readZnode,
  type CoordinationService,
  type OpenedSession,
  type TransactionAnswer,
  type ZnodeCaller,
  type ZnodeServices,
} from '../../../cluster/coordination/index.js';
import type { TreeGuard } from '../../../cluster/master/access/index.js';
import type { NodeStat } from '../../../consensus/state/index.js';
import { asTepuiError, type Handlers, type ServerStream } from '../../../protocol/net/index.js';
import {
  CLIENT_MESSAGE_LIMIT_BYTES,
  refusalOf,
  type CoordinationMethods,
  type ReadReply,
  type ReadRequest,
  type Stat,
  type TreeOperation,
  type TreeWriteRequest,
  type WriteReply,
  type api,
} from '../../../protocol/wire/index.js';
import { REQUESTS_IN_FLIGHT, StreamBacklog } from './backlog.js';
import { settle } from './settle.js';
import { znodeCallerOf } from './znodes/caller.js';
import { serveTransactions } from './znodes/transactions.js';

const PLAIN = { acl: [], ephemeral: false, sequential: false, container: false, ttl_ms: 0, parents: false };
/** The stat after a deletion. */
const NO_STAT: NodeStat = {
  czxid: 0,
  mzxid: 0,
  pzxid: 0,
  ctimeMs: 0,
  mtimeMs: 0,
  version: 0,
  cversion: 0,
  aversion: 0,
  ephemeralOwner: null,
  dataLength: 0,
  numChildren: 0,
};

/** The handlers of the service Coordination. `Write` and `Read` are adapters to the code behind the service Znodes. */
export function coordinationHandlers(
  service: CoordinationService,
  znodes: ZnodeServices,
  guard?: TreeGuard,
): Handlers<CoordinationMethods> {
  return {
    openSession: async ({ timeout_ms }, { access }) => {
      const { session, timeoutMs, index } = await settle<OpenedSession>((done) =>
        service.openSession(timeout_ms, done, '', accountOf(access)),
      );
      return { session, timeout_ms: timeoutMs, index };
    },
    closeSession: ({ session }) => settle((done) => service.closeSession(session as SessionId, done)),
    write: (stream) =>
      serveTransactions(stream, znodes, znodeCallerOf(stream.caller, guard), transactRequest, writeReply),
    read: (stream) => serveReads(stream, znodes, znodeCallerOf(stream.caller, guard)),
  };
}

function transactRequest({
  session,
  sequence,
  acknowledgedBelow,
  operation,
}: TreeWriteRequest): api.TransactRequest {
  const transaction = { operations: [apiOperation(operation)], znode_session: '' };
  return { session, sequence, acknowledged_below: acknowledgedBelow, transaction };
}

function apiOperation(operation: TreeOperation): api.Operation {
  const { path } = operation;
  if (operation.kind === 'create') return { path, create: { ...PLAIN, data: operation.data } };
  const version = operation.expectedVersion;
  return operation.kind === 'set'
    ? { path, set: { data: operation.data, version } }
    : { path, delete: { version } };
}

function writeReply(sequence: number, answer: TransactionAnswer): WriteReply {
  if (answer.kind === 'refused') {
    const { code, message, unknown } = answer;
    return { sequence, outcome: { kind: 'refused', code, message, outcomeUnknown: unknown } };
  }
  const { index, term, results } = answer;
  return { sequence, outcome: { kind: 'done', index, term, stat: statOnWire(results[0]!.stat ?? NO_STAT) } };
}

function serveReads(
  stream: ServerStream<ReadRequest, ReadReply>,
  { replica }: ZnodeServices,
  caller: ZnodeCaller,
): void {
  const backlog = new StreamBacklog(stream, REQUESTS_IN_FLIGHT);
  const sent = (): void => backlog.sent();
  /** Returns the size of the reply. */
  const answer = ({ id, path, children }: ReadRequest, refusal: TepuiError | null): number => {
    try {
      if (refusal !== null) throw refusal;
      const { stateMachine } = replica;
      const found = readZnode(stateMachine, caller, { path, children, without_data: false, acl: false });
      if (found === null) throw new TepuiError('NO_NODE', `${path} does not exist`);
      const { data, stat } = found.znode;
      const outcome = { kind: 'node', data, stat: statOnWire(stat), children: found.children } as const;
      return stream.writeThen({ id, index: stateMachine.revision, outcome }, sent);
    } catch (thrown) {
      const error = asTepuiError(thrown);
      const bytes = stream.writeThen(
        { id, index: 0, outcome: { kind: 'refused', ...refusalOf(error) } },
        sent,
      );
      // To find that a list is too long takes about as long as to make one, so the next read waits as it would behind that.
      return error.code === 'TOO_LARGE' ? CLIENT_MESSAGE_LIMIT_BYTES : bytes;
    }
  };
  stream.listen({
    message(request) {
      backlog.begin();
      if (request.consistency === 'LOCAL') return backlog.answer(() => answer(request, null));
      replica.read((refusal) =>
        backlog.answer(() => answer(request, refusal && new TepuiError(refusal.code, refusal.message))),
      );
    },
    ended: () => backlog.endWhenDone(),
    closed: () => backlog.closed(),
  });
}

function statOnWire(stat: NodeStat): Stat {
  return { ...stat, ephemeralOwner: stat.ephemeralOwner ?? '' };
}
