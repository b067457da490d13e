import fs from 'node:fs';
import path from 'node:path';
import type { Logger } from '../../../base/primitives/index.js';
import { runTool } from '../../../base/tools/index.js';
import { removeTree } from '../../common/confined/index.js';
import { isSynced, syncAndMark, removeSyncMarks } from './durable.js';
import { sha256 } from './source.js';
import { StorageIndex, writePlaceholder, type Layer } from './storage-files.js';

export interface LayerStorageOptions {
  readonly root: string;
  /** Returns the ids of the images in the agent's cache. */
  readonly imageIds: () => ReadonlySet<string>;
  /** Renames a directory at once, and then deletes it. */
  readonly remove: (directory: string) => Promise<void>;
  readonly logger: Logger;
}

/** How long the layers of a failed pull are kept for the next attempt. */
const LEFTOVER_MS = 86_400_000;
const TOOL_LIMIT_MS = 600_000;

/** A store of image layers, in skopeo's format `containers-storage`. Layers are deleted only while no pull uses the store. */
export class LayerStorage {
  /**
   * A counter that rises while any pull unpacks a layer. The other pulls wait for skopeo's lock then, and count this as
   * progress.
   */
  unpackSteps = 0;
  private readonly options: LayerStorageOptions;
  private users = 0;
  private collection: Promise<unknown> = Promise.resolve();
  /** Whether the storage is known to have no half-deleted or power-cut layer. skopeo would reuse such a damaged layer. */
  private isSound = false;
  private keepsLeftovers = true;

  constructor(options: LayerStorageOptions) {
    this.options = options;
  }

  index(): StorageIndex {
    return new StorageIndex(this.options.root);
  }

  filesOf(layer: Layer): string {
    return path.join(this.directoryOf(layer), 'diff');
  }

  /** Returns the name by which skopeo addresses an image in this storage. */
  reference(imageId: string): string {
    const root = withoutSeparators(this.options.root);
    return `containers-storage:[overlay@${root}+${root}/run:overlay.skip_mount_home=true]@${imageId}`;
  }

  async use<T>(work: () => Promise<T>): Promise<T> {
    await this.inTurn(async () => {
      if (!this.isSound) await this.deleteUnneeded();
      fs.mkdirSync(this.options.root, { recursive: true, mode: 0o700 });
      this.users++;
    });
    try {
      return await work();
    } finally {
      this.users--;
      void this.collect();
    }
  }

  /**
   * Syncs the finished layers and then these image directories, so that they survive a restart. Call it only within
   * `use`.
   */
  async sync(...images: string[]): Promise<void> {
    try {
      await syncAndMark([...this.index().layers.map((layer) => this.directoryOf(layer)), ...images]);
    } catch (error) {
      this.options.logger.debug({ error: String(error) }, 'layers were not synced, or were pruned meanwhile');
    }
  }

  /**
   * Deletes the layers that no image needs, now or when the running pulls have ended. Resolves with whether it deleted
   * any now.
   */
  collect(leftovers: 'keep' | 'delete' = 'keep'): Promise<boolean> {
    if (leftovers === 'delete') this.keepsLeftovers = false;
    return this.inTurn(async () => this.users === 0 && (await this.deleteUnneeded())).catch(
      (error: unknown) => {
        this.options.logger.warn({ error: String(error) }, 'cannot remove the unused layers of images');
        return false;
      },
    );
  }

  private inTurn<T>(work: () => Promise<T>): Promise<T> {
    const result = this.collection.then(work);
    this.collection = result.catch(() => {});
    return result;
  }

