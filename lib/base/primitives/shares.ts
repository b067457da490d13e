interface Share<T> {
  weight: number;
  /** With their weights, oldest first. */
  readonly items: Map<T, number>;
}

/** Who holds how much of a limited pool. A full pool takes from the owner that holds most, so a flood displaces only itself. */
export class Shares<T> {
  total: number = 0;
  private readonly shares: Map<string, Share<T>> = new Map();
  private readonly owners: Map<T, string> = new Map();

  ownerOf(item: T): string | undefined {
    return this.owners.get(item);
  }

  /** An item that is here already keeps its owner and its age, and gains the weight. */
  add(item: T, newOwner: string, weight: number = 1): void {
    const owner = this.owners.get(item) ?? newOwner;
    const share = this.shares.get(owner) ?? { weight: 0, items: new Map<T, number>() };
    this.shares.set(owner, share);
    this.owners.set(item, owner);
    share.items.set(item, (share.items.get(item) ?? 0) + weight);
    share.weight += weight;
    this.total += weight;
  }

  /** Takes weight from an item, if it is here, and deletes the item once it has none. */
  subtract(item: T, weight: number): void {
    const owner = this.owners.get(item);
    if (owner === undefined) return;
    if (this.shares.get(owner)!.items.get(item)! <= weight) this.delete(item);
    else this.add(item, owner, -weight);
  }

  weightOf(owner: string): number {
    return this.shares.get(owner)?.weight ?? 0;
  }

  /** False if the item is not here. */
  delete(item: T): boolean {
    const owner = this.owners.get(item);
    if (owner === undefined) return false;
    const share = this.shares.get(owner)!;
    const weight = share.items.get(item)!;
    this.owners.delete(item);
    share.items.delete(item);
    share.weight -= weight;
    this.total -= weight;
    if (share.items.size === 0) this.shares.delete(owner);
    return true;
  }

  /** What the owner that holds most has in all, and its oldest item. Null if the pool is empty. */
  largest(): { readonly weight: number; readonly oldest: T } | null {
    let found: Share<T> | null = null;
    for (const share of this.shares.values()) if (share.weight > (found?.weight ?? -1)) found = share;
    return found && { weight: found.weight, oldest: found.items.keys().next().value! };
  }

  /** Removes and returns the oldest items of the largest owners, until the rest weighs `limit` at most. */
  trim(limit: number): T[] {
    const removed: T[] = [];
    while (this.total > limit) {
      const { oldest } = this.largest()!;
      this.delete(oldest);
      removed.push(oldest);
    }
    return removed;
  }

  items(): T[] {
    return [...this.owners.keys()];
  }
}
