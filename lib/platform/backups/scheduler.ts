import { randomHex, type Logger, type Random, type TimerHandle } from '../../base/primitives/index.js';
import { changedShutdown } from '../../cluster/master/health/index.js';
import { mapInSlices } from '../../base/offload/index.js';
import { resticCause } from '../../workloads/restic/index.js';
import {
  BACKUPS_NAMESPACE,
  activeSettings,
  awaitsHost,
  dueMs,
  hasArchive,
  isRestoring,
  isUnderWay,
  isWanted,
  listSubjects,
  readHistory,
  readSettings,
  type BackupHistory,
  type BackupSettings,
  type BackupItem,
} from '../orchestrator/volumes/index.js';
import { awaitsRebuild, isRebuilding } from './rebuild/records.js';
import { cancelAgentWork } from './agent-work.js';
import { ArchiveDirector } from './archive/director.js';
import { DrillRunner } from './drills/runner.js';
import { withRunBegun, withRunEnded, newHistory, updateHistories, type BackupOutcome } from './history.js';
import { checkRepository, pruneRepository, saveState } from './master-runs.js';
import type { BackupParts } from './parts.js';
import { TURN_MS, chooseBatches, type BackupBatch, type BackupTurns } from './plan.js';
import { ShutdownPause, mayBeDelayed } from './shutdown-pause.js';
import { UnsavedChanges } from './unsaved-changes.js';
import { hasUnsavedSoftware } from './unsaved-software.js';
import { backUpVolumes, mountedTogether, type VolumeBackupRun } from './volume-run.js';
import { lacksDeployedImages, registryOf } from './registry-volumes.js';
import type { api } from '../../protocol/wire/index.js';

/**
 * The delays until the scheduler next looks for due runs: after a change, after an error, and otherwise. `idleMs` is thus
 * how soon a new volume, a changed spec or secret, or the end of a move is noticed.
 */
const DELAYS = { changeMs: 20, errorMs: 5_000, idleMs: 20_000 } as const;

export interface SchedulerParts extends BackupParts {
  readonly random: Random;
  readonly logger: Logger;
  readonly listRegistries: () => Promise<readonly api.RegistryInfo[]>;
  /** Fills an empty directory with what a rebuild of the cluster needs: the masters' state, keys, settings and stored files. */
  readonly writeClusterFiles: (directory: string) => Promise<unknown>;
}

interface LeaderTermState {
  readonly term: number;
  readonly over: AbortController;
}

interface Attempt {
  /** When the attempt began, on the monotonic clock. */
  readonly sinceMs: number;
  readonly cancelled: AbortController;
  /** The run's id. It is set once the run is recorded. */
  id?: string;
}

/**
 * Begins the due backups and maintenance on the leader. Each run is recorded first, so that the next leader can
 * continue it.
 */
export class BackupScheduler {
  private readonly parts: SchedulerParts;
  private readonly drills: DrillRunner;
  private readonly pause: ShutdownPause;
  private readonly running: Map<BackupBatch, Attempt> = new Map();
  private readonly changes: UnsavedChanges = new UnsavedChanges();
  /** When the state's backup became due, on the monotonic clock. Null unless it is due and has not begun. */
  private stateDueMs: number | null = null;
  private leaderTerm: LeaderTermState | null = null;
  private wake: { readonly atMs: number; readonly timer: TimerHandle } | null = null;
  private archives: ArchiveDirector | undefined;
  private isReviewing = false;
  private stopped = false;

  constructor(parts: SchedulerParts) {
    this.parts = parts;
    this.pause = new ShutdownPause(parts.clock);
    this.drills = new DrillRunner(parts, (delayMs) => this.reviewIn(delayMs));
  }

  /** Starts the scheduler, and returns a function that stops it. */
  start(): () => void {
    const changed = (): void => this.reviewIn(DELAYS.changeMs);
    const stopListening = this.parts.replica.listen({
      leadership: changed,
      reset: () => this.changes.forget(),
      applied: (events) => {
        this.changes.applied(events);
        if (
          events.some(
            (one) =>
              one.kind === 'restored' ||
              changedShutdown(one) !== null ||
              (one.kind === 'record-changed' && one.namespace === BACKUPS_NAMESPACE),
          )
        )
          changed();
      },
    });
    changed();
    return () => {
      this.stopped = true;
      stopListening();
      this.archives?.stop();
      this.wake?.timer.cancel();
      this.leaderTerm?.over.abort();
    };
  }

