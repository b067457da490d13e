import { randomUUID } from 'node:crypto';
import { logOrigin } from '../../../workloads/history/index.js';
import {
  dropMarker,
  type ShipmentBatch,
  type ShippedLog,
  type ShippingPosition,
} from '../../../workloads/history/ship/index.js';
import { eventKey, type TimelineEntry } from '../timeline/event.js';

const KEPT = { most: 35_000, least: 30_000 } as const;

/** Presents the timeline as a log for the history stores. Every master ships all events, so a lost master loses none. */
export class EventLog implements ShippedLog {
  readonly id: string = randomUUID();
  readonly owner = 'event';
  private readonly events: TimelineEntry[];
  /** The sequence number of `events[0]`, which is how many older events have been discarded. */
  private first = 0;

  constructor(earlier: TimelineEntry[]) {
    this.events = earlier;
  }

  get version(): number {
    return this.first + this.events.length;
  }

  get start(): ShippingPosition {
    return [0, this.first, this.events[0]?.timeMs ?? 0];
  }

  poll(): void {}

  add(event: TimelineEntry): void {
    if (this.events.push(event) > KEPT.most)
      this.first += this.events.splice(0, KEPT.most - KEPT.least).length;
  }

  read([, from, sinceMs]: ShippingPosition, maxCostBytes: number): ShipmentBatch {
    const { events, first } = this;
    const dropped = Math.max(0, first - from);
    let [text, at] = ['', from + dropped - first];
    if (dropped > 0) {
      const fields = { source: 'event', origin: logOrigin(this.id), file: 0, offset: from };
      const untilMs = events[0]!.timeMs;
      text = dropMarker(fields, {
        reason: 'rotated',
        dropped,
        droppedBytes: 0,
        isEstimated: false,
        sinceMs,
        untilMs,
      });
    }
    while (at < events.length && text.length < maxCostBytes) text += encodeEvent(events[at++]!);
    const next: ShippingPosition = [0, first + at, events[at - 1]?.timeMs ?? sinceMs];
    return {
      text,
      lines: first + at - from - dropped,
      dropped,
      costBytes: text.length,
      next,
      hasMore: at < events.length,
    };
  }
}

function encodeEvent(whole: TimelineEntry): string {
  const { timeMs, revision, kind, id, name, owner, role, severity, event, agentId, frameworkId } = whole;
  const fields = {
    source: 'event',
    kind,
    id,
    subject: name,
    owner,
    role,
    severity,
    event,
    agentId,
    frameworkId,
  };
  const place = { origin: logOrigin(eventKey(whole)), file: 0, offset: revision };
  return `${JSON.stringify({ ...fields, ...place, _time: timeMs, _msg: JSON.stringify(whole) })}\n`;
}
