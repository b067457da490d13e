import fs from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { MEGABYTE, TepuiError } from '../../../base/primitives/index.js';
import { EMPTY_MARKER, Repository } from '../../../workloads/restic/index.js';
import { syncFileSystem } from '../../../base/tools/index.js';
import { required, type api } from '../../../protocol/wire/index.js';
import { makeRoot, measureTrees, removeTree } from '../../common/confined/index.js';
import { copyFailure } from '../volumes/waiting.js';
import { checkListing } from './listing.js';
import { stageReplay } from './replay.js';
import { restoreWrapper, sanitizeTree, setRootOwnerAndMode } from './untrusted-tree.js';

/**
 * The limits of downloads. After measuring a download's size, the agent rests for `restFactor` times as long as that
 * took.
 */
const LIMITS = { atOnce: 2, waiting: 256, measureMs: 500, restFactor: 10 } as const;

export interface RestoreDownloadOptions {
  readonly files: api.BackupFiles;
  readonly resticDir: string;
  readonly maxBytes: number;
  readonly privileged: boolean;
}

/** Downloads one backup's files into a staging directory beside their volume. */
export class RestoreDownload {
  /** The directory with the downloaded files. It gets the backup's mode, so it lies in one that only the agent can enter. */
  readonly staging: string;
  state: 'receiving' | 'staged' | 'committed' = 'receiving';
  offset = 0;
  private readonly enclosure: string;
  private readonly options: RestoreDownloadOptions;
  private readonly stopped: AbortController = new AbortController();
  private work: Promise<void> | undefined;
  private failure: TepuiError | null = null;
  private totalBytes = 0;
  /** The size of the backup without its log. Set only in a point-in-time recovery, once the backup is downloaded. */
  private baseBytes: number | undefined;
  private warnings: string[] = [];

  constructor(enclosure: string, options: RestoreDownloadOptions) {
    this.enclosure = path.resolve(enclosure);
    this.staging = path.join(this.enclosure, 'files');
    this.options = options;
  }

  /** Runs the download. It never rejects: after a failure, `progress` throws the error. */
  run(): Promise<void> {
    this.work = this.stage().catch(async (error: unknown) => {
      // Delete the files at once, since they may have filled the disk.
      await removeTree(this.enclosure).catch(() => {});
      this.failure = copyFailure(error);
    });
    return this.work;
  }

  progress(): Partial<api.TransferReply> {
    if (this.failure !== null) throw this.failure;
    const { offset, totalBytes, warnings } = this;
    return { offset, total_bytes: totalBytes, done: this.state !== 'receiving', warnings };
  }

  /** Stops the download and deletes its files, unless they have been moved into the volume. */
  async close(): Promise<void> {
    this.stopped.abort();
    await this.work;
    await removeTree(this.enclosure);
  }

  private async stage(): Promise<void> {
    const { files, resticDir, privileged } = this.options;
    const { signal } = this.stopped;
    const repository = new Repository(required(files.repository, 'repository'), resticDir, signal);
    await repository.run(['ls', '--json', '--no-lock', '--', files.id], {
      read: async (listing) => void (this.totalBytes = await checkListing(listing)),
    });
    makeRoot(this.staging);
    const wrapper = await restoreWrapper(this.enclosure);
    const restored = new AbortController();
    const watching = this.watchSize(restored.signal);
    await repository
      .restore(files.id, this.staging, { wrapper })
      .then(() => this.addReplay(wrapper))
      .finally(() => restored.abort());
    await watching;
    await this.checkSize(signal, files.replay?.needs_headroom);
    const marker = path.join(this.staging, EMPTY_MARKER);
    if (fs.lstatSync(marker, { throwIfNoEntry: false })?.isFile() === true) fs.unlinkSync(marker);
    this.warnings = await sanitizeTree(this.staging, privileged, signal);
    setRootOwnerAndMode(this.staging, files.root);
    await syncFileSystem(this.enclosure, signal);
    this.offset = this.totalBytes;
    this.state = 'staged';
  }

  private async addReplay(wrapper: readonly string[]): Promise<void> {
    const {
      files: { replay },
      resticDir,
    } = this.options;
    if (replay === undefined) return;
    this.baseBytes = await this.measure(this.stopped.signal);
    const repository = new Repository(
      required(replay.repository, 'repository'),
      resticDir,
      this.stopped.signal,
    );
    const stage = (): Promise<void> => stageReplay({ replay, repository, volume: this.staging, wrapper });
    // Retry once, since the leader may just have been removing a superseded snapshot.
    await stage().catch(stage);
  }

  /**
   * Measures the download periodically, and aborts it if it is too large. A listing's sizes may be false, and restic
   * 0.14 reports no progress.
   */
  private async watchSize(signal: AbortSignal): Promise<void> {
    try {
      for (let tookMs = 0; ;) {
        await sleep(LIMITS.measureMs + LIMITS.restFactor * tookMs, undefined, { signal });
        const startedMs = performance.now();
        await this.checkSize(signal);
        tookMs = performance.now() - startedMs;
      }
    } catch (error) {
      if (!signal.aborted) this.stopped.abort(error);
    }
  }

  private async measure(signal: AbortSignal): Promise<number> {
    return (await measureTrees([this.staging], signal)).get(this.staging) ?? 0;
  }

  private async checkSize(signal: AbortSignal, withHeadroom: boolean = false): Promise<void> {
    const { maxBytes } = this.options;
    const bytes = await this.measure(signal);
    this.offset = Math.min(bytes, this.totalBytes);
    // Estimate the final size, assuming that replaying the database's log adds as much data as the log has.
    const neededBytes = 2 * bytes - (this.baseBytes ?? bytes);
    if ((withHeadroom ? neededBytes : bytes) <= maxBytes) return;
    const size = `the volume's size of ${maxBytes / MEGABYTE} MB`;
    if (this.baseBytes === undefined)
      throw new Error(`the files take more than ${size}; make it larger first`);
    throw new Error(
      `the backup, its log and their replay need at least ${Math.ceil(neededBytes / MEGABYTE)} MB, which is more than ${size}. Enlarge the volume with \`tepui volumes resize\` or, for a package, \`tepui upgrade NAME --set disk=SIZE\`, and recover again. For a copy of a package, add --set disk=SIZE instead`,
    );
  }
}

/** Limits how many downloads run at once, since each restic process needs 100 MB or more. */
export class DownloadQueue {
  private readonly waiting: Set<RestoreDownload> = new Set();
  private workers = 0;

  /**
   * Creates and queues a download. If the queue is full, it throws OVERLOADED without calling `create`, and the leader
   * asks again.
   */
  add(create: () => RestoreDownload): RestoreDownload {
    if (this.waiting.size >= LIMITS.waiting)
      throw new TepuiError(
        'OVERLOADED',
        `${LIMITS.waiting} other backups wait to be downloaded; this one follows them`,
      );
    const download = create();
    this.waiting.add(download);
    if (this.workers < LIMITS.atOnce) void this.work();
    return download;
  }

  remove(download: RestoreDownload): void {
    this.waiting.delete(download);
  }

  private async work(): Promise<void> {
    this.workers++;
    for (const download of this.waiting) {
      this.waiting.delete(download);
      await download.run();
    }
    this.workers--;
  }
}
