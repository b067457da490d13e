import { mkdir, readFile } from 'node:fs/promises';
import path from 'node:path';
import { swapFile } from '../../../base/tools/index.js';
import { CATALOGUE_CHANGE, type api } from '../../../protocol/wire/index.js';

/** The shortest time between two writes of the file. */
const SAVE_INTERVAL_MS = 1000;

type Change = Omit<api.CatalogueChange, 'tasks'> & Partial<api.CatalogueChange>;

/** A copy of the service catalogue that is saved in a file, so that a restarted process has it while no master answers. */
export class CatalogueCopy {
  readonly services: Map<string, api.DiscoveredService> = new Map();
  /** The tasks on the cluster's network, by key. Only an agent's copy has any. */
  readonly tasks: Map<string, api.NetworkTask> = new Map();
  /** The masters' digest of this content, or empty if they sent none. */
  digest = '';
  private readonly file: string;
  private readonly warn: (message: string) => void;
  private timer: NodeJS.Timeout | null = null;
  private saving: Promise<void> = Promise.resolve();
  /** The save that waits for the running one. Later changes share it, so saves do not pile up behind a slow disk. */
  private nextSave: Promise<void> | undefined;
  private isSaved = true;
  private hasWarned = false;

  /** If `file` cannot be read or written, the copy calls `warn` and works from memory. */
  constructor(file: string, warn: (message: string) => void) {
    this.file = file;
    this.warn = warn;
  }

  /** Loads the copy from its file. Returns false if the file is missing or unusable. */
  async load(): Promise<boolean> {
    try {
      const saved = CATALOGUE_CHANGE.decode(await readFile(this.file));
      if (!saved.complete) throw new Error('it is incomplete');
      this.take(saved);
      return true;
    } catch (error) {
      const { code, message } = error as NodeJS.ErrnoException;
      if (code !== 'ENOENT') this.warn(`ignoring the saved catalogue ${this.file}: ${message}`);
      return false;
    }
  }

  apply(change: Change): void {
    this.take(change);
    this.isSaved = false;
    if (this.timer === null) this.saveAndRest();
  }

  /** Resolves when the last change is on disk. */
  async close(): Promise<void> {
    clearTimeout(this.timer ?? undefined);
    await this.save();
  }

  private take({ digest, complete, services, removed, tasks = [] }: Change): void {
    for (const entries of [this.services, this.tasks]) {
      if (complete) entries.clear();
      for (const key of removed) entries.delete(key);
    }
    for (const task of tasks) this.tasks.set(task.key, task);
    for (const service of services) this.services.set(service.name, service);
    this.digest = digest;
  }

  private saveAndRest(): void {
    void this.save();
    this.timer = setTimeout(() => {
      this.timer = null;
      if (!this.isSaved) this.saveAndRest();
    }, SAVE_INTERVAL_MS).unref();
  }

  private save(): Promise<void> {
    this.nextSave ??= this.saving.then(() => {
      this.nextSave = undefined;
      return this.isSaved ? undefined : this.write();
    });
    return (this.saving = this.nextSave);
  }

  private async write(): Promise<void> {
    const { digest, file } = this;
    this.isSaved = true;
    try {
      const bytes = CATALOGUE_CHANGE.encode({
        digest,
        complete: true,
        services: [...this.services.values()],
        removed: [],
        tasks: [...this.tasks.values()],
      });
      await mkdir(path.dirname(file), { recursive: true, mode: 0o700 });
      await swapFile(file, bytes, { mode: 0o600, flush: true });
      this.hasWarned = false;
    } catch (error) {
      this.isSaved = false;
      if (!this.hasWarned) this.warn(`cannot save the catalogue in ${file}: ${(error as Error).message}`);
      this.hasWarned = true;
    }
  }
}
