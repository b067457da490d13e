import { DemandSum } from '../../common/demand-sum.js';
import type { Container } from './types.js';

/** Returns a container's request for a scalar resource: that of its executor and its tasks together. */
export function requestOf(container: Container, name: string): number {
  return add(sumsOf(container).map((sum) => sum.request(name)));
}

/** Returns the most that a container may use of a resource. A task's `limits` replace its request, and may be infinite. */
export function limitOf(container: Container, name: string): number {
  return add(sumsOf(container).map((sum) => sum.limit(name)));
}

export function hasOwnLimit(container: Container, name: string): boolean {
  return sumsOf(container).some((sum) => sum.hasLimit(name));
}

export function isRevocable(container: Container, name: string): boolean {
  return sumsOf(container).some((sum) => sum.isRevocable(name));
}

function sumsOf(container: Container): readonly DemandSum[] {
  return container.sums?.() ?? [DemandSum.of([container.executor ?? {}, ...container.tasks()])];
}

/** Sums the amounts, rounded to thousandths as in Mesos. */
function add(amounts: readonly number[]): number {
  return Math.round(1000 * amounts.reduce((total, one) => total + one, 0)) / 1000;
}
