// Converts the SDK's own request types to the requests of operator.proto.
import { TepuiError, type MemberId } from '../../base/primitives/index.js';
import type { Given, api } from '../../protocol/wire/index.js';
import type { UpkeepPolicy, WireSnapshotFacts } from './replies.js';

/**
 * A change for `Operator.changeMembers`:
 * - `add` issues a join token for the master `id`, or for any new master if `id` is null. With `replaces`, the new
 *   master takes the place of that voter once it has caught up.
 * - `remove`, `promote` and `demote` apply to the master whose id is in `value`.
 * - `replace` puts the learner `by` in the place of the voter `member`.
 * - `setUpkeep` sets the autopilot policy.
 * - `show` changes nothing.
 */
export type ChangeMembersRequest =
  | { readonly kind: 'add'; readonly id: MemberId | null; readonly replaces: MemberId | null }
  | { readonly kind: 'remove'; readonly value: MemberId }
  | { readonly kind: 'promote'; readonly value: MemberId }
  | { readonly kind: 'demote'; readonly value: MemberId }
  | { readonly kind: 'replace'; readonly member: MemberId; readonly by: MemberId }
  | ({ readonly kind: 'setUpkeep' } & UpkeepPolicy)
  | { readonly kind: 'show'; readonly value: boolean };

export function changeMembersRequest(change: ChangeMembersRequest): Given<api.ChangeMembersRequest> {
  if (change.kind === 'add') return { add: { id: change.id ?? '', replaces: change.replaces ?? '' } };
  if (change.kind === 'replace') return { replace: change };
  if (change.kind !== 'setUpkeep') return { [change.kind]: change.value };
  return {
    set_upkeep: {
      promote_after_ms: wholeMs('promoteAfterMs', change.promoteAfterMs),
      remove_dead_after_ms: wholeMs('removeDeadAfterMs', change.removeDeadAfterMs),
      unstable_losses: change.unstableLosses,
      unstable_window_ms: wholeMs('unstableWindowMs', change.unstableWindowMs),
    },
  };
}

/**
 * Returns `ms`, or throws INVALID_ARGUMENT unless it is a whole number of 0 or more. The codec would silently send a
 * missing value or a value below 1 as 0, which has a special meaning.
 */
export function wholeMs(name: string, ms: number): number {
  if (Number.isSafeInteger(ms) && ms >= 0) return ms;
  throw new TepuiError(
    'INVALID_ARGUMENT',
    `${name} must be a whole number of milliseconds, 0 or more, not ${ms}`,
  );
}

/** One step for `Operator.restoreStep`. `RestoreRequest` in operator.proto describes the steps and their order. */
export type RestoreStep =
  | { readonly kind: 'begin'; readonly snapshot: WireSnapshotFacts; readonly anyCluster: boolean }
  | { readonly kind: 'chunk'; readonly number: number; readonly records: readonly api.SnapshotRecord[] }
  | { readonly kind: 'settle'; readonly value: boolean }
  | { readonly kind: 'commit'; readonly value: boolean }
  | { readonly kind: 'abandon'; readonly value: boolean };

export function restoreRequest(restore: string, step: RestoreStep): Given<api.RestoreRequest> {
  if (step.kind === 'chunk') return { restore, chunk: step };
  if (step.kind !== 'begin') return { restore, [step.kind]: step.value };
  const { clusterId, createdAtMs, ...facts } = step.snapshot;
  const snapshot = { ...facts, cluster_id: clusterId, created_at_ms: createdAtMs };
  return { restore, begin: { snapshot, any_cluster: step.anyCluster } };
}
