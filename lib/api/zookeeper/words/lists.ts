import type { SessionId } from '../../../base/index.js';
import type { WordSource } from './types.js';

/** A list is made in one turn of the loop, as one string; clients decide how much there is to list. */
const LIST_BYTES = 64 << 20;
/** What a path counts beside its letters, as a watch does. */
const LINE_BYTES = 150;

export const TOO_MANY = 'There are too many to list';

export function watchesAreTooMany({ hub }: WordSource): boolean {
  return hub.watches.bytes > LIST_BYTES;
}

/** Paths of ephemeral nodes by the sessions that have any; null: they are too many. */
export function ephemeralsByOwner({ replica }: WordSource): Map<SessionId, string[]> | null {
  const { coordination } = replica.machine;
  const owners = new Map<SessionId, string[]>();
  let bytes = 0;
  for (const session of coordination.sessions()) {
    const paths = coordination.ephemerals(session);
    for (const path of paths) bytes += LINE_BYTES + path.length;
    if (bytes > LIST_BYTES) return null;
    if (paths.length > 0) owners.set(session, paths);
  }
  return owners;
}
