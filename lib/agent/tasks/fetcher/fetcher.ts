import { createHash } from 'node:crypto';
import fs from 'node:fs';
import { promisify } from 'node:util';
import { MEGABYTE, type Logger } from '../../../base/primitives/index.js';
import { announceBulkWork } from '../../../base/tools/index.js';
import { makeRootInThread } from '../../common/confined/index.js';
import { Cache, PLAIN_MODE, type CachedFile, type CacheDownload } from './cache.js';
import { Copiers, areSmallInputs } from './copiers.js';
import { inputItems, openInput, type TaskInputs } from './inputs.js';
import { fetchError, itemOf, type Item, type Uri } from './item.js';
import { FIRST_CACHE_FD, type FetchPlacement, type User } from './job.js';
import { FETCHER_LIMITS, type FetcherLimits } from './limits.js';
import { Workers } from './workers.js';

/** The most URIs per command, and the most inputs per worker. Each cached one takes a descriptor while the worker runs. */
const MAX_URIS = 256;
const PROGRESS_MS = 5_000;

export interface FetcherOptions {
  /** The cache's directory, which only the fetcher may use. At its start, it deletes the files not named by a checksum. */
  readonly cacheDir: string;
  readonly limits?: Partial<FetcherLimits> | undefined;
  readonly logger: Logger;
  /** Reads from the masters the chunk of an upload or a package's archive at `offset`. The chunk is empty at the end. */
  readonly readUpload?: (id: string, offset: number, signal: AbortSignal) => Promise<Uint8Array>;
}

export interface FetchRequest {
  readonly uris: readonly Uri[] | undefined;
  readonly inputs?: TaskInputs | undefined;
  /** The sandbox, which is created if it is missing, and given to `user`. */
  readonly sandbox: string;
  /** The user whose permissions apply and who owns the files. Default: the agent's user. */
  readonly user?: User | undefined;
  /** The task's view of the host, in which the URIs of local files are opened. See `SpawnOrder.view`. */
  readonly view?: string | undefined;
  readonly signal: AbortSignal;
  /** Called at the timeout, since a worker that hangs in the kernel keeps the promise from settling. */
  readonly onTimeout?: () => void;
  /** Called every 5 s with the bytes received from the masters so far, and with null at the end. A quick fetch never calls it. */
  readonly onProgress?: (bytes: number | null) => void;
}

export interface Fetcher {
  /**
   * Puts the URIs and inputs into the sandbox, in order. Rejects with an error that names the URI and the cause, or with the
   * reason of `signal`. Nothing writes to the sandbox once the promise has settled.
   */
  fetch(request: FetchRequest): Promise<void>;
  /** Deletes the least recently used file of the cache that is not in use. Resolves with false if there is none. */
  reclaim?(): Promise<boolean>;
  statistics?(): FetcherStatistics;
}

/** The fetcher's counters. One fetch covers all URIs of one command. */
interface FetcherStatistics {
  readonly succeeded: number;
  readonly failed: number;
  readonly cacheBytes: number;
  readonly cacheLimitBytes: number;
}

/**
 * Creates a fetcher that downloads and unpacks in worker processes, which run as the task's user. The kernel therefore
 * decides what may be read, and the agent's event loop only waits.
 */
export function createFetcher(options: FetcherOptions): Fetcher {
  return new ProcessFetcher(options);
}

class ProcessFetcher implements Fetcher {
  private readonly limits: FetcherLimits;
  private readonly logger: Logger;
  private readonly readUpload: FetcherOptions['readUpload'];
  private readonly cache: Cache;
  private readonly workers: Workers;
  private readonly copiers: Copiers = new Copiers();
  /** Maps the id of each upload or archive that is being downloaded from the masters to the bytes received so far. */
  private readonly received: Map<string, number> = new Map();
  private readonly fetches = { succeeded: 0, failed: 0 };

  constructor({ cacheDir, limits, logger, readUpload }: FetcherOptions) {
    this.readUpload = readUpload;
    this.limits = { ...FETCHER_LIMITS, ...limits };
    this.logger = logger;
    this.cache = new Cache(cacheDir, this.limits.cacheMb * MEGABYTE, logger);
    this.workers = new Workers(this.limits.concurrency);
  }

  async fetch(request: FetchRequest): Promise<void> {
    const { uris = [], inputs, sandbox } = request;
    request.signal.throwIfAborted();
    if (uris.length > MAX_URIS) throw new Error(`Cannot fetch ${uris.length} URIs: the limit is ${MAX_URIS}`);
    const items = [...uris.map(itemOf), ...(inputs ? inputItems(inputs) : [])];
    if (items.length === 0) return;
    const { signal, dispose } = withDeadline(request.signal, this.limits.timeoutMs);
    signal.addEventListener('abort', () => request.onTimeout?.());
    let current = items[0]!.label;
    const seen = new Map<Item, number>();
    const reports = setInterval(() => {
      for (const item of items) {
        const bytes = 'id' in item.source ? this.received.get(item.source.id) : undefined;
        seen.set(item, bytes ?? seen.get(item) ?? 0);
      }
      request.onProgress?.([...seen.values()].reduce((sum, bytes) => sum + bytes));
    }, PROGRESS_MS).unref();
    try {
      for (let i = 0; i < items.length; i += MAX_URIS)
        await this.fetchItems(
          items.slice(i, i + MAX_URIS),
          { ...request, signal },
          (label) => (current = label),
        );
      if (seen.size > 0) request.onProgress?.(null);
      this.fetches.succeeded++;
      this.logger.debug({ sandbox, uris: items.map(({ label }) => label) }, 'fetched');
    } catch (error) {
      request.signal.throwIfAborted();
      this.fetches.failed++;
      throw fetchError(current, error);
    } finally {
      clearInterval(reports);
      dispose();
    }
  }

