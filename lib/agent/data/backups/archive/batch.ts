import { randomUUID } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import { fileKey, fileTag, type ArchivedFile, type Repository } from '../../../../workloads/restic/index.js';
import { removeTree } from '../../../common/confined/index.js';
import type { Spool, SpooledFile } from './spool.js';

export const BATCH_LIMITS = { files: 120, bytes: 128 * 2 ** 20, ageMs: 3_600_000 } as const;

/**
 * A directory with copies of the latest spooled files, out of the task's reach. Each restic snapshot has the whole
 * batch, though restic reads only the new files. So earlier snapshots can be removed, and a recovery runs restic once
 * per batch, not per file.
 */
export class SpoolBatch {
  private readonly id: string = randomUUID();
  private readonly directory: string;
  private readonly begunMs: number;
  private readonly files: Map<string, ArchivedFile> = new Map();
  private bytes = 0;
  private lastSnapshot: string | undefined;

  constructor(parent: string, nowMs: number) {
    this.directory = path.join(parent, this.id);
    this.begunMs = nowMs;
  }

  /**
   * Returns whether a new batch should begin: this one is too old, or is full and saved. A full batch stays until it is
   * saved, so that an outage does not make the agent copy its files repeatedly.
   */
  isOver(nowMs: number): boolean {
    return (this.isFull() && this.lastSnapshot !== undefined) || nowMs - this.begunMs > BATCH_LIMITS.ageMs;
  }

  /** Copies a spooled file into the batch, unless the batch is full. Resolves with whether the batch now has the file. */
  async add(spool: Spool, file: SpooledFile, nowMs: number): Promise<boolean> {
    const key = fileKey(file);
    if (this.files.has(key)) return true;
    if (this.isFull()) return false;
    await fs.promises.mkdir(this.directory, { recursive: true, mode: 0o700 });
    this.bytes += await spool.copy(file, path.join(this.directory, key));
    this.files.set(key, { ...file, untilMs: Math.min(file.untilMs, nowMs) });
    return true;
  }

  async save(repository: Repository, archive: string): Promise<void> {
    const parent = this.lastSnapshot;
    this.lastSnapshot = undefined;
    // Check that no file is missing, since this snapshot will supersede the batch's earlier ones.
    for (const key of this.files.keys()) fs.accessSync(path.join(this.directory, key));
    const { id, unread } = await repository.save({
      name: archive,
      kind: 'consistent',
      run: this.id,
      from: this.directory,
      flags: [
        parent === undefined ? '--force' : `--parent=${parent}`,
        `--tag=${[...this.files.values()].map(fileTag).join(',')}`,
      ],
    });
    if (unread !== null) throw new Error(`restic cannot read ${this.directory}. Check the agent's disk`);
    this.lastSnapshot = id;
  }

  discard(): Promise<void> {
    return removeTree(this.directory);
  }

  private isFull(): boolean {
    return this.files.size >= BATCH_LIMITS.files || this.bytes >= BATCH_LIMITS.bytes;
  }
}
