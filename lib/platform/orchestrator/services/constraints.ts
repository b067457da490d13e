import { fieldOf, valueTest } from '../../../client/placement/index.js';
import { placerFacts } from '../engine/placement.js';
import type { EngineAgent } from '../engine/world.js';
import type { ServiceSpec } from '../../../workloads/spec/index.js';

/** Returns a test of the constraints that depend only on the agent, and not on where other instances run. */
export function constraintTest({
  constraints,
}: Pick<ServiceSpec, 'constraints'>): (agent: EngineAgent) => boolean {
  const tests = constraints.map((rule) => ({ field: rule.field, holds: valueTest(rule) }));
  return (agent) => tests.every(({ field, holds }) => holds(fieldOf(placerFacts(agent), field)));
}
