import { agentAddressOf, isRevokedAgent } from '../../cluster/master/agents/index.js';
import { networkState } from '../network/index.js';
import { parseAddress } from '../../protocol/net/index.js';
import type { Replica } from '../../consensus/replica/index.js';
import { agentInfoExtension, type api } from '../../protocol/wire/index.js';

/**
 * Lists the addresses of all masters and agents, and the cluster network's range and port. A host that is down counts until
 * it is removed or revoked.
 */
export function clusterHosts(replica: Replica): api.ListHostsReply {
  const { self, members } = replica.status();
  const { settings, reports } = networkState(replica.stateMachine);
  const masters = [self, ...members.flatMap(({ hello }) => hello ?? [])]
    .flatMap(({ listeners }) => [listeners.peer ?? [], listeners.grpc ?? []].flat())
    .map((address) => parseAddress(address).host);
  const agents = replica.stateMachine.agents
    .list()
    .filter(
      ({ agentId, status }) => status.kind !== 'removed' && !isRevokedAgent(replica.stateMachine, agentId),
    )
    .flatMap((agent) => [
      agentAddressOf(agent),
      agentInfoExtension.decode(agent.spec).ip ?? '',
      reports.get(agent.agentId)?.address ?? '',
    ]);
  return {
    hosts: [...new Set([...masters, ...agents])].filter((host) => host !== ''),
    unknown_masters: members.flatMap(({ id, hello }) => (hello === null && id !== self.memberId ? id : [])),
    network_range: settings?.range ?? '',
    network_port: settings?.port ?? 0,
    master_nodes: replica.stateMachine.cluster.members().map(({ node }) => node),
  };
}
