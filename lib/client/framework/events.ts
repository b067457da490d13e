import type { TepuiError } from '../../base/primitives/index.js';
import type { FrameworkHandlers } from './options.js';
import type { MesosSchedulerEvent, OperationStatus, TaskStatus } from './mesos.js';
import type { UpdateHandler } from './updates.js';

interface FrameworkEventsHost {
  readonly updates: UpdateHandler<TaskStatus>;
  readonly operationUpdates: UpdateHandler<OperationStatus>;
  /** Called with what a handler has thrown or rejected with. */
  readonly failed: (error: unknown) => void;
}

/** Passes the events of a framework's stream to its handlers, and tracks which offers are outstanding. */
export class FrameworkEvents {
  private readonly handlers: FrameworkHandlers;
  private readonly host: FrameworkEventsHost;
  /** The ids of the offers that were received and not yet accepted, declined or rescinded. */
  private readonly offers: Set<string> = new Set();
  /** The same for inverse offers. */
  private readonly inverseOffers: Set<string> = new Set();

  constructor(handlers: FrameworkHandlers, host: FrameworkEventsHost) {
    this.handlers = handlers;
    this.host = host;
  }

  offersAnswered(ids: readonly string[]): void {
    for (const id of ids) this.offers.delete(id);
  }

  inverseOffersAnswered(ids: readonly string[]): void {
    for (const id of ids) this.inverseOffers.delete(id);
  }

  subscribed(event: Parameters<NonNullable<FrameworkHandlers['subscribed']>>[0]): void {
    this.deliver(() => this.handlers.subscribed?.(event));
  }

  /** Offers do not outlast their stream, so each is rescinded first. */
  disconnected(error: TepuiError): void {
    const offers = [...this.offers];
    const inverseOffers = [...this.inverseOffers];
    this.offers.clear();
    this.inverseOffers.clear();
    for (const id of offers) this.deliver(() => this.handlers.rescind?.(id));
    for (const id of inverseOffers) this.deliver(() => this.handlers.rescindInverseOffer?.(id));
    this.deliver(() => this.handlers.disconnected?.(error));
  }

  dispatch(event: MesosSchedulerEvent, index: number): void {
    switch (event.type) {
      case 'OFFERS': {
        const offers = event.offers.offers ?? [];
        for (const offer of offers) this.offers.add(offer.id.value);
        this.deliver(() => this.handlers.offers?.(offers));
        break;
      }
      case 'RESCIND': {
        const id = event.rescind.offer_id.value;
        if (this.offers.delete(id)) this.deliver(() => this.handlers.rescind?.(id));
        break;
      }
      case 'INVERSE_OFFERS': {
        // Without the handler, nobody would answer the inverse offers, and their ids would pile up.
        if (this.handlers.inverseOffers === undefined) break;
        const offers = event.inverse_offers.inverse_offers ?? [];
        for (const offer of offers) this.inverseOffers.add(offer.id.value);
        this.deliver(() => this.handlers.inverseOffers?.(offers));
        break;
      }
      case 'RESCIND_INVERSE_OFFER': {
        const id = event.rescind_inverse_offer.inverse_offer_id.value;
        if (this.inverseOffers.delete(id)) this.deliver(() => this.handlers.rescindInverseOffer?.(id));
        break;
      }
      case 'UPDATE':
        this.host.updates.receive(event.update.status, index);
        break;
      case 'UPDATE_OPERATION_STATUS':
        this.host.operationUpdates.receive(event.update_operation_status.status, index);
        break;
      case 'MESSAGE':
        this.deliver(() => this.handlers.message?.(event.message));
        break;
      case 'FAILURE':
        this.deliver(() => this.handlers.failure?.(event.failure));
        break;
      case 'SUBSCRIBED':
      case 'ERROR':
      case 'HEARTBEAT':
        // `FrameworkSubscription` handles these events itself.
        break;
      case 'UNKNOWN':
        // A newer master may send types of events that this client does not know.
        break;
    }
  }

  private deliver(handler: () => unknown): void {
    try {
      const result = handler();
      // A handler may return any value, as `(id) => offers.delete(id)` does.
      if (result instanceof Promise) result.catch((error: unknown) => this.host.failed(error));
    } catch (error) {
      this.host.failed(error);
    }
  }
}
