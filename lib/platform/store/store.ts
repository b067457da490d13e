import path from 'node:path';
import type { MasterContext } from '../../cluster/master/index.js';
import type { api } from '../../protocol/wire/index.js';
import { ArchiveStore, SOFTWARE_DIRECTORY, type SoftwareConfig } from './archives/archives.js';
import { StorePeers, type PeerDialing } from './copies/peers.js';
import type { FilesConfig } from './tasks/ledger.js';
import { FILES_DIRECTORY, TaskFileStore } from './tasks/task-files.js';

/**
 * The store's directories in a master's data directory, and in a backup of the cluster. Each exists only once it has a
 * file.
 */
export const STORE_DIRECTORIES: readonly string[] = [SOFTWARE_DIRECTORY, FILES_DIRECTORY];

interface FileStoreConfig {
  readonly dataDir: string;
  readonly software: SoftwareConfig;
  readonly files: FilesConfig;
}

/**
 * A master's store of files. Archives and tasks' files are kept and copied alike, and differ in their records, rights
 * and limits.
 */
export class FileStore {
  readonly archives: ArchiveStore;
  readonly tasks: TaskFileStore;
  private readonly peers: StorePeers;

  constructor(context: MasterContext, { dataDir, software, files }: FileStoreConfig, dialing: PeerDialing) {
    this.peers = new StorePeers(context.replica, dialing);
    this.archives = new ArchiveStore(context, dataDir, software, this.peers);
    this.tasks = new TaskFileStore(context, dataDir, files, this.peers);
  }

  /** Starts the store, and returns a function that stops it. `archivesInUse` returns the checksums that specs name. */
  start(archivesInUse: () => ReadonlySet<string>): () => void {
    const stops = [this.archives.start(archivesInUse), this.tasks.start(), () => this.peers.close()];
    return () => stops.forEach((stop) => stop());
  }

  /** Creates `STORE_DIRECTORIES` in a backup's `directory`, with hard links to the files. */
  async linkInto(directory: string): Promise<void> {
    await this.archives.mirror.linkInto(path.join(directory, SOFTWARE_DIRECTORY));
    await this.tasks.mirror.linkInto(path.join(directory, FILES_DIRECTORY));
  }

  /** Reads a task's return value from any master, without checking rights. Rejects with FILE_MISSING or TOO_LARGE. */
  readSmall(reference: Pick<api.FileReference, 'sha256'>): Promise<Uint8Array> {
    return this.tasks.readSmall(reference.sha256);
  }
}
