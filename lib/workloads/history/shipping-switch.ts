import type { Logger } from '../../base/primitives/index.js';
import type { Shipper } from './ship/index.js';
import type { StoreSet } from './store-set.js';

export interface Shipping {
  readonly shipper: Shipper;
  /** Stops adding logs to the shipper. */
  detach(): void;
}

/** Runs a shipper while there are log stores, and loads the shipper's code only then. */
export class ShippingSwitch {
  private readonly set: StoreSet;
  private readonly load: () => Promise<() => Shipping>;
  private readonly logger: Logger;
  private shipping: Shipping | undefined;
  private unlisten: (() => void) | undefined;

  constructor(set: StoreSet, load: () => Promise<() => Shipping>, logger: Logger) {
    this.set = set;
    this.load = load;
    this.logger = logger;
  }

  get shipper(): Shipper | undefined {
    return this.shipping?.shipper;
  }

  start(): void {
    this.unlisten = this.set.listen(() => {
      this.update().catch((err: unknown) =>
        this.logger.warn({ err }, 'cannot send logs to the history stores'),
      );
    });
  }

  stop(): void {
    this.unlisten?.();
    this.unlisten = undefined;
    this.switchOff();
  }

  private async update(): Promise<void> {
    if (this.set.stores('logs').length === 0) return this.switchOff();
    const create = await this.load();
    const stores = this.set.stores('logs');
    if (this.unlisten !== undefined && stores.length > 0)
      (this.shipping ??= create()).shipper.setStores(stores);
  }

  private switchOff(): void {
    this.shipping?.shipper.stop();
    this.shipping?.detach();
    this.shipping = undefined;
  }
}
