import type {
  Access,
  Action,
  Authenticator,
  Authorizer,
  Credentials,
  Principal,
  Target,
} from '../../../protocol/auth/index.js';
import type { TepuiError } from '../../../base/primitives/index.js';

/**
 * `off`: the configuration has no `auth`. `log`: calls that would be refused are logged, but served. `enforce`: they
 * are refused.
 */
export type AuthMode = 'off' | 'log' | 'enforce';

export interface OidcSettings {
  readonly issuer: string;
  readonly audience: string;
  readonly jwksUrl?: string | undefined;
  readonly principalClaim: string;
  readonly groupsClaim: string;
}

/** The configuration key `auth`, with the files and modules that it names already loaded. */
export interface AuthSettings {
  readonly mode: AuthMode;
  readonly bootstrapToken?: string | undefined;
  readonly anonymous?: readonly string[];
  /** The hashes of the principals' passwords, by principal name. */
  readonly passwords?: ReadonlyMap<string, Uint8Array> | undefined;
  /**
   * Whether the cluster's own CA is the only one trusted, so that only the masters' hosts can sign a certificate that
   * this master accepts.
   */
  readonly ownsCa?: boolean;
  /** On which listeners a certificate without an identity is an agent's. Absent: on none. */
  readonly unnamedAgents?: 'grpc' | 'all' | undefined;
  readonly oidc?: OidcSettings | undefined;
  readonly authenticator?: Authenticator | undefined;
  readonly authorizer?: Authorizer | undefined;
}

/** A request, stream or connection that a listener asks the `Authority` to admit. */
export interface CallRequest {
  readonly credentials: Credentials;
  readonly action: Action;
  /** The gRPC method's path, or the HTTP method and route. */
  readonly route: string;
  /** Whether the call may stay open, as a stream or connection does. */
  readonly stream: boolean;
  /**
   * Enforce refusals even in the mode `log`. This is for endpoints that were closed to callers before `auth` was
   * configured.
   */
  readonly strict?: boolean;
  /** Whether the call came to the gRPC listener, which alone trusts `tls.agentCa`. */
  readonly isGrpc?: boolean;
  /** The W3C Trace Context header `traceparent`. */
  readonly traceparent?: string | null;
}

/** A call together with its principal. Every hook of one call gets the same object, so hooks can use it as a key. */
export interface AuthenticatedCall {
  readonly principal: Principal;
  /** The `shareNameOf` the caller. It is set once the call is admitted. */
  shareName?: string;
  readonly peer: string;
  readonly action: Action;
  readonly route: string;
  readonly stream: boolean;
  readonly traceparent?: string | null | undefined;
}

export interface AccessDecision {
  readonly call: AuthenticatedCall;
  readonly action: Action;
  /** Null for the check of the route's own action, and for actions without targets. */
  readonly target: Target | null;
  /**
   * The error for a refusal, or null if the action is allowed. Invalid credentials are reported as a refusal of the
   * anonymous principal.
   */
  readonly refusal: TepuiError | null;
  /** False if a refusal is only logged. */
  readonly enforced: boolean;
}

export interface CallOutcome {
  /** The error that a gRPC method threw, or null. */
  readonly error: TepuiError | null;
  /** The status of an HTTP response. */
  readonly status?: number;
  /** The reply of a unary gRPC method. */
  readonly reply?: unknown;
  /** The request has `dry_run`, so it changed nothing. */
  readonly dryRun?: boolean;
  /** Calls back once the call's replies have left this process. Absent if they have. */
  readonly whenSent?: (callback: () => void) => void;
}

/**
 * Callbacks that observe or limit calls, as auditing and throttling do. They run in every auth mode, and also on the
 * launch path, so they must be fast.
 */
export interface AccessHooks {
  /** Called before the credentials are verified. It may throw a TepuiError to refuse the call. */
  arriving?(request: CallRequest): void;
  /**
   * Called after the route's action was allowed. It may throw a TepuiError to refuse the call. It may return a
   * function, which is called once when the call ends. The reply of a unary gRPC method waits for that function.
   */
  admitted?(call: AuthenticatedCall): ((outcome: CallOutcome) => void | Promise<void>) | undefined;
  /**
   * Called for each request or message that arrives on an admitted call. It may throw a TepuiError to refuse the
   * message.
   */
  received?(call: AuthenticatedCall, bytes: number): void;
  /** Called when a call has presented valid credentials. */
  authenticated?(request: CallRequest, principal: Principal, shareName: string): void;
  /** Called when a call has presented invalid credentials. */
  unauthenticated?(request: CallRequest): void;
  /** Called for every `Access.check`, and for every failed authentication. */
  decided?(decision: AccessDecision): void;
}

export interface Admission {
  readonly access: Access;
  /**
   * The listener calls this with the size of each request or message, before decoding it. Throws a TepuiError if a hook
   * refuses the message.
   */
  readonly received: (bytes: number) => void;
  /** The listener calls this once, when the call has ended. */
  readonly finish: (outcome: CallOutcome) => Promise<void>;
}

/** A caller whose credentials were valid. */
export interface CallerIdentity {
  readonly principal: Principal;
  /** The policies that the credential itself lists. Further policies may be bound to the principal or its groups. */
  readonly policies: readonly string[];
  readonly expiresMs: number | null;
  /**
   * For a task's token, the task with which it ends. The principal has no `tokenId`, so that what the task has submitted
   * to a scheduler goes on afterwards.
   */
  readonly taskId?: string;
  /** For a task's token, its spec's `api.generation`. The token is revoked once the principal has another. */
  readonly generation?: number;
}
