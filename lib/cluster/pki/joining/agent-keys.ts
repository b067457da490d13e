// The record store's namespace that binds each agent name to one public key. The binding keeps a host with a shared
// join token from taking another agent's name.
import { X509Certificate, createHash, type KeyObject } from 'node:crypto';
import type { PeerCertificate } from 'node:tls';
import { TepuiError, type AgentId } from '../../../base/primitives/index.js';
import { updateRecords, type Replica } from '../../../consensus/replica/index.js';
import {
  ANY_VERSION,
  type AgentView,
  type StateMachine,
  type RecordWrite,
  type StateEvent,
} from '../../../consensus/state/index.js';
import { ownCodec, type MessageCodec, type api } from '../../../protocol/wire/index.js';

export const AGENT_KEYS = 'agent-keys';
export const STORED_AGENT_KEY: MessageCodec<api.StoredAgentKey> = ownCodec('tepui.v1.StoredAgentKey');

/**
 * Stands for the key of a removed agent whose certificate the masters have not issued. Its record refuses every
 * certificate of that name that was valid at `former_registration_ms`, the time of the removal.
 */
const UNKNOWN_KEY = '';

export function keyHashOf(publicKey: KeyObject): string {
  return createHash('sha256')
    .update(publicKey.export({ type: 'spki', format: 'der' }))
    .digest('hex');
}

function storedAgentKey({ store }: StateMachine, key: string): api.StoredAgentKey | null {
  const record = store.get(AGENT_KEYS, key);
  return record === null ? null : STORED_AGENT_KEY.decode(record.value);
}

function write({ store }: StateMachine, key: string, value: api.StoredAgentKey): RecordWrite[] {
  const expectedVersion = store.get(AGENT_KEYS, key)?.version ?? 0;
  return [{ namespace: AGENT_KEYS, key, expectedVersion, value: STORED_AGENT_KEY.encode(value) }];
}

/**
 * Returns the error with which to refuse `key` as the agent `name`, or null if the key is accepted. A name without a
 * record accepts any key, because the state may have been restored from a backup that is older than the agent.
 */
export function agentKeyError(stateMachine: StateMachine, name: string, key: string): TepuiError | null {
  const known = storedAgentKey(stateMachine, name);
  if (known === null || (known.key === key && !known.revoked)) return null;
  return new TepuiError(
    'UNAUTHENTICATED',
    `the certificate of agent ${name} was revoked: run \`tepui join agent\` with a new token`,
  );
}

/** Returns the error with which to refuse this certificate of the agent `name`, or null if it is accepted. */
export function agentCertificateError(
  stateMachine: StateMachine,
  name: string,
  { raw }: Pick<PeerCertificate, 'raw'>,
): TepuiError | null {
  const known = storedAgentKey(stateMachine, name);
  if (known === null) return null;
  const { publicKey, validFrom } = new X509Certificate(raw);
  if (known.key !== UNKNOWN_KEY) return agentKeyError(stateMachine, name, keyHashOf(publicKey));
  const removedMs = known.former_registration_ms ?? 0;
  if (Date.parse(validFrom) > removedMs) return null;
  return new TepuiError(
    'UNAUTHENTICATED',
    `agent ${name} was removed, which revoked its certificate: give it one whose validity begins after ${new Date(removedMs).toISOString()}`,
  );
}

/**
 * Returns the writes that revoke the certificate of an agent that is being removed. There are none if the name has passed
 * to another agent, as when a host has registered under a new id, or its replacement has joined.
 */
export function revocationOnRemoval(
  stateMachine: StateMachine,
  agentId: AgentId,
  nowMs: number,
): RecordWrite[] {
  const agent = stateMachine.agents.get(agentId);
  const name = agent === null ? '' : agentName(agent);
  const hasName = (other: AgentView): boolean => other.agentId !== agentId && agentName(other) === name;
  if (name === '' || isRevokedAgent(stateMachine, agentId) || stateMachine.agents.list().some(hasName))
    return [];
  const known = storedAgentKey(stateMachine, name);
  const revoked =
    known === null || known.key === UNKNOWN_KEY
      ? { key: UNKNOWN_KEY, authority: '', revoked: true, former_registration_ms: nowMs }
      : { ...known, revoked: true };
  return [{ ...write(stateMachine, name, revoked)[0]!, expectedVersion: ANY_VERSION }];
}

