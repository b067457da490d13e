import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import {
  index,
  unindex,
  type Clock,
  type Logger,
  type TimerHandle,
  type Timers,
} from '../../../base/primitives/index.js';
import { KeyedMutex } from '../../../base/tools/index.js';
import { makeRootInThread, removeTree } from '../../common/confined/index.js';
import type { SandboxDescription } from '../logs/describe.js';
import type { SandboxRecords } from '../logs/records.js';
import type { SandboxSettings } from '../logs/settings.js';
import { directoriesIn, listSandboxes, type AgentDirectory } from '../../common/names.js';
import type { TaskRef } from '../../common/types.js';

interface Ports {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly logger: Logger;
  readonly owners?: {
    readonly records: SandboxRecords;
    readonly describe: (process: TaskRef) => SandboxDescription | undefined;
  };
}

const CHECK_MS = 10_000;
/** A deletion takes several turns of the event loop, so a single one would fall behind a stream of short tasks. */
const DELETIONS_AT_ONCE = 8;

/** Creates sandboxes. Keeps those of ended tasks for inspection, and deletes the oldest by count, age and free disk space. */
export class Sandboxes {
  readonly deletions = { succeeded: 0, failed: 0 };
  private readonly directory: AgentDirectory;
  private readonly settings: SandboxSettings;
  private readonly ports: Ports;
  /** Maps the path of each ended task's sandbox to the Unix time of the end in milliseconds. The oldest comes first. */
  private readonly ended: Map<string, number> = new Map();
  /** Maps each framework's directory to its sandboxes in use. It is not removed while it has any, even one not yet created. */
  private readonly inUse: Map<string, Set<string>> = new Map();
  /** Orders the work on each path, so that a deletion never meets the next sandbox of that path. */
  private readonly byPath: KeyedMutex = new KeyedMutex();
  private lastRenewal: Promise<unknown> = Promise.resolve();
  private timer: TimerHandle | null = null;
  private deleting = 0;
  private closed = false;

  constructor(directory: AgentDirectory, settings: SandboxSettings, ports: Ports) {
    this.directory = directory;
    this.settings = settings;
    this.ports = ports;
  }

  /** How many sandboxes of ended tasks are still there. */
  get kept(): number {
    return this.ended.size;
  }

  /** The age at which a sandbox is deleted, with the disk as full as it is now. */
  allowedAgeMs(): number {
    const { maxAgeMs, minAgeMs, minFreePercent } = this.settings;
    return freePercent(this.directory.tasks) < minFreePercent ? Math.min(minAgeMs, maxAgeMs) : maxAgeMs;
  }

  /** Schedules the deletion of the sandboxes not `inUse`, and removes empty framework directories. Call it before any start. */
  load(inUse: Iterable<string>): void {
    const used = new Set(inUse);
    for (const sandbox of used) index(this.inUse, path.dirname(sandbox), sandbox);
    for (const framework of directoriesIn(this.directory.tasks))
      if (fs.readdirSync(framework).length === 0) fs.rmdirSync(framework);
    const found = listSandboxes(this.directory)
      .filter((sandbox) => !used.has(sandbox))
      .map((sandbox) => ({ sandbox, changedMs: fs.statSync(sandbox).mtimeMs }));
    for (const { sandbox, changedMs } of found.sort((a, b) => a.changedMs - b.changedMs))
      this.ended.set(sandbox, changedMs);
    this.trim();
  }

  /** Creates an empty sandbox. An existing one, from an earlier task or an interrupted fetch, is renamed and kept. */
  renew(sandbox: string, process?: TaskRef): Promise<void> {
    const { owners } = this.ports;
    const description = process && owners?.describe(process);
    this.ended.delete(sandbox);
    index(this.inUse, path.dirname(sandbox), sandbox);
    const made = this.byPath.run(sandbox, async () => {
      await this.byPath.settled(path.dirname(sandbox));
      if (fs.existsSync(sandbox)) {
        const aside = await moveAside(sandbox);
        owners?.records.moved(sandbox, aside);
        await this.retire(aside);
      }
      if (description !== undefined) owners?.records.created(sandbox, description);
      await makeRootInThread(sandbox);
    });
    // The calls settle in their order, so that tasks start in the order of their launches.
    this.lastRenewal = Promise.allSettled([this.lastRenewal, made]).then(() => undefined);
    return this.lastRenewal.then(() => made);
  }

