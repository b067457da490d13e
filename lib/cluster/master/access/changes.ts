// Turns the API calls that change tokens and policies into writes to the record store. The functions throw a TepuiError
// for an invalid call.
import {
  checkPrincipalName,
  describeFault,
  newToken,
  policyFault,
  type Policy,
} from '../../../protocol/auth/index.js';
import { TepuiError } from '../../../base/primitives/index.js';
import { ANY_VERSION, type StateMachine, type RecordWrite } from '../../../consensus/state/index.js';
import type { api } from '../../../protocol/wire/index.js';
import {
  TOKEN_NAMESPACE,
  allPolicies,
  customPolicies,
  policyWrite,
  storedTokens,
  tokenWrite,
  type StoredToken,
} from './records.js';

const MOST_TOKENS = 10_000;
const MOST_POLICIES = 1_000;
const POLICIES_PER_TOKEN = 100;
const LONGEST_DESCRIPTION = 1_024;
const LONGEST_TTL_MS = 100 * 365 * 86_400_000;
/**
 * Expired and revoked tokens stay in the store for this long, so that a refusal can say why the token is no longer
 * valid.
 */
const KEPT_MS = 7 * 86_400_000;
const WRITES_PER_CALL = 1_000;

export interface MintedToken {
  readonly token: string;
  readonly stored: StoredToken;
}

export function mintToken(request: api.CreateTokenRequest, createdBy: string, nowMs: number): MintedToken {
  const { principal, description, ttl_ms } = request;
  const policies = [...new Set(request.policies)];
  checkPrincipalName(principal);
  if (policies.length > POLICIES_PER_TOKEN) invalid(`a token names at most ${POLICIES_PER_TOKEN} policies`);
  if (description.length > LONGEST_DESCRIPTION)
    invalid(`a description has at most ${LONGEST_DESCRIPTION} characters`);
  if (ttl_ms > LONGEST_TTL_MS) invalid('a token expires within 100 years, or never');
  const { token, id, hash } = newToken();
  const times = { created_ms: nowMs, expires_ms: ttl_ms === 0 ? 0 : nowMs + ttl_ms, revoked_ms: 0 };
  const info = { id, principal, policies, description, created_by: createdBy, ...times };
  return { token, stored: { info, sha256: hash, bootstrap: false } };
}

/**
 * Returns the writes that store the token. They also delete tokens that expired or were revoked more than `KEPT_MS`
 * ago, or more recently if the store is full.
 */
export function addToken(stateMachine: StateMachine, token: StoredToken): RecordWrite[] {
  const { policies, created_ms: nowMs } = token.info;
  const known = allPolicies(stateMachine).map(({ name }) => name);
  const unknown = policies.find((name) => !known.includes(name));
  if (unknown !== undefined)
    invalid(`there is no policy ${JSON.stringify(unknown)}; \`tepui policies\` lists them`);
  const tokens = storedTokens(stateMachine);
  const full = tokens.length >= MOST_TOKENS;
  const old = tokens.filter(
    ({ info, bootstrap }) => !bootstrap && tokenEndMs(info) <= (full ? nowMs : nowMs - KEPT_MS),
  );
  if (full && old.length === 0)
    throw new TepuiError('TOO_LARGE', `there are ${MOST_TOKENS} valid tokens, the limit; revoke some`);
  const drop = ({ info }: StoredToken): RecordWrite => ({
    namespace: TOKEN_NAMESPACE,
    key: info.id,
    expectedVersion: ANY_VERSION,
    value: null,
  });
  return [tokenWrite(token, 0), ...old.slice(0, WRITES_PER_CALL).map(drop)];
}

/**
 * Returns a predicate for a token that is missing from `tokens`: whether `addToken` may have deleted it. If not, that
 * state never contained the token, because the state (or the snapshot it was restored from) is older than the token.
 */
export function mayHaveDropped(tokens: readonly StoredToken[]): (token: StoredToken) => boolean {
  const wasFull = tokens.length > MOST_TOKENS - WRITES_PER_CALL;
  const newestMs = Math.max(...tokens.map(({ info }) => info.created_ms));
  return ({ info, bootstrap }) => !bootstrap && info.created_ms <= newestMs - (wasFull ? 0 : KEPT_MS);
}

export function tokensToRevoke(
  stateMachine: StateMachine,
  { id, principal }: api.RevokeTokenRequest,
  mayHaveNone: boolean,
): StoredToken[] {
  if ((id === '') === (principal === '')) invalid('give either the id of a token or a principal');
  const found = storedTokens(stateMachine).filter(
    ({ info }) => info.id === id || info.principal === principal,
  );
  if (found.length > 0 || mayHaveNone) return found;
  // Do not echo the id in the error, because the caller may have passed the whole secret token.
  return invalid(
    `${id === '' ? `${JSON.stringify(principal)} has no token` : 'no token has that id'}; \`tepui tokens\` lists them`,
  );
}

export function revokeTokens(tokens: readonly StoredToken[], nowMs: number): RecordWrite[] {
  const valid = tokens.filter(({ info }) => info.revoked_ms === 0).slice(0, WRITES_PER_CALL);
  return valid.map((token) =>
    tokenWrite({ ...token, info: { ...token.info, revoked_ms: nowMs } }, ANY_VERSION),
  );
}

export function putPolicies(stateMachine: StateMachine, policies: readonly Policy[]): RecordWrite[] {
  const names = new Set<string>();
  if (policies.length > MOST_POLICIES) invalid(`a cluster has at most ${MOST_POLICIES} policies`);
  for (const policy of policies) {
    const fault = policyFault(policy);
    if (fault !== null)
      invalid(`policy ${JSON.stringify(policy.name.slice(0, 100))}: ${describeFault(fault)}`);
    if (names.has(policy.name)) invalid(`policy ${policy.name} is given twice`);
    names.add(policy.name);
  }
  for (const { name } of customPolicies(stateMachine)) names.add(name);
  if (names.size > MOST_POLICIES) invalid(`a cluster has at most ${MOST_POLICIES} policies; delete some`);
  return policies.map((policy) => policyWrite(policy.name, policy));
}

/**
 * Returns the write that deletes a custom policy. Valid tokens that list the policy must be revoked first, or they
 * would silently gain the rights of a later policy with the same name.
 */
export function deletePolicy(stateMachine: StateMachine, name: string, nowMs: number): RecordWrite[] {
  if (!customPolicies(stateMachine).some((policy) => policy.name === name)) {
    invalid(`there is no custom policy ${JSON.stringify(name)}; \`tepui policies\` lists them`);
  }
  const users = storedTokens(stateMachine).filter(
    ({ info }) => info.policies.includes(name) && tokenEndMs(info) > nowMs,
  );
  const ids = users
    .slice(0, 5)
    .map(({ info }) => info.id)
    .join(', ');
  if (users.length > 0)
    invalid(
      `valid tokens name the policy ${name}; revoke them first: ${ids}${users.length > 5 ? ', …' : ''}`,
    );
  return [policyWrite(name, null)];
}

/** Returns the time at which the token expires or was revoked, whichever is earlier. Infinity if neither applies. */
export function tokenEndMs({ expires_ms, revoked_ms }: api.TokenInfo): number {
  return Math.min(expires_ms || Infinity, revoked_ms || Infinity);
}

function invalid(message: string): never {
  throw new TepuiError('INVALID_ARGUMENT', message);
}
