import { TepuiError, utf8Decode, type AgentId } from '../../../base/primitives/index.js';
import type { AgentService } from '../../../cluster/master/agents/index.js';
import { freeSubnets, isEncrypted, networkState, type NetworkState } from '../../network/index.js';
import type { StateMachine } from '../../../consensus/state/index.js';
import { NETWORK_PROBE, agentReply, type NetworkProbe } from '../../../protocol/wire/index.js';
import { agentName } from '../names.js';
import type { Finding } from './finding.js';
import { droppingChainsAdvice } from './firewall.js';

const MOST_PROBED = 100;
const PROBE_MS = 2500;
const PEERS_SHOWN = 5;

/** Asks the agents to probe each other over the cluster network. Finds nothing while no workload uses that network. */
export async function examineNetwork(
  stateMachine: StateMachine,
  relay: AgentService['relay'],
): Promise<{ findings: Finding[]; unprobed: Set<string> }> {
  const state = networkState(stateMachine);
  if (!state.wanted) return { findings: [], unprobed: new Set() };
  const connected = stateMachine.agents
    .list()
    .flatMap((one) => (one.status.kind === 'connected' ? one.agentId : []));
  const joined = new Set<string>(connected.filter((id) => state.reports.get(id)?.joined));
  const asked = [...joined].slice(0, MOST_PROBED);
  const answers = new Map(
    await Promise.all(asked.map(async (id) => [id, await probeOf(relay, id)] as const)),
  );
  const { probes, inconclusive } = withoutLostPeers(answers, joined);
  const unprobed = new Set<string>(connected.filter((id) => !probes.has(id) || inconclusive.has(id)));
  const probed = [...probes].map(([id, probe]) => trafficFindings(stateMachine, state, id, probe));
  const isFull =
    freeSubnets(
      state.settings!,
      [...state.subnets.values()].map((one) => one.subnet),
    ).length === 0;
  const outsiders = connected.filter((id) => !joined.has(id));
  const findings = [
    ...outsiders.flatMap((id) => outsiderFindings(stateMachine, state, id, isFull)),
    ...probed.flat(),
  ];
  return { findings, unprobed };
}

/**
 * Removes from the agents' network probes the peers that did not answer the master either. A lost host counts as connected
 * for a while, and a failure to reach it says nothing about the network. `inconclusive` has the agents that failed to reach
 * such a peer.
 */
export function withoutLostPeers(
  answers: ReadonlyMap<string, NetworkProbe | null>,
  joined: ReadonlySet<string>,
): { probes: Map<string, NetworkProbe>; inconclusive: Set<string> } {
  const isLost = (id: string): boolean => answers.get(id) === null;
  const probes = new Map<string, NetworkProbe>();
  const inconclusive = new Set<string>();
  for (const [id, probe] of answers) {
    if (probe === null) continue;
    const peers = probe.peers.filter(({ agentId }) => joined.has(agentId));
    if (peers.some(({ agentId, passes }) => passes !== 'all' && isLost(agentId))) inconclusive.add(id);
    probes.set(id, { ...probe, peers: peers.filter(({ agentId }) => !isLost(agentId)) });
  }
  return { probes, inconclusive };
}

function about(id: string): Pick<Finding, 'subject_kind' | 'subject' | 'command'> {
  return { subject_kind: 'agent', subject: id, command: '' };
}

function outsiderFindings(
  stateMachine: StateMachine,
  state: NetworkState,
  id: AgentId,
  isFull: boolean,
): Finding[] {
  const report = state.reports.get(id);
  const finding = (why: string, remedy: string): Finding[] => [
    {
      code: 'network-not-joined',
      severity: 'warning',
      ...about(id),
      summary: `Agent ${agentName(stateMachine, id)} is not in the cluster network, and gets no instances that use it`,
      evidence: [why],
      remedy,
    },
  ];
  if (report === undefined)
    return finding('it has not reported on the network', 'If this lasts, read the log of the agent.');
  if (report.fault !== '') return finding(report.fault, 'The agent joins by itself once that is fixed.');
  if (!isFull || state.subnets.has(id)) return [];
  return finding(
    `all subnets of ${state.settings!.range} are taken`,
    'Remove agents that are gone, or use a larger `network.range`. See docs/guides/network.md#subnets.',
  );
}