  private reviewIn(delayMs: number): void {
    const { clock, timers, logger } = this.parts;
    const atMs = clock.monotonicMs() + delayMs;
    if (this.stopped || atMs >= (this.wake?.atMs ?? Infinity)) return;
    this.wake?.timer.cancel();
    const timer = timers.after(delayMs, () => {
      this.wake = null;
      if (this.isReviewing) return this.reviewIn(DELAYS.changeMs);
      this.isReviewing = true;
      void this.review()
        .catch((error: unknown) => {
          logger.warn({ why: String(error) }, 'cannot schedule backups');
          this.reviewIn(DELAYS.errorMs);
        })
        .finally(() => (this.isReviewing = false));
    });
    this.wake = { atMs, timer };
  }

  private async review(): Promise<void> {
    const { replica, view, clock } = this.parts;
    const { kind, term } = replica.leadership();
    if (kind === 'leading') this.pause.noteLeading(term);
    const settings = kind === 'leading' ? activeSettings(replica.stateMachine) : undefined;
    if (settings === undefined || this.leaderTerm?.term !== term) {
      this.leaderTerm?.over.abort();
      this.leaderTerm = settings === undefined ? null : { term, over: new AbortController() };
    }
    const { leaderTerm } = this;
    const archives = this.directArchives();
    const mayDrill = kind === 'leading' && (await this.drills.sweep(term));
    // Call the agents even while backups are off, so that their tasks learn that logs are not archived.
    if (settings === undefined || leaderTerm === null)
      return archives?.follow(await listSubjects(this.parts));
    // List the running batches first. One that ends during this check must still count, since its records may have been
    // read before it ended.
    const running = [...this.running.keys()];
    for (const [batch, { id, cancelled }] of this.running)
      if (
        id !== undefined &&
        batch.every(({ key }) => readHistory(replica.stateMachine, key)?.running?.id !== id)
      )
        cancelled.abort();
    const subjects = await listSubjects(this.parts);
    archives?.follow(subjects);
    const registries = await this.parts.listRegistries().catch(() => []);
    const nowMs = clock.wallMs();
    const times = await mapInSlices(subjects, (subject) => ({
      subject,
      atMs: this.startMs(subject, subjects, settings, registries),
    }));
    const due = this.withoutPaused(
      times
        .filter(({ atMs }) => atMs <= nowMs)
        .sort((a, b) => a.atMs - b.atMs)
        .map(({ subject }) => subject),
    );
    const stateWaits = due.some(({ kind, history }) => kind === 'cluster' && history?.running === undefined);
    this.stateDueMs = stateWaits ? (this.stateDueMs ?? clock.monotonicMs()) : null;
    const companions = ({ volume }: BackupItem): Set<string> => mountedTogether(view.world(), volume!);
    for (const batch of chooseBatches(due, running, companions, this.turns(subjects)))
      void this.begin(batch, settings, leaderTerm);
    this.reviewIn(
      times.reduce<number>(
        (least, { atMs }) => (atMs > nowMs ? Math.min(least, atMs - nowMs) : least),
        DELAYS.idleMs,
      ),
    );
    await this.recordArrivals(subjects, term);
    if (mayDrill) await this.drills.beginNext(subjects, [...this.running.keys()].flat(), leaderTerm);
  }

  /**
   * Returns the due runs without those that must wait for a host's shutdown or an election. A running backup of the state
   * is then interrupted, and stays due. Running maintenance continues, since it may have taken hours.
   */
  private withoutPaused(due: BackupItem[]): BackupItem[] {
    const waiting = due.filter(mayBeDelayed);
    if (waiting.length === 0) this.pause.noteNothingDue();
    const pauseMs = waiting.length === 0 ? 0 : this.pause.remainingMs(this.parts.view.world().agents());
    if (pauseMs === 0) return due;
    for (const [[{ kind, key }], { cancelled }] of this.running)
      if (kind === 'cluster' && waiting.some((one) => one.key === key)) cancelled.abort();
    this.reviewIn(pauseMs);
    return due.filter((one) => !mayBeDelayed(one));
  }

  private directArchives(): ArchiveDirector | undefined {
    const { replica } = this.parts;
    const { kind, term } = replica.leadership();
    const isNeeded = kind === 'leading' && readSettings(replica.stateMachine) !== undefined;
    if (isNeeded && this.archives?.term === term) return this.archives;
    this.archives?.stop();
    this.archives = isNeeded ? new ArchiveDirector(this.parts, term) : undefined;
    // A rehearsal (a trial rebuild) must not remove locks, since it shares the repositories with the original cluster.
    if (activeSettings(replica.stateMachine) !== undefined) this.archives?.start();
    return this.archives;
  }

