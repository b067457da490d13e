/** Those that have to go so that the others hold no more than `limit` in all: as few as may be, those that hold most. */
export function toShed<T>(all: Iterable<T>, heldBy: (one: T) => number, limit: number): T[] {
  const holders = Array.from(all);
  let total = 0;
  for (const one of holders) total += heldBy(one);
  if (total <= limit) return [];
  const shed: T[] = [];
  for (const one of holders.sort((a, b) => heldBy(b) - heldBy(a))) {
    shed.push(one);
    total -= heldBy(one);
    if (total <= limit) break;
  }
  return shed;
}
