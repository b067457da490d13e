import { hostOf } from './host.js';
import {
  ACTIONS,
  Permissions,
  isBoundTo,
  shareNameOf,
  type Access,
  type Action,
  type Policy,
  type Principal,
  type Target,
} from '../../../protocol/auth/index.js';
import { TepuiError, repeat, type AgentId, type FrameworkId } from '../../../base/primitives/index.js';
import { volumeId, type ParsedResource } from '../../../base/resources/index.js';
import { isHosted, type StateMachine } from '../../../consensus/state/index.js';
import type { api } from '../../../protocol/wire/index.js';
import type { MasterContext } from '../context.js';
import { Authenticators } from './authenticate.js';
import { CallerAccess, type AccessSource, type Strictness } from './caller-access.js';
import { ACCESS_NAMESPACES, allPolicies, apiGenerationOf, storedTokens } from './records.js';
import { ResourceOwners, presumedRights } from './resource-owners.js';
import { principalOfStored, type StoredIdentity } from './stored-identity.js';
import { findLiveTask } from './task-tokens.js';
import { TokenUse } from './token-use.js';
import { TokenVerifier, type TokenFreshness } from './token-verifier.js';
import type {
  AccessHooks,
  Admission,
  AuthMode,
  AuthSettings,
  AuthenticatedCall,
  CallOutcome,
  CallRequest,
  AccessDecision,
  CallerIdentity,
} from './types.js';
import { WouldRefuseLog } from './would-refuse.js';

/** How often open streams are authorized again. A stream outlives its expired credential by at most this time. */
const REVIEW_MS = 1_000;
const CACHED_PERMISSIONS = 10_000;

/**
 * Authenticates and authorizes the callers of one master. Every listener uses it, and it reports every decision to the
 * registered `AccessHooks`.
 */
export class Authority implements AccessSource {
  readonly mode: AuthMode;
  readonly authorize: AccessSource['authorize'];
  /** Whether an authenticator module may admit principals that no token or policy names. */
  readonly hasAuthenticator: boolean;
  epoch: number = 0;
  private readonly context: MasterContext;
  private readonly tokens: TokenVerifier;
  private readonly authenticators: Authenticators;
  private readonly wouldRefuse: WouldRefuseLog;
  private readonly tokenUse: TokenUse;
  private readonly hooks: AccessHooks[] = [];
  private readonly reviews: Set<() => void> = new Set();
  private readonly permissions: Map<string, Permissions> = new Map();
  private stops: (() => void)[] = [];
  /**
   * The state machine from which `permissions` was computed. A starting master swaps in the state that it loads from
   * disk without a `reset` notification, so the cache compares this reference.
   */
  private stateMachine: StateMachine | null = null;

  constructor(context: MasterContext, settings: AuthSettings) {
    this.mode = settings.mode;
    this.hasAuthenticator = settings.authenticator !== undefined;
    this.context = context;
    this.tokens = new TokenVerifier(context, settings.bootstrapToken);
    this.authenticators = new Authenticators(context, settings, this.tokens);
    this.wouldRefuse = new WouldRefuseLog(context);
    this.tokenUse = new TokenUse(context.clock);
    this.addHooks(this.tokenUse);
    const { authorizer } = settings;
    this.authorize =
      authorizer === undefined ? null : (...question) => this.askModule(authorizer, ...question);
  }

  /** A bearer token with the policy `admin`, for this master's own threads. No other master accepts it. */
  get systemToken(): string {
    return this.authenticators.systemToken;
  }

  start(): void {
    if (this.mode === 'off') return;
    const { replica, timers } = this.context;
    const timer = repeat(timers, REVIEW_MS, () => this.reauthorizeStreams());
    const forget = replica.listen({
      changed: (event) => {
        if (event.kind !== 'record-changed') return;
        if (ACCESS_NAMESPACES.includes(event.namespace)) this.changed();
      },
      reset: () => this.changed(),
      leadership: () => timers.soon(() => this.reauthorizeStreams()),
    });
    this.stops = [() => timer.cancel(), forget];
  }

  stop(): void {
    for (const stop of this.stops.splice(0)) stop();
  }

  addHooks(hooks: AccessHooks): void {
    this.hooks.push(hooks);
  }