  private turns(subjects: readonly BackupItem[]): BackupTurns {
    const overMs = this.parts.clock.monotonicMs() - TURN_MS;
    const slow = [...this.running].flatMap(([[{ key }], { sinceMs }]) => (sinceMs <= overMs ? key : []));
    // `stateDueMs` is null if a former leader began the state's backup. That backup has waited already, so it counts as
    // late.
    return { subjects, slow: new Set(slow), isStateLate: (this.stateDueMs ?? -Infinity) <= overMs };
  }

  private startMs(
    subject: BackupItem,
    all: readonly BackupItem[],
    settings: BackupSettings,
    registries: readonly api.RegistryInfo[],
  ): number {
    const { kind, role, history, volume } = subject;
    const atMs = dueMs(subject, settings);
    if (volume?.lastMove !== undefined && isUnderWay(volume.lastMove)) return Infinity;
    // Do not prune during a restore, which takes no lock on what it reads.
    if (
      kind === 'prune' &&
      all.some(
        (one) => one.role === role && isRestoring(one.volume?.lastMove) && !awaitsHost(one.volume?.lastMove),
      )
    )
      return Infinity;
    if (kind === 'prune' && this.drills.role === role) return Infinity;
    if (kind === 'prune' && isRebuilding(this.parts.replica.stateMachine)) return Infinity;
    // Skip a volume that a rebuild has yet to restore. A requested backup fails instead, so that its caller does not wait
    // forever.
    if (volume && !history?.requested && awaitsRebuild(this.parts.replica.stateMachine, volume.holder))
      return Infinity;
    // Skip a scheduled prune after a failed check, since an older backup may be the only intact one.
    if (
      kind === 'prune' &&
      atMs > 0 &&
      readHistory(this.parts.replica.stateMachine, `check/${role}`)?.failure
    )
      return Infinity;
    const times = { stateSavedMs: all[0]!.history?.last?.startedMs ?? 0, nowMs: this.parts.clock.wallMs() };
    if (lacksDeployedImages(this.parts.view.world(), subject, registries, times))
      return Math.min(atMs, times.stateSavedMs);
    if (kind !== 'cluster' || history?.last === undefined || history.failure !== undefined) return atMs;
    // Save the state again after a new volume's first backup: a rebuild finds that backup only if the saved state has
    // the volume.
    const savedMs = history.last.startedMs;
    const isNew = ({ volume: one, history: its }: BackupItem): boolean =>
      one !== undefined &&
      its?.last !== undefined &&
      [its.sinceMs, its.archive?.sinceMs ?? 0].some((ms) => ms > savedMs && ms < times.nowMs);
    const { replica, view } = this.parts;
    const isOutdated =
      all.some(isNew) || hasUnsavedSoftware(replica.stateMachine, view.world(), savedMs, times.nowMs);
    return Math.min(
      atMs,
      isOutdated ? savedMs : this.changes.dueMs(replica.stateMachine, history.last, times.nowMs),
    );
  }

  /** Creates the backup records of new items, marks volumes with `backup: false`, and forgets removed ones without backups. */
  private async recordArrivals(subjects: readonly BackupItem[], term: number): Promise<void> {
    const { replica, clock } = this.parts;
    const nowMs = clock.wallMs();
    const added = subjects.filter((one) => one.history === undefined && isWanted(one));
    await updateHistories(replica, added, (history, subject) => history ?? newHistory(subject, nowMs), term);
    const optedOut = ({ volume }: BackupItem): true | undefined => volume?.backup === false || undefined;
    const switched = subjects.filter(
      (one) => one.volume !== undefined && one.history?.optedOut !== optedOut(one),
    );
    await updateHistories(
      replica,
      switched,
      (history, subject) => ({ ...(history ?? newHistory(subject, nowMs)), optedOut: optedOut(subject) }),
      term,
    );
    const hasBackups = (history: BackupHistory | undefined): boolean =>
      history?.lastConsistentMs !== undefined || (history?.last !== undefined && history.last.empty !== true);
    const gone = subjects.filter(
      ({ kind, volume, history }) => kind === 'volume' && volume === undefined && !hasBackups(history),
    );
    await updateHistories(replica, gone, (history) => (hasBackups(history) ? history : undefined), term);
  }

  /** Runs one batch and records its outcome. Never rejects. */
  private async begin(
    batch: BackupBatch,
    settings: BackupSettings,
    leaderTerm: LeaderTermState,
  ): Promise<void> {
    const { clock, timers, logger } = this.parts;
    this.running.set(batch, { sinceMs: clock.monotonicMs(), cancelled: new AbortController() });
    try {
      await this.runAndRecord(batch, settings, leaderTerm);
    } catch (error) {
      logger.warn(
        { name: batch[0].name, why: String(error) },
        'a backup was interrupted, and is tried again',
      );
      await new Promise<void>((resolve) => timers.after(DELAYS.errorMs, resolve));
    }
    this.running.delete(batch);
    this.reviewIn(DELAYS.changeMs);
  }

