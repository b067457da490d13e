import { createHash, type Hash } from 'node:crypto';
import type { Stats } from 'node:fs';
import fs from 'node:fs/promises';
import path from 'node:path';
import { TepuiError, formatSize, type ErrorCode } from '../../../base/primitives/index.js';
import { KeyedMutex, Semaphore, syncDirectory } from '../../../base/tools/index.js';
import { SOFTWARE_CHECKSUM } from '../../../protocol/wire/index.js';

/** A file is synced in steps of this size, since one sync of a whole file would delay the Raft log's syncs. */
const SYNC_BYTES = 8 << 20;
/** The size of one read for hashing, which blocks the event loop for about a millisecond. */
const HASH_BYTES = 1 << 20;
const MIN_FREE_INODES = 1000;
const VERDICTS = { validMs: 600_000, most: 10_000 } as const;
/** Limits the store's concurrent writes, since the Raft log's writes need some of libuv's four threads too. */
const WRITES = new Semaphore(2);
/** Lets each turn of the event loop hash only one part, however many files are being verified. */
const HASH_READS = new Semaphore(1);

/** A file on its way to this master. Each sender fills a partial file of its own. */
export interface IncomingFile {
  readonly sha256: string;
  readonly size: number;
  /** The principal or team that sends the file. Null for a copy that this master pulls. */
  readonly sender: string | null;
}

export interface DiskOptions {
  readonly directory: string;
  readonly partBytes: number;
  readonly minFreeMb: number;
  /** The configuration key that sets `minFreeMb`. The error for a full disk names it, and has the code `fullCode`. */
  readonly minFreeKey: string;
  readonly fullCode: ErrorCode;
}

/** Says that a file was intact when it had this modification time. */
interface Verdict {
  mtimeMs: number;
  readonly untilMs: number;
}

export function partialName({ sha256, size, sender }: IncomingFile): string {
  return `${createHash('sha256')
    .update(JSON.stringify([sha256, size, sender]))
    .digest('hex')}.part`;
}

function nullIfMissing(error: NodeJS.ErrnoException): null {
  if (error.code === 'ENOENT') return null;
  throw error;
}

/**
 * Computes a file's SHA-256. Resolves with an empty string if the disk cannot read the file, which then counts as
 * damaged.
 */
async function fileChecksum(name: string, size: number): Promise<string> {
  const [hash, buffer] = [createHash('sha256'), Buffer.allocUnsafe(Math.min(size + 1, HASH_BYTES))];
  const file = await fs.open(name);
  try {
    for (;;) {
      const { bytesRead } = await HASH_READS.run(() => file.read(buffer));
      if (bytesRead === 0) return hash.digest('hex');
      hash.update(buffer.subarray(0, bytesRead));
    }
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EIO') return '';
    throw error;
  } finally {
    await file.close();
  }
}

export function wrongChecksum(actual: string, sha256: string): TepuiError {
  return new TepuiError(
    'INVALID_ARGUMENT',
    `the file's SHA-256 checksum is ${actual}, not ${sha256}, so it has changed or is damaged`,
  );
}

/** One directory of this master's store. A file gets its checksum as its name only once it is verified and synced. */
export class StoreDisk {
  private readonly options: DiskOptions;
  private readonly verdicts: Map<string, Verdict> = new Map();
  /** Maps a partial file's name to its running hash and the bytes hashed, if this process has written it from its start. */
  private readonly hashes: Map<string, { readonly hash: Hash; bytes: number }> = new Map();
  /** Lets only one call at a time verify, delete, renew or replace a file. */
  private readonly byName: KeyedMutex = new KeyedMutex();

  constructor(options: DiskOptions) {
    this.options = options;
  }

  /** Lists the complete and the partial files. The directory is read in batches, since it may have a million files. */
  async names(): Promise<Set<string>> {
    const names = new Set<string>();
    const entries = await fs.opendir(this.options.directory, { bufferSize: 512 }).catch(nullIfMissing);
    for await (const { name } of entries ?? [])
      if (SOFTWARE_CHECKSUM.test(path.basename(name, '.part'))) names.add(name);
    return names;
  }

  stat(name: string): Promise<Stats | null> {
    return fs.stat(this.pathOf(name)).catch(nullIfMissing);
  }

  async remove(name: string): Promise<void> {
    this.verdicts.delete(name);
    this.hashes.delete(name);
    await fs.rm(this.pathOf(name), { force: true });
  }

  /** Deletes a file, unless it was written or touched after `wallMs`. Resolves with false if the file stays. */
  removeIfOlder(name: string, wallMs: number): Promise<boolean> {
    return this.byName.run(name, async () => {
      if (((await this.stat(name))?.mtimeMs ?? 0) > wallMs) return false;
      await this.remove(name);
      return true;
    });
  }

  /**
   * Sets a file's modification time to now, which protects it from `removeIfOlder` even across a restart. Resolves with
   * false if it is missing.
   */
  touch(sha256: string): Promise<boolean> {
    return this.byName.run(sha256, async () => {
      const now = new Date();
      await fs.utimes(this.pathOf(sha256), now, now).catch(nullIfMissing);
      const [stats, verdict] = [await this.stat(sha256), this.verdicts.get(sha256)];
      if (stats !== null && verdict !== undefined) verdict.mtimeMs = stats.mtimeMs;
      return stats !== null;
    });
  }