  reclaim(): Promise<boolean> {
    return this.cache.reclaim();
  }

  statistics(): FetcherStatistics {
    return { ...this.fetches, cacheBytes: this.cache.bytes, cacheLimitBytes: this.limits.cacheMb * MEGABYTE };
  }

  private async fetchItems(
    items: readonly Item[],
    { sandbox, user, view, inputs, signal }: FetchRequest,
    onStarted: (label: string) => void,
  ): Promise<void> {
    const { limits } = this;
    await makeRootInThread(sandbox, user);
    const files: CachedFile[] = [];
    try {
      const placements: FetchPlacement[] = [];
      for (const item of items) {
        const { source } = item;
        const isOnMasters = source.kind === 'upload' || source.kind === 'software' || source.kind === 'input';
        if (!isOnMasters && (!item.cache || limits.cacheMb === 0)) {
          placements.push({ item, cached: null });
          continue;
        }
        onStarted(item.label);
        const file = await (source.kind === 'input'
          ? openInput(this.cache, inputs!, source.file, signal)
          : isOnMasters
            ? this.openFromMasters(source.kind, source.id, signal)
            : this.openCached(item, user ?? null, view, signal));
        placements.push({ item, cached: { fd: FIRST_CACHE_FD + files.length, mode: file.mode } });
        files.push(file);
      }
      if (areSmallInputs(items)) {
        const copies = items.map((item, i) => ({ item, path: files[i]!.path, mode: files[i]!.mode }));
        return await this.copiers.run({ sandbox, inputs: copies, user: user ?? null }, signal, onStarted);
      }
      const job = { work: { kind: 'sandbox', placements }, user: user ?? null, limits } as const;
      await this.workers.run({ job, cwd: sandbox, view, fds: files.map(({ fd }) => fd), signal, onStarted });
    } finally {
      await Promise.all(files.map((file) => file.release()));
    }
  }

  /**
   * Opens an upload, or a package's software, whose id is its checksum. Tasks that start together share one copy. An
   * upload's copy is deleted once they have unpacked it.
   */
  private openFromMasters(kind: 'upload' | 'software', id: string, signal: AbortSignal): Promise<CachedFile> {
    const { readUpload, limits } = this;
    if (readUpload === undefined) throw new Error('this agent cannot read uploads');
    const download: CacheDownload = async (fd, signal) => {
      const hash = kind === 'software' ? createHash('sha256') : null;
      for (let offset = 0; ;) {
        const part = await readUpload(id, offset, signal);
        if (part.length === 0) break;
        offset += part.length;
        this.received.set(id, offset);
        if (kind === 'software') announceBulkWork();
        if (kind === 'software' && offset > limits.maxDownloadMb * MEGABYTE)
          throw new Error(`it is larger than ${limits.maxDownloadMb} MB (fetcher.maxDownloadMb)`);
        hash?.update(part);
        await promisify(fs.writeFile)(fd, part);
      }
      const actual = hash?.digest('hex') ?? id;
      if (actual !== id) throw new Error(`its SHA-256 checksum is ${actual}, not ${id}`);
      return PLAIN_MODE;
    };
    const counted: CacheDownload = (...args) => download(...args).finally(() => this.received.delete(id));
    return this.cache.open(kind === 'software' ? id : `upload ${id}`, counted, signal, kind === 'upload');
  }

  private openCached(
    item: Item,
    user: User | null,
    view: string | undefined,
    signal: AbortSignal,
  ): Promise<CachedFile> {
    const identity = JSON.stringify([user?.uid, user?.gid, item.source]);
    const job = { work: { kind: 'cache', item }, user, limits: this.limits } as const;
    return this.cache.open(
      createHash('sha256').update(identity).digest('base64'),
      async (fd, signal) => (await this.workers.run({ job, cwd: '/', view, fds: [fd], signal })).mode!,
      signal,
    );
  }
}

function withDeadline(outer: AbortSignal, timeoutMs: number): { signal: AbortSignal; dispose: () => void } {
  const inner = new AbortController();
  const forward = (): void => inner.abort(outer.reason);
  outer.addEventListener('abort', forward, { once: true });
  const timer = setTimeout(
    () => inner.abort(new Error(`fetching took longer than ${timeoutMs} ms (fetcher.timeoutMs)`)),
    timeoutMs,
  );
  const dispose = (): void => {
    clearTimeout(timer);
    outer.removeEventListener('abort', forward);
  };
  return { signal: inner.signal, dispose };
}
