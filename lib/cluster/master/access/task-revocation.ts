// Decides when the tokens of a principal's tasks end: when the principal loses the credentials or policies behind them.
import { isBoundTo, type ApiIdentity, type Policy } from '../../../protocol/auth/index.js';
import type { RecordWrite, StateMachine } from '../../../consensus/state/index.js';
import { tokenEndMs } from './changes.js';
import {
  allPolicies,
  apiGenerationOf,
  apiGenerationWrite,
  storedTokens,
  type StoredToken,
} from './records.js';

export function revokeTaskTokens(state: StateMachine, principal: string): RecordWrite {
  return apiGenerationWrite(principal, apiGenerationOf(state, principal) + 1);
}

export function validTokensOf(state: StateMachine, principal: string, nowMs: number): StoredToken[] {
  return storedTokens(state).filter(({ info }) => info.principal === principal && tokenEndMs(info) > nowMs);
}

/**
 * Returns the write that must go with the revocation of one token. The tasks keep their tokens if the principal's other
 * tokens have what their specs got from this one, so that replacing a token stops nothing.
 */
export function afterTokenLoss(
  state: StateMachine,
  apis: readonly ApiIdentity[],
  { info: { id, principal, policies, revoked_ms: revokedMs } }: StoredToken,
  nowMs: number,
): RecordWrite[] {
  const others = validTokensOf(state, principal, nowMs).filter(({ info }) => info.id !== id);
  const kept = [...others.flatMap(({ info }) => info.policies), ...boundTo(allPolicies(state), principal)];
  const lost = policies.filter((name) => !kept.includes(name));
  // A token with the policy `admin` could give tasks any policy.
  const isNeeded = (api: ApiIdentity): boolean =>
    api.principal === principal &&
    (others.length === 0 || lost.includes('admin') || api.policies.some((name) => lost.includes(name)));
  return revokedMs === 0 && apis.some(isNeeded) ? [revokeTaskTokens(state, principal)] : [];
}

/** Returns the writes that must go with new versions of policies, which may no longer name a principal whose specs list them. */
export function afterPolicyChange(
  state: StateMachine,
  apis: readonly ApiIdentity[],
  changed: readonly Policy[],
  nowMs: number,
): RecordWrite[] {
  const losers = apis.filter(({ principal, policies }) =>
    boundTo(allPolicies(state), principal).some(
      (name) =>
        policies.includes(name) &&
        changed.some((one) => one.name === name && boundTo([one], principal).length === 0) &&
        !validTokensOf(state, principal, nowMs).some(({ info }) => info.policies.includes(name)),
    ),
  );
  return [...new Set(losers.map(({ principal }) => principal))].map((one) => revokeTaskTokens(state, one));
}

function boundTo(policies: readonly Policy[], name: string): string[] {
  return policies.filter((one) => isBoundTo(one, { name, kind: 'task', groups: [] })).map((one) => one.name);
}
