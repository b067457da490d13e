import path from 'node:path';
import { TepuiError, type TimerHandle } from '../../../base/primitives/index.js';
import { Repository } from '../../../workloads/restic/index.js';
import type { Given, VolumeDirectory, api } from '../../../protocol/wire/index.js';
import type { AgentDirectory } from '../../common/names.js';
import { unlessAborted } from '../../common/abort.js';
import { Archivers } from './archive/archivers.js';
import type { BackupRun } from './files.js';
import { openMoment, type VolumeMoment } from './moment.js';
import { Writers, type WriterParts } from './pause/writers.js';
import { KeptCopies } from './staging/kept-copies.js';
import { removeWorkspace, workspacesAmong } from './staging/workspace.js';
import { backUpVolumes, type VolumeBackupParts } from './volumes.js';

const LIMITS = { running: 32, idleMs: 600_000 } as const;
const CANCELLED = 'the backup was cancelled';

type Progress = Given<api.BackupProgress>;

export interface BackupsParts extends Omit<VolumeBackupParts, 'writers' | 'keptCopies'>, WriterParts {
  readonly directory: AgentDirectory;
}

interface Work {
  readonly directories: readonly string[];
  readonly abort: AbortController;
  readonly bytes: ReadonlyMap<string, { readonly done: number; readonly total: number }>;
  /** The backup's outcome. It never rejects. */
  readonly result: Promise<Progress>;
  timer?: TimerHandle;
}

/** Runs the backups of volumes that the leader asks for, and reports their progress. A backup outlasts a single call. */
export class AgentBackups {
  readonly archivers: Archivers;
  private readonly parts: BackupsParts & { readonly writers: Writers; readonly keptCopies: KeptCopies };
  private readonly known: Map<string, Work> = new Map();
  private readonly running: Set<Work> = new Set();
  private recovered: Promise<unknown> = Promise.resolve();

  constructor(parts: BackupsParts) {
    const { meta } = parts.directory;
    this.archivers = new Archivers({
      ...parts,
      resticDir: path.join(meta, 'restic'),
      batchesDir: path.join(meta, 'archive-batches'),
    });
    this.parts = { ...parts, writers: new Writers(parts), keptCopies: new KeptCopies(parts) };
  }

  /**
   * Thaws the tasks and deletes the workspaces that the previous agent process left. Call it once the volumes' users
   * are known.
   */
  recover(disks: readonly string[]): void {
    const { store, writers, logger } = this.parts;
    const cleanUp = async ({ volume: directory, tag }: { volume: string; tag: string }): Promise<void> => {
      try {
        writers.thaw([directory]);
        await removeWorkspace(directory, tag);
      } catch (error) {
        logger.warn({ directory, error: String(error) }, 'cannot clean up after a backup');
      }
    };
    this.archivers.recover();
    this.recovered = Promise.all(workspacesAmong(store.directories(disks)).map(cleanUp));
  }

  async serve({ verb, backup: call }: api.VolumeCall, signal: AbortSignal): Promise<Progress> {
    if (call === undefined) throw new TepuiError('INVALID_ARGUMENT', "this call needs 'backup'");
    const key = `${verb} ${call.id}`;
    if (call.cancel && !this.known.has(key)) return { done: true, failure: CANCELLED };
    const work = this.known.get(key) ?? this.start(call, verb === 'PROBE_REPOSITORY');
    this.known.set(key, work);
    work.timer?.cancel();
    work.timer = this.parts.timers.after(LIMITS.idleMs, () => this.forget(key));
    if (call.cancel) work.abort.abort(new Error(CANCELLED));
    const result = await unlessAborted(work.result, signal);
    const sum = (field: 'done' | 'total'): number =>
      [...work.bytes.values()].reduce((bytes, one) => bytes + one[field], 0);
    return { done_bytes: sum('done'), total_bytes: sum('total'), ...result };
  }

  /**
   * Opens a point-in-time view of a volume for an export. It is here because exports and backups must take turns to
   * pause tasks.
   */
  openMoment(volume: VolumeDirectory): VolumeMoment {
    return openMoment(this.parts, volume);
  }

  close(): void {
    this.parts.keptCopies.close();
    for (const key of this.known.keys()) this.forget(key);
    this.archivers.close();
  }

  private start({ id, repository, sources }: api.BackupCall, isProbe: boolean): Work {
    const { store, directory } = this.parts;
    if (repository?.storage === undefined || sources.some(({ volume }) => volume === undefined))
      throw new TepuiError('INVALID_ARGUMENT', "a backup needs 'repository', and 'volume' in each source");
    if (this.running.size >= LIMITS.running)
      throw new TepuiError('OVERLOADED', `the agent is making ${LIMITS.running} backups`);
    const abort = new AbortController();
    const bytes = new Map<string, { done: number; total: number }>();
    const run: BackupRun = {
      id,
      signal: abort.signal,
      repository: (signal) => new Repository(repository, path.join(directory.meta, 'restic'), signal),
      progress: (part, done, total) => void bytes.set(part, { done, total }),
    };
    const directories = sources.map(({ volume }) => store.pathOf(volume!));
    // Wait for earlier backups of the same volumes, since a volume has only one directory for its staging copy.
    const earlier = [...this.running].filter((one) => one.directories.some((it) => directories.includes(it)));
    const perform = async (): Promise<Progress> => {
      if (isProbe)
        return run
          .repository(run.signal)
          .probe(id)
          .then(() => ({ done: true }));
      await Promise.all([this.recovered, ...earlier.map((one) => one.result)]);
      return { done: true, results: await backUpVolumes(this.parts, run, sources) };
    };
    const result = perform()
      .catch((error: Error): Progress => ({ done: true, failure: error.message }))
      .finally(() => this.running.delete(work));
    const work: Work = { directories, abort, bytes, result };
    this.running.add(work);
    return work;
  }

  private forget(key: string): void {
    const work = this.known.get(key)!;
    this.known.delete(key);
    work.timer?.cancel();
    work.abort.abort(new Error(CANCELLED));
  }
}
