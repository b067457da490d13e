// What one master knows about itself and about the agents that are connected to it.
import { formatDuration } from '../../../base/primitives/index.js';
import { clusterHosts } from '../../discovery/index.js';
import type { AuthMode } from '../../../cluster/master/index.js';
import { hostFacts } from '../../../cluster/metrics/index.js';
import type { Duplicate } from '../../../consensus/replica/index.js';
import type { api } from '../../../protocol/wire/index.js';
import { agentName, frameworkName } from '../names.js';
import { workloadShortages, type WorkloadShortages } from '../shortages.js';
import type { BackupFacts, ObservedMaster } from '../source.js';
import { ownMeasurements, type Measurement } from '../volume-use.js';
import { lastShellArgument } from '../words.js';
import { rankFindings, type Finding } from './finding.js';
import { firewallFindings } from './firewall.js';
import { shippingFindings } from './history.js';
import { sharedViewFindings } from './users.js';
import { hostRulesFindings } from './host-rules.js';
import {
  certificateFindings,
  clockFindings,
  diskFindings,
  oldSupervisorFindings,
  rebootFindings,
  unsetLimitsFindings,
  type DoctorHost,
} from './hosts.js';
import { agentAheadFindings } from './restores.js';
import { fillingDiskFindings, lowMemoryFindings } from './shortages.js';
import { quantile, slowDiskFindings } from './slow-disk.js';
import { isNearExpiry } from './tokens.js';

/** A master's report to the doctor. Masters of different releases exchange it, so fields are only ever added. */
export interface MasterReport {
  readonly findings: readonly Finding[];
  readonly duplicates?: readonly Duplicate[];
  /** The tokens near their expiry that this master's clients use. */
  readonly expiringTokens?: readonly api.TokenInfo[];
  readonly volumes?: readonly Measurement[];
  readonly shortages?: WorkloadShortages;
  readonly bootId?: string;
  readonly appliedIndex: number;
  /** The ids of the masters that keep up with the leader's log. Null unless the reporting master leads. */
  readonly synced: readonly string[] | null;
  readonly auth: AuthMode;
  readonly backups: BackupFacts;
  readonly syncMs: number;
  readonly diskFreeBytes: number;
  /** How many of this master's agents run each release. */
  readonly agentReleases: readonly (readonly [release: string, agents: number])[];
}

const MOST_TOKENS = 100;
/** The allowed error in an agent's clock offset, since a heartbeat's time in transit looks like skew. */
const HEARTBEAT_ERROR_MS = 1000;

export async function ownReport(
  source: ObservedMaster,
  shortages: api.Shortages | undefined,
): Promise<MasterReport> {
  const { replica, clock, master, agents, timings, host } = source;
  const [facts, backups] = await Promise.all([hostFacts(host), source.backups()]);
  const self: DoctorHost = { kind: 'master', id: replica.memberId, name: replica.memberId };
  const syncs = timings.sync.recentMs();
  const hasAgent = replica.stateMachine.agents
    .list()
    .some(({ bootId, status }) => bootId === source.bootId && status.kind !== 'removed');
  const findings = [
    ...(await slowDiskFindings(source, syncs)),
    ...diskFindings(self, facts, host.dataDir, source.diskIsFull()),
    ...certificateFindings(self, facts, clock.wallMs()),
    ...(hasAgent ? [] : rebootFindings(self, facts, clock.wallMs())),
    ...(hasAgent ? [] : lowMemoryFindings(self, shortages)),
    ...fillingDiskFindings(self, shortages),
    ...hoarding(source),
    ...agentAheadFindings(source),
  ];
  const cluster = clusterHosts(replica);
  const releases = new Map<string, number>();
  for (const [id, { report, clockOffsetMs }] of agents.hosts()) {
    const agent: DoctorHost = { kind: 'agent', id, name: agentName(replica.stateMachine, id) };
    if (report !== null) releases.set(report.release, (releases.get(report.release) ?? 0) + 1);
    if (clockOffsetMs !== null)
      findings.push(...clockFindings(agent, self.id, clockOffsetMs, HEARTBEAT_ERROR_MS));
    if (report !== null)
      findings.push(
        ...diskFindings(agent, report, null, false),
        ...lowMemoryFindings(agent, report.shortages),
        ...fillingDiskFindings(agent, report.shortages),
        ...rebootFindings(agent, report, clock.wallMs()),
        ...unsetLimitsFindings(agent, report.limits_unset),
        ...oldSupervisorFindings(agent, report.old_supervisor_pid),
        ...shippingFindings(agent, report.history_problem),
        ...sharedViewFindings(agent, report.shared_view),
        ...firewallFindings(agent, report.firewall),
        ...hostRulesFindings(agent, report.host_rules, cluster),
        ...certificateFindings(agent, report, clock.wallMs()),
      );
  }
  const { appliedIndex, role, synced } = replica.status();
  return {
    findings: rankFindings(findings),
    duplicates: source.duplicates(),
    expiringTokens: master.authority
      .tokensInUse()
      .filter((one) => isNearExpiry(one, clock.wallMs()))
      .slice(0, MOST_TOKENS),
    volumes: ownMeasurements(source),
    shortages: workloadShortages(source),
    bootId: source.bootId,
    appliedIndex,
    synced: role === 'leader' ? synced : null,
    auth: master.authority.mode,
    backups,
    syncMs: quantile(syncs, 0.5),
    diskFreeBytes: facts.disk_free_bytes,
    agentReleases: [...releases],
  };
}

function hoarding({ master, replica }: ObservedMaster): Finding[] {
  return master.hoarders().map(({ frameworkId, offers, forMs }) => ({
    code: 'offer-hoarding',
    severity: 'warning',
    subject_kind: 'framework',
    subject: frameworkId,
    summary: `Framework ${frameworkName(replica.stateMachine, frameworkId)} neither uses nor declines its offers`,
    evidence: [`it has left offers unanswered for ${formatDuration(forMs)}, and holds ${offers} now`],
    remedy:
      'Other frameworks wait for those resources. Make it decline or suppress, or lower `mesos.offerTimeoutMs`.',
    command: `tepui explain --kind framework ${lastShellArgument(frameworkId)}`,
  }));
}
