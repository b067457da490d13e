import { createHash, timingSafeEqual } from 'node:crypto';
import type { AclIdentity } from '../../../consensus/state/index.js';

/** The identity of a superuser, which passes every ACL check. */
export const SUPER_IDENTITY: AclIdentity = { scheme: 'super', id: '' };

/**
 * Returns the id of `user:password` in the ACL scheme `digest`: the user, a colon, and the SHA-1 of the whole text, as
 * in ZooKeeper's DigestAuthenticationProvider. Text without a colon is taken as the user name.
 */
export function digestId(credentials: Uint8Array): string {
  const text = Buffer.from(credentials).toString('utf8');
  const [user = ''] = text.split(':', 1);
  return `${user}:${createHash('sha1').update(text).digest('base64')}`;
}

/**
 * Returns the identities that credentials of the scheme `digest` prove. If their `digestId` equals `superDigest`, the
 * result includes the superuser. A null `superDigest` means that there is no superuser.
 */
export function digestIdentities(
  credentials: Uint8Array,
  superDigest: string | null,
): readonly AclIdentity[] {
  const id = digestId(credentials);
  const identity: AclIdentity = { scheme: 'digest', id };
  return superDigest !== null && constantTimeEquals(id, superDigest)
    ? [SUPER_IDENTITY, identity]
    : [identity];
}

/** Compares two secrets in constant time. */
export function constantTimeEquals(a: string, b: string): boolean {
  const left = createHash('sha256').update(a).digest();
  const right = createHash('sha256').update(b).digest();
  return timingSafeEqual(left, right);
}
