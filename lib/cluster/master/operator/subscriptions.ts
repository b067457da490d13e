import { shareNameOf, type Access } from '../../../protocol/auth/index.js';
import {
  TepuiError,
  TEAM_SHARES,
  TeamTally,
  type TimerHandle,
  type SliceQueue,
  type TurnBudget,
} from '../../../base/primitives/index.js';
import type { Lazy, master } from '../../../protocol/wire/index.js';
import type { MasterContext } from '../context.js';
import { getState } from './answers.js';
import type { ChangeRecord, NumberedChange } from './change-record.js';
import type { OperatorView } from './cluster-view.js';
import { operatorEventOf } from './events.js';
import type { OperatorSubscribeOptions } from './types.js';

/** The interval of HEARTBEAT events. Some clients give up after 10 s without an event. */
const HEARTBEAT_MS = 5_000;
/**
 * A master that cannot serve for this many heartbeat intervals, as in a network partition, closes its streams so that
 * the clients move to another master.
 */
const MISSED_HEARTBEATS = 3;
const CHANGES_PER_TURN = 100;

export interface ClusterSource {
  /** Returns a view that includes everything committed before the call, and the leader's offers. */
  readonly current: (access: Access) => Promise<OperatorView>;
  /** Returns a view of this master's local state, without catching up and without offers. */
  readonly local: (access: Access) => OperatorView;
}

/**
 * Serves the operator API's SUBSCRIBE streams. Each stream is only a position in the `ChangeRecord`, so a slow reader
 * causes no queue.
 */
export class Subscriptions {
  count = 0;
  private readonly ofTeams = new TeamTally();
  private readonly context: MasterContext;
  private readonly changes: ChangeRecord;
  private readonly source: ClusterSource;
  /** Only one subscriber runs in each turn of the event loop. */
  private readonly turns: SliceQueue;

  constructor(context: MasterContext, budget: TurnBudget, changes: ChangeRecord, source: ClusterSource) {
    this.turns = budget.queue({ unitsPerTurn: 1, countsPromises: true });
    this.context = context;
    this.changes = changes;
    this.source = source;
  }

  async *subscribe({
    after,
    signal,
    access,
  }: OperatorSubscribeOptions): AsyncGenerator<Lazy<master.Event>, void> {
    if (this.count >= TEAM_SHARES.subscribers.total)
      throw new TepuiError('OVERLOADED', `this master has ${this.count} subscribers, its limit; use another`);
    const team = shareNameOf(access);
    const refusal = this.ofTeams.refusal(team, TEAM_SHARES.subscribers);
    if (refusal !== null) throw refusal;
    this.count++;
    this.ofTeams.add(team, 1);
    const alarm = new SubscriberWakeup(this.context, this.changes, signal);
    const indexed = (event: Lazy<master.Event>, index: number): Lazy<master.Event> =>
      after === null ? event : { ...event, resume_index: String(index) };
    try {
      const cluster = await this.source.current(access);
      const { revision } = cluster.stateMachine;
      const resumes = after !== null && after > 0 && after <= revision && this.changes.keepsAllAfter(after);
      let position = resumes ? this.changes.positionAfter(after) : this.changes.endPosition;
      const state = resumes ? {} : { get_state: getState(cluster) };
      const subscribed = { ...state, heartbeat_interval_seconds: HEARTBEAT_MS / 1000 };
      yield indexed({ type: 'SUBSCRIBED', subscribed }, resumes ? after : revision);
      const local = this.source.local(access);
      while (!signal.aborted) {
        await new Promise<void>((resolve) => this.turns.add(resolve));
        for (let left = CHANGES_PER_TURN; left > 0 && alarm.ended === null; left--) {
          const change = this.changes.at(position);
          if (change === null) break;
          const event = operatorEventOf(local, change.event);
          const index = completeIndex(change, this.changes.at(++position));
          if (event !== null) yield indexed(event, index);
        }
        if (alarm.ended !== null) throw alarm.ended;
        if (position < this.changes.endPosition) continue;
        if (alarm.takeHeartbeat()) yield indexed({ type: 'HEARTBEAT' }, local.stateMachine.revision);
        else await alarm.next();
      }
    } finally {
      this.count--;
      this.ofTeams.add(team, -1);
      alarm.stop();
    }
  }
}

/**
 * Returns the revision up to which all changes have been sent once `change` has been sent. One command can cause
 * several changes with the same revision.
 */
function completeIndex(change: NumberedChange, next: NumberedChange | null): number {
  return next?.index === change.index ? change.index - 1 : change.index;
}

/** Wakes one subscriber's loop when there is a new change, when a heartbeat is due, or when the stream must end. */
class SubscriberWakeup {
  ended: TepuiError | null = null;
  private readonly context: MasterContext;
  private readonly signal: AbortSignal;
  private readonly stopListening: () => void;
  private timer: TimerHandle;
  private wake: () => void = () => {};
  /** Initially true, because in Mesos the first HEARTBEAT follows SUBSCRIBED immediately. */
  private heartbeatDue = true;
  private missed = 0;

  constructor(context: MasterContext, changes: ChangeRecord, signal: AbortSignal) {
    this.context = context;
    this.signal = signal;
    this.stopListening = changes.listen({ changed: () => this.wake(), ended: (error) => this.end(error) });
    this.timer = context.timers.after(HEARTBEAT_MS, () => this.beat());
    signal.addEventListener('abort', () => this.wake(), { once: true });
  }

  next(): Promise<void> {
    return this.signal.aborted ? Promise.resolve() : new Promise((resolve) => (this.wake = resolve));
  }

  takeHeartbeat(): boolean {
    const due = this.heartbeatDue;
    this.heartbeatDue = false;
    return due;
  }

  stop(): void {
    this.timer.cancel();
    this.stopListening();
  }

  private beat(): void {
    const { trouble } = this.context.replica.status();
    this.missed = trouble === null ? 0 : this.missed + 1;
    if (this.missed >= MISSED_HEARTBEATS) return this.end(new TepuiError('NO_LEADER', trouble ?? ''));
    this.heartbeatDue ||= trouble === null;
    this.timer = this.context.timers.after(HEARTBEAT_MS, () => this.beat());
    this.wake();
  }

  private end(error: TepuiError): void {
    this.ended = error;
    this.wake();
  }
}
