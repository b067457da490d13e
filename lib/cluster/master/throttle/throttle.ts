import {
  ANONYMOUS,
  matchesHash,
  hashSecret,
  parseAuthorization,
  tokenIdOf,
  type Action,
  type Principal,
} from '../../../protocol/auth/index.js';
import { Shares, TepuiError, orElse, TEAM_SHARES, TeamTally } from '../../../base/primitives/index.js';
import {
  hostOf,
  storedTaskToken,
  storedToken,
  type AccessHooks,
  type AuthenticatedCall,
  type CallRequest,
  type CallOutcome,
} from '../access/index.js';
import type { MasterContext } from '../context.js';
import { TokenBuckets } from './buckets.js';

/** The limits for one team on one master. */
interface PrincipalLimits {
  readonly callsPerSecond: number;
  readonly frameworkCallsPerSecond: number;
  readonly openCalls: number;
  readonly requestBytes: number;
  readonly bytesPerSecond: number;
}

export interface ThrottleSettings extends PrincipalLimits {
  readonly badCredentialsPerSecond: number;
  readonly principals: Readonly<
    Record<string, { readonly [K in keyof PrincipalLimits]?: number | undefined }>
  >;
}

/** The actions that are never throttled, because they keep the cluster running or bring it back. */
const EXEMPT: ReadonlySet<Action> = new Set<Action>(['health.read', 'agent.register', 'snapshot.restore']);

/** A file's bytes are neither parsed nor written to the Raft log, so they count for less. */
const FILE_BYTES_DIVISOR = 16;

const REMEMBERED_CREDENTIALS = 10_000;

/**
 * Rate-limits callers, so that no team, and no address without valid credentials, can take all of a master's time.
 */
export class CallerThrottle implements AccessHooks {
  private readonly context: Pick<MasterContext, 'replica' | 'clock'>;
  private readonly settings: ThrottleSettings;
  private readonly refused: (call: AuthenticatedCall, error: TepuiError) => void;
  private readonly rates = {
    callsPerSecond: new TokenBuckets(),
    frameworkCallsPerSecond: new TokenBuckets(),
    bytesPerSecond: new TokenBuckets(),
  };
  private readonly failures: TokenBuckets = new TokenBuckets();
  /**
   * Counts unrecognised passwords by address and user name, for addresses that have exceeded their limit of bad
   * credentials.
   */
  private readonly guesses: TokenBuckets = new TokenBuckets();
  /** The hashes of the passwords, JWTs and module credentials that this master has verified as valid. */
  private readonly proven: Shares<string> = new Shares();
  private readonly open: TeamTally = new TeamTally();
  private readonly agentCalls: TeamTally = new TeamTally();

  constructor(
    context: CallerThrottle['context'],
    settings: ThrottleSettings,
    refused: CallerThrottle['refused'],
  ) {
    this.context = context;
    this.settings = settings;
    this.refused = refused;
  }

  /**
   * Refuses credentials from an address that has sent too many bad ones. This happens before verification, which may
   * cost a signature check or a round trip to the leader. Stored tokens and credentials that this master has verified
   * before still pass. A known password does not, once the address has used up its guesses for that user.
   */
  arriving({ credentials: { authorization, peer }, action, route, stream }: CallRequest): void {
    if (authorization === null || EXEMPT.has(action)) return;
    const { badCredentialsPerSecond } = this.settings;
    if (!this.failures.isEmpty(hostOf(peer), badCredentialsPerSecond, this.context.clock.monotonicMs()))
      return;
    if (this.passesDespiteFailures(authorization, hostOf(peer))) return;
    const error = new TepuiError(
      'RATE_LIMITED',
      `${hostOf(peer)} has sent more bad credentials than limits.badCredentialsPerSecond (${badCredentialsPerSecond}) allows`,
    );
    this.refused({ principal: ANONYMOUS, peer, action, route, stream }, error);
    throw error;
  }

  authenticated({ credentials: { authorization } }: CallRequest, { kind, name }: Principal): void {
    if (authorization === null || kind === 'token' || kind === 'system') return;
    const digest = digestOf(authorization);
    // Delete and add again, so that the credentials in use are the newest entries and are evicted last.
    this.proven.delete(digest);
    this.proven.add(digest, name);
    this.proven.trim(REMEMBERED_CREDENTIALS);
  }