  /** Returns the tokens that have an open stream on this master, or that were used on this master recently. */
  tokensInUse(): api.TokenInfo[] {
    return storedTokens(this.context.replica.stateMachine).flatMap(({ info }) =>
      this.tokenUse.isInUse(info.id) ? info : [],
    );
  }

  isUnrevoked(tokenId: string): boolean {
    return storedTokens(this.context.replica.stateMachine).some(
      ({ info }) => info.id === tokenId && info.revoked_ms === 0,
    );
  }

  warnings(): string[] {
    return this.mode === 'log' ? [this.wouldRefuse.warning()] : [];
  }

  /**
   * Verifies the credentials, and checks that the caller may perform the route's action. Rejects with a TepuiError
   * otherwise.
   */
  async admit(request: CallRequest): Promise<Admission> {
    this.dropCacheIfStateReplaced();
    for (const hooks of this.hooks) hooks.arriving?.(request);
    const { anonymous } = this.authenticators;
    if (this.mode === 'off' || ACTIONS[request.action].grant === 'public')
      return this.admitAs(anonymous, request);
    let identity = anonymous;
    try {
      const found = await this.authenticators.identify(request, freshnessOf(request));
      const access = new CallerAccess(this, found, callOf(found, request), 'enforced');
      const lapse = access.credentialError();
      if (lapse !== null) throw lapse;
      identity = found;
      if (found !== anonymous)
        for (const hooks of this.hooks) hooks.authenticated?.(request, found.principal, shareNameOf(access));
    } catch (refusal) {
      if (!(refusal instanceof TepuiError)) throw refusal;
      const enforced = this.strictnessOf(request) === 'enforced';
      if (refusal.code === 'UNAUTHENTICATED') {
        for (const hooks of this.hooks) hooks.unauthenticated?.(request);
        this.decided({
          call: callOf(anonymous, request),
          action: request.action,
          target: null,
          refusal,
          enforced,
        });
      }
      // Even in the mode `log`, refuse a framework whose token this master cannot verify yet. The token may be new, and
      // the framework must not subscribe as anonymous only because this master lags.
      if (enforced || (refusal.code === 'NO_LEADER' && request.action === 'framework.call')) throw refusal;
    }
    return this.admitAs(identity, request);
  }

  /**
   * Returns the `Access` for a principal that the listener has authenticated itself, for example with SASL. Unlike
   * `admit`, it checks no action.
   */
  accessOf(principal: Principal, request: CallRequest): Access {
    const identity =
      principal.kind === 'anonymous'
        ? this.authenticators.anonymous
        : { principal, policies: [], expiresMs: null };
    return new CallerAccess(this, identity, callOf(identity, request), this.strictnessOf(request));
  }

  /**
   * Returns the present rights of a caller whose work outlives its call. They outlive the expiry of its credential too, but
   * not a revocation.
   */
  accessOfStored(stored: StoredIdentity, action: Action, route: string): Access {
    const ofTask = stored.kind === 'task' && { generation: stored.api_generation ?? 0 };
    const identity =
      stored.kind === 'anonymous'
        ? this.authenticators.anonymous
        : { principal: principalOfStored(stored), policies: stored.policies, expiresMs: null, ...ofTask };
    const call = { principal: identity.principal, peer: '', action, route, stream: true };
    return new CallerAccess(this, identity, call, this.strictnessOf({}));
  }

  /**
   * Returns the policies that apply to the identity: those that its credential lists, and those that are bound to its
   * principal or to one of its groups.
   */
  policiesOf({ principal, policies }: CallerIdentity): Policy[] {
    const all = allPolicies(this.context.replica.stateMachine);
    return all.filter((policy) => policies.includes(policy.name) || isBoundTo(policy, principal));
  }

  /** Returns false for a reservation or volume that another team than the framework's owns. */
  isOfferedTo(frameworkId: FrameworkId, agentId: AgentId, resource: ParsedResource): boolean {
    if (this.mode !== 'enforce' || resource.traits === null) return true;
    this.dropCacheIfStateReplaced();
    const { stateMachine } = this.context.replica;
    const framework = stateMachine.frameworks.get(frameworkId);
    // A scheduler's task gets only the volumes that it names, and is checked with its submitter's rights.
    if (framework === null || (isHosted(framework) && volumeId(resource) !== null)) return true;
    const owners = new ResourceOwners(stateMachine, (name) =>
      this.cached(`presumed ${name}`, () => presumedRights(stateMachine, name)),
    );
    return owners.isOfferedTo(framework.principal, agentId, resource);
  }

