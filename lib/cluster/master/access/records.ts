import { BUILT_IN_POLICIES, type Policy } from '../../../protocol/auth/index.js';
import {
  ANY_VERSION,
  type StateMachine,
  type RecordView,
  type RecordWrite,
} from '../../../consensus/state/index.js';
import { ownCodec, type MessageCodec, type api } from '../../../protocol/wire/index.js';

export const TOKEN_NAMESPACE = 'tokens';
export const POLICY_NAMESPACE = 'policies';
/** Holds, by principal, how often the tokens of its tasks have been revoked. */
export const API_GENERATION_NAMESPACE = 'api-generations';
export const ACCESS_NAMESPACES: readonly string[] = [
  TOKEN_NAMESPACE,
  POLICY_NAMESPACE,
  API_GENERATION_NAMESPACE,
];

const TOKEN = ownCodec<api.StoredToken>('tepui.v1.StoredToken');
const POLICY = ownCodec<Policy>('tepui.v1.AccessPolicy');

export type StoredToken = api.StoredToken & { readonly info: api.TokenInfo };

// A cache of decoded records. It never goes stale, because the state machine creates a new object when a record
// changes.
const decoded = new WeakMap<RecordView, unknown>();

function read<T>(codec: MessageCodec<T>, record: RecordView): T {
  const found = (decoded.get(record) as T | undefined) ?? codec.decode(record.value);
  decoded.set(record, found);
  return found;
}

export function storedToken({ store }: StateMachine, id: string): StoredToken | null {
  const record = store.get(TOKEN_NAMESPACE, id);
  return record && (read(TOKEN, record) as StoredToken);
}

export function storedTokens({ store }: StateMachine): StoredToken[] {
  return store.list(TOKEN_NAMESPACE).map((record) => read(TOKEN, record) as StoredToken);
}

/**
 * Returns the write that stores a token. With `expectedVersion` 0, the write succeeds only if the token does not exist
 * yet.
 */
export function tokenWrite(token: StoredToken, expectedVersion: number): RecordWrite {
  return { namespace: TOKEN_NAMESPACE, key: token.info.id, expectedVersion, value: TOKEN.encode(token) };
}

export function customPolicies({ store }: StateMachine): Policy[] {
  return store.list(POLICY_NAMESPACE).map((record) => read(POLICY, record));
}

export function allPolicies(stateMachine: StateMachine): Policy[] {
  return [...BUILT_IN_POLICIES, ...customPolicies(stateMachine)];
}

/** Returns the write that stores a policy, or that deletes it if `policy` is null. */
export function policyWrite(name: string, policy: Policy | null): RecordWrite {
  const value = policy && POLICY.encode(policy);
  return { namespace: POLICY_NAMESPACE, key: name, expectedVersion: ANY_VERSION, value };
}

/** A task's token is valid only while its spec has this generation of the token's principal. */
export function apiGenerationOf({ store }: StateMachine, principal: string): number {
  const record = store.get(API_GENERATION_NAMESPACE, principal);
  return record === null ? 0 : Number(Buffer.from(record.value).toString());
}

export function apiGenerationWrite(principal: string, generation: number): RecordWrite {
  const value = Buffer.from(String(generation));
  return { namespace: API_GENERATION_NAMESPACE, key: principal, expectedVersion: ANY_VERSION, value };
}