  unauthenticated({ credentials }: CallRequest): void {
    if (credentials.authorization !== null) this.proven.delete(digestOf(credentials.authorization));
    this.failures.take(
      hostOf(credentials.peer),
      this.settings.badCredentialsPerSecond,
      this.context.clock.monotonicMs(),
    );
  }

  admitted(call: AuthenticatedCall): ((outcome: CallOutcome) => void) | undefined {
    if (isExempt(call)) return undefined;
    const ofFramework = call.action === 'framework.call';
    this.take(call, ofFramework ? 'frameworkCallsPerSecond' : 'callsPerSecond', 1);
    // Unary calls of the gRPC scheduler API do not count towards `openCalls`. A framework has thousands of them in
    // flight, and its session already limits them.
    if (ofFramework && !call.stream && call.route.startsWith('/tepui.v1.')) return undefined;
    const key = this.keyOf(call);
    if (this.open.of(key) >= this.limitOf(call, 'openCalls')) this.refuse(call, 'openCalls');
    const asksAgent = call.route.includes('/tepui.v1.Relay/') || call.action === 'agent.call';
    const refusal = asksAgent ? this.agentCalls.refusal(key, TEAM_SHARES.agentCalls) : null;
    if (refusal !== null) throw refusal;
    const count = (change: number): void => {
      this.open.add(key, change);
      if (asksAgent) this.agentCalls.add(key, change);
    };
    count(1);
    return ({ whenSent = (callback) => callback() }) => whenSent(() => count(-1));
  }

  received(call: AuthenticatedCall, bytes: number): void {
    if (isExempt(call)) return;
    if (bytes > this.limitOf(call, 'requestBytes')) this.refuse(call, 'requestBytes');
    this.take(call, 'bytesPerSecond', call.action === 'store.call' ? bytes / FILE_BYTES_DIVISOR : bytes);
  }

  private take(call: AuthenticatedCall, limit: keyof CallerThrottle['rates'], cost: number): void {
    const nowMs = this.context.clock.monotonicMs();
    if (!this.rates[limit].take(this.keyOf(call), this.limitOf(call, limit), nowMs, cost))
      this.refuse(call, limit);
  }

  /** A principal with limits of its own is counted apart from its team. */
  private keyOf({ principal: { name }, shareName }: AuthenticatedCall): string {
    return shareName === undefined || Object.hasOwn(this.settings.principals, name)
      ? `principal ${name}`
      : shareName;
  }

  private limitOf({ principal }: AuthenticatedCall, limit: keyof PrincipalLimits): number {
    return this.settings.principals[principal.name]?.[limit] ?? this.settings[limit];
  }

  private refuse(call: AuthenticatedCall, limit: keyof PrincipalLimits): never {
    const message = `${this.keyOf(call)} is beyond limits.${limit} (${this.limitOf(call, limit)}) of this master`;
    const error = new TepuiError(limit === 'requestBytes' ? 'TOO_LARGE' : 'RATE_LIMITED', message);
    this.refused(call, error);
    throw error;
  }

  /**
   * Returns whether these credentials pass although their address has exceeded its limit. Stored tokens and previously
   * verified credentials do. A password can be guessed, so it passes only while the address has not sent too many wrong
   * passwords for that user.
   */
  private passesDespiteFailures(authorization: string, host: string): boolean {
    const presented = parsed(authorization);
    const token = presented?.scheme === 'basic' ? presented.password : (presented?.token ?? '');
    const [{ stateMachine }, id] = [this.context.replica, tokenIdOf(token) ?? ''];
    const stored = storedToken(stateMachine, id) ?? storedTaskToken(stateMachine, id);
    if (stored !== null && matchesHash(token, stored.sha256)) return true;
    const proven = this.proven.ownerOf(digestOf(authorization)) !== undefined;
    if (presented?.scheme !== 'basic') return proven;
    const key = digestOf(`${host} ${presented.user}`);
    const [perSecond, nowMs] = [this.settings.badCredentialsPerSecond, this.context.clock.monotonicMs()];
    if (proven) return !this.guesses.isEmpty(key, perSecond, nowMs);
    this.guesses.take(key, perSecond, nowMs);
    return false;
  }
}

function parsed(authorization: string): ReturnType<typeof parseAuthorization> | null {
  return orElse(null, () => parseAuthorization(authorization));
}

function digestOf(text: string): string {
  return Buffer.from(hashSecret(text)).toString('base64');
}

function isExempt({ action, principal }: AuthenticatedCall): boolean {
  return EXEMPT.has(action) || principal.kind === 'system';
}
