// Checks the spec key `api`. It gives tasks an API token, so a caller who decides what they run needs all rights of that token.
import { UNRESTRICTED, type Access, type ApiIdentity } from '../../../protocol/auth/index.js';
import { apiGenerationOf } from '../../../cluster/master/index.js';
import type { StateMachine } from '../../../consensus/state/index.js';
import { TepuiError } from '../../../base/primitives/index.js';
import { kindOf, type Spec } from '../../../workloads/spec/index.js';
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

/**
 * Returns the spec with its principal's present `api.generation`, so that an apply ends a revocation. An edit of the stored spec,
 * such as a volume's new size, keeps the stored generation.
 */
export function withApiGeneration(
  generationOf: (principal: string) => number,
  spec: Spec,
  edited: Spec | undefined,
): Spec {
  const { generation: given = 0, ...api } = spec.api ?? {};
  const { principal } = api;
  const stored = edited?.api?.principal === principal ? edited?.api : undefined;
  const generation =
    principal === undefined ? 0 : stored ? (stored.generation ?? 0) : generationOf(principal);
  return generation === given ? spec : { ...spec, api: { ...api, ...(generation > 0 && { generation }) } };
}

export interface AuthoredSpec {
  readonly spec: Spec;
  readonly kind: ReturnType<typeof kindOf>;
  /** The restricted principal that last applied the spec, if any. */
  readonly author: string | undefined;
}

/** Returns the services, jobs and shared volumes that exist. */
export function authoredSpecs(world: World): AuthoredSpec[] {
  return world.owners().flatMap((owner) => {
    const { spec, deleted, grant } = world.record<Desired<Spec>>(owner)?.value ?? {};
    if (spec === undefined || deleted === true) return [];
    return { spec, kind: kindOf(spec), author: grant === UNRESTRICTED ? undefined : grant?.principal };
  });
}

export function hasValidApiToken(state: StateMachine, { api }: Spec): boolean {
  return api?.principal !== undefined && (api.generation ?? 0) === apiGenerationOf(state, api.principal);
}

/** Returns the identities of the specs whose tasks get valid tokens. */
export function apiIdentities(world: World, state: StateMachine): ApiIdentity[] {
  return authoredSpecs(world).flatMap(({ spec }) =>
    hasValidApiToken(state, spec)
      ? { principal: spec.api!.principal!, policies: spec.api!.policies ?? [] }
      : [],
  );
}

/** Throws if a spec names the policy in `api`. Its tasks would silently gain the rights of a later policy with the same name. */
export function checkPolicyIsUnused(world: World, policy: string): void {
  const users = authoredSpecs(world).flatMap(({ spec }) =>
    spec.api?.policies?.includes(policy) === true ? `${spec.kind} ${spec.name}` : [],
  );
  if (users.length === 0) return;
  const shown = users.slice(0, USERS_SHOWN).join(', ') + (users.length > USERS_SHOWN ? ', …' : '');
  throw new TepuiError(
    'INVALID_ARGUMENT',
    `specs name the policy ${policy} in \`api\`; change or delete them first: ${shown}`,
  );
}
