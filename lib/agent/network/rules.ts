// The firewall rules that an agent should have for a layout.
import { BRIDGE_DEVICE } from './containers/networks.js';
import { RESOLVER_PORT, UPLINK, type NetworkLayout } from './layout.js';

export const ROUTER_TABLE = 'fabric';

/** Returns the name of the host's nftables table for the agent's tasks in the host's network. */
export function tasksTable(name: string): string {
  return `${name}-tasks`;
}

/** Returns an nftables script that removes the table if it exists. */
export function deleteTableScript(name: string): string {
  return `add table ip ${name}\ndelete table ip ${name}\n`;
}

export function hostRules({ name, settings, own, peers }: NetworkLayout): string {
  const { range, port, mode } = settings;
  const agents = [...new Set([own, ...peers].map(({ address }) => address))].sort();
  const ofTunnel = (rule: string): string => (mode === 'vxlan' ? rule : '');
  return `${deleteTableScript(name)}table ip ${name} {
  set agents { type ipv4_addr; elements = { ${agents.join(', ')} }; }
  chain input {
    type filter hook input priority filter - 1;
    ${ofTunnel(`udp dport ${port} ip saddr != @agents drop`)}
    ${ofTunnel(`udp dport ${port} ip daddr != @agents drop`)}
    ${ofTunnel(`udp dport ${port} iifname "${BRIDGE_DEVICE}" drop`)}
  }
  chain forward {
    type filter hook forward priority filter - 1;
    # Masqueraded, a container's packet would pass for the tunnel traffic of this host.
    ${ofTunnel(`udp dport ${port} ip daddr @agents ip saddr != @agents drop`)}
    ${ofTunnel(`udp dport ${port} ip daddr @agents iifname "${BRIDGE_DEVICE}" drop`)}
    oifname != "${name}" accept
    ct state established,related accept
    # A neighbour's packet for a port that is published on loopback.
    ct original ip daddr 127.0.0.0/8 drop
    # A published port.
    ct status dnat accept
    # From an agent of this host, or from one that a plain route leads to.
    ip saddr ${range} fib saddr . iif oif exists accept
    drop
  }
  chain postrouting {
    type nat hook postrouting priority srcnat;
    ip saddr ${own.subnet} ip daddr != ${range} oifname != "${name}" masquerade
    # An instance that uses a published port of this host. The answer must come back through the host.
    ip saddr ${range} oifname "${name}" ct status dnat masquerade
  }
}
`;
}

export function routerRules({ own }: NetworkLayout): string {
  return `${deleteTableScript(ROUTER_TABLE)}table ip ${ROUTER_TABLE} {
  chain sources {
    type filter hook prerouting priority raw;
    iifname != "lo" fib saddr . iif oif missing drop
  }
  chain resolver {
    type nat hook prerouting priority dstnat - 1;
    ip daddr ${own.gateway} meta l4proto { tcp, udp } th dport 53 dnat to ${own.hostAddress}:${RESOLVER_PORT}
  }
  chain returning {
    type nat hook postrouting priority srcnat - 1;
    # The host would drop a packet that comes back with its own address.
    ip saddr ${own.hostAddress} oifname "${UPLINK}" masquerade
  }
}
`;
}

/**
 * Returns the iptables rules that admit the agent's traffic, as `iptables -S` prints them without `-A`. Docker and ufw
 * drop by default in iptables' chains, and no other table can override a drop.
 */
export function iptablesRules(name: string): string[] {
  return [
    `FORWARD -i ${name} -j ACCEPT`,
    `FORWARD -o ${name} -j ACCEPT`,
    ...['udp', 'tcp'].map((one) => `INPUT -i ${name} -p ${one} -m ${one} --dport ${RESOLVER_PORT} -j ACCEPT`),
  ];
}
