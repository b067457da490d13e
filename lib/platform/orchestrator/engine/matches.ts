import type { ResourceRequest } from '../../../base/resources/index.js';
import type { mesos } from '../../../protocol/wire/index.js';
import type { GangWant, PlacementGrant, Write } from './core.js';
import type { Owner } from './records.js';

/** The part of a grant that placement decides. */
export type PlacementSeat = Omit<PlacementGrant, 'unique' | 'nowMs' | 'renderMs'>;

/** A want or a gang with the agents chosen for it. It is one request to the allocator. */
export interface PlacementMatch extends ResourceRequest {
  readonly owner: Owner;
  readonly gang?: GangWant;
  /** Builds the launch by calling the want's `grant`. `complete` adds the fields of a grant that placement does not decide. */
  make(complete: (seat: PlacementSeat) => PlacementGrant): BuiltLaunch;
}

export interface BuiltLaunch {
  readonly writes: readonly Write[];
  /** The operations for each of the match's `parts`. */
  readonly operations: readonly (readonly mesos.OfferOperation[])[];
}
