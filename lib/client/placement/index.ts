/** The placer, for the orchestrator's thread. */
export { fieldOf } from './agent-facts.js';
export { valueTest } from './constraints.js';
export { describeWait, place } from './place.js';
export type { PlacedTask, PlacementRequest, PlacementRule } from './types.js';
