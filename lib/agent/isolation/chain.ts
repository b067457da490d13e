import type { Isolator } from './types.js';

/** The isolators of an agent, in the order in which they prepare a container. */
export function isolatorChain(): Isolator[] {
  return [];
}
