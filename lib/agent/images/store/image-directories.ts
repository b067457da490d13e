import { randomUUID } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import type { Logger } from '../../../base/primitives/index.js';
import { removeTree } from '../../common/confined/index.js';
import { directoriesIn } from '../../common/names.js';
import { FLAT, findFlatImage } from '../../compat/flat-images.js';
import { openMerged } from '../overlay.js';
import { LayerStorage } from './layer-storage.js';
import type { ImageFacts } from './pull.js';
import { sha256, type ImageSource } from './source.js';

const LAYERED = { images: 'layered', names: 'layered-names' };
const FORMATS = [FLAT, LAYERED];

/**
 * The files of the image cache. Each change is one rename.
 *
 *     layered/ID           an image: see `overlay.ts` and `durable.ts`. ID is a hash of its repository and digest.
 *     layered/ID/facts.json   its mtime is the image's last use
 *     layered-names/KEY    a link to the image that a name stood for at the last pull
 *     images, names        the same for the images that release 0.2.0 unpacked
 *     storage/SCOPE        skopeo's layers
 *     scratch/             pulls under way, and pruned images
 */
export class ImageDirectories {
  private readonly root: string;
  private readonly logger: Logger;
  private readonly opened: Map<string, LayerStorage> = new Map();
  /** An open descriptor of each image's merged files, by the image's directory. */
  private readonly merged: Map<string, number> = new Map();

  constructor(root: string, logger: Logger) {
    this.root = path.resolve(root);
    this.logger = logger;
  }

  all(): string[] {
    return FORMATS.flatMap(({ images }) => directoriesIn(path.join(this.root, images)));
  }

  find(source: ImageSource): string | undefined {
    const found = this.lookUp(source.key);
    if (found !== undefined || source.pinned === undefined) return found;
    const byTag = this.lookUp(source.pinned.tagKey);
    return byTag === this.directoryOf(source, source.pinned.digest) ? byTag : undefined;
  }

  /** Returns the directory in which the image is stored, or will be once it is pulled. */
  directoryOf({ repository }: ImageSource, digest: string): string {
    const id = sha256(`${repository}@${digest}`);
    return findFlatImage(this.root, id) ?? path.join(this.root, LAYERED.images, id);
  }

  /** Returns a path to the image's merged files. It is valid only in this process, and until the image is removed. */
  filesOf(directory: string): string {
    const fd = this.merged.get(directory) ?? openMerged(path.join(directory, 'rootfs'));
    this.merged.set(directory, fd);
    return `/proc/self/fd/${fd}`;
  }

  name(key: string, directory: string): void {
    const link = this.scratchPath();
    fs.symlinkSync(path.join('..', path.relative(this.root, directory)), link);
    fs.renameSync(link, path.join(this.root, LAYERED.names, key));
    if (this.lookUp(key) !== directory) fs.unlinkSync(path.join(this.root, FLAT.names, key));
  }

  storage(scope: string): LayerStorage {
    const storage =
      this.opened.get(scope) ??
      new LayerStorage({
        root: path.join(this.root, 'storage', scope),
        imageIds: () =>
          new Set(directoriesIn(path.join(this.root, LAYERED.images)).map((one) => path.basename(one))),
        remove: (directory) => this.moveAndDiscard(directory),
        logger: this.logger,
      });
    this.opened.set(scope, storage);
    return storage;
  }

  /** Deletes the layers that no image needs, in all storages. Resolves with whether any layer was deleted. */
  async collectLayers(leftovers: 'keep' | 'delete'): Promise<boolean> {
    const storages = directoriesIn(path.join(this.root, 'storage')).map((one) =>
      this.storage(path.basename(one)),
    );
    return (await Promise.all(storages.map((storage) => storage.collect(leftovers)))).includes(true);
  }

  /**
   * Removes the image and its names at once, and resolves when its directory is deleted. Its layers stay for
   * `collectLayers`.
   */
  remove(directory: string): Promise<void> {
    const removal = this.moveAndDiscard(directory);
    const fd = this.merged.get(directory);
    this.merged.delete(directory);
    if (fd !== undefined) fs.close(fd);
    for (const links of FORMATS.map(({ names }) => path.join(this.root, names)))
      for (const key of fs.existsSync(links) ? fs.readdirSync(links) : [])
        if (!fs.existsSync(path.join(links, key))) fs.unlinkSync(path.join(links, key));
    return removal;
  }

  /** Creates a scratch directory that only root can enter. */
  makeScratch(): string {
    for (const name of [LAYERED.images, LAYERED.names, 'scratch'])
      fs.mkdirSync(path.join(this.root, name), { recursive: true, mode: 0o700 });
    return fs.mkdtempSync(path.join(this.root, 'scratch/'));
  }

  clearScratch(): void {
    for (const directory of directoriesIn(path.join(this.root, 'scratch'))) void this.discard(directory);
  }

  discard(directory: string): Promise<void> {
    return removeTree(directory).catch((error: unknown) =>
      this.logger.warn({ directory, error: String(error) }, 'cannot remove a directory'),
    );
  }

  private moveAndDiscard(directory: string): Promise<void> {
    // The directory is renamed to a new path, not moved into a new directory, which a full disk could not create.
    const aside = this.scratchPath();
    fs.mkdirSync(path.dirname(aside), { recursive: true, mode: 0o700 });
    fs.renameSync(directory, aside);
    return this.discard(aside);
  }

  private scratchPath(): string {
    return path.join(this.root, 'scratch', randomUUID());
  }

  private lookUp(key: string): string | undefined {
    const link = FORMATS.map(({ names }) => path.join(this.root, names, key)).find((one) =>
      fs.existsSync(one),
    );
    return link && path.resolve(path.dirname(link), fs.readlinkSync(link));
  }
}

export function factsFile(directory: string): string {
  return path.join(directory, 'facts.json');
}

export function readImageFacts(directory: string): ImageFacts {
  return JSON.parse(fs.readFileSync(factsFile(directory), 'utf8')) as ImageFacts;
}
