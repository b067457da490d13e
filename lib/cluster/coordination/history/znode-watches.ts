import {
  index,
  pathFault,
  TepuiError,
  unindex,
  utf8Length,
  type Clock,
  type TurnBudget,
} from '../../../base/primitives/index.js';
import type { Replica } from '../../../consensus/replica/index.js';
import {
  MAX_SEQUENCE_SUFFIX_LENGTH,
  type StateEvent,
  type StateMachine,
} from '../../../consensus/state/index.js';
import type { ZnodeCaller } from '../caller.js';
import type { ReplySink, ServedStream } from '../sink.js';
import type { StreamMonitor } from '../stream-monitor.js';
import { ChangeHistory } from './change-history.js';
import type { WatchContext } from './context.js';
import { WATCH_LIMITS, type WatchLimits } from './limits.js';
import { MemoryBudget } from './memory-budget.js';
import { SubtreeRead, type SubtreeRequest } from './subtree-read.js';
import type { TreeStream } from './tree-stream.js';
import type { SubtreePage, ZnodeWatchReply, ZnodeWatchRequest } from './types.js';
import { WatchGroups } from './watch-groups.js';
import { Watcher } from './watcher.js';

export interface ZnodeWatchesOptions {
  readonly replica: Replica;
  readonly clock: Clock;
  readonly budget: TurnBudget;
  /** The monitor that ends the streams when the master stops. */
  readonly monitor: StreamMonitor;
  /** The namespaces of the records that give callers their rights. */
  readonly accessNamespaces: readonly string[];
  readonly limits?: WatchLimits | undefined;
}

/** The longest `rights` in a request, which a watch keeps in memory. A real fingerprint is far shorter. */
const RIGHTS_LENGTH = 4_096;
const REFUSED: ServedStream = { drained: () => {}, closed: () => {} };

/** Keeps this master's history of znode changes, and serves Watch and ReadSubtree. */
export class ZnodeWatches {
  private readonly context: WatchContext;
  private readonly byPrincipal = new Map<string, Set<TreeStream<unknown>>>();
  private readonly accessNamespaces: readonly string[];
  private streamCount = 0;
  private unlisten: (() => void) | null = null;

  constructor({
    replica,
    clock,
    budget,
    monitor,
    accessNamespaces,
    limits = WATCH_LIMITS,
  }: ZnodeWatchesOptions) {
    this.accessNamespaces = accessNamespaces;
    const history = new ChangeHistory(limits);
    this.context = {
      replica,
      clock,
      monitor,
      limits,
      history,
      groups: new WatchGroups(history, limits),
      steps: budget.queue({ unitsPerTurn: limits.turnSteps }),
      stateBudget: new MemoryBudget(limits.stateBytes),
      unreadBudget: new MemoryBudget(limits.unreadBytes),
      walks: new Set(),
    };
  }

  start(): void {
    const { replica, history } = this.context;
    history.clear(replica.stateMachine.revision);
    this.unlisten = replica.listen({
      applied: (events) => this.applied(events),
      reset: (stateMachine) => this.replaced(stateMachine),
      loaded: (stateMachine) => this.replaced(stateMachine),
    });
  }

  stop(): void {
    this.unlisten?.();
  }

  watch(request: ZnodeWatchRequest, caller: ZnodeCaller, sink: ReplySink<ZnodeWatchReply>): ServedStream {
    if (request.rights.length > RIGHTS_LENGTH) {
      sink.end(
        new TepuiError('INVALID_ARGUMENT', '`rights` is too long; pass it as the last complete reply had it'),
      );
      return REFUSED;
    }
    return this.serve(request.path, caller, sink, () => new Watcher(this.context, request, caller, sink));
  }

  readSubtree(request: SubtreeRequest, caller: ZnodeCaller, sink: ReplySink<SubtreePage>): ServedStream {
    return this.serve(request.path, caller, sink, () => new SubtreeRead(this.context, request, caller, sink));
  }

  private serve<Reply>(
    path: string,
    caller: ZnodeCaller,
    sink: ReplySink<Reply>,
    create: () => TreeStream<Reply>,
  ): ServedStream {
    const refusal = this.pathRefusal(path) ?? this.context.monitor.refusal() ?? this.limitRefusal(caller);
    if (refusal !== null) {
      sink.end(refusal);
      return REFUSED;
    }
    const stream = create();
    index(this.byPrincipal, caller.name, stream);
    this.streamCount++;
    stream.open(() => {
      unindex(this.byPrincipal, caller.name, stream);
      this.streamCount--;
    });
    return stream;
  }

  private pathRefusal(path: string): TepuiError | null {
    // A sequential znode's path can exceed the limit by its suffix.
    const limit = this.context.replica.stateMachine.limits.pathBytes + MAX_SEQUENCE_SUFFIX_LENGTH;
    if (path.length > limit || utf8Length(path) > limit)
      return new TepuiError('TOO_LARGE', `a znode's path has at most ${limit} bytes`);
    const fault = pathFault(path);
    return fault === null ? null : new TepuiError('BAD_PATH', fault);
  }

  private limitRefusal({ name }: ZnodeCaller): TepuiError | null {
    const { total, share } = this.context.limits.streams;
    const remedy = 'use another master, or one recursive watch instead of many single ones';
    if ((this.byPrincipal.get(name)?.size ?? 0) >= share)
      return new TepuiError(
        'RATE_LIMITED',
        `${name} has ${share} watches and subtree reads at this master; ${remedy}`,
      );
    if (this.streamCount < total) return null;
    return new TepuiError('OVERLOADED', `This master has ${total} watches and subtree reads; ${remedy}`);
  }

  private applied(events: readonly StateEvent[]): void {
    const { history, groups, walks } = this.context;
    for (const event of events) {
      if (event.kind === 'record-changed' && this.accessNamespaces.includes(event.namespace))
        history.accessChangedAt = event.revision;
      if (event.kind !== 'tree-changed' && event.kind !== 'acl-changed') continue;
      groups.changed(event.path, history.append(event));
      if (walks.size > 0) for (const walk of walks) walk.changed(event);
    }
  }

  private replaced({ revision }: StateMachine): void {
    this.context.history.clear(revision);
    this.context.walks.clear();
    for (const streams of this.byPrincipal.values()) for (const stream of streams) stream.stateReplaced();
  }
}
