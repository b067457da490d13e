import { isIP } from 'node:net';
import { isAddressOrSubnet, isLoopbackAddress, subnetMatcher } from '../../../protocol/net/index.js';
import type { api } from '../../../protocol/wire/index.js';
import type { Finding } from './finding.js';
import type { DoctorHost } from './hosts.js';

const HOSTS_SHOWN = 5;

/** Reports a host whose rules from `tepui firewall` cannot be enforced, or no longer match the cluster's hosts. */
export function hostRulesFindings(
  { id, name }: DoctorHost,
  rules: api.HostRulesReport | undefined,
  cluster: Pick<api.ListHostsReply, 'hosts' | 'unknown_masters'>,
): Finding[] {
  if (rules === undefined) return [];
  const isAllowed = subnetMatcher(rules.allowed.filter(isAddressOrSubnet));
  const addressesOnlyIn = (hosts: readonly string[], others: ReadonlySet<string>): string[] =>
    hosts
      .filter((one) => !others.has(one) && isIP(one) !== 0 && !isLoopbackAddress(one) && !isAllowed(one))
      .slice(0, HOSTS_SHOWN);
  const added = addressesOnlyIn(cluster.hosts, new Set(rules.hosts));
  const removed =
    cluster.unknown_masters.length > 0 ? [] : addressesOnlyIn(rules.hosts, new Set(cluster.hosts));
  const evidence = [
    ...(rules.fault === '' ? [] : [rules.fault]),
    ...added.map((one) => `they shut out ${one}, which is a host of the cluster`),
    ...removed.map((one) => `they admit ${one}, which is no longer a host of the cluster`),
  ];
  if (evidence.length === 0) return [];
  return [
    {
      code: 'firewall-rules',
      severity: added.length > 0 ? 'critical' : 'warning',
      subject_kind: 'agent',
      subject: id,
      summary: `The firewall rules of agent ${name} ${rules.fault === '' ? 'are out of date' : 'cannot be kept in force'}`,
      evidence,
      remedy: 'On its host, run `tepui firewall --rules … | sh` again, with the same flags as before.',
      command: '',
    },
  ];
}
