import {
  MEGABYTE,
  TepuiError,
  type Logger,
  type TimerHandle,
  type Timers,
} from '../../../base/primitives/index.js';
import type { Given, VolumeDirectory, api } from '../../../protocol/wire/index.js';
import type { VolumeMoment } from '../backups/moment.js';
import { RestoreDownload, DownloadQueue } from '../restores/download.js';
import { VolumeExport } from './export.js';
import type { VolumeGuard } from '../../tasks/volume-guard.js';
import { VolumeImport } from './import.js';
import { VolumeMeter } from './meter.js';
import type { VolumeStore } from './store.js';
import { TrashSource } from './trash-source.js';
import type { TrashCause } from './trash.js';
import type { VolumeDirectoryUsers } from './users.js';
import { copyFailure } from './waiting.js';
import { unlessAborted } from '../../common/abort.js';

const LIMITS = { transfers: 16, idleMs: 60_000 } as const;

interface Transfer {
  readonly work: VolumeExport | VolumeImport | TrashSource | RestoreDownload;
  /** Releases the transfer's hold on the volume, so that tasks can use it again. */
  release: () => void;
  readonly isRestore?: true;
  timer?: TimerHandle;
}

export interface TransferParts {
  readonly store: VolumeStore;
  readonly users: VolumeDirectoryUsers;
  readonly guard: Pick<VolumeGuard, 'mayBeUsed'>;
  readonly openMoment: (volume: VolumeDirectory) => VolumeMoment;
  readonly disks: readonly string[];
  readonly enforcesSize: boolean;
  readonly resticDir: string;
  readonly timers: Timers;
  readonly logger: Logger;
}

/** Serves the masters' calls that export, import, restore, measure or adopt volumes, and those about the trash. */
export class VolumeTransfers {
  private readonly parts: TransferParts;
  private readonly open: Map<string, Transfer> = new Map();
  private readonly downloads: DownloadQueue = new DownloadQueue();
  private readonly meter: VolumeMeter;

  constructor(parts: TransferParts) {
    this.parts = parts;
    this.meter = new VolumeMeter(parts.timers);
  }

  async serve(call: api.VolumeCall, signal: AbortSignal): Promise<Given<api.VolumeAnswer>> {
    const { store, users } = this.parts;
    const { verb, volume } = call;
    try {
      if (verb === 'LIST_ORPHANS')
        return { orphans: store.possibleOrphans(this.parts.disks, call.former_agent_ids) };
      if (verb === 'LIST_TRASH')
        return { trash: store.trash.list(call.trash_entry, call.offset), trash_ms: store.trash.keepMs };
      if (verb === 'PURGE')
        return await unlessAborted(store.trash.purge(call.trash_entry), signal).then(() => ({}));
      if (verb === 'MARK_RESTORED') {
        store.trash.markRestored(call.trash_entry);
        return {};
      }
      if (volume === undefined) throw new TepuiError('INVALID_ARGUMENT', "this call needs 'volume'");
      if (verb === 'MEASURE')
        return {
          used_mb: store.exists(volume)
            ? await unlessAborted(this.meter.usedMb(store.pathOf(volume)), signal)
            : 0,
        };
      if (verb === 'INSPECT')
        return { empty: store.isEmpty(volume) && (call.exact || !users.isUsed(store.pathOf(volume))) };
      if (verb !== 'ADOPT') return { transfer: await this.transfer(call, volume, signal) };
      // Refuse a directory that a task still uses. Masters restored from a backup may have forgotten the task.
      if (users.isUsed(call.directory)) throw inUse(volume);
      store.adopt(volume, call.directory);
      return {};
    } catch (error) {
      throw copyFailure(error);
    }
  }

  close(): void {
    this.meter.close();
    for (const key of this.open.keys()) this.end(key);
    this.parts.store.trash.close();
  }

  private transfer(
    call: api.VolumeCall,
    volume: VolumeDirectory,
    signal: AbortSignal,
  ): Promise<Partial<api.TransferReply>> | Partial<api.TransferReply> {
    const { store, users, timers } = this.parts;
    const { verb } = call;
    const directory = store.pathOf(volume);
    const key = `${directory}\0${call.transfer}`;
    if (verb === 'CLOSE') {
      this.end(key);
      return {};
    }
    const starts = verb === 'START_EXPORT' || verb === 'START_IMPORT' || verb === 'START_RESTORE';
    const transfer = this.open.get(key) ?? (starts ? this.start(call, volume) : lost(volume));
    this.open.set(key, transfer);
    transfer.timer?.cancel();
    transfer.timer = timers.after(LIMITS.idleMs, () => this.end(key));
    const { work } = transfer;
    if (work instanceof VolumeExport) {
      if (verb === 'START_EXPORT') return { in_use: work.moment === undefined && users.isWritten(directory) };
      return verb === 'READ' ? work.read(call.offset, signal) : lost(volume);
    }
    if (verb === 'START_IMPORT') return { offset: work.offset };
    if (verb === 'START_RESTORE' && work instanceof RestoreDownload) return work.progress();
    if (verb === 'START_RESTORE')
      return { offset: work.offset, done: work.state === 'staged' || work.state === 'committed' };
    if (verb === 'HOLD') return work.state === 'committed' ? {} : this.hold(transfer, directory);
    if (verb === 'WRITE' && work instanceof VolumeImport) return work.write(call, signal);
    if (verb !== 'COMMIT') return lost(volume);
    if (work.state !== 'committed') this.commit(work, volume, transfer.isRestore ? 'restore' : 'import');
    this.meter.forget(directory);
    transfer.release();
    return { offset: work.offset, done: true };
  }

