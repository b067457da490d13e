import { randomUUID } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import type { Logger } from '../../../base/index.js';
import { removeTree } from '../../confined/index.js';
import { Gate } from '../../holder/gate.js';
import { foldersIn } from '../../names.js';
import type { ContainerSettings } from '../settings.js';
import { runTool } from '../tools.js';
import type { RegistryLogins } from './logins.js';
import { Pull, type ImageFacts } from './pull.js';
import { SharedWork } from './shared-work.js';
import { isConfigured, sha256, withLogin, type ImageSource } from './source.js';

export interface Image extends ImageFacts {
  /** Never written to: containers see it through an overlay. */
  readonly rootfs: string;
}

const CONCURRENT_PULLS = 3;
const MEGABYTE = 2 ** 20;

/**
 * The agent's unpacked images. Only the directory holds state, and each change of it is one rename.
 *
 *     images/ID/{rootfs, facts.json}    ID: a hash of repository and digest. The time of facts.json is the last use.
 *     images/ID/synced                  its files have reached the disk
 *     names/KEY                         a link to the image that a name stood for at the last pull
 *     scratch/                          pulls under way, and pruned images
 */
export class ImageStore {
  private readonly root: string;
  private readonly settings: ContainerSettings;
  private readonly logger: Logger;
  private readonly logins: RegistryLogins | undefined;
  private readonly pulls: SharedWork<string> = new SharedWork();
  private readonly gate: Gate = new Gate(CONCURRENT_PULLS);
  /** The rootfs that each container uses, by container id. */
  private readonly used: Map<string, string> = new Map();
  /** The ids of the containers that wait for a pull. */
  private readonly waiting: Set<string> = new Set();
  /** Of the pulls under way. */
  private readonly deadlines: Set<AbortSignal> = new Set();
  /** The images of an earlier release that this process has asked the registry about. */
  private readonly askedAbout: Set<string> = new Set();
  /** The images of the services that this agent could take over. */
  private kept: readonly ImageSource[] = [];
  private recovered = false;

  constructor(root: string, settings: ContainerSettings, logger: Logger, logins?: RegistryLogins) {
    this.logins = logins;
    this.root = root;
    this.settings = settings;
    this.logger = logger;
  }

  /** To be called before any pull. */
  recover(used: readonly (readonly [containerId: string, rootfs: string])[]): void {
    for (const [id, rootfs] of used) this.used.set(id, rootfs);
    for (const directory of foldersIn(path.join(this.root, 'scratch'))) void this.discard(directory);
    this.prune(true);
    this.recovered = true;
  }

  /** The image is not pruned until the container is released. */
  async acquire(
    containerId: string,
    source: ImageSource,
    force: boolean,
    signal: AbortSignal,
  ): Promise<Image> {
    let directory = force ? undefined : this.cached(source);
    if (directory === undefined) directory = await this.awaitPull(containerId, source, signal);
    else if (factsOf(directory).digest === undefined && !this.askedAbout.has(directory)) {
      // Only the registry knows its digest and stop signal. If that does not answer, the image runs without them.
      const known = directory;
      this.used.set(containerId, path.join(known, 'rootfs'));
      directory = await this.awaitPull(containerId, source, signal).catch(() => known);
      signal.throwIfAborted();
      this.askedAbout.add(known);
    }
    const rootfs = path.join(directory, 'rootfs');
    this.used.set(containerId, rootfs);
    fs.utimesSync(factsFile(directory), new Date(), new Date());
    return { ...factsOf(directory), rootfs };
  }

  release(containerId: string): void {
    if (this.used.delete(containerId)) this.prune();
  }

  /** Only a low disk removes these images, and only after all others. */
  keep(sources: readonly ImageSource[]): void {
    this.kept = sources;
  }

  has(source: ImageSource): boolean {
    return this.cached(source) !== undefined;
  }

  /** Whether the used and the kept images leave some of the cache's size. False if the cache cannot be read. */
  hasSpace(): boolean {
    try {
      const needed = this.byLastUse().filter(({ directory, isKept }) => isKept || this.isUsed(directory));
      return needed.reduce((sum, { bytes }) => sum + bytes, 0) < this.settings.imageCacheMb * MEGABYTE;
    } catch {
      return false;
    }
  }

