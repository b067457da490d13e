import { TepuiError, errorMessage } from '../../../base/primitives/index.js';
import type { Delivery } from './core.js';
import type { EnginePorts } from './ports.js';
import type { Owner } from './records.js';
import type { DeliveryOutcome } from './world.js';

const AT_ONCE = 16;
const RETRY_MS = 2_000;
/** After rendering a delivery's templates, the engine pauses deliveries for this multiple of the time that it took. */
const REST_FACTOR = 9;

interface Entry {
  readonly owner: Owner;
  delivery: Delivery;
  isBusy: boolean;
}

/** Makes the calls to agents that steps ask for (deliveries), and retries each until it succeeds. A new leader repeats them all. */
export class Deliveries {
  /** By instance id, the outcome of the last delivery. It is kept for as long as steps ask for a delivery to that instance. */
  private readonly outcomes: Map<string, DeliveryOutcome>;
  private readonly ports: EnginePorts;
  private readonly onOutcome: (owner: Owner) => void;
  private readonly entries: Map<Owner, Map<string, Entry>> = new Map();
  private readonly queue: Set<Entry> = new Set();
  private open = 0;
  private isResting = false;

  constructor(ports: EnginePorts, outcomes: Deliveries['outcomes'], onOutcome: Deliveries['onOutcome']) {
    this.ports = ports;
    this.outcomes = outcomes;
    this.onOutcome = onOutcome;
  }

  /** Sets the deliveries that a service or job asks for, and drops those of its earlier steps. */
  want(owner: Owner, deliveries: readonly Delivery[]): void {
    const before = this.entries.get(owner);
    if (before === undefined && deliveries.length === 0) return;
    const after = new Map<string, Entry>();
    for (const delivery of deliveries) {
      const entry = before?.get(delivery.instanceId) ?? { owner, delivery, isBusy: false };
      entry.delivery = delivery;
      after.set(delivery.instanceId, entry);
      this.enqueue(entry);
    }
    for (const [instanceId, entry] of before ?? []) {
      if (after.has(instanceId)) continue;
      this.queue.delete(entry);
      this.outcomes.delete(instanceId);
    }
    if (after.size === 0) this.entries.delete(owner);
    else this.entries.set(owner, after);
    this.pump();
  }

  private isWanted(entry: Entry): boolean {
    return this.entries.get(entry.owner)?.get(entry.delivery.instanceId) === entry;
  }

  private enqueue(entry: Entry): void {
    const outcome = this.outcomes.get(entry.delivery.instanceId);
    const isDone = outcome?.id === entry.delivery.id && outcome.fault === null;
    if (!isDone && !entry.isBusy) this.queue.add(entry);
  }

  private pump(): void {
    const { clock, timers } = this.ports;
    const [entry] = this.queue;
    if (entry === undefined || this.isResting || this.open >= AT_ONCE) return;
    this.queue.delete(entry);
    this.isResting = true;
    const startMs = clock.monotonicMs();
    void this.send(entry);
    timers.after(Math.ceil(REST_FACTOR * (clock.monotonicMs() - startMs)), () => {
      this.isResting = false;
      this.pump();
    });
  }

  private async send(entry: Entry): Promise<void> {
    const { instanceId, id, agentId, rewrites } = entry.delivery;
    let outcome: DeliveryOutcome | null = { id, fault: null };
    entry.isBusy = true;
    this.open++;
    try {
      for (const rewrite of rewrites()) if ((await this.ports.rewrite(agentId, rewrite)).busy) outcome = null;
    } catch (error) {
      const fault = errorMessage(error);
      outcome = { id, fault, code: error instanceof TepuiError ? error.code : undefined };
    }
    this.open--;
    if (this.isWanted(entry)) {
      if (outcome === null) this.outcomes.delete(instanceId);
      else this.outcomes.set(instanceId, outcome);
    }
    this.onOutcome(entry.owner);
    this.ports.timers.after(outcome?.fault === null ? 0 : RETRY_MS, () => {
      entry.isBusy = false;
      if (this.isWanted(entry)) this.enqueue(entry);
      this.pump();
    });
    this.pump();
  }
}
