import type { api } from '../../../protocol/wire/index.js';

/** The most load balancers that are tracked. Deployments do not wait for further ones. */
const MOST_BALANCERS = 10_000;
/** A load balancer that is not a task is forgotten after this much silence. A live one confirms every 10 s. */
const DEAD_AFTER_MS = 25_000;

export interface BalancerFacts {
  readonly id: string;
  readonly host: string;
  /** The load balancer's routes include every change up to this revision. */
  readonly revision: number;
  /** The milliseconds into this leader's term at which the load balancer last confirmed its routes, or 0 if it has not yet. */
  readonly heardMs: number;
  /** Whether the load balancer runs as a service's task, whose id is `id`. It is then not forgotten for being silent. */
  readonly isTask: boolean;
}

/** Tracks the revision of the routes that each load balancer has confirmed to this leader. */
export class Balancers {
  private readonly known: Map<string, BalancerFacts> = new Map();

  confirm({ id, host, revision, stopping }: api.ConfirmRoutesRequest, ledMs: number): void {
    const before = this.known.get(id);
    if (stopping && before?.isTask !== true) return this.forget(id);
    if (before === undefined && this.list(ledMs).length >= MOST_BALANCERS) return;
    this.known.set(id, { id, host, revision, heardMs: ledMs, isTask: before?.isTask ?? false });
  }

  /** Registers the task with this id as a load balancer, so that deployments wait for its confirmations. */
  expect(id: string): void {
    this.known.set(id, { id, host: '', revision: 0, heardMs: 0, ...this.known.get(id), isTask: true });
  }

  forget(id: string): void {
    this.known.delete(id);
  }

  has(id: string): boolean {
    return this.known.has(id);
  }

  list(ledMs: number): BalancerFacts[] {
    for (const { id, isTask, heardMs } of this.known.values())
      if (!isTask && ledMs - heardMs >= DEAD_AFTER_MS) this.forget(id);
    return [...this.known.values()];
  }
}
