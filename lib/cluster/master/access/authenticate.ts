import type { PeerCertificate } from 'node:tls';
import {
  ANONYMOUS,
  HOST_PRINCIPAL_PREFIX,
  matchesHash,
  hashSecret,
  newToken,
  parseAuthorization,
  stringsIn,
  tokenIdOf,
  type Credentials,
  type Principal,
} from '../../../protocol/auth/index.js';
import { TepuiError } from '../../../base/primitives/index.js';
import { identityOf } from '../../../protocol/net/index.js';
import { agentCertificateError } from '../../pki/index.js';
import type { MasterContext } from '../context.js';
import { OidcVerifier } from './oidc.js';
import type { TokenFreshness, TokenVerifier } from './token-verifier.js';
import type { AuthSettings, CallRequest, CallerIdentity } from './types.js';

const SYSTEM_PRINCIPAL: Principal = { name: 'system:master', kind: 'system', groups: [] };

/**
 * Determines a caller's identity from its credentials: a token, a password, a JWT, a client certificate, or whatever
 * the authenticator module accepts.
 */
export class Authenticators {
  /** The token for this master's own threads. Only this process accepts it, and only until it exits. */
  readonly systemToken: string = newToken().token;
  readonly anonymous: CallerIdentity;
  private readonly context: MasterContext;
  private readonly settings: AuthSettings;
  private readonly tokens: TokenVerifier;
  private readonly oidc: OidcVerifier | null;

  constructor(context: MasterContext, settings: AuthSettings, tokens: TokenVerifier) {
    this.context = context;
    this.settings = settings;
    this.tokens = tokens;
    this.oidc = settings.oidc === undefined ? null : new OidcVerifier(settings.oidc, context);
    this.anonymous = { principal: ANONYMOUS, policies: settings.anonymous ?? [], expiresMs: null };
  }

  /**
   * Returns the caller's identity. Rejects with UNAUTHENTICATED if the credentials are invalid, or with another code if
   * they cannot be verified at the moment.
   */
  async identify(
    { credentials, isGrpc, action }: CallRequest,
    freshness: TokenFreshness,
  ): Promise<CallerIdentity> {
    const { authorization, certificate } = credentials;
    if (authorization !== null && this.isSystem(authorization)) {
      return { principal: SYSTEM_PRINCIPAL, policies: ['admin'], expiresMs: null };
    }
    const found = this.settings.authenticator && (await this.askModule(credentials));
    if (found !== undefined) return found;
    if (authorization === null) {
      if (certificate === null) return this.anonymous;
      // The agent service checks the certificate itself, since it must still tell a removed agent to kill its tasks.
      if (action !== 'agent.register') this.checkNotRevoked(certificate);
      return certificateIdentity(certificate, this.settings, isGrpc);
    }
    const presented = parseAuthorization(authorization);
    if (presented.scheme === 'basic') return this.basic(presented.user, presented.password, freshness);
    const { token } = presented;
    const id = tokenIdOf(token);
    if (id !== null) return this.tokens.verify(id, token, freshness);
    if (this.oidc !== null && token.split('.').length === 3) return this.oidc.verify(token);
    throw unauthenticated(
      'the bearer token does not have the form tepui_ID_SECRET; check that it is complete',
    );
  }

  private checkNotRevoked(certificate: PeerCertificate): void {
    const identity = identityOf(certificate);
    if (identity?.kind !== 'agent') return;
    const revocation = agentCertificateError(this.context.replica.stateMachine, identity.name, certificate);
    if (revocation !== null) throw revocation;
  }

  private isSystem(authorization: string): boolean {
    const expected = `Bearer ${this.systemToken}`;
    const withId = expected.slice(0, expected.lastIndexOf('_'));
    return authorization.startsWith(withId) && matchesHash(authorization, hashSecret(expected));
  }

  private async basic(name: string, password: string, freshness: TokenFreshness): Promise<CallerIdentity> {
    const id = tokenIdOf(password);
    if (id !== null) {
      const identity = await this.tokens.verify(id, password, freshness);
      if (identity.principal.name === name) return identity;
      throw unauthenticated(
        `token ${id} is for the principal ${identity.principal.name}; use that as the user name`,
      );
    }
    if (!matchesHash(password, this.settings.passwords?.get(name) ?? Buffer.alloc(0))) {
      throw unauthenticated('the principal or its secret is wrong');
    }
    return { principal: { name, kind: 'password', groups: [] }, policies: [], expiresMs: null };
  }

  private async askModule(credentials: Credentials): Promise<CallerIdentity | undefined> {
    let found;
    try {
      found = await this.settings.authenticator?.authenticate(credentials);
    } catch (error) {
      this.context.logger.error({ err: error }, 'the authenticator module failed');
      throw new TepuiError('UNREACHABLE', "the authenticator module failed; see this master's log");
    }
    if (found === undefined) return undefined;
    if (typeof found?.name !== 'string' || found.name === '') {
      throw unauthenticated('the authenticator module refused the credentials');
    }
    const principal = { name: found.name, kind: 'module', groups: stringsIn(found.groups) } as const;
    return { principal, policies: stringsIn(found.policies), expiresMs: found.expiresMs ?? null };
  }
}

/**
 * Returns the identity that a TLS certificate proves. The operator of an external CA, or of a joining agent, can choose
 * the name in a certificate. So every name except those of the cluster's own client certificates gets a prefix (such as
 * `cert:`), and cannot impersonate the principal of a token.
 */
export function certificateIdentity(
  certificate: PeerCertificate,
  { ownsCa, unnamedAgents }: AuthSettings,
  isGrpc: boolean = false,
): CallerIdentity {
  const { subject, valid_to } = certificate;
  const { kind, name: own } = identityOf(certificate) ?? {};
  const name =
    own === undefined
      ? `cert:${stringsIn(subject?.CN)[0] ?? ''}`
      : kind === 'client'
        ? own
        : `${kind}:${own}`;
  const groups = own === undefined ? stringsIn(subject?.O).map((group) => `cert:${group}`) : [];
  // An agent's identity has no expiry here, because the agent service checks agents' certificates itself and renews
  // them without closing their streams.
  const expiresMs = kind === 'agent' ? null : Date.parse(valid_to);
  const clientPolicies = ownsCa === true && name.startsWith(HOST_PRINCIPAL_PREFIX) ? ['admin'] : [];
  const isAgent = kind !== undefined || unnamedAgents === 'all' || (unnamedAgents === 'grpc' && isGrpc);
  return {
    principal: { name, kind: 'certificate', groups },
    policies: kind === 'client' ? clientPolicies : isAgent ? ['agent'] : [],
    expiresMs,
  };
}

function unauthenticated(message: string): TepuiError {
  return new TepuiError('UNAUTHENTICATED', message);
}
