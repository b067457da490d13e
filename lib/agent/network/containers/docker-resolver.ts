// The address of Docker's resolver, which configuration files hard-code. NAT rules redirect it to the agent's resolver.
import { runTool } from '../../../base/tools/index.js';

export const DOCKER_RESOLVER = '127.0.0.11';

/**
 * Redirects a namespace's queries for Docker's resolver to `target` (`ADDRESS:PORT`). The rules last as long as the
 * namespace.
 */
export async function redirectDockerResolver(netns: string, target: string): Promise<void> {
  const input = `table ip tepui-resolver {
  chain output {
    type nat hook output priority -101;
    ip daddr ${DOCKER_RESOLVER} meta l4proto { tcp, udp } th dport 53 dnat to ${target}
  }
  chain postrouting {
    type nat hook postrouting priority srcnat;
    ip saddr 127.0.0.0/8 oifname != "lo" masquerade
  }
  # With route_localnet, neighbours could otherwise reach what listens on loopback.
  chain guard {
    type filter hook prerouting priority raw;
    iifname != "lo" ip daddr 127.0.0.0/8 drop
    iifname != "lo" ip saddr 127.0.0.0/8 drop
  }
}
`;
  const script = 'nft -f - && echo 1 > /proc/sys/net/ipv4/conf/eth0/route_localnet';
  await runTool('nsenter', [`--net=${netns}`, 'sh', '-c', script], { name: 'nft', input });
}
