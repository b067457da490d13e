import { createHash, randomBytes } from 'node:crypto';
import { DAY_MS, HOUR_MS, TepuiError } from '../../../base/primitives/index.js';

export type JoinRole = 'master' | 'agent';

/**
 * The default lifetime of a join token for each role. A master's token is short-lived, because it gives access to the
 * cluster's keys.
 */
export const JOIN_TTL_MS: Readonly<Record<JoinRole, number>> = { master: HOUR_MS, agent: DAY_MS };

/**
 * A join token consists of the role, an id, a secret and the CA's fingerprint. With this single value, a new host can
 * both verify the masters and authenticate to them.
 */
const TOKEN = /^tepui_(master|agent)_([0-9a-f]{12})_[0-9a-f]{32}_([0-9a-f]{64})$/;

export interface JoinToken {
  readonly text: string;
  readonly role: JoinRole;
  readonly id: string;
  readonly fingerprint: string;
  readonly hash: Buffer;
}

export function newJoinToken(role: JoinRole, fingerprint: string): JoinToken {
  const random = (bytes: number): string => randomBytes(bytes).toString('hex');
  return parseJoinToken(`tepui_${role}_${random(6)}_${random(16)}_${fingerprint.slice('sha256:'.length)}`);
}

/**
 * Splits a join token into its parts, and hashes it. Throws TOKEN_REFUSED if the text does not have the form of a join
 * token.
 */
export function parseJoinToken(text: string): JoinToken {
  const [, role, id, digest] = TOKEN.exec(text) ?? [];
  if (id === undefined) {
    throw new TepuiError(
      'TOKEN_REFUSED',
      'this is not a complete join token: copy the whole token, which starts with tepui_master_ or tepui_agent_',
    );
  }
  const hash = createHash('sha256').update(text).digest();
  return { text, role: role as JoinRole, id, fingerprint: `sha256:${digest}`, hash };
}
