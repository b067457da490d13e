/** Pushes what `docker save` wrote. Docker's engine would have to be given the registry's certificate, and restarted. */
import { createHash } from 'node:crypto';
import { createReadStream, createWriteStream } from 'node:fs';
import { mkdir, readFile, rm } from 'node:fs/promises';
import path from 'node:path';
import { buffer } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import { createGzip } from 'node:zlib';
import { extract } from 'tar';
import { MANIFEST_TYPE, digestOf, type Blob, type RepositoryClient } from './registry-client.js';

const CONFIG_TYPE = 'application/vnd.oci.image.config.v1+json';
const LAYER_TYPE = 'application/vnd.oci.image.layer.v1.tar';
/** By their first two bytes. Docker's containerd store saves layers as they were pulled. */
const COMPRESSIONS: Readonly<Record<string, string>> = { '1f8b': 'gzip', '28b5': 'zstd' };

interface Layer extends Blob {
  readonly mediaType: string;
}

function layerIds(config: Buffer): string[] {
  return (JSON.parse(config.toString()) as { rootfs?: { diff_ids?: string[] } }).rootfs?.diff_ids ?? [];
}

/** Resolves with the digest, which is the same for the same image. `scratch` is a directory of its own. */
export async function pushArchive(
  registry: RepositoryClient,
  tag: string,
  archive: string,
  scratch: string,
): Promise<string> {
  const files = path.join(scratch, 'image');
  await mkdir(files);
  await extract({ file: archive, cwd: files, preserveOwner: false });
  await rm(archive);
  const [saved] = JSON.parse(await readFile(path.join(files, 'manifest.json'), 'utf8')) as [
    { Config: string; Layers: string[] | null },
  ];
  const configFile = path.join(files, saved.Config);
  const configBytes = await readFile(configFile);
  const [ids, known] = [layerIds(configBytes), await pushedLayers(registry, tag)];
  const layers: Layer[] = [];
  for (const [i, name] of (saved.Layers ?? []).entries())
    layers.push(known.get(ids[i]) ?? (await pushLayer(registry, path.join(files, name), scratch)));
  const config = { mediaType: CONFIG_TYPE, digest: digestOf(configBytes), size: configBytes.length };
  await registry.putBlob(config, configFile);
  const manifest = Buffer.from(
    JSON.stringify({ schemaVersion: 2, mediaType: MANIFEST_TYPE, config, layers }),
  );
  await registry.putManifest(tag, manifest);
  return digestOf(manifest);
}

/** Those of the last push, by the digest of their uncompressed content. They need not be compressed again. */
async function pushedLayers(
  registry: RepositoryClient,
  tag: string,
): Promise<Map<string | undefined, Layer>> {
  const bytes = await registry.manifest(tag);
  const { config, layers = [] } = JSON.parse(bytes?.toString() ?? '{}') as {
    config?: Layer;
    layers?: Layer[];
  };
  if (config?.mediaType !== CONFIG_TYPE) return new Map();
  const ids = layerIds(await registry.blob(config.digest));
  return new Map(layers.map((layer, i) => [ids[i] ?? '', layer]));
}

async function pushLayer(registry: RepositoryClient, saved: string, scratch: string): Promise<Layer> {
  const compression = COMPRESSIONS[(await buffer(createReadStream(saved, { end: 1 }))).toString('hex')];
  const file = compression === undefined ? path.join(scratch, 'layer.gz') : saved;
  if (file !== saved) await pipeline(createReadStream(saved), createGzip(), createWriteStream(file));
  const hash = createHash('sha256');
  let size = 0;
  for await (const chunk of createReadStream(file) as AsyncIterable<Buffer>) {
    hash.update(chunk);
    size += chunk.length;
  }
  const layer = {
    mediaType: `${LAYER_TYPE}+${compression ?? 'gzip'}`,
    digest: `sha256:${hash.digest('hex')}`,
    size,
  };
  await registry.putBlob(layer, file);
  return layer;
}
