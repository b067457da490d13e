import { formatDuration } from '../../base/index.js';
import type { api } from '../../wire/index.js';
import { argument } from '../words.js';
import type { Finding } from './finding.js';

const DAY_MS = 86_400_000;
const NOTICE_MS = 14 * DAY_MS;
/** So that the expiry itself is not announced as the end of the problem. */
const AFTER_EXPIRY_MS = 7 * DAY_MS;

/** A token for a day or less is meant to run out. */
export function isNearExpiry({ created_ms, expires_ms, revoked_ms }: api.TokenInfo, nowMs: number): boolean {
  const [lifetimeMs, leftMs] = [expires_ms - created_ms, expires_ms - nowMs];
  return (
    revoked_ms === 0 &&
    lifetimeMs > DAY_MS &&
    leftMs < Math.min(NOTICE_MS, lifetimeMs / 3) &&
    leftMs > -AFTER_EXPIRY_MS
  );
}

/** Several masters may have reported the same token. */
export function tokenFindings(tokens: readonly api.TokenInfo[], nowMs: number): Finding[] {
  return [...new Map(tokens.map((one) => [one.id, one])).values()].map(
    ({ id, principal, policies, expires_ms }) => {
      const leftMs = expires_ms - nowMs;
      const when =
        leftMs > 0 ? `expires in ${formatDuration(leftMs)}` : `expired ${formatDuration(-leftMs)} ago`;
      return {
        code: 'token-expiry',
        severity: 'warning',
        subject_kind: 'token',
        subject: id,
        summary: `Token ${id} of ${principal} ${when}`,
        evidence: ['a client has used it recently'],
        remedy: `Give its clients a new token, and then run \`tepui tokens remove ${id}\`.`,
        command: [
          `tepui tokens create ${argument(principal)}`,
          ...policies.map((name) => `--policy ${argument(name)}`),
        ].join(' '),
      };
    },
  );
}
