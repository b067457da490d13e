import type { ReplicaConnection, ReplicaProxies, ReplicaTraffic } from '../../faults/replica-proxies.js';
import type { History } from '../../history/history.js';
import { Activations } from './activations.js';
import type { MasterNotice, ProgramCallOutcome, ProgramCall } from './evidence.js';
import { ReplicaJournal, shortenedText } from './journal.js';

/** The size limit of each set of recent keys. */
const MAX_KEYS = 10_000;

export interface ReplicaAction {
  readonly replica: string;
  readonly atNs: number;
}

interface SentCall {
  readonly atNs: number;
  readonly call: ProgramCall;
  readonly retryKey: string | undefined;
  readonly resent: boolean;
}

/**
 * Records the replicas' connections and calls, as their proxies report them. The harness's
 * own clients do not use those proxies, so every call here is the program's.
 */
export class CallRecorder {
  lastSubscription: ReplicaAction | null = null;
  /** The latest grant of a lock over gRPC, unless that lock has been lost since. */
  lastGrant: (ReplicaAction & { readonly contender: string }) | null = null;
  /** The latest write that succeeded, with the time at which it was sent. */
  lastWrite: ReplicaAction | null = null;
  /** The same without the creations of ephemeral znodes, with which even a standby or a stalled program bids for its lock. */
  lastPersistentWrite: ReplicaAction | null = null;
  /** When a `Scheduler` last had a new task accepted or got a new result, in the history's time, or -1. */
  lastSchedulerWorkNs = -1;
  readonly activations: Activations = new Activations();
  /** The keys of the latest such tasks and results. */
  private readonly work: Set<string> = new Set();
  private readonly history: Pick<History, 'add' | 'now'>;
  /** The calls of each open connection that have no reply yet, by their ids. */
  private readonly unanswered: Map<ReplicaConnection, Map<string, SentCall>> = new Map();
  private readonly journals: Map<string, ReplicaJournal> = new Map();
  /** The keys of the latest calls whose outcome was unknown. */
  private readonly retryKeys: Set<string> = new Set();
  /** The latest states of locks. `AwaitLock` repeats a state as its heartbeat. */
  private readonly lockStates: Set<string> = new Set();
  private stopListening: () => void = () => {};

  constructor(history: Pick<History, 'add' | 'now'>) {
    this.history = history;
  }

  start(proxies: Pick<ReplicaProxies, 'onTraffic'>): void {
    this.stopListening = proxies.onTraffic((connection, event) => this.record(connection, event));
  }

  /** Stops recording, and adds to the history the events that the journals still hold. */
  close(): void {
    this.stopListening();
    for (const journal of this.journals.values()) journal.flush();
  }

  private record(connection: ReplicaConnection, event: ReplicaTraffic): void {
    const { replica, master, protocol } = connection;
    if (event.kind === 'opened') this.unanswered.set(connection, new Map());
    const unanswered = this.unanswered.get(connection);
    if (unanswered === undefined) return;
    switch (event.kind) {
      case 'opened':
        return this.journal(replica, 'changes of connections').add({ kind: 'connected', master, protocol });
      case 'session':
      case 'znode-session':
      case 'unsubscribed':
      case 'watch':
        return;
      case 'activation':
        return this.activations.add(replica, event.lock, event.token);
      case 'finished':
        return this.activations.finished(replica, event.lock);
      case 'work':
        if (this.work.has(event.key)) return;
        remember(this.work, event.key);
        this.lastSchedulerWorkNs = this.history.now();
        return event.notice && this.journal(replica, 'updates').add(event.notice);
      case 'call': {
        const { id, retryKey } = event;
        const call =
          event.call.kind === 'write' ? { ...event.call, text: shortenedText(event.call.text) } : event.call;
        const resent = retryKey !== undefined && this.retryKeys.has(retryKey);
        return void unanswered.set(id, { atNs: this.history.now(), call, retryKey, resent });
      }
      case 'outcome': {
        const sent = unanswered.get(event.id);
        unanswered.delete(event.id);
        return sent && this.complete(replica, sent, event.outcome);
      }
      case 'notice':
        if (event.notice.kind === 'lock') return this.recordLock(replica, event.notice);
        if (event.notice.kind === 'subscribed') this.lastSubscription = { replica, atNs: this.history.now() };
        return this.journal(replica, 'updates').add(event.notice);
      case 'undecodable':
        return unanswered.clear();
      case 'closed':
        this.unanswered.delete(connection);
        for (const sent of unanswered.values())
          this.complete(replica, sent, { kind: 'unknown', reason: 'the connection closed before the reply' });
        return this.journal(replica, 'changes of connections').add({
          kind: 'disconnected',
          master,
          protocol,
        });
    }
  }

  private recordLock(replica: string, notice: Extract<MasterNotice, { kind: 'lock' }>): void {
    const { isHeld } = notice;
    const contender = shortenedText(notice.contender);
    const state = `${replica} ${isHeld} ${contender}`;
    if (this.lockStates.has(state)) return;
    remember(this.lockStates, state);
    if (isHeld) this.lastGrant = { replica, atNs: this.history.now(), contender };
    else if (this.lastGrant?.contender === contender) this.lastGrant = null;
    this.journal(replica, 'changes of locks').add({ ...notice, contender });
  }

  private complete(replica: string, sent: SentCall, outcome: ProgramCallOutcome): void {
    const { atNs, call, retryKey, resent } = sent;
    if (outcome.kind === 'done' && call.kind === 'write') {
      const later = (last: ReplicaAction | null) =>
        last !== null && last.atNs >= atNs ? last : { replica, atNs };
      this.lastWrite = later(this.lastWrite);
      if (call.ephemeral !== true) this.lastPersistentWrite = later(this.lastPersistentWrite);
    }
    if (outcome.kind === 'unknown' && retryKey !== undefined) remember(this.retryKeys, retryKey);
    // Unknown outcomes have their own journal, so that a flood of other calls cannot displace them.
    const what = outcome.kind === 'unknown' ? 'calls with an unknown outcome' : 'calls';
    this.journal(replica, what).add({ kind: 'call', call, outcome, resent }, atNs);
  }

  private journal(replica: string, what: string): ReplicaJournal {
    const key = `${replica} ${what}`;
    if (!this.journals.has(key)) this.journals.set(key, new ReplicaJournal(this.history, replica, what));
    return this.journals.get(key)!;
  }
}

function remember(keys: Set<string>, key: string): void {
  keys.add(key);
  if (keys.size > MAX_KEYS) keys.delete(keys.values().next().value!);
}
