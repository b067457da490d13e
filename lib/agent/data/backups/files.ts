import fs from 'node:fs';
import path from 'node:path';
import { Readable } from 'node:stream';
import { repeat, type Timers } from '../../../base/primitives/index.js';
import {
  EMPTY_MARKER,
  resticCause,
  type BasePosition,
  type Repository,
} from '../../../workloads/restic/index.js';
import type { api } from '../../../protocol/wire/index.js';
import { findMemberPlaces } from '../copies/store/layout.js';
import type { VolumeGuard } from '../../tasks/volume-guard.js';
import { hasEntries } from '../volumes/first-content.js';
import type { VolumeStore } from '../volumes/store.js';
import type { VolumeDirectoryUsers } from '../volumes/users.js';
import { Spool } from './archive/spool.js';
import { VolumeCapture, type CaptureParts, type CapturedVolume } from './capture.js';
import { noSymlinksWrapper, confinementObstacle } from './confine.js';
import { diskReserve, spaceShortage } from './staging/space.js';
import { removeWorkspace, workspaceOf } from './staging/workspace.js';

const SPACE_LOOK_MS = 250;
const IDLE: CapturedVolume = { copy: null, inconsistency: '' };

export interface FilesParts extends CaptureParts {
  readonly store: VolumeStore;
  readonly users: VolumeDirectoryUsers;
  readonly guard: Pick<VolumeGuard, 'mayBeUsed'>;
  readonly timers: Timers;
}

/** The context of one backup call: its id, cancellation, repository and progress reports. */
export interface BackupRun {
  readonly id: string;
  readonly signal: AbortSignal;
  repository(signal: AbortSignal): Repository;
  progress(part: string, doneBytes: number, totalBytes: number): void;
}

export type BackupFilesResult = Partial<api.BackupProgressResult>;

interface Subject {
  readonly source: api.BackupCallSource;
  readonly directory: string;
  readonly position: (() => BasePosition | undefined) | undefined;
  /**
   * How the volume is read. `in-place`: directly, since nothing writes to it. `capture`: from a snapshot or copy. With
   * an obstacle: directly despite writers, for that reason.
   */
  plan: 'in-place' | 'capture' | { readonly obstacle: string };
}

/** Saves the files of one backup's volumes. It starts over in another way if a writer arrives or space runs short. */
export class FilesBackup {
  private readonly parts: FilesParts;
  private readonly run: BackupRun;
  private readonly outcomes: Map<api.BackupCallSource, BackupFilesResult> = new Map();
  private unconfined: Promise<string | null> | undefined;

  constructor(parts: FilesParts, run: BackupRun) {
    this.parts = parts;
    this.run = run;
  }

  async save(
    sources: readonly api.BackupCallSource[],
  ): Promise<ReadonlyMap<api.BackupCallSource, BackupFilesResult>> {
    const { store } = this.parts;
    const subjects: Subject[] = [];
    for (const source of sources) {
      const directory = store.pathOf(source.volume!);
      const position =
        source.spool === undefined
          ? undefined
          : new Spool(directory, source.spool).watchPosition(this.parts.clock.wallMs());
      if (store.exists(source.volume!)) subjects.push({ source, directory, position, plan: 'in-place' });
      else if (source.unused) this.outcomes.set(source, { empty: true });
      else
        this.outcomes.set(source, {
          failure: `its directory ${directory} is missing on its agent. Check that the disk is mounted, or restore the volume`,
        });
    }
    if (subjects.length === 0) return this.outcomes;
    // The loop ends, since each interruption moves a plan on: from `in-place` to `capture`, and from there to an
    // obstacle.
    for (;;) {
      this.run.signal.throwIfAborted();
      const interruption = new AbortController();
      const cancel = (): void => interruption.abort(this.run.signal.reason);
      this.run.signal.addEventListener('abort', cancel);
      try {
        await this.attempt(subjects, interruption);
        await this.saveEmptyCompanions(subjects);
        return this.outcomes;
      } catch (error) {
        if (!interruption.signal.aborted) throw error;
      } finally {
        this.run.signal.removeEventListener('abort', cancel);
        for (const { directory } of subjects) await this.parts.keptCopies.discardUnlessKept(directory);
      }
    }
  }

  private async attempt(subjects: readonly Subject[], interruption: AbortController): Promise<void> {
    const { signal } = interruption;
    const idle = subjects.find((one) => this.isIdle(one));
    const isConfinable = idle !== undefined && (await this.whyUnconfined(idle.directory)) === null;
    for (const one of subjects)
      if (one.plan === 'in-place' && !(isConfinable && this.isIdle(one))) one.plan = 'capture';
    const watches = new Map<Subject, () => void>();
    try {
      for (const one of subjects)
        if (one.plan === 'in-place') watches.set(one, this.watchWriters(one, interruption));
      for (const { directory, plan } of subjects) {
        await this.parts.keptCopies.take(directory);
        if (plan !== 'capture') await removeWorkspace(directory);
      }
      const written = subjects.filter(({ plan }) => plan === 'capture');
      const captured = await new VolumeCapture(this.parts, signal).take(
        written.map(({ directory }) => directory),
      );
      for (const one of written)
        if (captured.get(one.directory)!.copy !== null) watches.set(one, this.watchSpace(one, interruption));
      for (const one of subjects) {
        const view =
          typeof one.plan === 'object'
            ? { copy: null, inconsistency: one.plan.obstacle }
            : (captured.get(one.directory) ?? IDLE);
        const outcome = await this.upload(one, view, signal).catch((error: Error): BackupFilesResult =>
          resticCause(error) === 'empty' ? { empty: true } : { failure: error.message },
        );
        signal.throwIfAborted();
        this.outcomes.set(one.source, outcome);
        // Give up only a staging copy here. A btrfs snapshot may still be needed for other volumes.
        if (view.copy === workspaceOf(one.directory).files)
          await this.parts.keptCopies.offer(one.directory, outcome.bytes ?? 0);
        watches.get(one)?.();
      }
    } finally {
      for (const stop of watches.values()) stop();
    }
  }

