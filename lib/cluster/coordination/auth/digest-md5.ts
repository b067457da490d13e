import { createHash } from 'node:crypto';
import { constantTimeEquals } from './digest.js';
import { MalformedError } from '../../../base/primitives/index.js';
import { readDirectives } from './directives.js';

/** The realm that ZooKeeper's servers announce to SASL clients. */
const REALM = 'zk-sasl-md5';
const FIRST_USE = '00000001';
const QOP = 'auth';

/** The passwords of the users that may log in with SASL, by user name. */
export type SaslUsers = Pick<ReadonlyMap<string, string>, 'get'>;

export type SaslStep =
  /** The caller must send the token to the client and wait for its response. */
  | { readonly kind: 'challenge'; readonly token: Uint8Array }
  /**
   * The client proved that it is `user`. The caller must send the token, which proves to the client that the server
   * knows the password too.
   */
  | { readonly kind: 'done'; readonly token: Uint8Array; readonly user: string }
  /** The reason is logged, so it must not contain the user's name, which may be a token. */
  | { readonly kind: 'failed'; readonly reason: string };

/**
 * The server's side of one DIGEST-MD5 exchange (RFC 2831), the SASL mechanism of ZooKeeper's clients. `nonce` must be
 * random text that was never used before. The exchange ends after the client's first response, right or wrong.
 */
export class DigestMd5Exchange {
  private readonly users: SaslUsers;
  private readonly nonce: string;
  private phase: 'fresh' | 'challenged' | 'over' = 'fresh';

  constructor(users: SaslUsers, nonce: string) {
    this.users = users;
    this.nonce = nonce;
  }

  step(token: Uint8Array): SaslStep {
    if (this.phase === 'over') return failed('the exchange is over');
    if (this.phase === 'fresh') {
      this.phase = 'challenged';
      // The client's first token is ignored: an attempt to resume an earlier exchange gets a fresh challenge (RFC 2831,
      // 2.2). Like ZooKeeper's, the challenge has no qop directive, which means "auth" (RFC 2831, 2.1.1).
      const challenge = `realm="${REALM}",nonce="${this.nonce}",charset=utf-8,algorithm=md5-sess`;
      return { kind: 'challenge', token: Buffer.from(challenge) };
    }
    return this.end(this.evaluate(Buffer.from(token).toString('utf8')));
  }

  private end(step: SaslStep): SaslStep {
    this.phase = 'over';
    return step;
  }

  private evaluate(text: string): SaslStep {
    let sent: ReadonlyMap<string, string>;
    try {
      sent = readDirectives(text);
    } catch (cause) {
      if (cause instanceof MalformedError) return failed('the response is malformed');
      throw cause;
    }
    const user = sent.get('username') ?? '';
    const password = this.users.get(user);
    const uri = sent.get('digest-uri') ?? '';
    if (sent.get('nonce') !== this.nonce) return failed('the nonce does not match');
    if (sent.get('nc') !== FIRST_USE) return failed('the nonce was used before');
    if ((sent.get('qop') ?? QOP) !== QOP) return failed('only authentication is offered');
    const authzid = sent.get('authzid');
    if (authzid !== undefined && authzid !== '' && authzid !== user) {
      return failed('a user may not act as another user');
    }
    // The digest is computed for an unknown user too, so that the timing does not reveal which users exist.
    const secret = secretOf({
      user,
      realm: sent.get('realm') ?? '',
      password: password ?? this.nonce,
      nonce: this.nonce,
      cnonce: sent.get('cnonce') ?? '',
      authzid: authzid ?? '',
    });
    const proof = (prefix: string): string =>
      md5Hex(
        `${secret}:${this.nonce}:${FIRST_USE}:${sent.get('cnonce') ?? ''}:${QOP}:${md5Hex(`${prefix}:${uri}`)}`,
      );
    const right = constantTimeEquals(proof('AUTHENTICATE'), sent.get('response') ?? '');
    if (!right || password === undefined) return failed('wrong user or password');
    return { kind: 'done', token: Buffer.from(`rspauth=${proof('')}`), user };
  }
}

interface Secrets {
  readonly user: string;
  readonly realm: string;
  readonly password: string;
  readonly nonce: string;
  readonly cnonce: string;
  readonly authzid: string;
}

/** Returns HEX(H(A1)), as defined in RFC 2831, 2.1.2.1. */
function secretOf({ user, realm, password, nonce, cnonce, authzid }: Secrets): string {
  const inner = createHash('md5').update(`${user}:${realm}:${password}`).digest();
  const outer = createHash('md5').update(inner).update(`:${nonce}:${cnonce}`);
  return (authzid === '' ? outer : outer.update(`:${authzid}`)).digest('hex');
}

function md5Hex(text: string): string {
  return createHash('md5').update(text).digest('hex');
}

function failed(reason: string): SaslStep {
  return { kind: 'failed', reason };
}