/**
 * Returns whether the agent last registered with a certificate that is now revoked. If so, other hosts must no longer
 * trust the agent's keys or address.
 */
export function isRevokedAgent(stateMachine: StateMachine, agentId: string): boolean {
  const agent = stateMachine.agents.get(agentId as AgentId);
  const known = agent && storedAgentKey(stateMachine, agentName(agent));
  if (agent === null || known === null) return false;
  return (
    (known.revoked && known.key !== UNKNOWN_KEY) ||
    agent.reregisteredMs <= (known.former_registration_ms ?? -1)
  );
}

function agentName({ attributes }: AgentView): string {
  return attributes.find(({ name: key }) => key === 'name')?.value ?? '';
}

function lastRegistrationMs({ agents }: StateMachine, key: string): number {
  return Math.max(0, ...agents.list().flatMap((one) => (agentName(one) === key ? one.reregisteredMs : [])));
}

export interface AgentKeyClaim {
  readonly name: string;
  readonly key: string;
  readonly authority: string;
  /** How the agent authenticated. Only with a join token may a new key take over a revoked name. */
  readonly by: 'token' | 'certificate';
}

/**
 * Binds an agent name to a key, and records which CA signs its certificate. Throws INVALID_ARGUMENT or UNAUTHENTICATED
 * if the key may not have the name.
 */
export async function claimName(
  replica: Replica,
  { name, key, authority, by }: AgentKeyClaim,
  isConnected: () => boolean,
): Promise<void> {
  await updateRecords(replica, (stateMachine) => {
    const known = storedAgentKey(stateMachine, name);
    if (by === 'token' && known !== null && known.key !== key) {
      if (!known.revoked) {
        const remedy = isConnected()
          ? ', and is connected: choose another --id'
          : `: choose another --id. If its host is gone for good, free the name with \`tepui agents remove ${name}\`, or with \`tepui certificates remove ${name}\` if \`tepui agents\` does not list it`;
        throw new TepuiError('INVALID_ARGUMENT', `another agent has joined as ${name}${remedy}`);
      }
    } else {
      const revocation = agentKeyError(stateMachine, name, key);
      if (revocation !== null) throw revocation;
      if (known?.authority === authority) return [];
    }
    const former = known?.revoked === true && {
      former_registration_ms: lastRegistrationMs(stateMachine, name),
    };
    return write(stateMachine, name, { ...known, ...former, key, authority, revoked: false });
  });
}

export async function revokeName(replica: Replica, key: string): Promise<void> {
  await updateRecords(replica, (stateMachine) => {
    const known = storedAgentKey(stateMachine, key);
    if (known === null) throw new TepuiError('UNKNOWN_AGENT', `no agent has joined as ${key}`);
    return known.revoked ? [] : write(stateMachine, key, { ...known, revoked: true });
  });
}

/**
 * Returns the names of the agents whose newest certificate was signed by the CA with the id `authority`. Leaves out
 * revoked agents, and removed agents, which will never renew their certificates.
 */
export function agentsSignedBy({ store, agents }: StateMachine, authority: string): string[] {
  const present = new Set(agents.list().map(agentName));
  return store.list(AGENT_KEYS).flatMap(({ key, value }) => {
    const one = STORED_AGENT_KEY.decode(value);
    return one.authority === authority && !one.revoked && present.has(key) ? [key] : [];
  });
}

/** Returns the name of the agent whose key record the event changed, or null for any other event. */
export function changedAgent(event: StateEvent): string | null {
  return event.kind === 'record-changed' && event.namespace === AGENT_KEYS ? event.key : null;
}
