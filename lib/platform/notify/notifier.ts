import { LeaderTimer } from '../../cluster/master/index.js';
import { isRehearsal } from '../orchestrator/index.js';
import type { StateEvent } from '../../consensus/state/index.js';
import type { Observation } from './problems.js';
import { NAMESPACE, readReceivers } from './records.js';
import { NotificationSender, type SenderParts } from './sender.js';

const TICK_MS = 500;

/** Runs a sender for each receiver while this master leads. No timer runs while there are no receivers. */
export class Notifier {
  private readonly parts: SenderParts;
  private readonly senders = new Map<string, NotificationSender>();
  private readonly timer: LeaderTimer;
  private observing: Promise<Observation> | null = null;

  constructor(parts: SenderParts) {
    const observe = (): Promise<Observation> =>
      (this.observing ??= parts.observe().finally(() => (this.observing = null)));
    this.parts = { ...parts, observe };
    this.timer = new LeaderTimer(parts, (term) => this.tick(term));
  }

  /** Starts to follow leadership and the receivers, and returns a function that stops it. */
  start(): () => void {
    const forget = this.parts.replica.listen({
      applied: (events) => {
        if (!this.timer.isSet && events.some(concernsReceivers)) this.timer.every(TICK_MS);
      },
    });
    const stop = this.timer.start(
      () => this.timer.every(TICK_MS),
      () => this.sleep(),
    );
    return () => {
      forget();
      stop();
    };
  }

  private sleep(): void {
    this.timer.cancel();
    this.senders.clear();
  }

  private tick(term: number): void {
    const { replica, clock } = this.parts;
    const receivers = readReceivers(replica.stateMachine);
    if (receivers.length === 0) return this.sleep();
    for (const [name, sender] of this.senders) if (!sender.isCurrent) this.senders.delete(name);
    if (isRehearsal(replica.stateMachine)) return;
    const nowMs = clock.monotonicMs();
    for (const receiver of receivers) {
      const sender = this.senders.get(receiver.name) ?? new NotificationSender(this.parts, receiver, term);
      this.senders.set(receiver.name, sender);
      sender.tick(nowMs);
    }
  }
}

function concernsReceivers(event: StateEvent): boolean {
  return event.kind === 'restored' || (event.kind === 'record-changed' && event.namespace === NAMESPACE);
}
