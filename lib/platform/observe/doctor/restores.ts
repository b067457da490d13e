// Findings about the problems that a restore of the cluster's state can leave behind.
import { agentName } from '../names.js';
import type { ObservedMaster } from '../source.js';
import { formatNames } from '../../../workloads/display/index.js';
import { CLUSTER, type Finding } from './finding.js';

/** Finds the agents that this master has refused because they have seen a later revision than the restored state has. */
export function agentAheadFindings({ agents, replica: { stateMachine } }: ObservedMaster): Finding[] {
  return agents.ahead.list().map(([id, revision]) => ({
    code: 'agent-ahead',
    severity: 'critical',
    subject_kind: 'agent',
    subject: id,
    summary: `Agent ${agentName(stateMachine, id)} cannot register, since it has seen a later state than the restored one`,
    evidence: [`it has seen revision ${revision}`],
    remedy: `Restore again with \`--above-revision ${revision}\`; see docs/operations/restore.md#revisions-and-fencing-tokens.`,
    command: 'tepui snapshot restore --help',
  }));
}

export function missingKeyFindings(keyIds: readonly string[]): Finding[] {
  if (keyIds.length === 0) return [];
  return [
    {
      code: 'key-missing',
      severity: 'critical',
      ...CLUSTER,
      summary: 'Some secrets cannot be read, so tasks that use them cannot start',
      evidence: [`they are encrypted with ${formatNames(keyIds)}, which no master that answers has`],
      remedy:
        'Run `tepui keys import` with an export, or with keys/cluster-keys.json of a former data directory. Otherwise set the secrets again.',
      command: 'tepui secrets --json',
    },
  ];
}
