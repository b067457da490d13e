import { WATCH_CREDIT, type api } from '../../protocol/wire/index.js';
import { ReadZnode, statFromWire, znodeFromWire } from './data.js';
import type { FeedSink, FeedSource } from './feed.js';
import { StalenessReport } from './staleness.js';
import type { TreeSubscriptions, ZnodeSubscription } from './subscriptions.js';
import type { Stat, WatchUpdate, ZnodeChange, ZnodeWatchOptions } from './types.js';

/** A watch gets no more credit once it has buffered this much. One state or revision is always buffered whole. */
const MAX_BUFFERED_UPDATES = 1000;
const MAX_BUFFERED_BYTES = 4 << 20;
/** Roughly the memory that a znode takes besides its path and data. */
const ZNODE_OVERHEAD_BYTES = 300;

const REASONS = { START: 'start', BEHIND: 'behind', REPLACED: 'replaced', RIGHTS: 'rights' } as const;
const TYPES = { CREATED: 'created', CHANGED: 'changed', DELETED: 'deleted' } as const;

class ChangedZnode extends ReadZnode<Stat | null> {
  readonly type: ZnodeChange['type'];

  constructor({ kind, znode }: api.WatchZnodesReplyChange) {
    const { path, data, stat } = znode!;
    super(path, data, kind === 'DELETED' ? null : statFromWire(stat!));
    this.type = TYPES[kind];
  }
}

/**
 * Turns the replies of a watch into updates. If the consumer is slow, the watch runs out of credit. The masters' history
 * thus takes the place of an unbounded buffer.
 */
export class WatchSource implements FeedSource<WatchUpdate> {
  private readonly sink: FeedSink;
  private readonly subscription: ZnodeSubscription;
  private readonly staleness: StalenessReport;
  /** Where to resume: the `index` and `rights` of the last complete reply. */
  private index: number;
  private rights = '';
  /** The replies since the last complete one. */
  private parts: api.WatchZnodesReply[] = [];
  private buffer: WatchUpdate[] = [];
  private bufferedBytes = 0;
  /** The credit that the present attempt has used, and has not got back. */
  private usedCredit = 0;

  constructor(subscriptions: TreeSubscriptions, sink: FeedSink, path: string, options: ZnodeWatchOptions) {
    const { recursive, afterIndex = 0 } = options;
    this.sink = sink;
    this.index = afterIndex;
    this.staleness = new StalenessReport(subscriptions.context.world, options);
    this.subscription = subscriptions.create({
      request: () => {
        this.parts = [];
        this.usedCredit = 0;
        return this.isFull
          ? null
          : { watch: { path, recursive, after_index: this.index, rights: this.rights } };
      },
      message: ({ watch }) => this.receive(watch!),
      interrupted: (heardAt, reason) => this.staleness.interrupted(heardAt, reason),
      failed: (error) => sink.fail(error),
    });
  }

  start(): void {
    this.subscription.start();
  }

  take(): WatchUpdate | undefined {
    const update = this.buffer.shift();
    if (update === undefined) return undefined;
    this.bufferedBytes -= updateBytes(update);
    this.askForMore();
    return update;
  }

  stop(): void {
    this.subscription.stop();
    this.staleness.stop();
    this.parts = [];
    this.buffer = [];
  }

  private get isFull(): boolean {
    return this.buffer.length >= MAX_BUFFERED_UPDATES || this.bufferedBytes >= MAX_BUFFERED_BYTES;
  }

  private askForMore(): void {
    if (this.isFull) return;
    this.subscription.resume();
    if (this.usedCredit < WATCH_CREDIT / 2) return;
    this.subscription.addCredit(this.usedCredit);
    this.usedCredit = 0;
  }

  private receive(reply: api.WatchZnodesReply): void {
    const { index, state, complete } = reply;
    if (state === 'NONE' && reply.changes.length === 0 && !complete) return;
    const [first] = this.parts;
    // A new state replaces whatever was only sent in part.
    if (state !== 'NONE' && (first?.state !== state || first.index !== index)) this.parts = [];
    this.parts.push(reply);
    if (!complete) return;
    for (const update of joinParts(this.parts.splice(0), reply)) {
      this.buffer.push(update);
      this.bufferedBytes += updateBytes(update);
    }
    this.index = index;
    this.rights = reply.rights;
    this.usedCredit++;
    this.askForMore();
    this.sink.wake();
    this.staleness.served();
  }
}

/** Returns the state, or one update for each revision. `last` is the complete reply with which `parts` ends. */
function joinParts(parts: readonly api.WatchZnodesReply[], last: api.WatchZnodesReply): WatchUpdate[] {
  if (last.state !== 'NONE') {
    const znodes = parts.flatMap((part) => part.znodes.map(znodeFromWire));
    return [{ type: 'state', index: last.index, reason: REASONS[last.state], znodes }];
  }
  const updates: { type: 'changes'; index: number; changes: ZnodeChange[] }[] = [];
  for (const part of parts)
    for (const change of part.changes) {
      if (updates.at(-1)?.index !== change.index)
        updates.push({ type: 'changes', index: change.index, changes: [] });
      updates.at(-1)!.changes.push(new ChangedZnode(change) as ZnodeChange);
    }
  return updates;
}

function updateBytes(update: WatchUpdate): number {
  let bytes = 0;
  for (const { path, data } of update.type === 'state' ? update.znodes : update.changes) {
    bytes += ZNODE_OVERHEAD_BYTES + path.length + data.length;
  }
  return bytes;
}
