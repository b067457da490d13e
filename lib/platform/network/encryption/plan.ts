// Computes the encryption plan for agents, and the encryption status for operators.
import { isIPv4 } from 'node:net';
import { isLoopbackAddress, parseAddress } from '../../../protocol/net/index.js';
import { isRevokedAgent } from '../../../cluster/pki/index.js';
import type { AgentView, StateMachine } from '../../../consensus/state/index.js';
import { DEFAULT_COPIES_PORT, DEFAULT_VXLAN_PORT, type api } from '../../../protocol/wire/index.js';
import { networkSettings } from '../records.js';
import { encryptionReport, isEncrypted, presentAgents, provenAddress, registrationFault } from './records.js';

const SSH_PORT = 22;

/** Returns the part of the encryption plan that is the same for all agents. */
export function encryptionPlan(stateMachine: StateMachine): api.EncryptionPlan {
  return { address: '', ...ports(stateMachine), hosts: hosts(stateMachine) };
}

export function encryptionStatus(stateMachine: StateMachine): api.EncryptionStatus {
  const enabled = isEncrypted(stateMachine);
  const { port, direct_ports } = ports(stateMachine);
  const agents = (enabled ? presentAgents(stateMachine) : []).map((agent) =>
    agentStatus(stateMachine, agent),
  );
  const silentPeers = new Map(
    agents
      .filter(({ state }) => state === 'encrypted')
      .map(({ address, agent_id }) => [address, encryptionReport(stateMachine, agent_id).silent_peers]),
  );
  // A pair counts as blocked only if both hosts report it, since one report may be from before the other host came
  // back.
  const withPeers = (one: api.AgentEncryption): api.AgentEncryption => {
    const reported = one.state === 'encrypted' ? silentPeers.get(one.address)! : [];
    const silent = reported.filter((peer) => silentPeers.get(peer)?.includes(one.address));
    return silent.length === 0
      ? one
      : { ...one, state: 'blocked', reason: `no handshake with ${silent.join(', ')}` };
  };
  return { enabled, port, direct_ports, agents: agents.map(withPeers) };
}

function agentStatus(stateMachine: StateMachine, agent: AgentView): api.AgentEncryption {
  const { agentId, hostname, status } = agent;
  const { public_key, userspace, fault } = encryptionReport(stateMachine, agentId);
  const reason = registrationFault(agent) ?? fault;
  const facts = { agent_id: agentId, hostname, address: provenAddress(agent), public_key, userspace, reason };
  if (isRevokedAgent(stateMachine, agentId))
    return { ...facts, state: 'disconnected', public_key: '', reason: 'its certificate is revoked' };
  if (status.kind !== 'connected') return { ...facts, state: 'disconnected' };
  if (reason !== '') return { ...facts, state: 'failed' };
  return { ...facts, state: public_key === '' ? 'starting' : 'encrypted' };
}

/**
 * Returns the ports of WireGuard and VXLAN, and the direct ports that bypass the tunnel, so that a broken tunnel can be
 * repaired. Agents cannot add direct ports, or one could expose a database's traffic.
 */
function ports(stateMachine: StateMachine): Pick<api.EncryptionPlan, 'port' | 'vxlan_port' | 'direct_ports'> {
  const vxlanPort = networkSettings(stateMachine)?.port ?? DEFAULT_VXLAN_PORT;
  const ofMasters = stateMachine.cluster
    .members()
    .flatMap(({ listeners }) => [listeners.grpc, listeners.peer])
    .flatMap((address) => (address === '' ? [] : parseAddress(address).port));
  const direct = [...new Set([SSH_PORT, DEFAULT_COPIES_PORT, ...ofMasters])].filter((port) => port > 0);
  return { port: vxlanPort + 1, vxlan_port: vxlanPort, direct_ports: direct.sort((a, b) => a - b) };
}

/**
 * Returns each host's address with its public key. Of several agents at one address, the oldest connected agent's key
 * counts, or else that of the last one registered. So a reinstalled host replaces its former key, but no newcomer displaces
 * a running agent.
 */
function hosts(stateMachine: StateMachine): api.EncryptedHost[] {
  const agents = presentAgents(stateMachine);
  const ranked = [
    ...agents
      .filter(({ status }) => status.kind === 'connected')
      .sort((a, b) => a.registeredMs - b.registeredMs),
    ...agents
      .filter(({ status }) => status.kind !== 'connected')
      .sort((a, b) => b.registeredMs - a.registeredMs),
  ];
  const keys = new Map<string, string>();
  const taken = new Set<string>();
  for (const agent of ranked) {
    const address = provenAddress(agent);
    if (!isIPv4(address) || isLoopbackAddress(address) || keys.get(address)) continue;
    // A revoked agent's address stays without a key, so that its traffic is dropped and not sent in plain text.
    const key = isRevokedAgent(stateMachine, agent.agentId)
      ? ''
      : encryptionReport(stateMachine, agent.agentId).public_key;
    keys.set(address, taken.has(key) ? '' : key);
    taken.add(key);
  }
  return [...keys.keys()].sort().map((address) => ({ address, public_key: keys.get(address)! }));
}
