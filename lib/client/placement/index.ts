/** The parts of the placer that the masters use, for the orchestrator and for schedulers. */
export { fieldOf } from './agent-facts.js';
export { checkRequest } from './attempt.js';
export { DEFAULT_WEIGHT } from './candidates.js';
export { hostsOf, type Bin } from './hosts.js';
export { checkConstraint, countTest, countsTasks, describeConstraint, valueTest } from './constraints.js';
export { describeWait, placementOf } from './place.js';
export { Placer, placementKey } from './placer.js';
export { PortSet } from './port-set.js';
export { hostsFromCapacity, type HostCapacity } from './stocks.js';
export { Tallies } from './tallies.js';
export type {
  Assignment,
  Constraint,
  ExtendedPlacementRequest,
  PlacementObstacle,
  PlacedTask,
  PlacementRequest,
  PlacementRule,
} from './types.js';
