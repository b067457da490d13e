// The key of a znode session is its id and its password, in hexadecimal.
import { TepuiError, type SessionId } from '../../../base/primitives/index.js';
import type { SessionProof } from '../../../consensus/state/index.js';

const KEY = /^[0-9a-f]{48}$/;
const ID_DIGITS = 16;

export function formatSessionKey({ session, password }: SessionProof): string {
  return session + Buffer.from(password).toString('hex');
}

/**
 * Splits a key into the session's id and password. Throws INVALID_ARGUMENT, whose message never quotes the secret key.
 */
export function parseSessionKey(key: string): SessionProof {
  if (!KEY.test(key)) {
    const message =
      'znode_session must be the key that OpenZnodeSession returned, which has 48 hexadecimal digits';
    throw new TepuiError('INVALID_ARGUMENT', message);
  }
  const password = Uint8Array.from(Buffer.from(key.slice(ID_DIGITS), 'hex'));
  return { session: key.slice(0, ID_DIGITS) as SessionId, password };
}
