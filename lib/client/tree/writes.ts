import { TepuiError, type SessionId } from '../../base/primitives/index.js';
import type { api } from '../../protocol/wire/index.js';
import type { SettleCall } from '../connection/calls.js';
import type { MasterConnection } from '../connection/master-connection.js';
import { CUT_OFF_TIMEOUT_MS } from '../connection/pipeline.js';
import { isDenial } from '../connection/refusals.js';
import { CallSession } from '../connection/session.js';
import { numberOfId, refusalError, requestId, type ChannelUser, type ZnodeChannel } from './channel.js';
import { ANSWER_TIMEOUT_MS, type TreeContext } from './context.js';
import type { WireOperation } from './operations.js';
import type { ZnodeSession } from './znode-session.js';

const DEPOSED =
  'this replica may no longer write, because another one has taken over, or its scheduler was removed or restored';

export interface TransactionCall {
  readonly operations: readonly WireOperation[];
  /** The znode session in which the transaction runs, if it needs one. */
  readonly owner: ZnodeSession | null;
  /** Whether the transaction is tried without a deadline for as long as `owner` lives. */
  readonly persists: boolean;
  /** Whether it goes as a `lock` request, whose id then is a subscription to the new contender. */
  readonly isLock: boolean;
  /** A check that goes before `operations`. The positions of results and errors do not count it. */
  readonly fence?: WireOperation | undefined;
}

export type Committed = api.TransactReplyCommitted;

/** Sends a `Tree`'s transactions in the order of the calls, each at most once. */
export class TreeWrites implements ChannelUser {
  private readonly channel: ZnodeChannel;
  private readonly session: CallSession<
    TransactionCall,
    { readonly id: number; readonly committed: Committed }
  >;

  /** The step of a `deleteAll` that has been sent. Later writes wait, because another step may have to follow it. */
  private deletion: TransactionCall | null = null;

  constructor({ endpoints, world, callTimeoutMs }: TreeContext, channel: ZnodeChannel, window: number) {
    this.channel = channel;
    this.session = new CallSession(
      {
        world,
        window,
        queueLimit: 100_000,
        callTimeoutMs,
        answerTimeoutMs: ANSWER_TIMEOUT_MS,
        cutOffTimeoutMs: CUT_OFF_TIMEOUT_MS,
        // A caller that may only read gets no session, but keeps its stream.
        stuck: (error, keep) => (isDenial(error) ? this.denied(error) : channel.restart(error, keep)),
        trouble: () => endpoints.outageError(),
      },
      {
        isReady: (call) => call.owner?.key !== null && (this.deletion ?? call) === call,
        outlivesDeadline: ({ persists, owner }) => persists && owner?.error === null,
      },
    );
  }

  /** `settle` is called before the stream's next reply is handled, and gets the id of the request. */
  submit(call: TransactionCall, settle: SettleTransaction): void {
    const { owner } = call;
    if (owner !== null && owner.error !== null) return settle(owner.error);
    this.channel.start();
    if (owner === null) return this.session.submit(call, hidingFence(call, settle));
    this.session.submit(
      call,
      hidingFence(call, (error, answer) => {
        settle(error, answer);
        if (error?.code === 'ZNODE_SESSION_LOST') owner.end(error);
      }),
    );
  }

  transact(
    operations: readonly WireOperation[],
    owner: ZnodeSession | null,
    { persists = false, fence }: Partial<Pick<TransactionCall, 'persists' | 'fence'>> = {},
  ): Promise<Committed> {
    return new Promise((resolve, reject) => {
      this.submit({ operations, owner, persists, isLock: false, fence }, (error, answer) =>
        error === null ? resolve(answer!.committed) : reject(error),
      );
    });
  }