  private hold(transfer: Transfer, directory: string): Partial<api.TransferReply> {
    const { users } = this.parts;
    const releaseEarlier = transfer.release;
    transfer.release = users.hold(directory, 'replace');
    releaseEarlier();
    return { in_use: users.hasTask(directory) };
  }

  private start(call: api.VolumeCall, volume: VolumeDirectory): Transfer {
    const { store, users, guard } = this.parts;
    const directory = store.pathOf(volume);
    if (call.verb === 'START_RESTORE' && call.backup_files !== undefined)
      return {
        work: this.startDownload(call, call.backup_files, volume),
        release: users.hold(directory, 'read'),
        isRestore: true,
      };
    if (
      [...this.open.values()].filter(({ work }) => !(work instanceof RestoreDownload)).length >=
      LIMITS.transfers
    )
      throw new TepuiError('OVERLOADED', `the agent is copying ${LIMITS.transfers} volumes`);
    if (call.verb === 'START_RESTORE') {
      // A trash entry cannot be renamed into a copy set, which is another file system. The master then streams the
      // files as an import.
      const work =
        call.trash_entry === '' || store.findMember(volume) !== undefined
          ? this.startImport(call, volume)
          : new TrashSource(store.trash, call.trash_entry);
      return { work, release: users.hold(directory, 'read'), isRestore: true };
    }
    if (call.verb === 'START_EXPORT' && call.trash_entry !== '') {
      const { files, release } = store.trash.borrow(call.trash_entry);
      return { work: new VolumeExport(files, true, call), release };
    }
    if (call.verb === 'START_EXPORT') {
      if (call.used && !store.exists(volume))
        throw new Error(`the directory of volume ${volume.id} is missing on its agent`);
      if (call.exact && (guard.mayBeUsed(volume) || users.isWritten(directory))) throw inUse(volume);
      const isInPlace = call.exact || call.allow_inconsistent === true;
      const source = isInPlace ? store.open(volume) : this.parts.openMoment(volume);
      const work = new VolumeExport(source, call.exact, call);
      return { work, release: users.hold(directory, call.exact ? 'write' : 'read') };
    }
    if (guard.mayBeUsed(volume) || users.isUsed(directory)) throw inUse(volume);
    if (!call.replace && !store.isEmpty(volume))
      throw new TepuiError('INVALID_ARGUMENT', `volume ${volume.id} has files; set \`replace\` to lose them`);
    return { work: this.startImport(call, volume), release: users.hold(directory, 'replace') };
  }

  private startImport(call: api.VolumeCall, volume: VolumeDirectory): VolumeImport {
    const { store, enforcesSize } = this.parts;
    const maxBytes = enforcesSize ? call.size_mb * MEGABYTE : Infinity;
    return new VolumeImport(store.stage(volume), {
      exact: call.exact,
      privileged: call.privileged,
      maxBytes,
    });
  }

  private startDownload(
    call: api.VolumeCall,
    files: api.BackupFiles,
    volume: VolumeDirectory,
  ): RestoreDownload {
    const { store, enforcesSize, resticDir } = this.parts;
    const maxBytes = enforcesSize ? call.size_mb * MEGABYTE : Infinity;
    const options = { files, resticDir, maxBytes, privileged: call.privileged };
    return this.downloads.add(() => new RestoreDownload(store.stageBeside(volume), options));
  }

  private commit(
    work: VolumeImport | TrashSource | RestoreDownload,
    volume: VolumeDirectory,
    cause: TrashCause,
  ): void {
    const { store, users, logger } = this.parts;
    if (work.state !== 'staged')
      throw new TepuiError('INVALID_ARGUMENT', `the import into volume ${volume.id} is not complete`);
    // Check again for tasks, since a running executor gets the volume of its next task without waiting.
    if (users.hasTask(store.pathOf(volume))) throw inUse(volume);
    store.swap(volume, work.staging, cause);
    work.state = 'committed';
    if (work instanceof TrashSource) store.trash.markRestored(work.entry);
    logger.info({ volume: volume.id, bytes: work.offset }, 'replaced the content of a volume');
  }

  private end(key: string): void {
    const transfer = this.open.get(key);
    if (transfer === undefined) return;
    this.open.delete(key);
    transfer.timer?.cancel();
    transfer.release();
    if (transfer.work instanceof RestoreDownload) this.downloads.remove(transfer.work);
    transfer.work.close()?.catch((error: unknown) => {
      this.parts.logger.warn({ error: String(error) }, 'cannot delete what an import left');
    });
  }
}

function inUse({ id }: VolumeDirectory): TepuiError {
  return new TepuiError('VOLUME_IN_USE', `a task, an export or an import uses volume ${id}`);
}

function lost({ id }: VolumeDirectory): never {
  throw new TepuiError('COPY_LOST', `the agent has given up this copy of volume ${id}, or was restarted`);
}
