// Masters of 0.5.0 lack `Znodes.Connect`. The CLI of a host that is being upgraded must still reach them, so this file
// carries the stream's requests on the separate methods of Znodes.
import type { TepuiError } from '../../../base/primitives/index.js';
import { asTepuiError } from '../../../protocol/net/index.js';
import {
  WATCH_CREDIT,
  apiRefusal,
  znodesService,
  type Given,
  type ServerStreaming,
  type api,
} from '../../../protocol/wire/index.js';
import type { CallStream, MasterConnection, StreamHandlers } from '../../connection/master-connection.js';
import type { StreamTypes } from '../../connection/messages.js';
import { isRepeatable } from '../../connection/refusals.js';
import { CallSlots } from './call-slots.js';

type Request = Given<api.ZnodeRequest>;
type Handlers = StreamHandlers<api.ZnodeReplies>;

const GRPC_UNIMPLEMENTED = 12;
const READ_TIMEOUT_MS = 30_000;
/** Makes the client resume a watch once its program has caught up. */
const OUT_OF_CREDIT: api.Refusal = {
  code: 'OVERLOADED',
  message: 'the program does not keep up with the watch',
  outcome_unknown: false,
  retry: 'SAME_REQUEST',
};
const { methods } = znodesService;

/** Opens `Znodes.Connect`. If the master lacks it, the requests so far and all later ones go as separate calls. */
export function openAtAnyRelease(connection: MasterConnection, handlers: Handlers): CallStream<Request> {
  let unanswered: Request[] | null = [];
  let stream: CallStream<Request> = connection.open('znodes', {
    message: (message) => {
      unanswered = null;
      handlers.message(message);
    },
    drain: () => handlers.drain(),
    ended: (error) => {
      if (unanswered === null || error.fields['grpcStatus'] !== GRPC_UNIMPLEMENTED)
        return handlers.ended(error);
      stream = new SeparateCalls(connection, handlers);
      for (const request of unanswered) stream.write(request);
      unanswered = null;
      handlers.drain();
    },
  });
  return {
    write(request) {
      const hasCapacity = stream.write(request);
      unanswered?.push(request);
      return hasCapacity;
    },
    cancel: () => stream.cancel(),
  };
}

class SeparateCalls implements CallStream<Request> {
  private readonly connection: MasterConnection;
  private readonly handlers: Handlers;
  private readonly slots: CallSlots = new CallSlots();
  private readonly subscriptions: Map<number, { credit: number; cancel(): void }> = new Map();
  /** The unanswered transactions by their sequence numbers. */
  private readonly transactions: Map<number, Request> = new Map();
  private transactStream: CallStream<Given<api.TransactRequest>> | null = null;
  private isOpen = true;

  constructor(connection: MasterConnection, handlers: Handlers) {
    this.connection = connection;
    this.handlers = handlers;
  }

  write(request: Request): boolean {
    const { id = 0, read, watch, await_lock, watch_leader, read_subtree, credit = 0 } = request;
    const transaction = request.transact ?? request.lock;
    if (transaction !== undefined) return this.transact(request, transaction);
    if (read !== undefined) this.read(id, read);
    else if (watch !== undefined) this.subscribe(id, 'watch', methods.watch, watch);
    else if (await_lock !== undefined) this.subscribe(id, 'lock', methods.awaitLock, await_lock);
    else if (watch_leader !== undefined) this.subscribe(id, 'leader', methods.watchLeader, watch_leader);
    else if (read_subtree !== undefined) this.subscribe(id, 'subtree', methods.readSubtree, read_subtree);
    else if (credit === 0) this.subscriptions.get(id)?.cancel();
    else if (this.subscriptions.has(id)) this.subscriptions.get(id)!.credit += credit;
    return true;
  }

  cancel(): void {
    this.isOpen = false;
    this.transactStream?.cancel();
    for (const subscription of this.subscriptions.values()) subscription.cancel();
  }

  private transact(request: Request, transaction: Given<api.TransactRequest>): boolean {
    this.transactions.set(transaction.sequence!, request);
    this.transactStream ??= this.connection.open('transact', {
      message: (transact) => {
        const { id = 0, lock } = this.transactions.get(transact.sequence) ?? {};
        const created = transact.committed?.results.at(-1);
        this.transactions.delete(transact.sequence);
        if (lock !== undefined && created !== undefined)
          this.subscribe(id, 'lock', methods.awaitLock, {
            contender: created.path,
            token: created.stat?.czxid,
          });
        this.reply({ id, transact });
      },
      drain: () => this.handlers.drain(),
      ended: (error) => this.end(error),
    });
    return this.transactStream.write(transaction);
  }

  private read(id: number, request: Given<api.ReadZnodeRequest>): void {
    this.slots
      .run(() => this.connection.call(methods.readZnode, request, READ_TIMEOUT_MS))
      .then(
        (read) => this.reply({ id, read }),
        (error: unknown) => this.failed(id, asTepuiError(error)),
      );
  }

  private subscribe<Start, Reply>(
    id: number,
    kind: keyof api.ZnodeReply,
    method: ServerStreaming<Start, Reply>,
    request: Given<Start>,
  ): void {
    let stream: CallStream<StreamTypes['generated']['request']> | undefined;
    const subscription = {
      credit: kind === 'watch' ? WATCH_CREDIT : Infinity,
      cancel: (): void => {
        this.subscriptions.delete(id);
        stream?.cancel();
        freeSlot();
      },
    };
    const message = (reply: unknown): void => {
      const isComplete = (reply as { complete?: boolean }).complete === true;
      freeSlot();
      const isLast = (reply as { state?: string }).state === 'LOST' || (isComplete && kind === 'subtree');
      if (isLast || (isComplete && subscription.credit-- === 0)) subscription.cancel();
      this.reply(subscription.credit < 0 ? { id, refused: OUT_OF_CREDIT } : { id, [kind]: reply });
    };
    const ended = (error: TepuiError): void => {
      subscription.cancel();
      this.failed(id, error);
    };
    this.subscriptions.set(id, subscription);
    const freeSlot = this.slots.acquire(() => {
      stream = this.connection.open('generated', { message, drain: () => {}, ended });
      stream.write({ method, request });
    });
  }

  private failed(id: number, error: TepuiError): void {
    const isLimit = error.code === 'OVERLOADED' || error.code === 'RATE_LIMITED';
    if (isRepeatable(error) && !isLimit) this.end(error);
    else this.reply({ id, refused: apiRefusal(error) });
  }

  private reply(reply: api.ZnodeReply): void {
    if (this.isOpen) this.handlers.message({ replies: [reply] });
  }

  private end(error: TepuiError): void {
    if (!this.isOpen) return;
    this.cancel();
    this.handlers.ended(error);
  }
}
