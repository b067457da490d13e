import { createHash, randomBytes, timingSafeEqual } from 'node:crypto';

/**
 * The format of an access token: a prefix, an id and a secret. The fixed prefix lets secret scanners find leaked
 * tokens.
 */
const TOKEN = /^tepui_([0-9a-f]{16})_[0-9a-f]{64}$/;

/** The format of the configuration key `auth.bootstrapToken`: a token's id and the token's hash. */
export const TOKEN_DIGEST: RegExp = /^([0-9a-f]{16}):sha256:([0-9a-f]{64})$/;

export interface NewToken {
  /** The token itself, which is secret. Show it to the user once, and never store it. */
  readonly token: string;
  readonly id: string;
  readonly hash: Buffer;
  /** The token's id and hash, as the value for `auth.bootstrapToken`. It is not secret. */
  readonly digest: string;
}

export function newToken(id: string = randomBytes(8).toString('hex')): NewToken {
  const token = `tepui_${id}_${randomBytes(32).toString('hex')}`;
  const hash = hashSecret(token);
  return { token, id, hash, digest: `${id}:sha256:${hash.toString('hex')}` };
}

/** Returns the id inside a token, or null if the text does not have the form of a token. */
export function tokenIdOf(text: string): string | null {
  return TOKEN.exec(text)?.[1] ?? null;
}

/** Returns the SHA-256 hash of a secret. A token has 256 random bits, so it needs no slow password hash. */
export function hashSecret(secret: string): Buffer {
  return createHash('sha256').update(secret).digest();
}

export function matchesHash(secret: string, hash: Uint8Array): boolean {
  const found = hashSecret(secret);
  return found.length === hash.length && timingSafeEqual(found, hash);
}
