import type { JWTPayload } from 'jose';
import { stringsIn } from '../../../protocol/auth/index.js';
import { TepuiError } from '../../../base/primitives/index.js';
import type { MasterContext } from '../context.js';
import { IssuerKeys } from './issuer-keys.js';
import type { CallerIdentity, OidcSettings } from './types.js';

const ALGORITHMS = ['RS256', 'RS384', 'RS512', 'PS256', 'PS384', 'PS512', 'ES256', 'ES384', 'ES512', 'EdDSA'];
/** The clock skew between issuer and master that is tolerated when a JWT's `nbf` (not before) claim is checked. */
const CLOCK_TOLERANCE_S = 30;
const CACHED_TOKENS = 1_000;
/**
 * How long a verified JWT is cached. After `IssuerKeys` drops a withdrawn key, JWTs signed with that key are accepted
 * for at most this long.
 */
const CACHE_MS = 60_000;

/** Verifies the JWTs of one OpenID Connect issuer. It fetches the issuer's keys when the first JWT arrives. */
export class OidcVerifier {
  private readonly settings: OidcSettings;
  private readonly context: MasterContext;
  private readonly verified: Map<string, { readonly identity: CallerIdentity; readonly untilMs: number }> =
    new Map();
  private readonly keys: IssuerKeys;

  constructor(settings: OidcSettings, context: MasterContext) {
    this.settings = settings;
    this.context = context;
    this.keys = new IssuerKeys(settings, context);
  }

  /**
   * Returns the identity in the JWT. Rejects with UNAUTHENTICATED if the JWT is invalid, or with UNREACHABLE if the
   * issuer's keys cannot be fetched.
   */
  async verify(token: string): Promise<CallerIdentity> {
    const { clock } = this.context;
    const cached = this.verified.get(token);
    if (cached !== undefined && clock.monotonicMs() < cached.untilMs) return cached.identity;
    const identity = this.identityOf(await this.payloadOf(token));
    if (this.verified.size >= CACHED_TOKENS) this.verified.clear();
    this.verified.set(token, { identity, untilMs: clock.monotonicMs() + CACHE_MS });
    return identity;
  }

  private async payloadOf(token: string): Promise<JWTPayload> {
    const jose = await import('jose');
    const { issuer, audience } = this.settings;
    try {
      const { payload } = await jose.jwtVerify(token, (...header) => this.keys.keyFor(...header), {
        issuer,
        audience,
        algorithms: ALGORITHMS,
        requiredClaims: ['exp'],
        clockTolerance: CLOCK_TOLERANCE_S,
        currentDate: new Date(this.context.clock.wallMs()),
      });
      return payload;
    } catch (error) {
      if (error instanceof TepuiError) throw error;
      if (error instanceof jose.errors.JWTExpired)
        throw new TepuiError('UNAUTHENTICATED', `the JWT has expired; get a new one from ${issuer}`);
      throw new TepuiError('UNAUTHENTICATED', `the JWT is not valid: ${messageOf(error)}`);
    }
  }

  private identityOf(payload: JWTPayload): CallerIdentity {
    const { principalClaim, groupsClaim } = this.settings;
    const name = payload[principalClaim];
    if (typeof name !== 'string' || name === '') {
      throw new TepuiError('UNAUTHENTICATED', `the JWT has no claim "${principalClaim}"`);
    }
    if (principalClaim === 'email' && String(payload['email_verified']) === 'false') {
      throw new TepuiError('UNAUTHENTICATED', "the issuer has not verified the JWT's email address");
    }
    const groups = stringsIn(payload[groupsClaim]).map((group) => `oidc:${group}`);
    return {
      principal: { name: `oidc:${name}`, kind: 'oidc', groups },
      policies: [],
      expiresMs: (payload.exp ?? 0) * 1000,
    };
  }
}

function messageOf(error: unknown): string {
  return error instanceof Error ? error.message.slice(0, 200) : 'it cannot be read';
}
