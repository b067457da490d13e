import type { TimelineEntry } from './event.js';

/** The sizes of the ring buffers. Routine task events have their own, so that launches do not displace rarer events. */
export const KEPT = { routine: 20_000, failures: 5000, others: 5000 } as const;

class Ring {
  readonly events: TimelineEntry[] = [];
  /** The time of the newest event that was overwritten. */
  lostUntilMs = 0;
  private readonly size: number;
  private next = 0;

  constructor(size: number) {
    this.size = size;
  }

  add(event: TimelineEntry): void {
    if (this.events.length === this.size) this.lostUntilMs = this.events[this.next]!.timeMs;
    this.events[this.next] = event;
    this.next = (this.next + 1) % this.size;
  }

  /** Returns the newest `limit` events that are wanted, oldest first. */
  newest(wanted: (event: TimelineEntry) => boolean, limit: number): TimelineEntry[] {
    const { events } = this;
    const found: TimelineEntry[] = [];
    for (let back = 1; back <= events.length && found.length < limit; back++) {
      const event = events[(this.next - back + events.length) % events.length]!;
      if (wanted(event)) found.push(event);
    }
    return found.reverse();
  }
}

/** The recent events, in this master's memory. */
export class TimelineHistory {
  /** When this history began. It has every event from then on, unless one of its buffers has overflowed. */
  readonly beganMs: number;
  private readonly routine = new Ring(KEPT.routine);
  private readonly failures = new Ring(KEPT.failures);
  private readonly others = new Ring(KEPT.others);

  constructor(beganMs: number) {
    this.beganMs = beganMs;
  }

  get completeSinceMs(): number {
    return Math.max(this.beganMs, ...this.rings.map(({ lostUntilMs }) => lostUntilMs));
  }

  add(event: TimelineEntry): void {
    if (event.kind !== 'task') this.others.add(event);
    else (event.severity === 'info' ? this.routine : this.failures).add(event);
  }

  newest(wanted: (event: TimelineEntry) => boolean, limit = Infinity): TimelineEntry[] {
    return inOrder(this.rings.flatMap((ring) => ring.newest(wanted, limit))).slice(-limit);
  }

  private get rings(): Ring[] {
    return [this.others, this.routine, this.failures];
  }
}

export function inOrder(events: TimelineEntry[]): TimelineEntry[] {
  return events.sort((a, b) => a.timeMs - b.timeMs || a.revision - b.revision);
}
