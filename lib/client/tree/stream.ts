import type { SessionId, TepuiError } from '../../base/primitives/index.js';
import type { Given, api } from '../../protocol/wire/index.js';
import { StreamLink } from '../connection/link.js';
import type { CallStream } from '../connection/master-connection.js';
import { ID_KINDS, kindOfId, refusalError, type ChannelUser, type ZnodeChannel } from './channel.js';
import type { TreeContext } from './context.js';
import { TreeReads } from './reads.js';
import { SILENCE_MS, TreeSubscriptions } from './subscriptions.js';
import { TreeWrites } from './writes.js';

/** The one stream of `Znodes.Connect` that carries a `Tree`'s writes, reads and subscriptions. It moves between masters. */
export class ZnodeStream implements ZnodeChannel {
  readonly context: TreeContext;
  readonly writes: TreeWrites;
  readonly reads: TreeReads;
  readonly subscriptions: TreeSubscriptions;
  /** Whether any master has ever sent a message, which shows that the addresses are right. */
  hasBeenAnswered = false;
  private readonly link: StreamLink<'znodes'>;
  private readonly users: readonly ChannelUser[];
  private current: CallStream<Given<api.ZnodeRequest>> | null = null;
  private heardAt = 0;
  private isClosed = false;

  constructor(context: TreeContext, window: number) {
    this.context = context;
    this.subscriptions = new TreeSubscriptions(context, this);
    this.writes = new TreeWrites(context, this, window);
    this.reads = new TreeReads(context, this);
    const users = (this.users = [this.writes, this.reads, this.subscriptions]);
    this.link = new StreamLink('znodes', context.endpoints, context.world, {
      sharesConnection: true,
      opened: (stream, connection) => {
        this.current = stream;
        for (const user of users) user.attach(connection);
      },
      message: (message) => this.receive(message),
      drained: () => users.forEach((user) => user.drained()),
      lost: () => {
        this.current = null;
        for (const user of users) user.detach(this.heardAt);
      },
      denied: (error) => users.forEach((user) => user.denied(error)),
      silenceMs: () => (this.subscriptions.byId.size > 0 ? SILENCE_MS : Infinity),
    });
  }

  start(): void {
    if (!this.isClosed) this.link.start();
  }

  send(request: Given<api.ZnodeRequest>): boolean {
    return this.current?.write(request) ?? true;
  }

  markServing(): void {
    this.link.markServing();
  }

  expectHeartbeats(): void {
    this.link.expectMessages();
  }

  restart(error: TepuiError, keep: boolean): void {
    this.link.restart(error, keep);
  }

  /** Rejects all calls. Returns the id of the session that the caller should close at a master, or null. */
  close(): SessionId | null {
    this.isClosed = true;
    this.current = null;
    this.link.stop();
    this.reads.close();
    return this.writes.close();
  }

  private receive({ replies, unavailable }: api.ZnodeReplies): void {
    const stream = this.current;
    this.hasBeenAnswered = true;
    if (unavailable === undefined) this.heardAt = this.context.world.clock.monotonicMs();
    for (const user of this.users) user.heard();
    for (const reply of replies) {
      this.userOf(reply).receive(reply);
      // The rest of the message means nothing to the requests that have moved to another stream.
      if (this.current !== stream) return;
    }
    if (unavailable !== undefined) this.restart(refusalError(unavailable), true);
  }

  /** The id of a `lock` request passes from the writes to the subscriptions with the transaction's reply. */
  private userOf({ id, transact }: api.ZnodeReply): ChannelUser {
    const kind = kindOfId(id);
    if (kind === ID_KINDS.read) return this.reads;
    const isWrite = transact !== undefined || (kind === ID_KINDS.write && !this.subscriptions.has(id));
    return isWrite ? this.writes : this.subscriptions;
  }
}
