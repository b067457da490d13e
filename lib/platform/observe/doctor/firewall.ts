import type { api } from '../../../protocol/wire/index.js';
import type { Finding } from './finding.js';
import type { DoctorHost } from './hosts.js';

/** Reports the problems in a host's firewall that its agent cannot repair itself. */
export function firewallFindings(
  { id, name }: DoctorHost,
  report: api.FirewallReport | undefined,
): Finding[] {
  if (report === undefined) return [];
  const about = {
    code: 'network-blocked',
    severity: 'warning',
    subject_kind: 'agent',
    subject: id,
    command: '',
  } as const;
  const findings: Finding[] = [
    {
      ...about,
      summary: `The firewall of agent ${name} closes the published ports of its bridge to other hosts`,
      evidence: report.closes_ports ? ['the iptables chain FORWARD drops what it does not accept'] : [],
      remedy:
        "Set `network.openFirewall: true` in the agent's configuration, or accept `-o tepui0` in that chain for the clients that you choose.",
    },
    {
      ...about,
      summary: `The firewall of agent ${name} may block the containers on its bridge`,
      ...droppingChainsAdvice(report.dropping_chains, 'tepui0'),
    },
    {
      ...about,
      summary: `Agent ${name} cannot restore the firewall rules of its containers`,
      evidence: report.fault === '' ? [] : [report.fault],
      remedy: 'Fix that on its host. The agent tries again every 10 s.',
    },
  ];
  return findings.filter(({ evidence }) => evidence.length > 0);
}

/** Returns the evidence and remedy for nftables chains that drop the traffic of `device`, which may end in `*`. */
export function droppingChainsAdvice(
  chains: readonly string[],
  device: string,
): Pick<Finding, 'evidence' | 'remedy'> {
  return {
    evidence: chains.map((chain) => `the nftables chain ${chain} drops what it does not accept`),
    remedy: chains.every((chain) => chain.startsWith('inet firewalld '))
      ? `Run \`firewall-cmd --permanent --zone=trusted --change-interface=${device.replace('*', '+')}\` and \`firewall-cmd --reload\` on its host.`
      : `Accept \`iifname "${device}"\` and \`oifname "${device}"\` in that chain.`,
  };
}
