import fs from 'node:fs';
import path from 'node:path';
import { MEGABYTE, type Logger } from '../../../base/primitives/index.js';
import { OVERLAY_REMEDY, detachLeftMount } from '../overlay.js';
import type { ContainerSettings } from '../../common/container-settings.js';
import { architectureWarning } from './architecture.js';
import { isSynced } from './durable.js';
import { excessImages, totalBytes, type CachedImage } from './eviction.js';
import { ImageDirectories, factsFile, readImageFacts } from './image-directories.js';
import type { RegistryLogins } from './logins.js';
import { PullQueue } from './pull-queue.js';
import { PullProgress } from './progress.js';
import type { PullReport } from '../../common/types.js';
import { Pull, type ImageConfig, type ImageFacts } from './pull.js';
import { SharedWork } from './shared-work.js';
import { isConfigured, mayHaveExpired, withClusterLogin, withRoleLogin, type ImageSource } from './source.js';

export interface Image extends ImageFacts {
  /** The path of the image's merged files, which only this process can read. */
  readonly rootfs: string;
  /** The image's lowest overlay layer, to which a bundle's symlink `lower` points. The other layers are found from there. */
  readonly lower: string;
}

/** Called every few seconds while a container waits for its image, and then once with null. */
export type PullListener = (containerId: string, report: PullReport | null) => void;