  /** Deletes a subtree in as many transactions as it takes, with no other write of this client between them. */
  deleteAll(path: string, fence: WireOperation | undefined): Promise<Committed> {
    const call = {
      operations: [{ path, delete_all: {} }],
      owner: null,
      persists: false,
      isLock: false,
      fence,
    };
    return new Promise((resolve, reject) => {
      const step = (hasBegun: boolean): void =>
        this.session.submit(
          call,
          hidingFence(call, (error, answer) => {
            if (answer?.committed.results[0]?.unfinished === true) return step(true);
            if (this.deletion === call) this.deletion = null;
            if (error === null) resolve(answer!.committed);
            else reject(hasBegun ? partlyDeleted(path, error) : error);
          }),
          hasBegun,
        );
      this.channel.start();
      step(false);
    });
  }

  /** Sends the calls that have waited for their znode session to open. */
  ownerOpened(): void {
    this.session.resume();
  }

  /** Rejects the calls of a znode session that has ended, except those that may have taken effect. */
  ownerEnded(owner: ZnodeSession, error: TepuiError): void {
    this.session.reject((call) => call.body.owner === owner && call.unresolvedAttempts === 0, error);
  }

  attach(connection: MasterConnection): void {
    this.session.attach(connection, ({ session, sequence, acknowledgedBelow }, call) => {
      const { owner, isLock, fence } = call;
      if (call.operations[0]?.delete_all !== undefined) this.deletion = call;
      const operations = fence === undefined ? call.operations : [fence, ...call.operations];
      const id = requestId('write', sequence);
      const transaction = { operations, znode_session: owner?.key ?? undefined };
      const request = { session, sequence, acknowledged_below: acknowledgedBelow, transaction };
      return this.channel.send(isLock ? { id, lock: request } : { id, transact: request });
    });
  }

  detach(): void {
    this.session.detach();
  }

  heard(): void {
    this.session.heardEvent(0);
  }

  receive({ id, transact, refused }: api.ZnodeReply): void {
    const committed = transact?.committed;
    if (committed !== undefined) {
      this.channel.markServing();
      this.session.answered(numberOfId(id), { id, committed });
    } else if (transact !== undefined) this.session.refusedWith(numberOfId(id), transactionError(transact));
    else if (refused !== undefined) this.session.refusedWith(numberOfId(id), refusalError(refused));
  }

  drained(): void {
    this.session.drained();
  }

  denied(error: TepuiError): void {
    this.session.reject(({ unresolvedAttempts }) => unresolvedAttempts === 0, error);
  }

  /** Rejects all calls. Returns the id of the session that the caller should close at a master, or null. */
  close(): SessionId | null {
    return this.session.close();
  }
}

type SettleTransaction = SettleCall<{ readonly id: number; readonly committed: Committed }>;

/** Takes a call's fence out of its results, and out of the position of a refused operation. */
function hidingFence({ fence }: TransactionCall, settle: SettleTransaction): SettleTransaction {
  if (fence === undefined) return settle;
  return (error, answer) => {
    if (error === null) {
      const { id, committed } = answer!;
      return settle(null, { id, committed: { ...committed, results: committed.results.slice(1) } });
    }
    const { operation, ...others } = error.fields;
    if (typeof operation !== 'number') return settle(error);
    if (operation > 0) {
      const message = error.message.replace(/^operation \d+/, `operation ${operation - 1}`);
      return settle(new TepuiError(error.code, message, { fields: { ...others, operation: operation - 1 } }));
    }
    const message = error.code === 'FENCED' ? DEPOSED : error.message;
    settle(new TepuiError(error.code, message, { fields: others, cause: error }));
  };
}

function partlyDeleted(path: string, cause: TepuiError): TepuiError {
  const message = `only a part of ${path} was deleted: ${cause.code}: ${cause.message}`;
  return new TepuiError('OUTCOME_UNKNOWN', message, { cause });
}

function transactionError({ refused, failed_operation: operation }: api.TransactReply): TepuiError {
  const error = refusalError(refused);
  if (operation === undefined) return error;
  return new TepuiError(error.code, error.message, { fields: { ...error.fields, operation } });
}
