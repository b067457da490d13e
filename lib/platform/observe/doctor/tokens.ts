import { DAY_MS, formatDuration } from '../../../base/primitives/index.js';
import type { api } from '../../../protocol/wire/index.js';
import { lastShellArgument } from '../words.js';
import { CLUSTER, type Finding } from './finding.js';

const NOTICE_MS = 14 * DAY_MS;
/** A token is reported for this long after its expiry, so that notifications do not call the expiry a resolution. */
const AFTER_EXPIRY_MS = 7 * DAY_MS;

/**
 * Whether a token will expire soon or has just expired. Tokens made for a day or less are meant to expire, and never
 * count.
 */
export function isNearExpiry(
  { created_ms, expires_ms, revoked_ms }: Pick<api.TokenInfo, 'created_ms' | 'expires_ms' | 'revoked_ms'>,
  nowMs: number,
): boolean {
  const [lifetimeMs, leftMs] = [expires_ms - created_ms, expires_ms - nowMs];
  return (
    revoked_ms === 0 &&
    lifetimeMs > DAY_MS &&
    leftMs < Math.min(NOTICE_MS, lifetimeMs / 3) &&
    leftMs > -AFTER_EXPIRY_MS
  );
}

/** Returns one finding for each expiring token, even if several masters have reported the token. */
export function tokenFindings(tokens: readonly api.TokenInfo[], nowMs: number): Finding[] {
  return [...new Map(tokens.map((one) => [one.id, one])).values()].map(
    ({ id, principal, policies, expires_ms }) => {
      return {
        code: 'token-expiry',
        severity: 'warning',
        subject_kind: 'token',
        subject: id,
        summary: `Token ${id} of ${principal} ${describeExpiry(expires_ms - nowMs)}`,
        evidence: ['a client has used it recently'],
        remedy: `Give its clients a new token, and then run \`tepui tokens remove ${id}\`.`,
        command: [
          `tepui tokens create ${lastShellArgument(principal)}`,
          ...policies.map((name) => `--policy ${lastShellArgument(name)}`),
        ].join(' '),
      };
    },
  );
}

/**
 * Finds registry logins that have expired or soon will. A login made for a day or less is reported only once it has
 * expired, since a timer may renew it.
 */
export function loginFindings(logins: readonly api.PullLoginInfo[], nowMs: number): Finding[] {
  return logins
    .filter(
      ({ updated_ms: created_ms, expires_ms }) =>
        expires_ms > 0 &&
        (expires_ms <= nowMs || isNearExpiry({ created_ms, expires_ms, revoked_ms: 0 }, nowMs)),
    )
    .map(({ address, username, expires_ms }) => ({
      code: 'registry-login-expiry',
      severity: 'warning',
      ...CLUSTER,
      identity: `${address} ${username}`,
      summary: `The login of ${username} at ${address} ${describeExpiry(expires_ms - nowMs)}`,
      evidence: [
        "after its expiry, agents pull private images only with their host's own login or credential helper",
      ],
      remedy: `Store a new password with the command. If the hosts have a credential helper, run \`tepui registries remove ${lastShellArgument(address)} --username ${lastShellArgument(username)}\` instead.`,
      command: `tepui registries add ${lastShellArgument(address)} --username ${lastShellArgument(username)} --password @FILE`,
    }));
}

function describeExpiry(leftMs: number): string {
  return leftMs > 0 ? `expires in ${formatDuration(leftMs)}` : `expired ${formatDuration(-leftMs)} ago`;
}
