import { repeat, type AgentId, type Logger, type TimerHandle } from '../../../base/primitives/index.js';
import type { IdleMark } from '../../../workloads/restic/index.js';
import { agentName, type AgentView } from '../../../consensus/state/index.js';
import type { api } from '../../../protocol/wire/index.js';
import {
  BACKUPS_NAMESPACE,
  SETTINGS_KEY,
  activeSettings,
  afterAgentLoss,
  afterInspection,
  afterReport,
  afterStop,
  callVolumes,
  hasArchive,
  readHistory,
  spoolOf,
  volumeSubject,
  volumesUnder,
  type BackupHistory,
  type BackupItem,
} from '../../orchestrator/volumes/index.js';
import { updateHistories } from '../history.js';
import type { BackupParts } from '../parts.js';
import { ArchiveInspector } from './inspector.js';
import { ArchiveMaintenance } from './maintenance.js';

/**
 * How often agents are told which directories of database logs (spools) to archive. An agent that has restarted may wait
 * this long before it resumes.
 */
const ROUND_MS = 5_000;

type Parts = BackupParts & { readonly logger: Logger };

/**
 * Tells the agents which directories of database logs (spools) to archive, and records what the agents report. Each
 * leader's term has its own director.
 */
export class ArchiveDirector {
  readonly term: number;
  readonly maintenance: ArchiveMaintenance;
  private readonly parts: Parts;
  private readonly over: AbortController = new AbortController();
  private readonly inspectors: Map<string, ArchiveInspector> = new Map();
  private readonly accesses: Map<
    string,
    { readonly version: number; readonly access: api.RepositoryAccess }
  > = new Map();
  /** Maps each agent's id to whether the agent may be archiving logs, and so must be called in each round. */
  private readonly agents: Map<string, boolean> = new Map();
  /**
   * Maps each volume's `BackupItem.key` to the time until which its database was idle. That time changes with every report,
   * so it is committed only when the agent disconnects.
   */
  private readonly idleMarks: Map<string, IdleMark> = new Map();
  private readonly busy: Set<string> = new Set();
  private holders: readonly string[] = [];
  private timer: TimerHandle | undefined;

  constructor(parts: Parts, term: number) {
    this.parts = parts;
    this.term = term;
    this.maintenance = new ArchiveMaintenance(parts, term, this.over.signal);
  }

  start(): void {
    this.once('remove locks', () => this.maintenance.removeFormerLocks());
  }

  follow(subjects: readonly BackupItem[]): void {
    this.holders = [
      ...new Set(subjects.filter(hasArchive).flatMap(({ volume }) => volume?.holder.name ?? [])),
    ];
    if (this.timer === undefined && !this.over.signal.aborted) this.round();
  }

  stop(): void {
    this.timer?.cancel();
    this.over.abort();
  }

  private round(): void {
    const { replica, view, timers } = this.parts;
    const isOn = activeSettings(replica.stateMachine) !== undefined;
    const placed = this.holders
      .flatMap((name) => volumesUnder(view.world(), name))
      .filter(({ place }) => place !== null);
    for (const volume of placed)
      if (!this.agents.has(volume.place!.agentId) || (isOn && spoolOf(volume) !== undefined))
        this.agents.set(volume.place!.agentId, true);
    const subjects = placed.flatMap((one) =>
      spoolOf(one) === undefined ? [] : volumeSubject(replica.stateMachine, one),
    );
    const agents = [...this.agents]
      .flatMap(([id, isAtWork]) => (isAtWork && replica.stateMachine.agents.get(id as AgentId)) || [])
      .filter(({ status }) => status.kind !== 'removed');
    for (const agent of agents.filter(({ status }) => status.kind === 'connected')) {
      const own = subjects.filter(({ volume }) => volume!.place!.agentId === agent.agentId);
      this.once(`call ${agentName(agent)}`, () => this.direct(agent, own, isOn));
    }
    this.once('record idle times', () => this.recordIdleMarks(subjects));
    for (const role of new Set(isOn ? subjects.map((one) => one.role) : []))
      this.once(`inspect ${role}`, () => this.inspect(role, subjects));
    if (agents.length > 0) this.timer ??= repeat(timers, ROUND_MS, () => this.round());
    else {
      this.timer?.cancel();
      this.timer = undefined;
    }
  }

