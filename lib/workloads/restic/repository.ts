import { chmod } from 'node:fs/promises';
import { createInterface } from 'node:readline';
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { TepuiError } from '../../base/primitives/index.js';
import type { api } from '../../protocol/wire/index.js';
import { parseBatches, type ArchiveBatch } from './archive/files.js';
import { isDeadLock, resticCause } from './failures.js';
import {
  backupTags,
  parseSnapshot,
  type BackupLabels,
  type ResticSnapshot,
  type StoredBackup,
} from './layout.js';
import { repositoryUrl, runRestic, type ResticRunOptions } from './process.js';

const SHORT = { timeoutMs: 120_000 } as const;
const PROBE = '@probe';
const IDS_PER_COMMAND = 1_000;

export interface SaveOptions extends BackupLabels, Pick<ResticRunOptions, 'wrapper'> {
  readonly name: string;
  /** What to save: a directory, whose entries go to the snapshot's root, or a stream, which becomes one file. */
  readonly from: string | Readable;
  /** The name of the file that a stream is saved as. Default: `dump`. */
  readonly fileName?: string;
  /** Further flags of `restic backup`. */
  readonly flags?: readonly string[];
  readonly progress?: (doneBytes: number, totalBytes: number) => void;
}

export interface SavedSnapshot {
  /** The first eight characters of the snapshot's id. */
  readonly id: string;
  readonly bytes: number;
  /** restic's warnings, if it has left out files that it could not read. */
  readonly unread: string | null;
}

/** A line of `restic backup --json`. */
interface BackupMessage {
  readonly message_type?: string;
  readonly bytes_done?: number;
  readonly total_bytes?: number;
  readonly total_bytes_processed?: number;
  readonly snapshot_id?: string;
}

/** One restic repository. Each method throws BACKUP_FAILED with the cause and the remedy, or the signal's reason. */
export class Repository {
  private readonly access: api.RepositoryAccess;
  private readonly workDir: string;
  private readonly signal: AbortSignal | undefined;
  private readonly cores: number | undefined;

  /** `workDir` gets restic's cache and temporary files, and belongs to this process alone. */
  constructor(access: api.RepositoryAccess, workDir: string, signal?: AbortSignal, cores?: number) {
    this.access = access;
    this.workDir = workDir;
    this.signal = signal;
    this.cores = cores;
  }

  /**
   * Runs any restic command. If the repository is locked, it removes a dead process's lock (unless `keepsLocks` is set)
   * and tries once more.
   */
  async run(
    args: readonly string[],
    options: ResticRunOptions & { readonly keepsLocks?: boolean } = {},
  ): Promise<string | null> {
    const attempt = (): Promise<string | null> =>
      runRestic(this.access, this.workDir, args, { signal: this.signal, cores: this.cores, ...options });
    try {
      return await attempt();
    } catch (error) {
      if (resticCause(error) !== 'locked') throw error;
      if (isDeadLock(error) && options.keepsLocks !== true) await this.run(['unlock'], SHORT);
      // Do not retry with an input stream, which cannot be read twice.
      if (options.input !== undefined) throw error;
      return attempt();
    }
  }

  /** Returns whether the repository exists. Throws if the password is wrong. */
  async exists(): Promise<boolean> {
    try {
      await this.run(['cat', 'config', '--no-lock', '--no-cache'], SHORT);
      return true;
    } catch (error) {
      if (resticCause(error) === 'missing') return false;
      throw error;
    }
  }

  async createIfMissing(): Promise<void> {
    if (await this.exists()) return;
    await this.run(['init'], SHORT);
    const url = repositoryUrl(this.access);
    // If the group can read `config`, restic makes all new files group-readable, so masters can read root's files.
    if (url.startsWith('/')) await chmod(`${url}/config`, 0o440);
  }

  /** Lists the backups, newest first. */
  async list(): Promise<StoredBackup[]> {
    return (await this.query<ResticSnapshot>(['snapshots']))
      .flatMap((one) => parseSnapshot(one) ?? [])
      .sort((a, b) => b.timeMs - a.timeMs);
  }

  /** Lists the batches in a repository of archives, or only those of `archive`. */
  async listBatches(archive?: string): Promise<ArchiveBatch[]> {
    return parseBatches(
      await this.query(['snapshots', ...(archive === undefined ? [] : [`--host=${archive}`])]),
    );
  }

  /** Runs a read-only command that prints a JSON list, and returns the list. */
  async query<Item>(args: readonly string[]): Promise<Item[]> {
    let output = '';
    const read = async (stdout: Readable): Promise<void> => void (output = await text(stdout));
    await this.run([...args, '--json', '--no-lock'], { ...SHORT, read });
    return (JSON.parse(output || 'null') as Item[] | null) ?? [];
  }

  async save(options: SaveOptions): Promise<SavedSnapshot> {
    const { name, from, flags = [], progress } = options;
    let summary: BackupMessage = {};
    let readBytes = 0;
    const doneBytes = (): number => readBytes;
    const read = async (input: Readable): Promise<void> => {
      for await (const line of createInterface({ input })) {
        const message = line.startsWith('{') ? (JSON.parse(line) as BackupMessage) : {};
        readBytes = message.bytes_done ?? readBytes;
        if (message.message_type === 'status') progress?.(message.bytes_done ?? 0, message.total_bytes ?? 0);
        if (message.message_type === 'summary') summary = message;
      }
    };
    const args = ['backup', '--json', `--host=${name}`, `--tag=${backupTags(options).join(',')}`, ...flags];
    const unread = await (typeof from === 'string'
      ? this.run([...args, '.'], { cwd: from, wrapper: options.wrapper, read, doneBytes })
      : this.run([...args, '--stdin', `--stdin-filename=${options.fileName ?? 'dump'}`], {
          input: from,
          doneBytes,
          read,
          ...(name === PROBE && SHORT),
        }));
    if (summary.snapshot_id === undefined)
      throw new TepuiError('BACKUP_FAILED', 'restic has saved no snapshot');
    return { id: summary.snapshot_id.slice(0, 8), bytes: summary.total_bytes_processed ?? 0, unread };
  }

  /** Tests write access by saving a few bytes as the run `id`. */
  async probe(id: string): Promise<void> {
    await this.save({
      name: PROBE,
      kind: 'dump',
      run: id,
      from: Readable.from(['probe']),
      flags: ['--no-cache'],
    });
  }

  /** Restores a snapshot to a directory. It takes no lock, so it works on a full, locked or read-only repository. */
  async restore(id: string, directory: string, options: ResticRunOptions = {}): Promise<void> {
    const args = ['--no-lock', `--target=${directory}`, '--', id];
    await this.run(['restore', '--sparse', ...args], options).catch((error: unknown) => {
      // restic 0.14 has no `--sparse`, so try again without it.
      if (!String(error).includes('unknown flag: --sparse')) throw error;
      return this.run(['restore', ...args], options);
    });
  }

  /** Removes snapshots. Their data stays until `restic prune`. */
  async forget(ids: readonly string[]): Promise<void> {
    for (let at = 0; at < ids.length; at += IDS_PER_COMMAND)
      await this.run(['forget', '--', ...ids.slice(at, at + IDS_PER_COMMAND)]);
  }
}
