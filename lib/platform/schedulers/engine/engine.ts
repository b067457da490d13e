import { TepuiError, type SliceQueue } from '../../../base/primitives/index.js';
import { CALL_METHODS, whileLeading } from '../../../cluster/master/index.js';
import { INVERSE_OFFER_NAMESPACE, parseInverseOfferKey } from '../../../cluster/master/hosted/index.js';
import { ClusterClock, type CallReply } from '../../../consensus/replica/index.js';
import type { StateEvent } from '../../../consensus/state/index.js';
import { asTepuiError } from '../../../protocol/net/index.js';
import { HEAD_NAMESPACE, callCodec, headById, keyOfId, parseNamespace, readHead } from '../records.js';
import { failedCall } from './inbox.js';
import type { SchedulerPorts } from './ports.js';
import { SchedulerQueue, type QueueContext } from './queue.js';
import { QueueQuota } from './quota.js';
import { removedError } from './steps.js';

const HEADS_PER_SLICE = 200;

/** Runs the queues of all schedulers while this master leads. */
export class SchedulerEngine {
  private readonly ports: SchedulerPorts;
  private readonly slices: SliceQueue;
  private context: QueueContext | null = null;
  /** Maps the key of each scheduler's record to its queue and its present framework. */
  private readonly queues: Map<string, { readonly queue: SchedulerQueue; frameworkId: string }> = new Map();
  private readonly byFramework: Map<string, SchedulerQueue> = new Map();
  /** The keys of the schedulers' records that this leader has yet to read. */
  private unloaded: string[] = [];
  private agentEpoch = 0;

  constructor(ports: SchedulerPorts) {
    this.ports = ports;
    this.slices = ports.budget.queue();
  }

  /** Starts the engine, and returns a function that stops it. Call it after the master's own `start`. */
  start(): () => void {
    const { replica } = this.ports;
    replica.handleCalls(CALL_METHODS.schedulerSteps, (_from, body, reply) => this.receive(body, reply));
    const forget = replica.listen({ applied: (events) => this.applied(events), reset: () => this.restart() });
    const stop = whileLeading(replica, { start: (term) => this.lead(term), stop: () => this.halt() });
    return () => {
      forget();
      stop();
    };
  }

  private lead(term: number): void {
    const { ports, slices } = this;
    const { replica, clock } = ports;
    const clusterClock = new ClusterClock({
      wallMs: () => clock.wallMs(),
      nowMs: () => clock.monotonicMs(),
      appliedStampMs: () => replica.stateMachine.clockMs,
    });
    const [nowMs, agentEpoch] = [() => clusterClock.stampMs(), () => this.agentEpoch];
    this.context = { ports, term, slices, quota: new QueueQuota(), nowMs, agentEpoch };
    this.unloaded = [...replica.stateMachine.store.keysOf(HEAD_NAMESPACE)];
    if (this.unloaded.length > 0) slices.add(this.loadMore);
  }

  private halt(): void {
    const error = new TepuiError('OUTCOME_UNKNOWN', 'the leader has changed');
    for (const { queue } of this.queues.values()) queue.stop(error);
    this.queues.clear();
    this.byFramework.clear();
    this.unloaded = [];
    this.context = null;
  }

  private restart(): void {
    const term = this.context?.term;
    this.halt();
    if (term !== undefined) this.lead(term);
  }

  private readonly loadMore = (): void => {
    for (const key of this.unloaded.splice(-HEADS_PER_SLICE)) this.headChanged(key);
    if (this.unloaded.length > 0) this.slices.add(this.loadMore);
  };

  private receive(body: Uint8Array, reply: (reply: CallReply) => void): void {
    try {
      if (this.context === null) throw new TepuiError('NOT_LEADER', 'this master is no longer the leader');
      const call = callCodec.decode(body);
      const queue = this.headChanged(keyOfId(call.scheduler_id));
      // OVERLOADED makes the calling master read the state again, and so learn whether a removal or a restore has deleted
      // the scheduler.
      if (queue?.id !== call.scheduler_id)
        throw new TepuiError('OVERLOADED', 'the leader does not know the scheduler');
      queue.inbox.add(call, reply);
    } catch (error) {
      reply(failedCall(asTepuiError(error)));
    }
  }

  /** Starts, wakes or stops the queue of the scheduler with this record key. Returns the queue, or null if it is gone. */
  private headChanged(key: string): SchedulerQueue | null {
    const context = this.context!;
    const state = this.ports.replica.stateMachine;
    const head = readHead(state, key);
    let known = this.queues.get(key);
    if (known !== undefined) this.byFramework.delete(known.frameworkId);
    if (known !== undefined && known.queue.id !== head?.id) {
      known.queue.stop(removedError(known.queue.name));
      context.quota.update(state, known.queue.id, null);
      this.queues.delete(key);
      known = undefined;
    }
    if (head === null) return null;
    if (known === undefined) context.quota.update(state, head.id, head);
    const queue = known?.queue ?? new SchedulerQueue(context, head);
    this.queues.set(key, { queue, frameworkId: head.framework_id });
    this.byFramework.set(head.framework_id, queue);
    queue.wake();
    return queue;
  }

  private applied(events: readonly StateEvent[]): void {
    if (this.context === null) return;
    if (events[0]?.kind === 'restored') return this.restart();
    for (const event of events) {
      switch (event.kind) {
        case 'record-changed':
          this.recordChanged(event.namespace, event.key);
          break;
        case 'task-updated':
          this.byFramework.get(event.frameworkId)?.taskChanged(event.taskId);
          break;
        case 'framework-tearing-down':
          this.byFramework.get(event.frameworkId)?.frameworkChanged();
          break;
        case 'agent-registered':
        case 'agent-disconnected':
        case 'agent-unreachable':
        case 'agent-removed':
        case 'agent-changed':
          this.agentEpoch++;
          break;
        default:
      }
    }
  }

  private recordChanged(namespace: string, key: string): void {
    if (namespace === HEAD_NAMESPACE) return void this.headChanged(key);
    if (namespace === INVERSE_OFFER_NAMESPACE)
      return this.byFramework.get(parseInverseOfferKey(key).frameworkId)?.inverseOfferChanged();
    const found = parseNamespace(namespace);
    const queue = found && this.queues.get(keyOfId(found.schedulerId))?.queue;
    if (queue?.id === found?.schedulerId)
      queue?.recordChanged(found!.group, key, headById(this.ports.replica.stateMachine, queue.id));
  }
}
