// Compares what a team has in the state with its shares of the memory budget.
import { TEAM_SHARES, type TeamShare } from '../../base/primitives/index.js';
import type { Refusal } from './command-context.js';
import { refusal } from './refusals/refusal.js';
import type { State } from './state.js';

export function shareOfBudget({ cluster, core }: State, shareMilli: number): number {
  return Math.floor((cluster.smallestBudget(core.limits.memoryBudgetBytes) / 1000) * shareMilli);
}

/** Returns a refusal if a team's sessions and their results have filled their share, or null. */
export function sessionsFault(state: State, account: number): Refusal | null {
  const { sessions, results } = state.sessions;
  const bytes =
    sessions.accounts.of(account).bytes +
    results.accounts.of(account).bytes +
    state.coordination.table.accounts.of(account).bytes;
  return bytesFault(state, bytes, TEAM_SHARES.sessionBytes);
}

export function teamSizeFault(
  state: State,
  account: number,
  share: TeamShare,
  addedBytes: number,
): Refusal | null {
  const { bytes, records } = state.usageOf(account);
  return (
    bytesFault(state, bytes + addedBytes, share) ??
    recordCountFault(records, TEAM_SHARES.records.team * state.core.limits.records)
  );
}

function bytesFault(state: State, bytes: number, share: TeamShare): Refusal | null {
  const limit = share.team * shareOfBudget(state, state.core.limits.growthShareMilli);
  return bytes > limit ? refusal('teamBytes', Math.floor(limit / 2 ** 20)) : null;
}

export function recordCountFault(count: number, limit: number): Refusal | null {
  return count >= limit ? refusal('teamRecords', Math.floor(limit)) : null;
}
