// Checks the spec key `api`. It gives tasks an API token, so a caller who decides what they run needs all rights of that token.
import { type Access } from '../../../protocol/auth/index.js';
import { TepuiError } from '../../../base/primitives/index.js';
import type { Spec } from '../../../workloads/spec/index.js';
import type { Desired } from '../engine/core.js';
import type { World } from '../engine/world.js';
import { apiIdentityOf } from '../launch/index.js';

const USERS_SHOWN = 5;

/** Throws unless the caller has all rights of the API token that the spec's tasks get. `isNew` is false for a stored spec. */
export function checkApiRights(access: Access, spec: Spec, isNew = false): void {
  const api = apiIdentityOf(spec);
  if (api === undefined) return;
  try {
    access.checkApi(api, isNew);
  } catch (cause) {
    if (!(cause instanceof TepuiError)) throw cause;
    throw new TepuiError(cause.code, `${spec.kind} ${spec.name}: ${cause.message}`, { cause });
  }
}

/**
 * Returns the spec without its `api` principal if `auth` is off. Otherwise anybody could name any principal, and the tasks would get
 * that principal's token once `auth` is turned on.
 */
export function withVerifiedApi(access: Access, spec: Spec): Spec {
  return access.isUnchecked && spec.api?.principal !== undefined ? { ...spec, api: {} } : spec;
}

/** Throws if a spec names the policy in `api`. Its tasks would silently gain the rights of a later policy with the same name. */
export function checkPolicyIsUnused(world: World, policy: string): void {
  const users = world.owners().flatMap((owner) => {
    const { spec, deleted } = world.record<Desired<Spec>>(owner)?.value ?? {};
    return deleted !== true && spec?.api?.policies?.includes(policy) === true
      ? `${spec.kind} ${spec.name}`
      : [];
  });
  if (users.length === 0) return;
  const shown = users.slice(0, USERS_SHOWN).join(', ') + (users.length > USERS_SHOWN ? ', …' : '');
  throw new TepuiError(
    'INVALID_ARGUMENT',
    `specs name the policy ${policy} in \`api\`; change or delete them first: ${shown}`,
  );
}
