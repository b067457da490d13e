import { createHash, randomUUID } from 'node:crypto';
import { createReadStream } from 'node:fs';
import fs from 'node:fs/promises';
import path from 'node:path';
import type { Logger } from '../../../base/primitives/index.js';
import { announceBulkWork } from '../../../base/tools/index.js';
import { removeTree } from '../../common/confined/index.js';

/** The most files in the cache, which bounds its memory and inodes when the files are tiny. */
const MAX_FILES = 10_000;
/** Matches a cache key that ends with the content's SHA-256 checksum. An optional prefix names the team that may read it. */
const CHECKSUM = /^([\da-f]{32}-)?[\da-f]{64}$/;
/** The mode for copies of a file that is identified by its checksum. */
export const PLAIN_MODE = 0o644;

/** Writes the content to `fd` and returns the permissions that a copy should have. */
export type CacheDownload = (fd: number, signal: AbortSignal) => Promise<number>;

export interface CachedFile {
  /** The file's descriptor, open for reading until `release`. */
  readonly fd: number;
  /** The file's path in the cache, which only the agent's user can open. */
  readonly path: string;
  readonly mode: number;
  release(): Promise<void>;
}

interface Entry {
  readonly key: string;
  readonly file: string;
  readonly abort: AbortController;
  /** Resolves with the file's mode once it is complete. Undefined for a recovered file until it is first needed. */
  downloaded: Promise<number> | undefined;
  /** True if the file is deleted when its last user releases it. */
  isTransient: boolean;
  /** The file's size. Null until the download is complete. */
  bytes: number | null;
  /** The number of fetches that wait for the file or read it. */
  users: number;
}

/**
 * Caches the downloads that several tasks share. Only the agent's user can open the directory. A file whose key ends with
 * the SHA-256 checksum of its content outlasts a restart, and the others are deleted at the start. Files in use are never
 * evicted, so the cache may exceed its size for a while.
 */
export class Cache {
  private readonly directory: string;
  private readonly maxBytes: number;
  private readonly logger: Logger;
  /** The cached files by key, with the least recently used first. */
  private readonly entries: Map<string, Entry> = new Map<string, Entry>();
  private readonly recovered: Promise<void>;
  /** The total size of the complete files. */
  bytes = 0;

  constructor(directory: string, maxBytes: number, logger: Logger) {
    this.directory = directory;
    this.maxBytes = maxBytes;
    this.logger = logger;
    this.recovered = this.recover();
  }

  /** Opens a cached file, downloading it if needed. A download continues while any fetch waits. A failure is not cached. */
  async open(
    key: string,
    download: CacheDownload,
    signal: AbortSignal,
    isTransient = false,
  ): Promise<CachedFile> {
    if (CHECKSUM.test(key)) await this.recovered;
    signal.throwIfAborted();
    const known = this.entries.has(key);
    const entry = this.entries.get(key) ?? this.start(key, download);
    this.entries.delete(key);
    this.entries.set(key, entry);
    entry.users++;
    entry.isTransient = isTransient;
    try {
      const mode = await unlessAborted((entry.downloaded ??= this.verify(entry)), signal);
      const handle = await fs.open(entry.file, 'r');
      const release = async (): Promise<void> =>
        void (await Promise.all([handle.close(), this.leave(entry)]));
      return { fd: handle.fd, path: entry.file, mode, release };
    } catch (error) {
      if (!signal.aborted) await this.evict(entry);
      await this.leave(entry);
      // Someone has deleted the file, for example to free disk space.
      if (known && (error as NodeJS.ErrnoException).code === 'ENOENT')
        return this.open(key, download, signal, isTransient);
      throw error;
    }
  }

  /** Deletes the least recently used file that is not in use. Resolves with false if there is none. */
  async reclaim(): Promise<boolean> {
    const oldest = [...this.entries.values()].find(({ users }) => users === 0);
    if (oldest !== undefined) await this.evict(oldest);
    return oldest !== undefined;
  }

  private async recover(): Promise<void> {
    const top = await fs.lstat(this.directory).catch(() => null);
    for (const name of top?.isDirectory() ? await fs.readdir(this.directory).catch(() => []) : []) {
      const [key = ''] = name.split('.');
      const file = path.join(this.directory, name);
      const stats =
        CHECKSUM.test(key) && !this.entries.has(key) ? await fs.lstat(file).catch(() => null) : null;
      if (stats?.isFile() !== true || this.bytes + stats.size > this.maxBytes) {
        await this.delete(file);
        continue;
      }
      const [abort, bytes] = [new AbortController(), stats.size];
      this.entries.set(key, { key, file, abort, downloaded: undefined, bytes, users: 0, isTransient: false });
      this.bytes += bytes;
    }
    if (this.bytes === 0) await this.delete(this.directory);
  }

  /** Checks a recovered file, which a crash may have truncated. A bad file is deleted, so that `open` downloads it again. */
  private async verify({ key, file }: Entry): Promise<number> {
    const hash = createHash('sha256');
    for await (const chunk of createReadStream(file, { highWaterMark: 2 ** 20 })) {
      announceBulkWork();
      hash.update(chunk as Buffer);
    }
    if (!key.endsWith(hash.digest('hex'))) await fs.unlink(file);
    return PLAIN_MODE;
  }

  private start(key: string, download: CacheDownload): Entry {
    const file = path.join(this.directory, CHECKSUM.test(key) ? `${key}.${randomUUID()}` : randomUUID());
    const abort = new AbortController();
    const fill = async (): Promise<number> => {
      await this.recovered;
      await fs.mkdir(this.directory, { recursive: true, mode: 0o700 });
      const handle = await fs.open(file, 'wx', 0o600);
      try {
        const mode = await download(handle.fd, abort.signal);
        const { size } = await handle.stat();
        abort.signal.throwIfAborted();
        entry.bytes = size;
        this.bytes += size;
        return mode;
      } catch (error) {
        await this.delete(file);
        throw error;
      } finally {
        await handle.close();
      }
    };
    const entry: Entry = { key, file, abort, downloaded: fill(), bytes: null, users: 0, isTransient: false };
    return entry;
  }

  private async leave(entry: Entry): Promise<void> {
    if (--entry.users > 0) return;
    // A file larger than the whole cache goes first, so that it does not push out all the others.
    const evictions =
      entry.isTransient || entry.bytes === null || entry.bytes > this.maxBytes ? [this.evict(entry)] : [];
    for (const oldest of this.entries.values()) {
      if (this.bytes <= this.maxBytes && this.entries.size <= MAX_FILES) break;
      if (oldest.users === 0) evictions.push(this.evict(oldest));
    }
    await Promise.all(evictions);
  }

  private async evict(entry: Entry): Promise<void> {
    if (this.entries.get(entry.key) !== entry) return;
    this.entries.delete(entry.key);
    this.bytes -= entry.bytes ?? 0;
    entry.abort.abort();
    await entry.downloaded?.catch(() => {});
    await this.delete(entry.file);
  }

  private async delete(file: string): Promise<void> {
    try {
      await removeTree(file);
    } catch (error) {
      this.logger.warn({ file, error: String(error) }, 'cannot delete from the fetcher cache');
    }
  }
}

function unlessAborted<T>(promise: Promise<T>, signal: AbortSignal): Promise<T> {
  return new Promise((resolve, reject) => {
    const onAbort = (): void => reject(signal.reason);
    signal.addEventListener('abort', onAbort, { once: true });
    promise.finally(() => signal.removeEventListener('abort', onAbort)).then(resolve, reject);
  });
}
