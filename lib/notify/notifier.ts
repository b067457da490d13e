import { repeat, type TimerHandle } from '../base/index.js';
import { isRehearsal } from '../orchestrator/index.js';
import type { StateEvent } from '../state/index.js';
import type { Observation } from './problems.js';
import { NAMESPACE, readReceivers } from './records.js';
import { Sender, type SenderParts } from './sender.js';

const TICK_MS = 500;

/** Keeps a sender for each receiver while this master leads. Without receivers it has no timer. */
export class Notifier {
  private readonly parts: SenderParts;
  private readonly senders = new Map<string, Sender>();
  private timer: TimerHandle | null = null;
  private observing: Promise<Observation> | null = null;

  constructor(parts: SenderParts) {
    const observe = (): Promise<Observation> =>
      (this.observing ??= parts.observe().finally(() => (this.observing = null)));
    this.parts = { ...parts, observe };
  }

  /** Returns what stops it. */
  start(): () => void {
    const forget = this.parts.replica.listen({
      leadership: () => this.wake(),
      applied: (events) => {
        if (this.timer === null && events.some(concernsReceivers)) this.wake();
      },
    });
    this.wake();
    return () => {
      forget();
      this.sleep();
    };
  }

  private wake(): void {
    this.timer ??= repeat(this.parts.timers, TICK_MS, () => this.tick());
  }

  private sleep(): void {
    this.timer?.cancel();
    this.timer = null;
    this.senders.clear();
  }

  private tick(): void {
    const { replica, clock } = this.parts;
    const view = replica.leadership();
    const receivers = readReceivers(replica.machine);
    if (view.kind !== 'leading' || receivers.length === 0) return this.sleep();
    for (const [name, sender] of this.senders) if (!sender.isCurrent) this.senders.delete(name);
    if (isRehearsal(replica.machine)) return;
    const nowMs = clock.monotonicMs();
    for (const receiver of receivers) {
      const sender = this.senders.get(receiver.name) ?? new Sender(this.parts, receiver, view.term);
      this.senders.set(receiver.name, sender);
      sender.tick(nowMs);
    }
  }
}

function concernsReceivers(event: StateEvent): boolean {
  return event.kind === 'restored' || (event.kind === 'record-changed' && event.namespace === NAMESPACE);
}
