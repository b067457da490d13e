// Keeps a team's container from the other containers on the agent's bridge, which may be those of other teams.
import { runTool } from '../../../base/tools/index.js';
import { addressesOf, type CniAttachment } from './cni.js';

/** A link-local address would lead past the rules. A spec may turn IPv6 on again, but the link then gets no address. */
const WITHOUT_IPV6 = `cd /proc/sys/net/ipv6/conf/eth0 2> /dev/null || exit 0
echo 1 > addr_gen_mode
echo 1 > disable_ipv6`;

/**
 * Refuses the container's connections to its neighbours, and drops their broadcasts and multicasts. Published ports stay
 * open at the host's addresses. The rules are in the container's namespace, so no reload of the host's firewall removes them.
 */
export async function filterBridgeTraffic(attachment: CniAttachment): Promise<void> {
  const { address: subnet, gateway } = attachment.result!.ips![0]!;
  const input = `*filter
-A OUTPUT -d ${gateway} -j ACCEPT
-A OUTPUT -o eth0 -d ${subnet} -m conntrack ! --ctstate ESTABLISHED,RELATED -j REJECT --reject-with icmp-host-prohibited
-A INPUT -i eth0 ! -s ${addressesOf(attachment)[0]} -m addrtype ! --dst-type LOCAL -j DROP
COMMIT
`;
  const script = `iptables-restore -w --noflush\n${WITHOUT_IPV6}`;
  await runTool('nsenter', [`--net=${attachment.netns}`, 'sh', '-ec', script], {
    name: 'iptables-restore',
    input,
  });
}
