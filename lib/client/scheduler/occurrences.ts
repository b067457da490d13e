import { appendAt } from '../../base/primitives/index.js';

/** The identity of a task without an id, and the number that tells it from equal tasks. */
export interface Occurrence {
  readonly identity: string;
  readonly number: number;
}

/**
 * Numbers a replica's equal tasks, from which the masters derive their ids. The number of a forgotten task is used again,
 * so that a replay finds the repeated task's result at the first call.
 */
export class Occurrences {
  private readonly counts: Map<string, number> = new Map();
  private readonly released: Map<string, number[]> = new Map();
  private readonly byId: Map<string, Occurrence> = new Map();

  next(identity: string): Occurrence {
    const reused = this.released.get(identity)?.shift();
    if (reused !== undefined) return { identity, number: reused };
    const number = this.counts.get(identity) ?? 0;
    this.counts.set(identity, number + 1);
    return { identity, number };
  }

  named(id: string, occurrence: Occurrence | null): void {
    if (occurrence !== null) this.byId.set(id, occurrence);
  }

  forgotten(id: string): void {
    const occurrence = this.byId.get(id);
    if (occurrence === undefined) return;
    this.byId.delete(id);
    appendAt(this.released, occurrence.identity, occurrence.number);
  }
}
