import { createHash } from 'node:crypto';
import {
  ACTIONS,
  ADMIN_LAUNCH,
  RUNS_CODE,
  describeTarget,
  describeUnknownTarget,
  hostUserHint,
  isAdminOnly,
  knowsTarget,
  rootInImagesHint,
  teamRoleHint,
  type Access,
  type Action,
  type ApiIdentity,
  type Permissions,
  type Principal,
  type AuthorizationRule,
  type Target,
} from '../../../protocol/auth/index.js';
import { TepuiError } from '../../../base/primitives/index.js';
import { apiFault } from './api-rights.js';
import type { TeamMember } from './resource-owners.js';
import { endedTokenError } from './token-verifier.js';
import type { AuthenticatedCall, AccessDecision, CallerIdentity } from './types.js';

/** The part of the `Authority` that a `CallerAccess` needs. */
export interface AccessSource {
  /** A counter that increases whenever a token or policy changes, so that cached permissions can be invalidated. */
  readonly epoch: number;
  /**
   * Asks the configured authorizer module for the final decision. `allowed` is the policies' verdict. Null if no module
   * is configured.
   */
  readonly authorize:
    ((principal: Principal, action: Action, target: Target | null, allowed: boolean) => boolean) | null;
  nowMs(): number;
  /** Returns the identity's permissions, or null if its token is revoked. */
  permissionsOf(identity: CallerIdentity): Permissions | null;
  hasPolicy(name: string): boolean;
  hasTaskEnded(taskId: string): boolean;
  decided(decision: AccessDecision): void;
  /**
   * Calls `review` periodically and after each change of a token or policy. Returns a function that stops these calls.
   */
  watch(review: () => void): () => void;
}

/**
 * How refusals are handled. `open`: everything is allowed. `logged`: a refusal is reported, but the call proceeds.
 * `enforced`: the call fails.
 */
export type Strictness = 'open' | 'logged' | 'enforced';

const ONLY_ENFORCED: readonly Action[] = ['token.write', 'policy.write'];

/** The rights of one caller for one call or stream. It follows changes of tokens and policies while the call lasts. */
export class CallerAccess implements Access {
  readonly principal: Principal;
  readonly identity: CallerIdentity;
  readonly isUnchecked: boolean;
  private readonly source: AccessSource;
  readonly call: AuthenticatedCall;
  private readonly strictness: Strictness;
  private permissions: Permissions | null = null;
  private epoch = -1;
  private readablePathsHash: string | null = null;

  constructor(
    source: AccessSource,
    identity: CallerIdentity,
    call: AuthenticatedCall,
    strictness: Strictness,
  ) {
    this.principal = identity.principal;
    this.identity = identity;
    this.source = source;
    this.call = call;
    this.strictness = strictness;
    this.isUnchecked = strictness === 'open';
  }

  allows(action: Action, target?: Target): boolean {
    return (
      (!this.enforces(action) || this.permits(action, target)) &&
      this.apiRefusal(apiOf(action, target)) === null
    );
  }

  allowsAll(action: Action): boolean {
    return !this.enforces(action) || (this.source.authorize === null && this.permits(action, {}));
  }

  launchRules(): readonly AuthorizationRule[] | null {
    if (this.strictness !== 'enforced' || this.source.authorize !== null) return null;
    return this.currentPermissions()?.launchRules() ?? [];
  }

  teamsAllowing(action: Action): readonly string[] {
    return this.currentPermissions()?.teamsAllowing(action) ?? [];
  }

  uidOwnerIn(role: string | readonly string[]): string | undefined {
    return this.strictness === 'enforced' ? this.currentPermissions()?.uidOwnerIn(role) : undefined;
  }

  limitedTeam(): string | null {
    return (this.strictness === 'enforced' && this.currentPermissions()?.limitedTeam()) || null;
  }