function trafficFindings(
  stateMachine: StateMachine,
  state: NetworkState,
  id: string,
  probe: NetworkProbe,
): Finding[] {
  const { mode, port } = state.settings!;
  const ports = isEncrypted(stateMachine) ? `ports ${port + 1} (WireGuard) and ${port}` : `port ${port}`;
  const name = agentName(stateMachine, id);
  const peersWith = (passes: string): string[] =>
    probe.peers
      .filter((one) => one.passes === passes)
      .slice(0, PEERS_SHOWN)
      .map(({ agentId }) => `${agentName(stateMachine, agentId)} (${state.reports.get(agentId)!.address})`);
  const { mtu, linkMtu, blockedResolverPort: resolverPort } = probe;
  const findings: Finding[] = [
    {
      code: 'network-blocked',
      severity: 'critical',
      ...about(id),
      summary: `Agent ${name} cannot reach other agents over the cluster network`,
      evidence: peersWith('none').map((peer) => `no answer from ${peer}`),
      remedy:
        mode === 'vxlan'
          ? `Open UDP ${ports} between the agents' hosts, in both directions.`
          : '`network.mode: routes` needs all hosts on one link that passes any source address. Otherwise use `vxlan`.',
    },
    {
      code: 'network-blocked',
      severity: 'critical',
      ...about(id),
      summary: `The instances of agent ${name} cannot resolve names`,
      evidence:
        resolverPort === undefined ? [] : [`their queries do not reach port ${resolverPort} of the host`],
      remedy: `In the host's firewall, accept port ${resolverPort} (UDP and TCP) from \`iifname "tepui-*"\`.`,
    },
    {
      code: 'network-mtu',
      severity: 'critical',
      ...about(id),
      summary: `The MTU of agent ${name} in the cluster network is too large`,
      evidence: [
        ...(mtu > linkMtu
          ? [`it is ${mtu}, and the host's link carries ${linkMtu} bytes for instances`]
          : []),
        ...peersWith('small').map((peer) => `small packets reach ${peer}, but those of ${mtu} bytes do not`),
      ],
      remedy: "Set a lower `network.mtu` in the agents' configuration, restart them, and then the services.",
    },
    {
      code: 'network-blocked',
      severity: 'warning',
      ...about(id),
      summary: `The firewall of agent ${name} may stop instances from reaching other networks`,
      ...droppingChainsAdvice(probe.droppingChains, 'tepui-*'),
    },
    {
      code: 'network-open',
      severity: 'warning',
      ...about(id),
      summary: `Tasks in the host's network of agent ${name} can connect to instances of every role`,
      evidence: [...probe.gaps],
      remedy: 'Restart tasks that are named. Otherwise, see docs/guides/network.md#tasks-in-other-networks.',
    },
  ];
  return findings.filter(({ evidence }) => evidence.length > 0);
}

/** Asks an agent to probe the cluster network. Resolves with null if the call fails or times out. */
function probeOf(relay: AgentService['relay'], agentId: string): Promise<NetworkProbe | null> {
  return new Promise<Uint8Array | TepuiError | null>((resolve) => {
    setTimeout(resolve, PROBE_MS, null).unref();
    relay.call({ agent_id: agentId, diagnose: NETWORK_PROBE }, resolve);
  }).then((answer) =>
    answer === null || answer instanceof TepuiError
      ? null
      : (JSON.parse(utf8Decode(agentReply.decode(answer).output!.data)) as NetworkProbe | null),
  );
}
