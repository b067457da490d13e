// The firewall rules that refuse plain traffic between agents' hosts. They hold even if the policy routing is deleted.
import { WIREGUARD_DEVICE } from '../host.js';
import { deleteTableScript } from '../rules.js';
import { DIRECT_MARK, PROTOCOLS, type EncryptedTunnel } from './routing.js';

export function guardRules({
  address,
  port,
  vxlan_port: vxlanPort,
  direct_ports,
  peers,
}: EncryptedTunnel): string {
  const elements = peers.length === 0 ? '' : `elements = { ${peers.map((one) => one.address).join(', ')} };`;
  const direct = `{ ${direct_ports.join(', ')} }`;
  const bypass = `meta mark set meta mark | ${DIRECT_MARK}`;
  const replyFromOtherAddress = `ip daddr @peers ct direction reply ct original ip daddr != ${address} ${bypass}`;
  return `${deleteTableScript(WIREGUARD_DEVICE)}table ip ${WIREGUARD_DEVICE} {
  set peers { type ipv4_addr; ${elements} }
  chain plain {
    udp dport ${port} accept
    tcp dport ${direct} accept
    tcp sport ${direct} accept
    meta l4proto { ${PROTOCOLS.join(', ')} } drop
  }
  chain prerouting {
    type filter hook prerouting priority mangle;
    iifname "${WIREGUARD_DEVICE}" ip daddr != ${address} drop
    iifname "${WIREGUARD_DEVICE}" accept
    ip saddr @peers ip daddr ${address} goto plain
    ip saddr @peers ${bypass}
    ${replyFromOtherAddress}
  }
  chain input {
    type filter hook input priority filter - 1;
    udp dport ${vxlanPort} iifname != "${WIREGUARD_DEVICE}" drop
    udp dport ${port} ip saddr != @peers drop
  }
  chain output {
    type route hook output priority mangle;
    ${replyFromOtherAddress}
  }
  chain postrouting {
    type filter hook postrouting priority srcnat + 10;
    oifname "${WIREGUARD_DEVICE}" accept
    udp dport ${vxlanPort} ct direction original fib saddr type local drop
    ip saddr ${address} ip daddr @peers goto plain
  }
}
`;
}

/**
 * Returns the iptables rule that admits VXLAN inside the tunnel, so that ufw needs only WireGuard's port open. It is
 * written as `iptables -S` prints it, without `-A`.
 */
export function vxlanRule({ vxlan_port: port }: EncryptedTunnel): string {
  return `INPUT -i ${WIREGUARD_DEVICE} -p udp -m udp --dport ${port} -m comment --comment ${WIREGUARD_DEVICE} -j ACCEPT`;
}

export function isVxlanRule(rule: string): boolean {
  return rule.includes(`--comment ${WIREGUARD_DEVICE} `);
}