  /** Returns the caller's teams, such as `team:shop`. It has none unless policies are enforced. */
  teams(): readonly string[] {
    return (this.strictness === 'enforced' && this.currentPermissions()?.teamNames()) || [];
  }

  check(action: Action, target?: Target): void {
    let refusal = this.strictness === 'open' ? null : this.refusal(action, target);
    let enforced = this.enforces(action);
    const ofApi = refusal !== null && enforced ? null : this.apiRefusal(apiOf(action, target));
    if (ofApi !== null) [refusal, enforced] = [ofApi, true];
    this.source.decided({ call: this.call, action, target: target ?? null, refusal, enforced });
    if (refusal !== null && enforced) throw refusal;
  }

  checkApi(api: ApiIdentity, isNew: boolean): void {
    const refusal = this.apiRefusal(api, isNew);
    if (refusal === null) return;
    if (refusal.code !== 'INVALID_ARGUMENT')
      this.source.decided({
        call: this.call,
        action: 'task.launch',
        target: { api },
        refusal,
        enforced: true,
      });
    throw refusal;
  }

  onEnd(ended: (why: TepuiError) => void): () => void {
    if (this.strictness !== 'enforced') return () => {};
    const { call } = this;
    const cancel = this.source.watch(() => {
      const refusal = this.refusal(call.action, undefined);
      if (refusal === null) return;
      cancel();
      this.source.decided({ call, action: call.action, target: null, refusal, enforced: true });
      ended(refusal);
    });
    return cancel;
  }

  /** Returns whether tree.read is allowed only on the caller's own schedulers, because no policy has it. */
  readsOnlyOwnSchedulers(): boolean {
    const hasNoPolicy = this.currentPermissions()?.readsTree !== true;
    return this.enforces('tree.read') && this.source.authorize === null && hasNoPolicy;
  }

  /** Returns the paths that the rules for tree.read name, without exceptions and what they exclude. */
  readablePaths(): string[] {
    const named = new Set(this.currentPermissions()?.pathsOf('tree.read').flat());
    return [...named].filter((path) => path.startsWith('/') && this.allows('tree.read', { path })).sort();
  }

  /** Returns a hash of the paths on which the policies allow tree.read. It is empty if they are not enforced. */
  hashReadablePaths(): string {
    if (!this.enforces('tree.read')) return '';
    const permissions = this.currentPermissions();
    if (this.readablePathsHash === null) {
      const lists = (permissions?.pathsOf('tree.read') ?? []).map((paths) => JSON.stringify(paths));
      if (permissions?.allows('principal.impersonate') === true) lists.push('all schedulers');
      this.readablePathsHash = createHash('sha256').update(lists.sort().join()).digest('hex').slice(0, 16);
    }
    return this.readablePathsHash;
  }

  /**
   * Returns the UNAUTHENTICATED error for a credential that is revoked or has expired, or null while the credential is
   * valid.
   */
  credentialError(): TepuiError | null {
    const { principal, expiresMs, taskId } = this.identity;
    if (taskId !== undefined && this.hasExpired()) return endedTokenError(taskId);
    if (principal.kind === 'task' && this.currentPermissions() === null) {
      const message = `the tokens of the tasks of ${principal.name} are revoked; apply the service or job again`;
      return new TepuiError('UNAUTHENTICATED', message);
    }
    const what =
      principal.tokenId === undefined ? `the credential of ${principal.name}` : `token ${principal.tokenId}`;
    if (this.currentPermissions() === null) return new TepuiError('UNAUTHENTICATED', `${what} is revoked`);
    if (expiresMs === null || !this.hasExpired()) return null;
    return new TepuiError('UNAUTHENTICATED', `${what} expired at ${new Date(expiresMs).toISOString()}`);
  }

  /**
   * Returns whether a refusal of the action fails the call. Writes of tokens and policies are enforced even in the mode
   * `log`, because what an unauthorized caller wrote would stay valid after the switch to `enforce`.
   */
  private enforces(action: Action): boolean {
    return this.strictness === 'enforced' || (this.strictness === 'logged' && ONLY_ENFORCED.includes(action));
  }

