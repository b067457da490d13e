// The records that say whether traffic between hosts is encrypted, and what each agent reports about its tunnel.
import { isIPv4 } from 'node:net';
import type { AgentId } from '../../../base/primitives/index.js';
import { isLoopbackAddress } from '../../../protocol/net/index.js';
import type { AgentView, StateMachine, RecordWrite, StateEvent } from '../../../consensus/state/index.js';
import { agentInfoExtension, ownCodec, type api } from '../../../protocol/wire/index.js';
import { agentAddressOf } from '../../../cluster/master/agents/index.js';
import { NETWORK_NAMESPACE } from '../records.js';
import type { SubnetChange } from '../subnets.js';

export const ENCRYPTION = 'encryption';
export const WIREGUARD = 'wireguard/';

export const encryptionRecord = ownCodec<api.EncryptionRecord>('tepui.v1.EncryptionRecord');
const reportRecord = ownCodec<api.EncryptionReport>('tepui.v1.EncryptionReport');

const NO_REPORT = new Uint8Array(0);
/** A WireGuard key: 32 bytes in base64, in the only spelling that `wg` accepts. */
const KEY = /^[A-Za-z\d+/]{42}[AEIMQUYcgkosw048]=$/;
const FAULT_LENGTH = 500;
const MOST_SILENT_PEERS = 16;

export function isEncrypted({ store }: StateMachine): boolean {
  const record = store.get(NETWORK_NAMESPACE, ENCRYPTION);
  return record !== null && encryptionRecord.decode(record.value).enabled;
}

export function encryptionReport({ store }: StateMachine, agentId: string): api.EncryptionReport {
  return reportRecord.decode(store.get(NETWORK_NAMESPACE, WIREGUARD + agentId)?.value ?? NO_REPORT);
}

export function presentAgents({ agents }: StateMachine): AgentView[] {
  return agents.list().filter(({ status }) => status.kind !== 'removed');
}

/**
 * Returns the address that an agent's WireGuard key is bound to: the one from which it connected to the masters. If it
 * connected over loopback, the address that the agent itself states is used instead.
 */
export function provenAddress(agent: AgentView): string {
  const { ip } = agentInfoExtension.decode(agent.spec);
  return isLoopbackAddress(ip) ? agentAddressOf(agent) : ip;
}

/** Returns why the agent cannot encrypt, as far as its registration shows, or null. */
export function registrationFault(agent: AgentView): string | null {
  const [proven, named] = [provenAddress(agent), agentAddressOf(agent)];
  if (proven !== named)
    return `its \`hostname\` is ${named}, but it connects to the masters from ${proven}; use one address for both`;
  return isIPv4(proven) ? null : `it connects to the masters from ${proven}; give it their IPv4 addresses`;
}

/** Returns why the agent must get no tasks, or null if it has its tunnel or needs none. */
export function whyNotEncrypting(stateMachine: StateMachine, agentId: string): string | null {
  const agent = isEncrypted(stateMachine) ? stateMachine.agents.get(agentId as AgentId) : null;
  if (agent === null) return null;
  const report = encryptionReport(stateMachine, agentId);
  const fault = registrationFault(agent) ?? report.fault;
  if (fault !== '') return `it cannot encrypt its traffic: ${fault}`;
  return report.public_key === '' ? 'it does not encrypt its traffic yet' : null;
}

/** Returns the agent whose tunnel report the event has changed, or null. */
export function changedEncryption(event: StateEvent): AgentId | null {
  const isOfNetwork = event.kind === 'record-changed' && event.namespace === NETWORK_NAMESPACE;
  return isOfNetwork && event.key.startsWith(WIREGUARD)
    ? (event.key.slice(WIREGUARD.length) as AgentId)
    : null;
}

/**
 * Returns the changes that the leader must make to the encryption records. Every agent has a record while encryption is on,
 * so turning it on or off causes an event for each agent.
 */
export function encryptionChanges(stateMachine: StateMachine, startsEncrypted: boolean): SubnetChange[] {
  const { store } = stateMachine;
  if (store.get(NETWORK_NAMESPACE, ENCRYPTION) === null)
    return startsEncrypted ? [[ENCRYPTION, encryptionRecord.encode({ enabled: true })]] : [];
  const agents = isEncrypted(stateMachine) ? presentAgents(stateMachine) : [];
  const wanted = new Set(agents.map(({ agentId }) => WIREGUARD + agentId));
  const stored = new Set(store.list(NETWORK_NAMESPACE, WIREGUARD).map(({ key }) => key));
  return [
    ...[...stored].filter((key) => !wanted.has(key)).map((key): SubnetChange => [key, null]),
    ...[...wanted].filter((key) => !stored.has(key)).map((key): SubnetChange => [key, NO_REPORT]),
  ];
}

/**
 * Returns the writes that store an agent's report. An agent that has just started reports nothing, and keeps its stored
 * key.
 */
export function encryptionWrites(
  stateMachine: StateMachine,
  agentId: AgentId,
  report: api.EncryptionReport | undefined,
): RecordWrite[] {
  if (report === undefined) return [];
  const key = WIREGUARD + agentId;
  const stored = stateMachine.store.get(NETWORK_NAMESPACE, key);
  if (stored === null) return [];
  const refusal = keyRefusal(stateMachine, agentId, report.public_key);
  const value = reportRecord.encode({
    public_key: refusal === null ? report.public_key : '',
    userspace: report.userspace,
    fault: refusal ?? report.fault.slice(0, FAULT_LENGTH),
    silent_peers: report.silent_peers.filter((one) => isIPv4(one)).slice(0, MOST_SILENT_PEERS),
  });
  if (Buffer.compare(stored.value, value) === 0) return [];
  return [{ namespace: NETWORK_NAMESPACE, key, expectedVersion: stored.version, value }];
}

/**
 * Returns why a reported key is refused, or null. Other agents put the key into WireGuard's configuration, where it
 * must identify one host.
 */
function keyRefusal(stateMachine: StateMachine, agentId: AgentId, key: string): string | null {
  if (key === '' || key === encryptionReport(stateMachine, agentId).public_key) return null;
  if (!KEY.test(key)) return 'it has reported a malformed key';
  const agent = stateMachine.agents.get(agentId);
  const address = agent && provenAddress(agent);
  const owner = presentAgents(stateMachine).find(
    (one) => encryptionReport(stateMachine, one.agentId).public_key === key && provenAddress(one) !== address,
  );
  if (owner === undefined) return null;
  return `it has the key of ${provenAddress(owner)}; stop the agent, delete meta/wireguard.key in its data directory, and reboot its host`;
}
