import type { TepuiError } from '../../base/primitives/index.js';
import type { Action } from './actions.js';
import type { AuthorizationRule } from './rules.js';
import type { ApiIdentity, Target } from './target.js';

export interface Principal {
  /** The caller's name. It is empty if `kind` is `anonymous`. */
  readonly name: string;
  /** How the caller authenticated. `task` stands for the token that a task gets for the key `api` of its spec. */
  readonly kind: 'anonymous' | 'token' | 'task' | 'password' | 'certificate' | 'oidc' | 'module' | 'system';
  readonly groups: readonly string[];
  readonly tokenId?: string;
}

/**
 * The permissions of one caller. They follow later changes of policies. Where policies are enforced, they allow only
 * public actions once the caller's credential has expired or is revoked. A method that gets no target asks whether the
 * caller has the action on at least one target.
 */
export interface Access {
  readonly principal: Principal;
  /** True if the master has no `auth`, so that nobody has verified the caller. */
  readonly isUnchecked: boolean;
  /** Returns whether the caller may do the action. It writes nothing to the audit log, so use it to filter listings. */
  allows(action: Action, target?: Target): boolean;
  /** Returns whether the caller has the action on every target, in which case a listing needs no filter. */
  allowsAll(action: Action): boolean;
  /**
   * Returns the caller's `Permissions.launchRules`, so that launches can be checked after the call has ended. Returns
   * null if policies are not enforced, or if an authorizer module also decides.
   */
  launchRules(): readonly AuthorizationRule[] | null;
  /** Returns the owner whose uid the caller's tasks in these roles get. Undefined if policies are not enforced. */
  uidOwnerIn(role: string | readonly string[]): string | undefined;
  /**
   * Returns the team whose shares of the masters the caller uses: `team:NAME`, or `principal:NAME` if it has no team.
   * Returns null for an admin, and if policies are not enforced.
   */
  limitedTeam(): string | null;
  /** Returns each team whose own policy gives the caller the action, and the caller itself as `principal:NAME`. */
  teamsAllowing?(action: Action): readonly string[];
  /**
   * Throws if the caller may not do the action: UNAUTHENTICATED if the caller has no valid credentials, and otherwise
   * PERMISSION_DENIED. It throws only when policies are enforced, except that the mode `log` also enforces writes of
   * tokens and policies.
   */
  check(action: Action, target?: Target): void;
  /**
   * Throws unless the caller has all rights of a task's token, as `check` does for `Target.api`. With `isNew`, it also
   * throws INVALID_ARGUMENT for a malformed principal or an unknown policy.
   */
  checkApi(api: ApiIdentity, isNew: boolean): void;
  /**
   * Calls `ended` once if the caller may no longer do the action of its call, because its credential has expired or is
   * revoked, or a policy has withdrawn the action. It does nothing unless policies are enforced. Returns a function
   * that unregisters the callback, and that must be called. The gRPC and HTTP listeners use this method to end their
   * streams.
   */
  onEnd(ended: (why: TepuiError) => void): () => void;
}

export const ANONYMOUS: Principal = { name: '', kind: 'anonymous', groups: [] };

/** Allows everything. It is meant for work that a process does on its own behalf. */
export const FULL_ACCESS: Access = {
  principal: ANONYMOUS,
  isUnchecked: false,
  allows: () => true,
  allowsAll: () => true,
  launchRules: () => null,
  uidOwnerIn: () => undefined,
  limitedTeam: () => null,
  check: () => {},
  checkApi: () => {},
  onEnd: () => () => {},
};

/** Returns the strings in a JWT claim or certificate field, which may be a single value, a list or absent. */
export function stringsIn(value: unknown): string[] {
  return [value].flat().filter((item) => typeof item === 'string');
}
