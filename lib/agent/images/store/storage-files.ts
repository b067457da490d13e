import fs from 'node:fs';
import path from 'node:path';
import { z } from 'zod';
import { parseWith } from '../../../base/documents/index.js';
import { sha256 } from './source.js';

const id = z.string().regex(/^[0-9a-f]{64}$/);
const layerSchema = z.object({
  id,
  parent: id.optional(),
  created: z.string(),
  'diff-digest': z.string().optional(),
  'diff-size': z.number().default(0),
  flags: z.object({ incomplete: z.boolean().optional() }).nullish(),
});
const entrySchema = z.object({ id, layer: id.optional() });

export type Layer = z.output<typeof layerSchema>;
/** An image in skopeo's list, with its top layer. */
export type StoredImageEntry = z.output<typeof entrySchema>;

/** What a `containers-storage` of skopeo holds at one moment. Only skopeo writes these lists, each with one rename. */
export class StorageIndex {
  /** The layers that are completely unpacked. */
  readonly layers: readonly Layer[];
  readonly entries: readonly StoredImageEntry[];
  readonly incomplete: readonly Layer[];
  private readonly byId: ReadonlyMap<string | undefined, Layer>;

  constructor(root: string) {
    this.entries = readList(path.join(root, 'overlay-images/images.json'), entrySchema);
    const all = readList(path.join(root, 'overlay-layers/layers.json'), layerSchema);
    this.layers = all.filter(({ flags }) => flags?.incomplete !== true);
    this.incomplete = all.filter(({ flags }) => flags?.incomplete === true);
    this.byId = new Map(this.layers.map((layer) => [layer.id, layer]));
  }

  /** Returns a layer and those below it, lowest first. If a layer is missing, only the layers above it are returned. */
  chain(top: string | undefined): Layer[] {
    const layer = this.byId.get(top);
    return layer === undefined ? [] : [...this.chain(layer.parent), layer];
  }
}

/** Writes a placeholder image of these layers, in skopeo's format `dir:`. It has no blobs, so the storage must have them. */
export function writePlaceholder(directory: string, chain: readonly Layer[]): void {
  const type = 'application/vnd.oci.image';
  const rootfs = { type: 'layers', diff_ids: chain.map((layer) => layer['diff-digest']) };
  const config = JSON.stringify({ os: 'linux', rootfs });
  const manifest = {
    schemaVersion: 2,
    config: { mediaType: `${type}.config.v1+json`, digest: `sha256:${sha256(config)}`, size: config.length },
    layers: chain.map((layer) => ({
      mediaType: `${type}.layer.v1.tar`,
      digest: layer['diff-digest'],
      size: layer['diff-size'],
    })),
  };
  fs.mkdirSync(directory, { recursive: true });
  fs.writeFileSync(path.join(directory, sha256(config)), config);
  fs.writeFileSync(path.join(directory, 'manifest.json'), JSON.stringify(manifest));
}

function readList<T>(file: string, schema: z.ZodType<T>): T[] {
  const text = fs.existsSync(file) ? fs.readFileSync(file, 'utf8') : '';
  return parseWith(z.array(schema), JSON.parse(text || '[]') ?? []);
}