  private async deleteUnneeded(): Promise<boolean> {
    const { root, imageIds, remove } = this.options;
    const [index, ids] = [this.index(), imageIds()];
    const needed = new Set(index.entries.flatMap(({ id, layer }) => (ids.has(id) ? index.chain(layer) : [])));
    const leftovers = this.keepsLeftovers ? this.findLeftovers(index, needed) : new Set<Layer>();
    const unneeded = index.layers.filter((layer) => !needed.has(layer) && !leftovers.has(layer));
    this.keepsLeftovers = true;
    this.isSound = false;
    if (needed.size + leftovers.size > 0) {
      // Delete the files first, since skopeo needs free space to delete anything. It drops incomplete layers from its
      // list at its next start.
      await this.empty([...unneeded, ...index.incomplete]);
      await this.addPlaceholders(index, unneeded, leftovers);
      const spared = new Set([...ids, ...[...leftovers].map(({ id }) => id)]);
      for (const { id } of this.index().entries)
        if (!spared.has(id)) await this.skopeo('delete', this.reference(id));
    } else if (fs.existsSync(root)) await remove(root);
    this.isSound = true;
    return unneeded.length > 0;
  }

  /** Returns the intact layers of recent pulls that did not finish. */
  private findLeftovers(index: StorageIndex, needed: ReadonlySet<Layer>): Set<Layer> {
    const ofImages = new Set(
      index.entries.flatMap(({ id, layer }) => (id === layer ? [] : index.chain(layer))),
    );
    const chains = index.layers
      .filter((layer) => !ofImages.has(layer) && Date.now() - Date.parse(layer.created) < LEFTOVER_MS)
      .map(({ id }) => index.chain(id).filter((layer) => !needed.has(layer)));
    const isWhole = (layer: Layer): boolean => this.isSound || isSynced(this.directoryOf(layer));
    return new Set(chains.filter((chain) => chain.every(isWhole)).flat());
  }

  private async empty(layers: readonly Layer[]): Promise<void> {
    for (const layer of layers) removeSyncMarks(this.directoryOf(layer));
    for (const layer of layers) {
      await removeTree(this.filesOf(layer));
      // Delete a `link` file that a power failure has emptied, or skopeo would delete the links of all layers.
      const link = path.join(this.directoryOf(layer), 'link');
      if (fs.statSync(link, { throwIfNoEntry: false })?.size === 0) fs.unlinkSync(link);
    }
  }

  /**
   * Creates placeholder images, each with its top layer's id. skopeo deletes only images, each with the layers that
   * nothing else uses. So each topmost unneeded layer gets an image to delete, and each leftover below one gets an
   * image that protects it.
   */
  private async addPlaceholders(
    index: StorageIndex,
    unneeded: readonly Layer[],
    leftovers: ReadonlySet<Layer>,
  ): Promise<void> {
    const parents = new Set(unneeded.map(({ parent }) => parent));
    const tops = [
      ...unneeded.filter(({ id }) => !parents.has(id) && !index.entries.some(({ layer }) => layer === id)),
      ...[...leftovers].filter(({ id }) => parents.has(id)),
    ];
    const directory = path.join(this.options.root, 'placeholder');
    for (const { id } of tops) {
      writePlaceholder(directory, index.chain(id));
      await this.skopeo(
        '--insecure-policy',
        `--tmpdir=${directory}`,
        'copy',
        `dir:${directory}`,
        this.reference(id),
      );
      await removeTree(directory);
    }
  }

  private skopeo(...args: string[]): Promise<Buffer> {
    return runTool('skopeo', args, { timeoutMs: TOOL_LIMIT_MS });
  }

  private directoryOf({ id }: Layer): string {
    return path.join(this.options.root, 'overlay', id);
  }
}

/**
 * Returns a path to `root` that skopeo can parse. It cannot quote `:`, `+`, `]` or `,`, so such a path goes through a
 * symlink.
 */
function withoutSeparators(root: string): string {
  if (!/[:+\],]/.test(root)) return root;
  const link = `/run/tepui-layers-${sha256(path.dirname(root))}`;
  if (!fs.existsSync(link)) fs.symlinkSync(path.dirname(root), link);
  return path.join(link, path.basename(root));
}
