import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import {
  TepuiError,
  repeat,
  type Clock,
  type Logger,
  type TimerHandle,
  type Timers,
} from '../../../base/primitives/index.js';
import { syncDirectorySync } from '../../../base/tools/index.js';
import { TRASH_PAGE_ENTRIES, type api, type mesos } from '../../../protocol/wire/index.js';
import { makeRoot, measureTrees, moveRoot, removeTree } from '../../common/confined/index.js';
import { shortageIn } from '../../common/disk-probe.js';
import { directoriesIn } from '../../common/names.js';
import { withoutGate } from './gates.js';
import type { VolumeSettings } from './settings.js';

/** The trash's directory. It lies beside the volumes, and so on their file system. No volume's name starts with a dot. */
const TRASH = '.trash';
const RECORD = 'entry.json';
const FILES = 'data';
const LIMITS = { checkMs: 1_000, restored: 100 } as const;

export interface TrashPorts {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly logger: Logger;
}

/** Why files are in the trash. `failover` marks a former primary's volume, which only a purge or a restore deletes. */
export type TrashCause = 'removal' | 'import' | 'restore' | 'failover';

interface EntryRecord {
  /** Why the files are in the trash. Absent if the agent crashed in the middle of a swap. */
  readonly cause?: TrashCause | undefined;
  readonly volumeId: string;
  readonly trashedMs: number;
  readonly resource?: mesos.Resource | undefined;
}

interface Entry extends EntryRecord {
  readonly id: string;
  readonly directory: string;
  bytes?: number | undefined;
  /** The number of restores that are reading the entry. */
  readers: number;
}

/**
 * Keeps the files of removed and replaced volumes, in directories that only the agent can enter. An entry counts while it
 * has both its record and its files. The record is written first and deleted first, so a crash never leaves half a volume.
 */
export class AgentTrash {
  private readonly settings: VolumeSettings;
  private readonly ports: TrashPorts;
  /** The entries, oldest first. */
  private entries: Entry[] = [];
  /** The entries that were restored lately, for a client that repeats a restore because it missed the reply. */
  private restored: Entry[] = [];
  private readonly deletions: Set<Promise<void>> = new Set();
  private readonly closed: AbortController = new AbortController();
  private measuring: Promise<void> = Promise.resolve();
  private timer: TimerHandle | null = null;

  constructor(settings: VolumeSettings, ports: TrashPorts) {
    this.settings = settings;
    this.ports = ports;
  }

  get keepMs(): number {
    return this.settings.trashMs;
  }

  /**
   * Loads the trash that earlier agent processes left in these parent directories of volumes, and deletes incomplete
   * entries.
   */
  load(parents: Iterable<string>): void {
    for (const directory of [...parents].flatMap((parent) => directoriesIn(path.join(parent, TRASH)))) {
      if ([RECORD, FILES].every((name) => fs.existsSync(path.join(directory, name))))
        this.add(directory, readRecord(directory));
      else this.erase(directory).catch((error: unknown) => this.warn(error));
    }
    this.entries.sort((a, b) => a.trashedMs - b.trashedMs);
  }

  /**
   * Moves `files`, the content of the directory `volume`, into the trash. If the trash is off or the disk is full, they
   * stay in place.
   */
  put(volume: string, files: string, resource: mesos.Resource | undefined, cause?: TrashCause): void {
    if (this.keepMs === 0 && cause !== 'failover') return;
    const { dir: parent, base } = path.parse(withoutGate(volume));
    const trash = path.join(parent, TRASH);
    const directory = path.join(trash, randomBytes(6).toString('hex'));
    const record = {
      volumeId: base.replace(/@\d+$/, ''),
      trashedMs: this.ports.clock.wallMs(),
      resource,
      cause,
    };
    try {
      for (const one of [trash, directory]) makeRoot(one);
      fs.writeFileSync(path.join(directory, RECORD), JSON.stringify(record), { flush: true });
      for (const one of [directory, trash, parent]) syncDirectorySync(one);
      moveRoot(files, path.join(directory, FILES));
    } catch (error) {
      this.erase(directory).catch((failure: unknown) => this.warn(failure));
      if (cause === 'failover' || !['ENOSPC', 'EDQUOT'].includes((error as NodeJS.ErrnoException).code ?? ''))
        throw error;
      return this.ports.logger.warn({ volume }, 'the disk is too full to keep a volume in the trash');
    }
    this.add(directory, record);
    for (const one of [directory, path.dirname(files)]) syncDirectorySync(one);
    this.ports.logger.info({ volume, directory }, 'moved the files of a volume to the trash');
  }

  /**
   * Returns a page of entries, without the `skipped` newest. With an id, returns that entry, even if it was just
   * restored.
   */
  list(id = '', skipped = 0): api.VolumeAnswerTrashed[] {
    const found =
      id === ''
        ? this.entries.slice(-skipped - TRASH_PAGE_ENTRIES, -skipped || undefined)
        : [...this.entries, ...this.restored].filter((one) => one.id === id);
    return found.map((entry) => ({
      id: entry.id,
      volume_id: entry.volumeId,
      trashed_ms: entry.trashedMs,
      restored: this.restored.includes(entry),
      ...(entry.cause && { cause: entry.cause }),
      ...(entry.resource && { resource: entry.resource }),
      ...(entry.bytes !== undefined && { bytes: entry.bytes }),
    }));
  }

