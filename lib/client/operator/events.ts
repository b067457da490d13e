import { TepuiError } from '../../base/primitives/index.js';
import { operatorService, unknownOneofError, type api } from '../../protocol/wire/index.js';
import type { Endpoints } from '../connection/endpoints.js';
import { StreamLink } from '../connection/link.js';
import { toOperatorEvent, type OperatorEvent } from './replies.js';
import { isDenial } from '../connection/refusals.js';
import type { SystemPorts } from '../../base/tools/system/index.js';

/** The callbacks of `Operator.events`. */
export interface EventHandlers {
  /**
   * Called for each event, including heartbeats. A heartbeat says that all events up to its index have been delivered.
   */
  event(event: OperatorEvent): void;
  /** Called when the connection is lost. The SDK reconnects by itself, and resumes without losing an event. */
  interrupted?(reason: TepuiError): void;
  /**
   * Called when the subscription has ended for good. After OUT_OF_RANGE, no master keeps the next events any more: list
   * the state again, and subscribe from the list's `index`. The other causes are UNSUPPORTED and refused credentials.
   */
  ended(error: TepuiError): void;
}

/** How long the stream may be silent before the client reconnects. Masters send a heartbeat every 5 s. */
const SILENCE_MS = 15_000;

/**
 * Follows the `Events` stream, and resumes it after every break. One revision may produce several events, and the
 * stream may break between them. The feed therefore requests the last revision again, and skips the events that it has
 * already delivered.
 */
export class EventFeed {
  private readonly link: StreamLink<'generated'>;
  private readonly handlers: EventHandlers;
  private readonly endpoints: Endpoints;
  private lastIndex: number;
  /**
   * The subjects of the events that have arrived for revision `lastIndex`. Null if all events of that revision have
   * arrived.
   */
  private subjects: Set<string> | null = null;
  private resumed = false;
  private finished = false;
  /** How many masters in a row have answered OUT_OF_RANGE. */
  private outOfRangeInARow = 0;

  constructor(endpoints: Endpoints, world: SystemPorts, afterIndex: number, handlers: EventHandlers) {
    this.handlers = handlers;
    this.endpoints = endpoints;
    this.lastIndex = afterIndex;
    this.link = new StreamLink('generated', endpoints, world, {
      opened: (stream) => {
        stream.write({
          method: operatorService.methods.events,
          request: { after_index: this.resumeAfter() },
        });
      },
      message: (reply) => this.receive(toOperatorEvent(reply as api.OperatorEvent)),
      drained: () => undefined,
      lost: (error) => this.lost(error),
      silenceMs: () => SILENCE_MS,
    });
  }

  start(): void {
    this.link.start();
  }

  stop(): void {
    this.finished = true;
    this.link.stop();
  }

  private resumeAfter(): number {
    // Never step back from 1 to 0, which would mean "from now on". The first revision of a cluster has no events to
    // miss.
    return this.subjects === null || this.lastIndex <= 1 ? this.lastIndex : this.lastIndex - 1;
  }

  private receive(event: OperatorEvent | null): void {
    if (event === null) return this.lost(unknownOneofError('event'));
    this.link.markServing();
    this.outOfRangeInARow = 0;
    if (event.event.kind === 'heartbeat') this.recordHeartbeat(event.index);
    else if (this.isRepeated(event)) return;
    this.handlers.event(event);
  }

  /** Records a heartbeat, which proves that all events up to `index` have arrived. */
  private recordHeartbeat(index: number): void {
    if (index < this.lastIndex) return;
    this.lastIndex = index;
    this.subjects = null;
  }

  private isRepeated({ index, event }: OperatorEvent): boolean {
    const owner = event.kind === 'taskChanged' ? event.frameworkId : '';
    const subject = JSON.stringify([event.kind, owner, 'value' in event ? event.value : event.id]);
    if (index !== this.lastIndex || this.subjects === null) {
      this.lastIndex = index;
      this.subjects = new Set();
      this.resumed = false;
    }
    const repeated = this.resumed && this.subjects.has(subject);
    this.subjects.add(subject);
    return repeated;
  }

  private lost(error: TepuiError): void {
    if (this.finished) return;
    this.resumed = true;
    // Each master keeps its own record of events. A recently started master lacks events that another may still have.
    if (error.code === 'OUT_OF_RANGE' && ++this.outOfRangeInARow < this.endpoints.masterCount) return;
    if (error.code === 'OUT_OF_RANGE' || error.code === 'UNSUPPORTED' || isDenial(error)) {
      this.stop();
      this.handlers.ended(error);
    } else {
      this.handlers.interrupted?.(error);
    }
  }
}