const REPORT_MS = 3000;
const REFUSAL =
  /unauthorized|authentication required|resource is denied|invalid username|403 \(?Forbidden|token has expired/i;

/** The agent's image cache. It pulls images, tracks which containers use them, and evicts unused ones. */
export class ImageStore {
  private readonly directories: ImageDirectories;
  private readonly settings: ContainerSettings;
  private readonly logger: Logger;
  private readonly logins: RegistryLogins | undefined;
  private readonly onPull: PullListener | undefined;
  private readonly pulls: SharedWork<string> = new SharedWork();
  private readonly queue: PullQueue = new PullQueue();
  /** The directory of the image that each container uses, by container id. */
  private readonly used: Map<string, string> = new Map();
  /** The image that each container is waiting for, by container id. */
  private readonly waiting: Map<string, ImageSource> = new Map();
  /** The directories of images that an earlier release stored without a digest, and whose digest was already asked for. */
  private readonly askedAbout: Set<string> = new Set();
  /** A power failure may have left these images with empty files. Each is removed once it is unused. */
  private readonly unsynced: Set<string> = new Set();
  /** The images of the services that this agent could take over. */
  private kept: readonly ImageSource[] = [];
  /** The directory of each prefetched image, by the image's cache key without a role's login. */
  private readonly prefetched: Map<string, string> = new Map();
  private recovered = false;

  constructor(
    root: string,
    settings: ContainerSettings,
    logger: Logger,
    logins?: RegistryLogins,
    onPull?: PullListener,
  ) {
    this.directories = new ImageDirectories(root, logger);
    this.logins = logins;
    this.settings = settings;
    this.logger = logger;
    this.onPull = onPull;
  }

  /** Records the images of recovered containers, and cleans up the cache. Call it before any pull. */
  recover(used: readonly (readonly [containerId: string, lower: string])[]): void {
    for (const [id, lower] of used) this.used.set(id, path.dirname(lower));
    this.directories.clearScratch();
    this.prune(true);
    this.recovered = true;
  }

  /**
   * Returns the image, and pulls it if it is missing or `force` is set. It is not pruned until the container is
   * released.
   */
  async acquire(
    containerId: string,
    wanted: ImageSource,
    force: boolean,
    signal: AbortSignal,
  ): Promise<Image> {
    const source = await this.forRole(wanted, signal);
    let directory = force ? undefined : this.findAllowed(source, wanted);
    if (directory === undefined) directory = await this.awaitPull(containerId, source, signal);
    else if (readImageFacts(directory).digest === undefined && !this.askedAbout.has(directory)) {
      // An earlier release stored the image without digest and stop signal. Ask the registry, and do without them if
      // that fails.
      const known = directory;
      this.used.set(containerId, known);
      directory = await this.awaitPull(containerId, source, signal).catch(() => known);
      signal.throwIfAborted();
      this.askedAbout.add(known);
    }
    this.used.set(containerId, directory);
    markUse(directory);
    return {
      ...readImageFacts(directory),
      rootfs: this.directories.filesOf(directory),
      lower: path.join(directory, 'rootfs'),
    };
  }

  /** Returns the image's configuration from the cache or the registry. Downloads no layer, and stores nothing. */
  async describe(wanted: ImageSource, signal: AbortSignal): Promise<ImageConfig> {
    const source = await this.forRole(wanted, signal);
    const directory = this.findAllowed(source, wanted);
    const facts = directory === undefined ? undefined : readImageFacts(directory);
    if (facts?.digest !== undefined) return facts.config;
    return this.askRegistry(source, signal, (digest, pull) => pull.describe(digest));
  }

  /** Returns the digest that the image's tag has in the registry now. */
  async resolve(wanted: ImageSource, signal: AbortSignal): Promise<string> {
    return this.askRegistry(await this.forRole(wanted, signal), signal, (digest) => digest);
  }

  release(containerId: string): void {
    const directory = this.used.get(containerId);
    if (directory === undefined) return;
    this.used.delete(containerId);
    markUse(directory);
    this.prune();
  }

  /** Returns the path of the merged files of the container's image, or undefined if it has no image. */
  filesOf(containerId: string): string | undefined {
    const directory = this.used.get(containerId);
    return directory && this.directories.filesOf(directory);
  }

  /**
   * Sets the images to keep for failovers. They are removed only when disk space is low, and after all other unused
   * images.
   */
  keep(sources: readonly ImageSource[]): void {
    this.kept = sources;
    for (const key of this.prefetched.keys())
      if (!sources.some((one) => one.key === key)) this.prefetched.delete(key);
  }

  has(source: ImageSource): boolean {
    return this.findKept(source) !== undefined;
  }

  /** Returns whether the used and kept images together are below the cache's limit. False if the cache cannot be read. */
  hasSpace(): boolean {
    try {
      const needed = this.byLastUse().filter(({ isUsed, isKept }) => isKept || isUsed);
      return totalBytes(needed) < this.settings.imageCacheMb * MEGABYTE;
    } catch {
      return false;
    }
  }

  /** Pulls an image that no container needs yet. A container that needs it meanwhile shares the pull. */
  async prefetch(wanted: ImageSource, signal: AbortSignal): Promise<void> {
    const source = await this.forRole(wanted, signal);
    try {
      const directory =
        this.directories.find(source) ??
        (await this.pulls.run(source.key, signal, (own) => this.pullInTurn(source, own)));
      this.prefetched.set(wanted.key, directory);
    } finally {
      // An abort means that the image is no longer wanted or fills the disk, so delete its layers.
      if (signal.aborted) void this.directories.collectLayers('delete');
    }
  }

  /** Returns whether the container waits for a pull that has not timed out: its own, or one ahead of it in the queue. */
  isPulling(containerId: string): boolean {
    const source = this.waiting.get(containerId);
    return source !== undefined && this.queue.isMoving(source);
  }

  /**
   * Frees disk space: deletes the layers of failed pulls, or else the least recently used image. Returns false if no
   * image is unused, or a pull may be about to use one.
   */
  async reclaim(): Promise<boolean> {
    if (!this.recovered || !this.queue.isEmpty()) return false;
    if (await this.directories.collectLayers('delete')) return true;
    const oldest = this.byLastUse().find(({ isUsed }) => !isUsed);
    if (oldest === undefined || !this.queue.isEmpty()) return false;
    await this.directories.remove(oldest.directory);
    await this.directories.collectLayers('delete');
    return true;
  }

  private async askRegistry<T>(
    source: ImageSource,
    signal: AbortSignal,
    ask: (digest: string, pull: Pull) => T | Promise<T>,
  ): Promise<T> {
    const scratch = this.directories.makeScratch();
    try {
      const progress = new PullProgress(path.join(scratch, 'downloads'), this.settings.pullTimeoutMs);
      const { pull, digest } = await this.beginPull(source, scratch, progress, signal);
      return await ask(digest, pull);
    } finally {
      void this.directories.discard(scratch);
    }
  }

  private async awaitPull(containerId: string, source: ImageSource, signal: AbortSignal): Promise<string> {
    let hasReported = false;
    const timer = setInterval(() => {
      hasReported = true;
      this.onPull?.(containerId, this.queue.report(source));
    }, REPORT_MS);
    this.waiting.set(containerId, source);
    try {
      const directory = await this.pulls.run(source.key, signal, (own) => this.pullInTurn(source, own));
      if (hasReported) this.onPull?.(containerId, null);
      return directory;
    } finally {
      clearInterval(timer);
      this.waiting.delete(containerId);
    }
  }

  /**
   * Adds the role's login to the source, unless the task or the agent's configuration has a password for the registry.
   */
  private async forRole(source: ImageSource, signal: AbortSignal): Promise<ImageSource> {
    if (source.auth !== undefined || !source.role) return source;
    return withRoleLogin(source, await this.logins?.findForRole(source.registry, source.role, signal));
  }

  /** Finds the image in the cache. A role with a login also gets an image that was pulled before the login was added. */
  private findAllowed(source: ImageSource, withoutLogin: ImageSource): string | undefined {
    const { directories } = this;
    return (
      directories.find(source) ??
      (source.loginUser === undefined ? undefined : directories.find(withoutLogin))
    );
  }

  private findKept(source: ImageSource): string | undefined {
    const directory = this.prefetched.get(source.key);
    return directory !== undefined && fs.existsSync(directory) ? directory : this.directories.find(source);
  }

  private async loggedIn(source: ImageSource, signal: AbortSignal): Promise<ImageSource> {
    if (source.loginUser !== undefined || isConfigured(source, this.settings)) return source;
    return withClusterLogin(source, await this.logins?.find(source.registry, signal));
  }

  /**
   * Creates a pull and resolves its digest. If a role's expired token is refused, retries with the host's own login or
   * credential helper, which roles without a login use too.
   */
  private async beginPull(
    source: ImageSource,
    scratch: string,
    progress: PullProgress,
    signal: AbortSignal,
  ): Promise<{ pull: Pull; digest: string }> {
    const resolve = async (one: ImageSource): Promise<{ pull: Pull; digest: string }> => {
      const pull = new Pull(one, scratch, progress, signal);
      return { pull, digest: await pull.digest() };
    };
    return resolve(await this.loggedIn(source, signal)).catch((error: Error) => {
      if (!mayHaveExpired(source) || !REFUSAL.test(error.message)) throw error;
      return resolve({ ...source, auth: undefined });
    });
  }

  private async pullInTurn(source: ImageSource, signal: AbortSignal): Promise<string> {
    const scratch = this.directories.makeScratch();
    const progress = new PullProgress(path.join(scratch, 'downloads'), this.settings.pullTimeoutMs);
    let directory = '';
    try {
      await this.queue.run(source, progress, async () => {
        const { pull, digest } = await this.beginPull(source, scratch, progress, signal);
        directory = await this.pull(source, pull, digest, scratch);
      });
    } catch (cause) {
      throw new Error(`cannot pull ${source.name}: ${explained((cause as Error).message, source)}`, {
        cause,
      });
    } finally {
      void this.directories.discard(scratch);
    }
    // Prune only after the waiting callers have marked the image as used.
    setImmediate(() => this.prune());
    return directory;
  }

  private async pull(source: ImageSource, pull: Pull, digest: string, scratch: string): Promise<string> {
    const directory = this.directories.directoryOf(source, digest);
    if (!fs.existsSync(directory)) {
      const storage = this.directories.storage(pull.scope);
      await storage.use(() => pull.store(digest, storage, directory));
      const warning = architectureWarning(readImageFacts(directory).config.architecture);
      this.logger[warning ? 'warn' : 'info']({ image: source.name, digest, warning }, 'pulled an image');
    } else if (readImageFacts(directory).digest === undefined) {
      const facts = { ...readImageFacts(directory), config: await pull.describe(digest), digest };
      fs.writeFileSync(factsFile(scratch), JSON.stringify(facts), { flush: true });
      fs.renameSync(factsFile(scratch), factsFile(directory));
    }
    // Later instances of a service name the digest, and must find the image even after its tag has moved on.
    for (const key of [source.key, source.keyOf(digest)]) this.directories.name(key, directory);
    return directory;
  }

  private isUsed(directory: string): boolean {
    return [...this.used.values()].includes(directory);
  }

  /** Removes unused images, least recently used first, until the cache is within its size. */
  private prune(atStart = false): void {
    const { directories, unsynced } = this;
    const warn = (error: unknown): void =>
      this.logger.warn({ error: String(error) }, 'cannot prune the image cache');
    try {
      const found = atStart ? directories.all() : [];
      for (const directory of found) if (!isSynced(directory)) unsynced.add(directory);
      for (const directory of found) detachLeftMount(path.join(directory, 'rootfs'));
      const doubtful = [...unsynced].filter((directory) => !this.isUsed(directory));
      for (const directory of doubtful) {
        unsynced.delete(directory);
        void directories.remove(directory);
      }
      const excess = excessImages(this.byLastUse(), this.settings.imageCacheMb * MEGABYTE, Date.now());
      for (const { directory } of excess) void directories.remove(directory);
      if (atStart || doubtful.length + excess.length > 0) directories.collectLayers('keep').catch(warn);
    } catch (error) {
      warn(error);
    }
  }

  /** Returns all cached images, least recently used first, with the kept images at the end. */
  private byLastUse(): CachedImage[] {
    const kept = new Set(this.kept.map((source) => this.findKept(source)));
    return this.directories
      .all()
      .map((directory) => ({
        directory,
        facts: readImageFacts(directory),
        usedMs: fs.statSync(factsFile(directory)).mtimeMs,
        isUsed: this.isUsed(directory),
        isKept: kept.has(directory),
      }))
      .sort((a, b) => Number(a.isKept) - Number(b.isKept) || a.usedMs - b.usedMs);
  }
}

function markUse(directory: string): void {
  fs.utimesSync(factsFile(directory), new Date(), new Date());
}

function explained(message: string, source: ImageSource): string {
  const { registry, auth, role, loginUser } = source;
  const entry = `the entry for ${registry} in containers.registries`;
  if (message.includes('HTTP response to HTTPS client')) return `${message}; set insecure in ${entry}`;
  if (message.includes('signed by unknown authority'))
    return `${message}; name its CA with \`tepui registries add ${registry} --registry-ca FILE\``;
  if (REFUSAL.test(message)) {
    const add = `\`tepui registries add ${registry}\``;
    if (mayHaveExpired(source))
      return `${message}; the token of ${loginUser} has probably expired, and this host has no login that may pull the image. Renew the token with ${add}, or give root a credential helper`;
    if (loginUser !== undefined)
      return `${message}; check the image's name, or renew the login of ${loginUser} with ${add}`;
    return auth === undefined
      ? `${message}; if the image is private, give the role ${role ?? '*'} a login with ${add}`
      : `${message}; check username and password in ${entry}`;
  }
  if (/graph driver|driver not supported/.test(message))
    return `${message.replace(/Invalid destination name \S+ /, '')}; ${OVERLAY_REMEDY}`;
  return message;
}