  nowMs(): number {
    return this.context.clock.wallMs();
  }

  permissionsOf(identity: CallerIdentity): Permissions | null {
    const { name, groups, tokenId } = identity.principal;
    if (tokenId !== undefined && this.tokens.isRevoked(tokenId)) return null;
    const { generation } = identity;
    if (generation !== undefined && generation !== apiGenerationOf(this.context.replica.stateMachine, name))
      return null;
    return this.cached(tokenId ?? JSON.stringify([name, groups, identity.policies]), () => {
      const policies = this.policiesOf(identity);
      return new Permissions(
        policies.flatMap(({ rules }) => rules),
        name,
        policies,
      );
    });
  }

  hasPolicy(name: string): boolean {
    return allPolicies(this.context.replica.stateMachine).some((policy) => policy.name === name);
  }

  hasTaskEnded(taskId: string): boolean {
    return findLiveTask(this.context.replica.stateMachine, taskId) === null;
  }

  decided(decision: AccessDecision): void {
    if (decision.refusal !== null && !decision.enforced) this.wouldRefuse.note(decision);
    for (const hooks of this.hooks) hooks.decided?.(decision);
  }

  watch(review: () => void): () => void {
    this.reviews.add(review);
    return () => this.reviews.delete(review);
  }

  private cached(key: string, compute: () => Permissions): Permissions {
    if (this.permissions.size >= CACHED_PERMISSIONS) this.permissions.clear();
    return this.permissions.get(key) ?? this.permissions.set(key, compute()).get(key)!;
  }

  private admitAs(identity: CallerIdentity, request: CallRequest): Admission {
    const call = callOf(identity, request);
    const access = new CallerAccess(this, identity, call, this.strictnessOf(request));
    access.check(request.action);
    call.shareName = shareNameOf(access, hostOf(call.peer));
    const ends: ((outcome: CallOutcome) => void | Promise<void>)[] = [];
    const finish = async (outcome: CallOutcome): Promise<void> => {
      await Promise.all(ends.splice(0).map(async (end) => end(outcome)));
    };
    try {
      for (const hooks of this.hooks) {
        const end = hooks.admitted?.(call);
        if (end !== undefined) ends.push(end);
      }
    } catch (error) {
      if (error instanceof TepuiError) void finish({ error });
      throw error;
    }
    const received = (bytes: number): void => {
      for (const hooks of this.hooks) hooks.received?.(call, bytes);
    };
    return { access, received, finish };
  }

  private strictnessOf({ strict }: Pick<CallRequest, 'strict'>): Strictness {
    if (this.mode === 'off') return 'open';
    return this.mode === 'enforce' || strict === true ? 'enforced' : 'logged';
  }

  private changed(): void {
    this.epoch++;
    this.permissions.clear();
    // Review the streams after the current entry has been applied, because closing a stream may propose a command.
    this.context.timers.soon(() => this.reauthorizeStreams());
  }

  private dropCacheIfStateReplaced(): void {
    if (this.stateMachine === this.context.replica.stateMachine) return;
    this.stateMachine = this.context.replica.stateMachine;
    this.epoch++;
    this.permissions.clear();
  }

  private reauthorizeStreams(): void {
    if (this.stops.length === 0) return;
    this.dropCacheIfStateReplaced();
    this.tokens.storeBootstrapToken();
    for (const review of this.reviews) review();
  }

  private askModule(
    authorizer: NonNullable<AuthSettings['authorizer']>,
    principal: Principal,
    action: Action,
    target: Target | null,
    allowedByPolicies: boolean,
  ): boolean {
    try {
      const verdict: unknown = authorizer.authorize({ principal, action, target, allowedByPolicies });
      return verdict === true;
    } catch (error) {
      this.context.logger.error(
        { err: error, action },
        'the authorizer module failed, so the call is refused',
      );
      return false;
    }
  }
}

function callOf(
  { principal }: CallerIdentity,
  { credentials, action, route, stream, traceparent }: CallRequest,
): AuthenticatedCall {
  return { principal, peer: credentials.peer, action, route, stream, traceparent };
}

function freshnessOf({ action, stream }: CallRequest): TokenFreshness {
  if (action === 'cluster.read') return 'status';
  return action === 'framework.call' && !stream ? 'local' : 'fresh';
}