  /** Starts the retention of a sandbox whose task or executor is gone. Never rejects. */
  async retire(sandbox: string): Promise<void> {
    const nowMs = this.ports.clock.wallMs();
    unindex(this.inUse, path.dirname(sandbox), sandbox);
    this.ended.delete(sandbox);
    this.ended.set(sandbox, nowMs);
    this.ports.owners?.records.retired(sandbox);
    this.trim();
    // Set the mtime, which the next agent process reads as the end time. This fails if the task never had a sandbox.
    await fs.promises.lutimes(sandbox, nowMs / 1000, nowMs / 1000).catch(() => {});
  }

  /** Deletes the oldest ended task's sandbox to free disk space, unless it is younger than `minAgeMs`. Returns whether it did. */
  async reclaim(): Promise<boolean> {
    const [sandbox, endedMs] = this.ended.entries().next().value ?? [];
    const { minAgeMs, minFreePercent } = this.settings;
    if (sandbox === undefined || minFreePercent === 0 || this.ports.clock.wallMs() - endedMs! < minAgeMs)
      return false;
    this.ended.delete(sandbox);
    await this.delete(sandbox);
    return true;
  }

  close(): void {
    this.closed = true;
    this.timer?.cancel();
  }

  private trim(): void {
    const [oldest] = this.ended;
    // Freeing disk space takes one deletion at a time, since each may be enough.
    const most = this.ended.size > this.settings.maxCount ? DELETIONS_AT_ONCE : 1;
    if (this.deleting >= most || this.closed || oldest === undefined) return;
    const [sandbox, endedMs] = oldest;
    if (!this.isDue(this.ports.clock.wallMs() - endedMs)) {
      this.timer ??= this.ports.timers.after(CHECK_MS, () => {
        this.timer = null;
        this.trim();
      });
      return;
    }
    this.ended.delete(sandbox);
    this.deleting++;
    void this.delete(sandbox)
      .catch((error: unknown) =>
        this.ports.logger.warn({ sandbox, error: String(error) }, 'cannot delete a sandbox'),
      )
      .then(() => {
        this.deleting--;
        this.trim();
      });
  }

  private async delete(sandbox: string): Promise<void> {
    const inPlace = ({ code }: NodeJS.ErrnoException): string | null => (code === 'ENOENT' ? null : sandbox);
    try {
      this.ports.owners?.records.deleting(sandbox);
      // Rename first, to free the path for a new task. If a full disk refuses the rename, delete the sandbox in place.
      const directory = await this.byPath.run(sandbox, () => moveAside(sandbox).catch(inPlace));
      if (directory !== null) await removeTree(directory);
      await this.byPath.run(path.dirname(sandbox), () => this.removeIfUnused(path.dirname(sandbox)));
      this.deletions.succeeded++;
    } catch (error) {
      this.deletions.failed++;
      throw error;
    }
  }

  private async removeIfUnused(directory: string): Promise<void> {
    // This fails if the framework has other sandboxes.
    if (!this.closed && !this.inUse.has(directory)) await fs.promises.rmdir(directory).catch(() => {});
  }

  private isDue(ageMs: number): boolean {
    const { maxCount, maxAgeMs, minAgeMs, minFreePercent } = this.settings;
    if (this.ended.size > maxCount || ageMs >= maxAgeMs) return true;
    return ageMs >= minAgeMs && freePercent(this.directory.tasks) < minFreePercent;
  }
}

function freePercent(directory: string): number {
  try {
    const { bavail, blocks } = fs.statfsSync(directory);
    return (100 * bavail) / blocks;
  } catch {
    return 100;
  }
}

/** Renames a sandbox, and returns the new path. The suffix is one that `fileName` never yields. */
async function moveAside(sandbox: string): Promise<string> {
  const aside = `${sandbox.replace(/~[0-9a-f]{12}$/, '')}~${randomBytes(6).toString('hex')}`;
  await fs.promises.rename(sandbox, aside);
  return aside;
}