  /** Returns an entry's files, and protects them from deletion until `release`, which must be called exactly once. */
  borrow(id: string): { readonly files: string; readonly release: () => void } {
    const entry = this.entries.find((one) => one.id === id);
    if (entry === undefined) throw new TepuiError('NOT_IN_TRASH', `the trash no longer has the entry ${id}`);
    entry.readers++;
    return { files: path.join(entry.directory, FILES), release: () => void entry.readers-- };
  }

  /** Deletes an entry whose files are in a volume again, and remembers that it was restored. */
  markRestored(id: string): void {
    const entry = this.entries.find((one) => one.id === id);
    if (entry === undefined) return;
    this.restored = [...this.restored, entry].slice(-LIMITS.restored);
    this.delete(entry, 'it was restored').catch((error: unknown) => this.warn(error));
  }

  async purge(id: string): Promise<void> {
    const entry = this.entries.find((one) => one.id === id);
    if (entry === undefined) return;
    if (entry.readers > 0) throw new TepuiError('VOLUME_IN_USE', `the entry ${id} is being restored`);
    await this.delete(entry, 'it was purged');
  }

  /** Deletes the oldest entry on the disk of `directory`, or awaits a running deletion. False if there is neither. */
  async reclaim(directory: string): Promise<boolean> {
    if (this.deletions.size > 0) {
      await Promise.allSettled(this.deletions);
      return true;
    }
    const device = deviceOf(directory);
    const oldest = this.entries.find((one) => isDisposable(one) && deviceOf(one.directory) === device);
    if (oldest !== undefined) await this.delete(oldest, 'the disk needs the space');
    return oldest !== undefined;
  }

  close(): void {
    this.closed.abort();
    this.timer?.cancel();
  }

  private add(directory: string, record: EntryRecord): void {
    const entry: Entry = { ...record, id: path.basename(directory), directory, readers: 0 };
    const { signal } = this.closed;
    this.entries.push(entry);
    if (signal.aborted) return;
    this.timer ??= repeat(this.ports.timers, LIMITS.checkMs, () => {
      this.trim().catch((error: unknown) => this.warn(error));
    });
    this.measuring = this.measuring
      .then(async () => {
        if (!signal.aborted) entry.bytes = (await measureTrees([directory], signal)).get(directory);
      })
      .catch(() => {});
  }

  /**
   * Deletes expired entries, and the oldest ones on a disk with less than `trashMinFreeMb`: one at a time, since each may free
   * enough.
   */
  private async trim(): Promise<void> {
    while (this.deletions.size === 0 && !this.closed.signal.aborted) {
      const unused = this.entries.filter(isDisposable);
      const nowMs = this.ports.clock.wallMs();
      const expired = unused.find(({ trashedMs }) => nowMs - trashedMs >= this.keepMs);
      const places = new Set(unused.map(({ directory }) => path.dirname(directory)));
      const short = [...places].find((one) => this.isShortOfSpace(one));
      if (expired !== undefined) await this.delete(expired, 'its time is over');
      else if (short === undefined || !(await this.reclaim(short))) return;
    }
  }

  private isShortOfSpace(directory: string): boolean {
    const { trashMinFreeMb: minFreeMb = 0 } = this.settings;
    if (minFreeMb === 0 || !fs.existsSync(directory)) return false;
    return shortageIn(fs.statfsSync(directory), { minFreeMb }, 1) !== null;
  }

  private delete(entry: Entry, why: string): Promise<void> {
    this.entries = this.entries.filter((one) => one !== entry);
    this.ports.logger.info({ volume: entry.volumeId, entry: entry.id, why }, 'a volume leaves the trash');
    return this.erase(entry.directory);
  }

  private async erase(directory: string): Promise<void> {
    if (fs.existsSync(path.join(directory, RECORD))) {
      fs.unlinkSync(path.join(directory, RECORD));
      syncDirectorySync(directory);
    }
    const deletion = removeTree(directory);
    this.deletions.add(deletion);
    await deletion.finally(() => this.deletions.delete(deletion));
  }

  private warn(error: unknown): void {
    this.ports.logger.warn({ error: String(error) }, 'cannot delete a volume from the trash');
  }
}

/** Reads an entry's record. If it is damaged, returns one without a role, so that the files are still kept. */
function readRecord(directory: string): EntryRecord {
  try {
    return JSON.parse(fs.readFileSync(path.join(directory, RECORD), 'utf8')) as EntryRecord;
  } catch {
    return { volumeId: path.basename(directory), trashedMs: Math.floor(fs.statSync(directory).mtimeMs) };
  }
}

function isDisposable({ readers, cause }: Entry): boolean {
  return readers === 0 && cause !== 'failover';
}

function deviceOf(directory: string): number | undefined {
  return fs.statSync(directory, { throwIfNoEntry: false })?.dev;
}
