import type { Host } from './hosts.js';

/** Bounds the memory of a round to 2 KB for each agent. Further kinds of requests score every agent. */
const MOST_KINDS = 256;

/**
 * The scores that hosts had for the last of several equal requests. A score can rise only on a host that gets a task: elsewhere,
 * only spreads change, and they lower it. So the next request need not score a host whose last score cannot win.
 */
export class ScoreCeilings {
  private readonly hostCount: number;
  /** The indexes of the hosts that got a task, in order. */
  private readonly occupied: number[] = [];
  private readonly kinds: Map<object, { readonly ceilings: Float64Array; occupied: number }> = new Map();

  constructor(hostCount: number) {
    this.hostCount = hostCount;
  }

  /** By the host's index, and Infinity where nothing is known. The caller writes the scores that it works out. */
  of(kind: object | undefined): Float64Array | null {
    if (kind === undefined) return null;
    let known = this.kinds.get(kind);
    if (known === undefined) {
      if (this.kinds.size === MOST_KINDS) return null;
      known = { ceilings: new Float64Array(this.hostCount).fill(Infinity), occupied: this.occupied.length };
      this.kinds.set(kind, known);
    }
    while (known.occupied < this.occupied.length) known.ceilings[this.occupied[known.occupied++]!] = Infinity;
    return known.ceilings;
  }

  occupy(host: Host): void {
    this.occupied.push(host.index);
  }
}