  /** Deletes a file that does not match its checksum. An intact file is not read again while its verdict is valid. */
  removeIfDamaged(sha256: string): Promise<'intact' | 'removed' | 'missing'> {
    return this.byName.run(sha256, async () => {
      const stats = await this.stat(sha256);
      if (stats === null) return 'missing';
      const known = this.verdicts.get(sha256);
      if (known?.mtimeMs === stats.mtimeMs && known.untilMs > performance.now()) return 'intact';
      if ((await fileChecksum(this.pathOf(sha256), stats.size)) !== sha256) {
        await this.remove(sha256);
        return 'removed';
      }
      this.remember(sha256, stats);
      return 'intact';
    });
  }

  /** Reads one part of a file, but nothing beyond `size`. Resolves with no bytes at the end, or null if it is missing. */
  async read(name: string, offset: number, size: number = Infinity): Promise<Uint8Array | null> {
    const file = await fs.open(this.pathOf(name)).catch(nullIfMissing);
    if (file === null) return null;
    try {
      const length = Math.max(0, Math.min(this.options.partBytes, size - offset));
      const { buffer, bytesRead } = await file.read(Buffer.allocUnsafe(length), 0, length, offset);
      return buffer.subarray(0, bytesRead);
    } finally {
      await file.close();
    }
  }

  /**
   * Adds a part if it begins at the end of the partial file, and resolves with that file's length. At the full size,
   * the file is verified and in place. Calls for one delivery must not overlap.
   */
  async append(delivery: IncomingFile, offset: number, data: Uint8Array): Promise<number> {
    const name = partialName(delivery);
    const before = (await this.stat(name))?.size ?? 0;
    const stored = offset === before ? before + data.length : before;
    try {
      if (before === 0) await this.makeDirectory();
      await this.checkSpace(delivery.size - before);
      const flush = stored >= delivery.size || stored % SYNC_BYTES < before % SYNC_BYTES;
      if (stored > before) {
        await WRITES.run(() => this.write(name, data, flush));
        this.hashPart(name, before, data);
      }
      if (stored >= delivery.size) await this.complete(name, delivery.sha256);
      return stored;
    } catch (error) {
      await this.remove(name);
      throw error;
    }
  }

  /**
   * Hard-links a file into `directory`. If linking fails, as across file systems, the file is
   * copied instead.
   */
  async linkInto(directory: string, sha256: string): Promise<void> {
    const [from, to] = [this.pathOf(sha256), path.join(directory, sha256)];
    await fs.mkdir(directory, { recursive: true, mode: 0o700 });
    await fs.link(from, to).catch(async () => {
      const stats = await this.stat(sha256);
      if (stats === null) return;
      await this.checkSpace(stats.size, directory);
      await fs.copyFile(from, to).catch(nullIfMissing);
    });
  }

  private async makeDirectory(): Promise<void> {
    const { directory } = this.options;
    if (await fs.mkdir(directory, { recursive: true, mode: 0o700 }))
      await syncDirectory(path.dirname(directory));
  }

  /** Appends a part in one write, which `fs.appendFile` would split into several. */
  private async write(name: string, data: Uint8Array, flush: boolean): Promise<void> {
    const file = await fs.open(this.pathOf(name), 'a', 0o600);
    try {
      for (let done = 0; done < data.length;) done += (await file.write(data, done)).bytesWritten;
      if (flush) await file.datasync();
    } finally {
      await file.close();
    }
  }

  private hashPart(name: string, offset: number, data: Uint8Array): void {
    if (offset === 0) this.hashes.set(name, { hash: createHash('sha256'), bytes: 0 });
    const running = this.hashes.get(name);
    if (running?.bytes !== offset) return;
    running.hash.update(data);
    running.bytes += data.length;
  }

  private async complete(name: string, sha256: string): Promise<void> {
    const stats = await fs.stat(this.pathOf(name));
    const running = this.hashes.get(name);
    this.hashes.delete(name);
    const actual =
      running?.bytes === stats.size
        ? running.hash.digest('hex')
        : await fileChecksum(this.pathOf(name), stats.size);
    if (actual !== sha256) throw wrongChecksum(actual, sha256);
    await this.byName.run(sha256, async () => {
      await fs.rename(this.pathOf(name), this.pathOf(sha256));
      this.remember(sha256, stats);
    });
    await WRITES.run(() => syncDirectory(this.options.directory));
  }

  private async checkSpace(neededBytes: number, directory: string = this.options.directory): Promise<void> {
    const { minFreeMb, minFreeKey, fullCode } = this.options;
    const { bavail, bsize, files, ffree } = await fs.statfs(directory);
    const remedy = 'Free some space in its data directory';
    if (files > 0 && ffree < MIN_FREE_INODES)
      throw new TepuiError(fullCode, `a master's disk has only ${ffree} free inodes. ${remedy}`);
    if (bavail * bsize - neededBytes >= minFreeMb * 2 ** 20) return;
    throw new TepuiError(
      fullCode,
      `a master's disk has ${formatSize(bavail * bsize)} free, the file needs ${formatSize(neededBytes)}, and ${formatSize(minFreeMb * 2 ** 20)} must stay free (${minFreeKey}). ${remedy}`,
    );
  }

  private remember(sha256: string, { mtimeMs }: Stats): void {
    if (this.verdicts.size >= VERDICTS.most) this.verdicts.clear();
    this.verdicts.set(sha256, { mtimeMs, untilMs: performance.now() + VERDICTS.validMs });
  }

  private pathOf(name: string): string {
    return path.join(this.options.directory, name);
  }
}