  private async direct(agent: AgentView, subjects: readonly BackupItem[], isOn: boolean): Promise<void> {
    const reports = await this.call(agent, subjects, isOn);
    if (!isOn || subjects.length === 0) this.agents.set(agent.agentId, false);
    if (!isOn) return this.record(subjects, afterStop);
    for (const subject of subjects) {
      const report = reports.find(({ name }) => name === subject.name);
      if (report === undefined) continue;
      this.inspectors.get(subject.role)?.noteUpload(report.saved_at_ms);
      const { stream = '', after = '', until_ms: untilMs } = report.state ?? {};
      if (untilMs) this.idleMarks.set(subject.key, { stream, after, untilMs });
      if (report.lacks_repository) this.createRepository(subject.role);
      await this.record([subject], (history, nowMs) => afterReport(history, report, nowMs));
    }
  }

  private async recordIdleMarks(subjects: readonly BackupItem[]): Promise<void> {
    const byKey = new Map(subjects.map((one) => [one.key, one]));
    for (const [key, mark] of this.idleMarks) {
      const subject = byKey.get(key);
      const agent =
        subject && this.parts.replica.stateMachine.agents.get(subject.volume!.place!.agentId as AgentId);
      if (agent?.status.kind === 'connected') continue;
      if (subject) await this.record([subject], (history, nowMs) => afterAgentLoss(history, mark, nowMs));
      this.idleMarks.delete(key);
    }
  }

  private async call(
    agent: AgentView,
    subjects: readonly BackupItem[],
    isOn: boolean,
  ): Promise<readonly api.ArchiveReport[]> {
    const sources: api.ArchiveCallSource[] = [];
    for (const { name, role, volume } of subjects) {
      const stored = agent.volumes.find((one) => one.id === volume!.place!.id && one.role === role);
      if (stored === undefined) continue;
      sources.push({
        name,
        volume: stored,
        directory: spoolOf(volume)!,
        ...(isOn && { repository: await this.accessOf(role) }),
        pause_ms: this.maintenance.contended.has(role) ? 1.2 * ROUND_MS : 0,
      });
    }
    return (await callVolumes(this.parts, agent, { verb: 'ARCHIVE', archive: { sources } })).archives;
  }

  /**
   * Returns the location and password of a role's archive repository. They are cached until the settings change, since
   * deriving the password is slow.
   */
  private async accessOf(role: string): Promise<api.RepositoryAccess> {
    const { replica, repositories } = this.parts;
    const version = replica.stateMachine.store.get(BACKUPS_NAMESPACE, SETTINGS_KEY)?.version ?? 0;
    if (this.accesses.get(role)?.version !== version) {
      this.createRepository(role);
      this.accesses.set(role, { version, access: await repositories.access(role, 'archives') });
    }
    return this.accesses.get(role)!.access;
  }

  private createRepository(role: string): void {
    this.once(`create ${role}`, () => this.parts.repositories.create(role, this.over.signal, 'archives'));
  }

  private inspect(role: string, subjects: readonly BackupItem[]): Promise<void> {
    const inspector = this.inspectors.get(role) ?? new ArchiveInspector(this.parts, this.maintenance, role);
    this.inspectors.set(role, inspector);
    return inspector.inspectIfDue(
      subjects.filter((one) => one.role === role),
      (some, gap) => this.record(some, (history, nowMs) => afterInspection(history, gap, nowMs)),
    );
  }

  private async record(
    subjects: readonly BackupItem[],
    change: (history: BackupHistory, nowMs: number) => BackupHistory,
  ): Promise<void> {
    const { replica, clock } = this.parts;
    const apply = (history: BackupHistory | undefined): BackupHistory | undefined =>
      history && change(history, clock.wallMs());
    const changing = subjects.filter(({ key }) => {
      const history = readHistory(replica.stateMachine, key);
      return apply(history) !== history;
    });
    await updateHistories(replica, changing, apply, this.term);
  }

  /** Starts `work` in the background, unless work with the same `step` name is still running. */
  private once(step: string, work: () => Promise<unknown>): void {
    if (this.busy.has(step)) return;
    this.busy.add(step);
    void work()
      .catch((error: unknown) => {
        if (!this.over.signal.aborted)
          this.parts.logger.warn({ step, why: String(error) }, 'cannot maintain an archive');
      })
      .finally(() => this.busy.delete(step));
  }
}
