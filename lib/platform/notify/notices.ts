// Notices report one-time events, such as a failover. A notice is sent once, and is never resolved.
import { headlineOf, type Headline, type FindingNotice } from './problems.js';

export const NOTICE_CODES: readonly string[] = ['failover'];

export interface FollowedNotice extends Pick<FindingNotice, 'id' | 'sinceMs'> {
  /** The notice's headline, until the receiver has got it. */
  readonly unsent?: Headline;
}

const MOST_NOTICES = 100;

/**
 * Adds new notices to the known ones. An unsent notice stays even after a later one has replaced it in the cluster's
 * state.
 */
export function followNotices(
  before: readonly FollowedNotice[],
  present: readonly FindingNotice[],
): FollowedNotice[] {
  const known = new Set(before.map(({ id }) => id));
  const added = present
    .filter(({ id }) => !known.has(id))
    .map((one) => ({ id: one.id, sinceMs: one.sinceMs, unsent: headlineOf(one) }));
  return [...before, ...added].sort((a, b) => b.sinceMs - a.sinceMs).slice(0, MOST_NOTICES);
}