  private async runAndRecord(
    batch: BackupBatch,
    settings: BackupSettings,
    { term, over }: LeaderTermState,
  ): Promise<void> {
    const { replica, clock, random, logger } = this.parts;
    const [first] = batch;
    // Resume a volume's recorded run, since an agent's work outlives the leader that asked for it.
    const resumed = first.kind === 'volume' ? first.history!.running : undefined;
    const { id, startedMs } = resumed ?? { id: randomHex(random, 8), startedMs: clock.wallMs() };
    await updateHistories(
      replica,
      batch,
      (history) => history && withRunBegun(history, { id, startedMs }),
      term,
    );
    const attempt = this.running.get(batch)!;
    attempt.id = id;
    const signal = AbortSignal.any([over.signal, attempt.cancelled.signal]);
    const update = (
      change: (history: BackupHistory, subject: BackupItem) => BackupHistory,
    ): Promise<number> =>
      updateHistories(
        replica,
        batch,
        (history, subject) => (history?.running?.id === id ? change(history, subject) : history),
        term,
      );
    const progress: VolumeBackupRun['progress'] = ({ done_bytes: doneBytes, total_bytes: totalBytes }) =>
      update((history) => ({ ...history, running: { ...history.running!, doneBytes, totalBytes } })).catch(
        () => {},
      );
    const outcomes = await this.run(batch, settings, { id, signal, progress }).catch((error: unknown) => {
      over.signal.throwIfAborted();
      const isLocked = resticCause(error) === 'locked';
      return batch.map((): BackupOutcome => ({ failure: (error as Error).message, isLocked }));
    });
    // Cancel on the agent again, since the first cancellation may have arrived before the work did.
    if (attempt.cancelled.signal.aborted)
      return cancelAgentWork(this.parts, first.volume?.place?.agentId, id);
    const endedMs = clock.wallMs();
    await update((history, subject) => withRunEnded(history, outcomes[batch.indexOf(subject)]!, endedMs));
    for (const [i, { failure }] of outcomes.entries())
      if (failure !== undefined)
        logger.warn({ name: batch[i]!.name, role: first.role, why: failure }, 'a backup failed');
  }

  private async run(
    batch: BackupBatch,
    { lineage, keep }: BackupSettings,
    run: VolumeBackupRun,
  ): Promise<BackupOutcome[]> {
    const { repositories, clock, writeClusterFiles: writeFiles } = this.parts;
    const [{ kind, role, history }] = batch;
    if (kind === 'volume') {
      if (history!.last === undefined || history!.failure !== undefined)
        await repositories.create(role, run.signal);
      return backUpVolumes(
        this.parts,
        batch.map(({ volume }) => volume!),
        run,
      );
    }
    const repository = await repositories.open(role, run.signal);
    if (kind === 'cluster')
      return [
        {
          saved: {
            // The digest is taken first, so that a change during the backup causes another one.
            digest: this.changes.digest(this.parts.replica.stateMachine),
            bytes: await saveState(repository, {
              run: run.id,
              lineage,
              workDir: repositories.workDir,
              writeFiles,
            }),
          },
        },
      ];
    const inRepository = (await listSubjects(this.parts)).filter((one) => one.role === role);
    const archived = inRepository.filter(hasArchive);
    // `this.archives` is missing only on a deposed leader, whose run is aborted. So no prune deletes an archive's base
    // backup.
    const maintenance = archived.length > 0 ? this.archives?.maintenance : undefined;
    if (kind === 'prune') {
      const registries = await this.parts.listRegistries().catch(() => []);
      const followsChanges = inRepository.some(
        (one) => one.kind === 'cluster' || registryOf(this.parts.view.world(), one, registries) !== undefined,
      );
      // The state and registries are saved after changes. Keep hourly backups, or a few deployments would displace all
      // recent ones.
      const rules = followsChanges ? { ...keep, hourly: keep.last } : keep;
      await pruneRepository(repository, rules, await maintenance?.expire(role, archived));
    } else {
      await checkRepository(repository, history!, clock.wallMs());
      // Check the archives without a lock, which would keep the agents from archiving.
      await maintenance?.inTurn(
        role,
        async (one) => (await one.exists()) && checkRepository(one, history!, clock.wallMs(), ['--no-lock']),
      );
    }
    return [{ saved: { bytes: 0 } }];
  }
}
