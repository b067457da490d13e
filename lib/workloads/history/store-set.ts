import { isDeepStrictEqual } from 'node:util';
import { HistoryStore, type StoreAddress, type StoreKind } from './store.js';

/** The history stores (of logs and of metrics) that a master or an agent knows. */
export class StoreSet {
  protected all: readonly HistoryStore[] = [];
  private readonly listeners: Set<() => void> = new Set();

  /** Returns the stores of one kind, including those that are down. The list is empty while history is off. */
  stores(kind: StoreKind): HistoryStore[] {
    return this.all.filter((store) => store.kind === kind);
  }

  /** Calls `listener` whenever the stores or their states may have changed. Returns a function that removes it. */
  listen(listener: () => void): () => void {
    this.listeners.add(listener);
    return () => this.listeners.delete(listener);
  }

  /** Replaces the list of stores. A store whose address is unchanged keeps its connections and its state. */
  protected setAddresses(addresses: readonly StoreAddress[]): void {
    const before = this.all;
    this.all = addresses.map(
      (address) =>
        before.find((store) => isDeepStrictEqual(store.address, address)) ?? new HistoryStore(address),
    );
    for (const store of before) if (!this.all.includes(store)) store.close();
  }

  protected notify(): void {
    for (const listener of this.listeners) listener();
  }
}
