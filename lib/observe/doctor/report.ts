// What one master knows about itself and about the agents that are connected to it.
import type { AuthMode, Master, MasterContext } from '../../master/index.js';
import type { AgentService } from '../../master/agents/index.js';
import { hostFacts, type HostSource } from '../../metrics/index.js';
import type { MasterTimings } from '../metrics/timings.js';
import { agentName, frameworkName } from '../names.js';
import { argument, counted, duration, shellWord } from '../words.js';
import { ranked, type Finding } from './finding.js';
import { certificateFindings, clockFindings, diskFindings, type Host } from './hosts.js';

export interface BackupFacts {
  /** Of the newest backup that this master took or served; null if there is none. */
  readonly newestMs: number | null;
  /** Null without a schedule. */
  readonly everyMs: number | null;
  readonly failures: readonly string[];
}

export interface ReportSource extends MasterContext {
  readonly master: Master;
  readonly agents: AgentService;
  readonly timings: MasterTimings;
  readonly host: HostSource;
  readonly timing: { readonly heartbeatMs: number; readonly electionMs: number };
  readonly diskIsFull: () => boolean;
  readonly backups: () => Promise<BackupFacts>;
}

/** Releases may differ, so fields are only ever added. */
export interface MasterReport {
  readonly findings: readonly Finding[];
  readonly appliedIndex: number;
  /** On the leader: the masters that keep up with its log. */
  readonly synced: readonly string[] | null;
  readonly auth: AuthMode;
  readonly backups: BackupFacts;
  readonly syncMs: number;
  readonly diskFreeBytes: number;
  /** How many of its agents run each release. */
  readonly agentReleases: readonly (readonly [release: string, agents: number])[];
}

const SLOW_SYNC_MS = 50;
const LEAST_WRITES = { median: 5, tail: 20 } as const;
/** A heartbeat's time on its way counts as skew. */
const HEARTBEAT_ERROR_MS = 1000;
/** Agents of that release send no report. */
const BEFORE_REPORTS = '0.1.0 or older';

export async function ownReport(source: ReportSource): Promise<MasterReport> {
  const { replica, clock, master, agents, timings, host } = source;
  const [facts, backups] = await Promise.all([hostFacts(host), source.backups()]);
  const self: Host = { kind: 'master', id: replica.memberId, name: replica.memberId };
  const syncs = timings.sync.recentMs();
  const findings = [
    ...slowDisk(source, syncs),
    ...diskFindings(self, facts, host.dataDir, source.diskIsFull()),
    ...certificateFindings(self, facts, clock.wallMs()),
    ...hoarding(source),
  ];
  const releases = new Map<string, number>();
  for (const [id, { report, clockOffsetMs }] of agents.hosts()) {
    const agent: Host = { kind: 'agent', id, name: agentName(replica.machine, id) };
    const release = report?.release ?? (clockOffsetMs === null ? null : BEFORE_REPORTS);
    if (release !== null) releases.set(release, (releases.get(release) ?? 0) + 1);
    if (clockOffsetMs !== null)
      findings.push(...clockFindings(agent, self.id, clockOffsetMs, HEARTBEAT_ERROR_MS));
    if (report !== null)
      findings.push(
        ...diskFindings(agent, report, null, false),
        ...certificateFindings(agent, report, clock.wallMs()),
      );
  }
  const { appliedIndex, role, synced } = replica.status();
  return {
    findings: ranked(findings),
    appliedIndex,
    synced: role === 'leader' ? synced : null,
    auth: master.authority.mode,
    backups,
    syncMs: quantile(syncs, 0.5),
    diskFreeBytes: facts.disk_free_bytes,
    agentReleases: [...releases],
  };
}

function quantile(sorted: readonly number[], share: number): number {
  return sorted[Math.floor((sorted.length - 1) * share)] ?? 0;
}

function slowDisk({ replica, timing, host }: ReportSource, syncs: readonly number[]): Finding[] {
  const [median, tail] = [quantile(syncs, 0.5), quantile(syncs, 0.9)];
  const usually = syncs.length >= LEAST_WRITES.median && median > SLOW_SYNC_MS;
  const often = syncs.length >= LEAST_WRITES.tail && tail > timing.electionMs;
  if (!usually && !often) return [];
  const { diskHandOvers } = replica.status().interruptions;
  return [
    {
      code: 'slow-disk',
      severity: median > timing.electionMs ? 'critical' : 'warning',
      subject_kind: 'master',
      subject: replica.memberId,
      summary: `The disk of master ${replica.memberId} is slow`,
      evidence: [
        `of its last ${counted(syncs.length, 'synced write')}, half took ${duration(median)} or more, and the slowest ${duration(syncs.at(-1)!)}`,
        ...(diskHandOvers === 0 ? [] : [`it gave up leadership ${counted(diskHandOvers, 'time')} for that`]),
      ],
      remedy: 'Give the data directory an SSD that no task uses; see docs/operations/slow-leader.md.',
      command: `dd if=/dev/zero of=${shellWord(`${host.dataDir}/sync-test`)} bs=4k count=100 oflag=dsync`,
    },
  ];
}

function hoarding({ master, replica }: ReportSource): Finding[] {
  return master.hoarders().map(({ frameworkId, offers, forMs }) => ({
    code: 'offer-hoarding',
    severity: 'warning',
    subject_kind: 'framework',
    subject: frameworkId,
    summary: `Framework ${frameworkName(replica.machine, frameworkId)} neither uses nor declines its offers`,
    evidence: [`it has left offers unanswered for ${duration(forMs)}, and holds ${offers} now`],
    remedy:
      'Other frameworks wait for those resources. Make it decline or suppress, or lower `mesos.offerTimeoutMs`.',
    command: `tepui explain --kind framework ${argument(frameworkId)}`,
  }));
}