  /**
   * Saves a marker for each empty volume, so that a restore of this backup empties it again. If all volumes are empty,
   * nothing is saved, so no older backup is displaced.
   */
  private async saveEmptyCompanions(subjects: readonly Subject[]): Promise<void> {
    if ([...this.outcomes.values()].every(({ files_id: id }) => id === undefined)) return;
    for (const { source, directory } of subjects.filter((one) => this.outcomes.get(one.source)!.empty)) {
      const { id } = await this.run.repository(this.run.signal).save({
        name: source.name,
        kind: 'consistent',
        run: this.run.id,
        sizeMb: source.size_mb,
        root: fs.statSync(directory),
        from: Readable.from(['This volume had no files.\n']),
        fileName: EMPTY_MARKER,
      });
      this.outcomes.set(source, { files_id: id });
    }
  }

  private whyUnconfined(directory: string): Promise<string | null> {
    return (this.unconfined ??= confinementObstacle(directory));
  }

  private isIdle({ source, directory }: Subject): boolean {
    const { users, guard } = this.parts;
    // A volume with copies never counts as idle: a btrfs snapshot of it is free, and lets a writer start meanwhile.
    if (findMemberPlaces(directory) !== undefined) return false;
    return !users.isWritten(directory) && !guard.mayBeUsed(source.volume!);
  }

  /**
   * Interrupts the backup when a writer arrives. The writer waits until restic has exited, so none of its writes is
   * saved as consistent.
   */
  private watchWriters(subject: Subject, interruption: AbortController): () => void {
    return this.parts.users.holdAgainstWriters(subject.directory, () => {
      subject.plan = 'capture';
      interruption.abort();
    });
  }

  private watchSpace(subject: Subject, interruption: AbortController): () => void {
    // For a volume with copies, watch the host's disk, since the btrfs image that holds the volume grows there.
    const disk = findMemberPlaces(subject.directory)?.host ?? subject.directory;
    const reserve = diskReserve(disk, this.parts.settings);
    const timer = repeat(this.parts.timers, SPACE_LOOK_MS, () => {
      // Interrupt for one volume at a time: without its copy, there may be space for the others.
      if (interruption.signal.aborted || !fs.existsSync(subject.directory)) return;
      const obstacle = spaceShortage(disk, reserve);
      if (obstacle === null) return;
      subject.plan = { obstacle };
      interruption.abort();
    });
    return () => timer.cancel();
  }

  private async upload(
    { source, directory, position }: Subject,
    { copy, inconsistency }: CapturedVolume,
    signal: AbortSignal,
  ): Promise<BackupFilesResult> {
    const from = copy ?? directory;
    if (!hasEntries(from)) return { empty: true };
    const unconfined = copy === null ? await this.whyUnconfined(directory) : null;
    if (unconfined !== null)
      return {
        failure: `the volume cannot be read safely in place (${unconfined}), and ${inconsistency}`,
      };
    // restic skips a file whose inode and times are those in the last snapshot of the same path. That is sound only if
    // nothing wrote during either backup. A copy has no writer, and the volume's own path is used only while it has none.
    const isIdle = copy === null && inconsistency === '';
    const wrapper =
      copy === null ? noSymlinksWrapper(directory, isIdle ? directory : path.dirname(directory)) : [];
    const repository = this.run.repository(signal);
    const { id, bytes, unread } = await repository.save({
      name: source.name,
      kind: inconsistency === '' ? 'consistent' : 'inconsistent',
      run: this.run.id,
      sizeMb: source.size_mb,
      position: position?.(),
      root: fs.statSync(from),
      from,
      wrapper,
      flags: ['--cleanup-cache', ...(copy !== null || (isIdle && wrapper.length > 0) ? [] : ['--force'])],
      progress: (done, total) => this.run.progress(directory, done, total),
    });
    this.run.progress(directory, bytes, bytes);
    if (unread === null) return { files_id: id, bytes, inconsistency };
    const gap = `restic could not read every file (${unread.split('\n', 1)[0]!.slice(0, 300)})`;
    if (inconsistency !== '') return { files_id: id, bytes, inconsistency: `${gap}, and ${inconsistency}` };
    const rest = await repository.forget([id]).then(
      () => '',
      () => `, and remove the incomplete snapshot with \`restic forget ${id}\``,
    );
    return { failure: `${gap}. Check the agent's disk and the files' permissions${rest}` };
  }
}
