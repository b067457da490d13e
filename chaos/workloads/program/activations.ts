/**
 * Knows which replicas of a `Scheduler` program have been deposed. The masters end such a replica with FENCED, so it is
 * right to exit with an error. A lock's token rises with each contender, which orders the activations without a clock.
 */
export class Activations {
  /** For each replica's present process: the token of its first activation under each lock. */
  private readonly first: Map<string, Map<string, number>> = new Map();
  /** For each lock: the highest token with which each replica has asked to be activated. */
  private readonly highest: Map<string, Map<string, number>> = new Map();

  add(replica: string, lock: string, token: number): void {
    const own = entryOf(this.first, replica);
    if (!own.has(lock)) own.set(lock, token);
    const tokens = entryOf(this.highest, lock);
    tokens.set(replica, Math.max(token, tokens.get(replica) ?? 0));
  }

  /** A replica that has finished its scheduler closes it, so no successor can depose it. */
  finished(replica: string, lock: string): void {
    this.first.get(replica)?.delete(lock);
  }

  /** Forgets the replica's process, which has exited. */
  exited(replica: string): void {
    this.first.delete(replica);
  }

  isDeposed(replica: string): boolean {
    return [...(this.first.get(replica) ?? [])].some(([lock, own]) =>
      [...this.highest.get(lock)!].some(([other, token]) => other !== replica && token > own),
    );
  }
}

function entryOf(maps: Map<string, Map<string, number>>, key: string): Map<string, number> {
  if (!maps.has(key)) maps.set(key, new Map());
  return maps.get(key)!;
}
