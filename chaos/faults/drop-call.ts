import type { Cluster } from '../cluster/cluster.js';
import { NO_EFFECT, type Fault } from './fault.js';
import type { LinkProxy, Undo } from './proxy.js';
import { requireProxiedFramework, type IsOfProgram } from './replicas.js';
import { ReplicaSessions } from './sessions.js';

/** How long the fault waits for a launch, and then for any write. */
const WAIT_MS = { launch: 6000, write: 3000 };

/**
 * A fault that drops a framework's next launch or a `Scheduler`'s next submission, or else the program's next write: either its request, so that it never
 * commits, or its reply. All later bytes in that direction are dropped too. Healing resets the connections. Before that
 * it ends the gRPC sessions, because the SDK would otherwise resend the call, and report an unknown outcome only if the
 * fault outlasted its timeout of 30 s.
 *
 * A `Scheduler` that has submitted all its tasks sends nothing more. The fault resets its connections, and catches the
 * request with which it asks for its results again.
 */
export class DropCall implements Fault {
  readonly victims: readonly string[];
  private readonly part: 'request' | 'reply';
  private readonly cluster: Cluster;
  private readonly isOfProgram: IsOfProgram;
  private readonly proxies: readonly LinkProxy[];
  private revisionBefore = 0;
  private catchesWatches = false;
  /** Null until a call is caught. `request` describes that call. */
  private dropping: {
    readonly request: string;
    readonly isRead: boolean;
    readonly sessions: ReplicaSessions;
    readonly undo: readonly Undo[];
  } | null = null;

  constructor(
    part: 'request' | 'reply',
    cluster: Cluster,
    replicas: readonly string[],
    isOfProgram: IsOfProgram,
  ) {
    this.victims = replicas;
    this.part = part;
    this.cluster = cluster;
    this.isOfProgram = isOfProgram;
    this.proxies = cluster.replicaProxies.of(replicas);
  }

  async inject(): Promise<void> {
    if (await requireProxiedFramework(this.cluster, this.isOfProgram)) await this.dropAt('launch');
    if (this.dropping !== null) return;
    const subscriptions = this.cluster.replicaProxies.subscriptionsOf(this.victims);
    this.catchesWatches = subscriptions.some(({ hasSchedulerWork }) => hasSchedulerWork);
    await this.dropAt('write', () => {
      if (this.catchesWatches) for (const proxy of this.proxies) proxy.reset();
    });
  }

  async heal(): Promise<string> {
    if (this.dropping === null) return `${NO_EFFECT}: the program launched and wrote nothing`;
    const { request, isRead, sessions, undo } = this.dropping;
    try {
      const revisions = (await this.revision()) - this.revisionBefore;
      await sessions.endGrpc();
      if (this.part === 'request') return `${request} was dropped before it reached a master`;
      if (isRead) return `the reply to ${request} was dropped`;
      return revisions > 0
        ? `the reply to ${request} was dropped, and the masters committed ${revisions} revisions meanwhile`
        : `${NO_EFFECT}: replies were dropped, but nothing was committed meanwhile`;
    } finally {
      for (const one of undo) one();
    }
  }

  /**
   * Like `inject`, but waits only for one kind of request. Any call that changes the state is a write. Calls `ready` as
   * soon as such a request would be caught.
   */
  async dropAt(request: 'launch' | 'write', ready: () => void = () => {}): Promise<void> {
    const { cluster } = this;
    this.revisionBefore = await this.revision();
    const stop = cluster.replicaProxies.onTraffic(({ replica }, event) => {
      if (!this.victims.includes(replica)) return;
      if (event.kind === 'watch' && this.catchesWatches)
        this.drop(`the request for the result of ${event.task}`, true);
      if (event.kind !== 'call') return;
      if (event.call.kind === 'launch') this.drop(`the launch of ${event.call.tasks[0]}`);
      else if (event.call.kind === 'submit') this.drop(`the submission of ${event.call.task || 'a task'}`);
      else if (request === 'write') this.drop(`a write of ${replica}`);
    });
    const screens = this.part === 'request' ? this.proxies.map((proxy) => proxy.screenRequests()) : [];
    ready();
    // The limit is no error, because a program that has finished its work sends nothing.
    await cluster.waitFor('a call is caught', WAIT_MS[request], () => this.dropping).catch(() => undefined);
    for (const undo of [stop, ...screens]) undo();
  }

  private drop(request: string, isRead = false): void {
    this.dropping ??= {
      request,
      isRead,
      sessions: new ReplicaSessions(this.cluster, this.victims),
      undo: this.proxies.map((proxy) =>
        this.part === 'request' ? proxy.dropRequests() : proxy.dropReplies(),
      ),
    };
  }

  private async revision(): Promise<number> {
    return (await this.cluster.operator.agents()).index;
  }
}
