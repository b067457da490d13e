import type { JWTPayload, JWTVerifyGetKey } from 'jose';
import { texts } from '../../auth/index.js';
import { TepuiError } from '../../base/index.js';
import type { MasterContext } from '../context.js';
import type { Identity, OidcSettings } from './types.js';

type Jose = typeof import('jose');

const ALGORITHMS = ['RS256', 'RS384', 'RS512', 'PS256', 'PS384', 'PS512', 'ES256', 'ES384', 'ES512', 'EdDSA'];
const FETCH_TIMEOUT_MS = 5_000;
/** After the issuer failed, calls are refused at once for this long. */
const RETRY_MS = 5_000;
/** Clocks may differ by this much for `nbf`. */
const CLOCK_TOLERANCE_S = 30;
const CACHED_TOKENS = 1_000;
/** A key that the issuer withdraws stops counting within this time and that of jose's own cache, ten minutes. */
const CACHE_MS = 60_000;

/** Verifies the JWTs of one OpenID Connect issuer. It asks the issuer for keys when the first JWT arrives. */
export class OidcVerifier {
  private readonly settings: OidcSettings;
  private readonly context: MasterContext;
  private readonly verified: Map<string, { readonly identity: Identity; readonly untilMs: number }> =
    new Map();
  private keys: Promise<JWTVerifyGetKey> | null = null;
  private failedAtMs = -Infinity;

  constructor(settings: OidcSettings, context: MasterContext) {
    this.settings = settings;
    this.context = context;
  }

  /** Rejects with UNAUTHENTICATED, or with UNREACHABLE if the issuer's keys cannot be had. */
  async verify(token: string): Promise<Identity> {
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
      const { payload } = await jose.jwtVerify(token, (...header) => this.keyFor(jose, ...header), {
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
      throw new TepuiError('UNAUTHENTICATED', `the JWT is not valid: ${messageOf(error)}`);
    }
  }

  private async keyFor(
    jose: Jose,
    ...header: Parameters<JWTVerifyGetKey>
  ): Promise<Awaited<ReturnType<JWTVerifyGetKey>>> {
    const { clock, logger } = this.context;
    const { issuer } = this.settings;
    if (clock.monotonicMs() - this.failedAtMs >= RETRY_MS) {
      try {
        return await (
          await (this.keys ??= this.discover(jose))
        )(...header);
      } catch (error) {
        const { JWKSNoMatchingKey, JWKSMultipleMatchingKeys } = jose.errors;
        if (error instanceof JWKSNoMatchingKey || error instanceof JWKSMultipleMatchingKeys) throw error;
        this.keys = null;
        this.failedAtMs = clock.monotonicMs();
        logger.warn({ err: error, issuer }, 'cannot fetch the keys of the OIDC issuer');
      }
    }
    throw new TepuiError(
      'UNREACHABLE',
      `cannot fetch the keys of the OIDC issuer ${issuer}; see this master's log`,
    );
  }

  private async discover(jose: Jose): Promise<JWTVerifyGetKey> {
    const url = new URL(this.settings.jwksUrl ?? (await jwksUrlOf(this.settings.issuer)));
    return jose.createRemoteJWKSet(url, { timeoutDuration: FETCH_TIMEOUT_MS });
  }

  private identityOf(payload: JWTPayload): Identity {
    const { principalClaim, groupsClaim } = this.settings;
    const name = payload[principalClaim];
    if (typeof name !== 'string' || name === '') {
      throw new TepuiError('UNAUTHENTICATED', `the JWT has no claim "${principalClaim}"`);
    }
    if (principalClaim === 'email' && String(payload['email_verified']) === 'false') {
      throw new TepuiError('UNAUTHENTICATED', "the issuer has not verified the JWT's email address");
    }
    const groups = texts(payload[groupsClaim]).map((group) => `oidc:${group}`);
    return {
      principal: { name: `oidc:${name}`, kind: 'oidc', groups },
      policies: [],
      expiresMs: (payload.exp ?? 0) * 1000,
    };
  }
}

async function jwksUrlOf(issuer: string): Promise<string> {
  const url = `${issuer.replace(/\/$/, '')}/.well-known/openid-configuration`;
  const response = await fetch(url, { redirect: 'error', signal: AbortSignal.timeout(FETCH_TIMEOUT_MS) });
  if (!response.ok) throw new Error(`${url} answered ${response.status}`);
  const { issuer: named, jwks_uri } = (await response.json()) as { issuer?: unknown; jwks_uri?: unknown };
  if (named !== issuer) throw new Error(`${url} names the issuer ${String(named)}`);
  if (typeof jwks_uri !== 'string' || (issuer.startsWith('https:') && !jwks_uri.startsWith('https:'))) {
    throw new Error(`${url} has no jwks_uri with https`);
  }
  return jwks_uri;
}

function messageOf(error: unknown): string {
  return error instanceof Error ? error.message.slice(0, 200) : 'it cannot be read';
}