  /** A container that needs the image meanwhile shares the pull. */
  async prefetch(source: ImageSource, signal: AbortSignal): Promise<void> {
    await this.pulls.run(source.key, signal, (own) => this.pullInTurn(source, own));
  }

  /** Whether the container waits for a pull that is within its time, its own or one ahead of it. */
  isPulling(containerId: string): boolean {
    return this.waiting.has(containerId) && [...this.deadlines].some(({ aborted }) => !aborted);
  }

  /** Deletes the least recently used image. False if none is unused, or a pull may be about to use one. */
  async reclaim(): Promise<boolean> {
    if (!this.recovered || this.waiting.size > 0) return false;
    const oldest = this.byLastUse().find(({ directory }) => !this.isUsed(directory));
    if (oldest === undefined) return false;
    await this.remove(oldest.directory);
    return true;
  }

  private cached(source: ImageSource): string | undefined {
    const found = this.lookUp(source.key);
    if (found !== undefined || source.pinned === undefined) return found;
    const byTag = this.lookUp(source.pinned.tagKey);
    return byTag === this.directoryOf(source, source.pinned.digest) ? byTag : undefined;
  }

  private directoryOf({ repository }: ImageSource, digest: string): string {
    return path.join(this.root, 'images', sha256(`${repository}@${digest}`));
  }

  private awaitPull(containerId: string, source: ImageSource, signal: AbortSignal): Promise<string> {
    this.waiting.add(containerId);
    return this.pulls
      .run(source.key, signal, (own) => this.pullInTurn(source, own))
      .finally(() => this.waiting.delete(containerId));
  }

  private lookUp(key: string): string | undefined {
    const link = path.join(this.root, 'names', key);
    return fs.existsSync(link) ? path.resolve(path.dirname(link), fs.readlinkSync(link)) : undefined;
  }

  private async pullInTurn(source: ImageSource, signal: AbortSignal): Promise<string> {
    let directory = '';
    await this.gate.run(async () => void (directory = await this.pull(source, signal)));
    // After those who waited have marked the image as used.
    setImmediate(() => this.prune());
    return directory;
  }

  private async pull(source: ImageSource, signal: AbortSignal): Promise<string> {
    const { pullTimeoutMs } = this.settings;
    const deadline = AbortSignal.timeout(pullTimeoutMs);
    const scratch = this.scratch();
    this.deadlines.add(deadline);
    try {
      const login = isConfigured(source, this.settings)
        ? undefined
        : await this.logins?.find(source.registry, signal);
      const pull = new Pull(withLogin(source, login), scratch, AbortSignal.any([signal, deadline]));
      const digest = await pull.digest();
      const directory = this.directoryOf(source, digest);
      if (!fs.existsSync(directory)) {
        this.add(path.join(scratch, 'image'), await pull.unpack(digest), directory);
        this.logger.info({ image: source.name, digest }, 'pulled an image');
      } else if (factsOf(directory).digest === undefined) {
        const facts = { ...factsOf(directory), config: await pull.describe(digest), digest };
        fs.writeFileSync(factsFile(scratch), JSON.stringify(facts), { flush: true });
        fs.renameSync(factsFile(scratch), factsFile(directory));
      }
      // Later instances of a service name the digest, and must find the image even after its tag has moved on.
      for (const key of [source.key, source.keyOf(digest)]) {
        fs.symlinkSync(path.join('../images', path.basename(directory)), path.join(scratch, 'link'));
        fs.renameSync(path.join(scratch, 'link'), path.join(this.root, 'names', key));
      }
      return directory;
    } catch (cause) {
      const why = deadline.aborted
        ? `it took longer than containers.pullTimeoutMs, ${pullTimeoutMs} ms`
        : explained((cause as Error).message, source);
      throw new Error(`cannot pull ${source.name}: ${why}`, { cause });
    } finally {
      this.deadlines.delete(deadline);
      void this.discard(scratch);
    }
  }