  private currentPermissions(): Permissions | null {
    if (this.epoch !== this.source.epoch) {
      this.epoch = this.source.epoch;
      this.readablePathsHash = null;
      this.permissions = this.source.permissionsOf(this.identity);
    }
    return this.permissions;
  }

  private hasExpired(): boolean {
    const { expiresMs, taskId } = this.identity;
    if (taskId !== undefined) return this.source.hasTaskEnded(taskId);
    return expiresMs !== null && this.source.nowMs() >= expiresMs;
  }

  private permits(action: Action, target: Target | undefined): boolean {
    if (ACTIONS[action].grant === 'public') return true;
    const permissions = this.currentPermissions();
    if (permissions === null || this.hasExpired()) return false;
    const allowed =
      permissions.allows(action, target) &&
      (target === undefined ||
        !isAdminOnly(action, target) ||
        permissions.allows('task.launch', ADMIN_LAUNCH));
    const { authorize } = this.source;
    if (authorize === null || this.principal.kind === 'system') return allowed;
    return authorize(this.principal, action, target ?? null, allowed);
  }

  /**
   * Returns the refusal if a task's token has rights that the caller lacks. Like the creation of any token,
   * this is enforced in the mode `log` too. An authorizer module's verdicts cannot be compared, so with one the caller
   * must be allowed to create tokens.
   */
  private apiRefusal(api: ApiIdentity | undefined, isNew = false): TepuiError | null {
    if (api === undefined || this.strictness === 'open') return null;
    const own = this.source.authorize === null && !this.hasExpired() ? this.currentPermissions() : null;
    const caller = { own, mayCreateTokens: this.permits('token.write', {}) };
    return apiFault(this.source, this.principal, caller, api, isNew);
  }

  private refusal(action: Action, target: Target | undefined): TepuiError | null {
    if (this.permits(action, target)) return null;
    if (this.principal.kind === 'anonymous') {
      return new TepuiError('UNAUTHENTICATED', `${action} needs credentials, and the request has none`);
    }
    // In the mode `log`, only the master's log gets the message.
    const isHidden = target !== undefined && this.enforces(action) && !knowsTarget(this, action, target);
    const described = target === undefined ? '' : (isHidden ? describeUnknownTarget : describeTarget)(target);
    const on = described !== '' ? ` for ${described}` : target === undefined ? '' : ' without restrictions';
    const permissions = this.currentPermissions();
    const hint =
      target && isAdminOnly(action, target)
        ? 'only admins may change or enter the history stores'
        : permissions &&
          target &&
          !isHidden &&
          (teamRoleHint(permissions, action, target) ??
            rootInImagesHint(permissions, action, target) ??
            hostUserHint(permissions, action, target));
    // Policies seldom name this action, and a client asks for it before its first write.
    const wanted =
      action === 'session.open' ? 'tree.write or framework.call, which include session.open' : action;
    const message = `${this.principal.name} has no policy that allows ${wanted}${on}`;
    return (
      this.credentialError() ?? new TepuiError('PERMISSION_DENIED', hint ? `${message}; ${hint}` : message)
    );
  }
}

function apiOf(action: Action, target: Target | undefined): ApiIdentity | undefined {
  return RUNS_CODE.includes(action) ? target?.api : undefined;
}

/** Returns the call to which an `Access` belongs, or null if the master itself is acting. */
export function callOf(access: Access): AuthenticatedCall | null {
  return access instanceof CallerAccess ? access.call : null;
}

export function teamsOf(access: Access): readonly string[] {
  return access instanceof CallerAccess ? access.teams() : [];
}

export function asTeamMember(access: Access): TeamMember {
  return { name: access.principal.name, teams: teamsOf(access) };
}
