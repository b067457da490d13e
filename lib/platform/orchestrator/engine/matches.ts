import type { ResourceRequest } from '../../../base/resources/index.js';
import type { mesos } from '../../../protocol/wire/index.js';
import type { GangWant, PlacementGrant, Write } from './core.js';
import type { Owner } from './records.js';

/** The agent, role, ports and resources that placement has chosen for one task or instance. */
export type PlacementSeat = Omit<PlacementGrant, 'unique' | 'nowMs' | 'renderMs'>;

/** A task, instance or gang with the agents chosen for it. It is one request to the allocator. */
export interface PlacementMatch extends ResourceRequest {
  readonly owner: Owner;
  readonly gang?: GangWant;
  /** Builds the writes and offer operations. `complete` adds a random id, the time and a limit for rendering to each placement. */
  make(complete: (seat: PlacementSeat) => PlacementGrant): BuiltLaunch;
}

export interface BuiltLaunch {
  readonly writes: readonly Write[];
  /** The operations for each of the match's `parts`. */
  readonly operations: readonly (readonly mesos.OfferOperation[])[];
}
