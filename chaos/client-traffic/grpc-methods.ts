import {
  coordinationService,
  schedulerService,
  znodesService,
  type api,
  type CallShape,
  type GrpcMethod,
  type GrpcService,
  type SchedulerReply,
  type SchedulerRequest,
  type WireRefusal,
} from '../../lib/protocol/wire/index.js';
import type { ProgramCall, ProgramCallOutcome } from '../workloads/program/evidence.js';
import type { DecodedMessage, EmitDecoded } from './decoder.js';
import { masterNoticeOf, programCallOf } from './scheduler-messages.js';

interface NumberedRequest {
  readonly session: string;
  readonly sequence: number;
}

/** A reply is the outcome of the request with that sequence number, or an event. It is null if it is not recorded. */
type ReplyMeaning =
  { readonly sequence: number; readonly outcome: ProgramCallOutcome } | DecodedMessage | null;

/** Says what the messages of a method mean. */
interface MethodMeaning<Request, Response> {
  /** Only a method whose requests are numbered can have calls. Returns null for a request that is not recorded. */
  call?(request: Request & NumberedRequest): ProgramCall | null;
  /** Returns the key of the znode session that a request uses, or an empty string. */
  znodeSessionKey?(request: Request): string;
  /** `request` is the latest request of the reply's stream. */
  reply?(response: Response, request: Request): ReplyMeaning;
}

/** Has a row for each method of a service, so a new method does not compile until it has one. Null: not recorded. */
type MethodTable<Methods> = {
  readonly [K in keyof Methods]: Methods[K] extends GrpcMethod<infer Request, infer Response, CallShape>
    ? | (MethodMeaning<Request, Response> & (Request extends NumberedRequest ? unknown : { call?: never }))
      | null
    : null;
};

const SCHEDULER_CALL: MethodMeaning<SchedulerRequest, SchedulerReply> = {
  call: ({ call }) => programCallOf(call),
  reply: (reply) => {
    if (reply.kind !== 'event')
      return {
        sequence: reply.sequence,
        outcome: outcomeOf(reply.kind === 'refused' ? reply.refusal : null),
      };
    const notice = masterNoticeOf(reply.event);
    return notice && { kind: 'notice', notice };
  },
};

const TRANSACTION: MethodMeaning<api.TransactRequest, api.TransactReply> = {
  call: ({ transaction }) => writeOf(transaction?.operations ?? []),
  znodeSessionKey: ({ transaction }) => transaction?.znode_session ?? '',
  reply: ({ sequence, refused }) => ({
    sequence,
    outcome: outcomeOf(refused ? { code: refused.code, outcomeUnknown: refused.outcome_unknown } : null),
  }),
};

const WRITE_VERBS = [
  ['create', 'create'],
  ['set', 'set'],
  ['delete', 'delete'],
  ['set_acl', 'set the ACL of'],
  ['contend', 'contend for'],
  ['put', 'put'],
  ['register', 'register'],
  ['delete_all', 'delete all of'],
  ['contend_shared', 'contend for'],
  ['contend_semaphore', 'contend for'],
] as const;

/** The methods that write, or that show a session or a lock, by their paths. */
export const RECORDED_METHODS: ReadonlyMap<string, RecordedMethod> = new Map([
  ...rows(schedulerService, {
    connect: SCHEDULER_CALL,
    connectWithTransactions: SCHEDULER_CALL,
    call: SCHEDULER_CALL,
  }),
  ...rows(coordinationService, {
    openSession: null,
    closeSession: null,
  }),
  ...rows(znodesService, {
    // `streamReader` maps its items to the rows below.
    connect: null,
    transact: TRANSACTION,
    readZnode: null,
    readSubtree: null,
    watch: null,
    openZnodeSession: { reply: ({ key }) => ({ kind: 'znode-session', key }) },
    keepAlive: { znodeSessionKey: ({ znode_session: key }) => key },
    closeZnodeSession: null,
    awaitLock: {
      reply: ({ state }, { contender }) =>
        state === 'WAITING'
          ? null
          : { kind: 'notice', notice: { kind: 'lock', contender, isHeld: state === 'GRANTED' } },
    },
    watchLeader: null,
  }),
]);

export type RecordedMethod = MethodMeaning<object, unknown> & {
  readonly codecs: GrpcMethod<object, unknown, CallShape>;
};

/**
 * Emits the sessions and the call of one request. Returns the call's id, which `idOf` makes from its sequence number, or
 * null if the request is no call.
 */
export function emitRequest(
  method: RecordedMethod,
  request: object,
  idOf: (sequence: number) => string,
  emit: EmitDecoded,
): string | null {
  const key = method.znodeSessionKey?.(request) ?? '';
  if (/^[\da-f]{48}$/.test(key)) emit({ kind: 'znode-session', key });
  if (method.call === undefined) return null;
  const { session, sequence } = request as NumberedRequest;
  if (/^[\da-f]{16}$/.test(session)) emit({ kind: 'session', session });
  const call = method.call(request as NumberedRequest);
  if (call === null) return null;
  const id = idOf(sequence);
  emit({ kind: 'call', id, call, ...(session !== '' && { retryKey: `${session} ${sequence}` }) });
  return id;
}

/** Returns null for a transaction that only checks. */
function writeOf(operations: readonly api.Operation[]): ProgramCall | null {
  const writes = operations.filter(({ check }) => check === undefined);
  if (writes.length === 0) return null;
  const verbOf = (one: api.Operation) => WRITE_VERBS.find(([field]) => one[field] !== undefined)?.[1];
  const text = writes.map((one) => `${verbOf(one)} ${one.path}`).join(', ');
  const ephemeral = writes.every(
    ({ create, register, contend, contend_shared, contend_semaphore }) =>
      (register ?? contend ?? contend_shared ?? contend_semaphore) !== undefined ||
      create?.ephemeral === true,
  );
  return { kind: 'write', text, ...(ephemeral && { ephemeral }) };
}

export function outcomeOf(refusal: Pick<WireRefusal, 'code' | 'outcomeUnknown'> | null): ProgramCallOutcome {
  if (refusal === null) return { kind: 'done' };
  return { kind: refusal.outcomeUnknown ? 'unknown' : 'refused', reason: refusal.code };
}

function rows<Methods>(
  { methods }: GrpcService<Methods>,
  table: NoInfer<MethodTable<Methods>>,
): [string, RecordedMethod][] {
  return Object.entries(table).flatMap(([name, meaning]) => {
    const codecs = methods[name as keyof Methods] as RecordedMethod['codecs'];
    return meaning === null ? [] : [[codecs.path, { ...(meaning as RecordedMethod), codecs }]];
  });
}
