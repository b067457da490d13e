// A restore takes back neither the passwords in volumes nor those of other systems, so secrets keep their present values.
import { SECRETS_NAMESPACE, PULL_LOGIN_PREFIX, secretVersion } from '../../cluster/master/secrets/index.js';
import type { RecordWrite, StateMachine } from '../../consensus/state/index.js';
import { NAMESPACE, decodeRecord } from '../../platform/orchestrator/index.js';
import { secretReferences, type Spec } from '../../workloads/spec/index.js';
import { laterChanges } from './later-records.js';

export interface LaterSecrets {
  readonly writes: readonly RecordWrite[];
  /** The names of the secrets that were set or deleted. The other writes only bring a newer encryption. */
  readonly changed: readonly string[];
  /** The names of the deleted secrets that come back, because a restored spec needs them. */
  readonly revived: readonly string[];
}

export const NO_LATER_SECRETS: LaterSecrets = { writes: [], changed: [], revived: [] };

/** The cluster's other own secrets, whose names begin with `@`, belong to settings, and follow those. */
export function laterSecrets(restored: StateMachine, later: StateMachine): LaterSecrets {
  const all = laterChanges(restored, later, SECRETS_NAMESPACE).filter(
    ({ key }) => !key.startsWith('@') || key.startsWith(PULL_LOGIN_PREFIX),
  );
  const needed = all.some(({ value }) => value === null) ? neededSecrets(restored) : new Set<string>();
  const isRevived = ({ key, value }: RecordWrite): boolean => value === null && needed.has(key);
  const writes = all.filter((one) => !isRevived(one));
  return {
    writes,
    changed: writes
      .map(({ key }) => key)
      .filter((key) => secretVersion(restored, key) !== secretVersion(later, key)),
    revived: all.filter(isRevived).map(({ key }) => key),
  };
}

function neededSecrets({ store }: StateMachine): Set<string> {
  const specs = store
    .list(NAMESPACE)
    .filter(({ key }) => /^(?:service|job)\/[^#]+$/.test(key))
    .flatMap(({ value }) => (decodeRecord(value) as { readonly spec?: Spec }).spec ?? []);
  return new Set(specs.flatMap(secretReferences).map(({ secret }) => secret));
}