  private add(unpacked: string, facts: ImageFacts, directory: string): void {
    fs.writeFileSync(factsFile(unpacked), JSON.stringify(facts));
    // The pull of another tag may have brought the same image meanwhile.
    if (fs.existsSync(directory)) return;
    fs.renameSync(unpacked, directory);
    void this.sync(directory);
  }

  /** No task waits for this: it takes long on a busy disk. */
  private async sync(directory: string): Promise<void> {
    const [pending, done] = [path.join(directory, `syncing-${randomUUID()}`), path.join(directory, 'synced')];
    try {
      fs.writeFileSync(pending, '');
      await runTool('sync', ['-f', directory]);
      fs.renameSync(pending, done);
    } catch (error) {
      this.logger.debug(
        { directory, error: String(error) },
        'an image was not synced, or was pruned meanwhile',
      );
    }
  }

  private isUsed(directory: string): boolean {
    return [...this.used.values()].includes(path.join(directory, 'rootfs'));
  }

  /** Removes unused images, least recently used first, until the cache is within its size. */
  private prune(atStart = false): void {
    try {
      // A power failure may have left these with empty files.
      for (const directory of atStart ? foldersIn(path.join(this.root, 'images')) : [])
        if (!fs.existsSync(path.join(directory, 'synced')) && !this.isUsed(directory))
          void this.remove(directory);
      const images = this.byLastUse();
      let excess = images.reduce((sum, { bytes }) => sum + bytes, -this.settings.imageCacheMb * MEGABYTE);
      for (const { directory, bytes, isKept } of images) {
        if (excess <= 0 || isKept || this.isUsed(directory)) continue;
        void this.remove(directory);
        excess -= bytes;
      }
    } catch (error) {
      this.logger.warn({ error: String(error) }, 'cannot prune the image cache');
    }
  }

  /** The kept images come last. */
  private byLastUse(): { directory: string; bytes: number; usedMs: number; isKept: boolean }[] {
    const kept = new Set(this.kept.map((source) => this.cached(source)));
    return foldersIn(path.join(this.root, 'images'))
      .map((one) => ({
        directory: one,
        bytes: factsOf(one).bytes,
        usedMs: fs.statSync(factsFile(one)).mtimeMs,
        isKept: kept.has(one),
      }))
      .sort((a, b) => Number(a.isKept) - Number(b.isKept) || a.usedMs - b.usedMs);
  }

  /** The image is gone at once, and its space is free when the promise resolves. */
  private remove(directory: string): Promise<void> {
    // A disk without a free block or inode has no room for a new directory.
    const aside = path.join(this.root, 'scratch', randomUUID());
    fs.mkdirSync(path.dirname(aside), { recursive: true, mode: 0o700 });
    fs.renameSync(directory, aside);
    for (const key of fs.readdirSync(path.join(this.root, 'names')))
      if (this.lookUp(key) === undefined) fs.unlinkSync(path.join(this.root, 'names', key));
    return this.discard(aside);
  }

  private scratch(): string {
    for (const name of ['images', 'names', 'scratch'])
      fs.mkdirSync(path.join(this.root, name), { recursive: true, mode: 0o700 });
    return fs.mkdtempSync(path.join(this.root, 'scratch/'));
  }

  private discard(directory: string): Promise<void> {
    return removeTree(directory).catch((error: unknown) =>
      this.logger.warn({ directory, error: String(error) }, 'cannot remove a directory'),
    );
  }
}

function factsFile(directory: string): string {
  return path.join(directory, 'facts.json');
}

function factsOf(directory: string): ImageFacts {
  return JSON.parse(fs.readFileSync(factsFile(directory), 'utf8')) as ImageFacts;
}

function explained(message: string, { registry }: ImageSource): string {
  const entry = `the entry for ${registry} in containers.registries`;
  if (message.includes('HTTP response to HTTPS client')) return `${message}; set insecure in ${entry}`;
  if (/unauthorized|authentication required/i.test(message))
    return `${message}; check username and password in ${entry}`;
  return message;
}
