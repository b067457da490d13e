import fs from 'node:fs';
import path from 'node:path';
import { z } from 'zod';
import { runTool, type ToolCall } from '../../../base/tools/index.js';
import type { ImageHealthcheck } from '../../tasks/checks/image-check.js';
import { linkLayers } from '../overlay.js';
import { headDigest } from './head.js';
import type { LayerStorage } from './layer-storage.js';
import type { PullProgress } from './progress.js';
import { sha256, type ImageSource } from './source.js';
import type { Layer } from './storage-files.js';

/** What an image says about its process. */
export interface ImageConfig {
  readonly user: string;
  readonly env: readonly string[];
  readonly entrypoint: readonly string[];
  readonly cmd: readonly string[];
  readonly workingDir: string;
  readonly stopSignal?: string | undefined;
  readonly volumes?: readonly string[] | undefined;
  readonly healthcheck?: ImageHealthcheck | undefined;
  readonly architecture?: string | undefined;
}

export interface ImageFacts {
  readonly config: ImageConfig;
  /** The image's unpacked size in bytes. */
  readonly bytes: number;
  /** The manifest's digest. An image that an earlier release stored has neither this nor its stop signal. */
  readonly digest?: string;
  /** The size of each layer in bytes, by `SCOPE/LAYER_ID`. An image of release 0.2.0 has neither this nor `repository`. */
  readonly layers?: Readonly<Record<string, number>>;
  readonly repository?: string;
}

const strings = z.array(z.string()).nullish();
const amount = z.number().optional();
const configSchema = z.object({
  architecture: z
    .string()
    .regex(/^\w{1,20}$/)
    .optional()
    .catch(undefined),
  config: z
    .object({
      User: z.string().nullish(),
      Env: strings,
      Entrypoint: strings,
      Cmd: strings,
      WorkingDir: z.string().nullish(),
      StopSignal: z.string().nullish(),
      Volumes: z.record(z.string(), z.unknown()).nullish().catch(null),
      Healthcheck: z
        .object({ Test: strings, Interval: amount, Timeout: amount, StartPeriod: amount, Retries: amount })
        .nullish()
        .catch(null),
    })
    .nullish(),
});

/** One pull of an image with skopeo. It works in an empty directory that only root can read. */
export class Pull {
  private readonly source: ImageSource;
  private readonly cwd: string;
  private readonly signal: AbortSignal;
  private readonly progress: PullProgress;

  constructor(source: ImageSource, directory: string, progress: PullProgress, signal: AbortSignal) {
    this.source = source;
    this.cwd = directory;
    this.progress = progress;
    this.signal = signal;
  }

  get scope(): string {
    return this.source.scope;
  }

  /** Asks the registry for the digest that the name has now. Success also proves the right to use a cached copy. */
  async digest(): Promise<string> {
    const { name, pinned } = this.source;
    const found =
      (await headDigest(this.source, this.signal)) ??
      `sha256:${sha256(await this.skopeo(['inspect', '--raw', ...this.access('--'), `docker://${name}`]))}`;
    return pinned?.digest ?? found;
  }

  /** Fetches only the image's configuration from the registry, without its layers. */
  describe(digest: string): Promise<ImageConfig> {
    return this.config(...this.access('--'), `docker://${this.source.repository}@${digest}`);
  }

  /** Adds the missing layers to the storage, and makes the image's directory. */
  async store(digest: string, storage: LayerStorage, directory: string): Promise<void> {
    const id = path.basename(directory);
    const layers = await this.copyWhileProgressing(digest, storage, id);
    const facts: ImageFacts = {
      config: await this.config(storage.reference(id)),
      bytes: layers.reduce((sum, layer) => sum + layer['diff-size'], 0),
      digest,
      layers: Object.fromEntries(
        layers.map((layer) => [`${this.source.scope}/${layer.id}`, layer['diff-size']]),
      ),
      repository: this.source.repository,
    };
    const made = path.join(this.cwd, 'image');
    linkLayers(
      made,
      directory,
      layers.map((layer) => storage.filesOf(layer)),
    );
    fs.writeFileSync(path.join(made, 'facts.json'), JSON.stringify(facts));
    // The pull of another tag may have brought the same image meanwhile.
    if (fs.existsSync(directory)) return;
    fs.renameSync(made, directory);
    void storage.sync(directory);
  }

  /** Copies the image into the storage. A failed attempt is retried if it has added at least one layer. */
  private async copyWhileProgressing(digest: string, storage: LayerStorage, id: string): Promise<Layer[]> {
    for (;;) {
      const before = storage.index().layers.length;
      try {
        return await this.copy(digest, storage, id);
      } catch (error) {
        void storage.sync();
        if (storage.index().layers.length <= before) throw error;
      }
    }
  }

  private async copy(digest: string, storage: LayerStorage, id: string, isRepeat = false): Promise<Layer[]> {
    const { progress, source } = this;
    fs.mkdirSync(progress.directory, { recursive: true });
    const options = ['--quiet', '--remove-signatures', '--retry-times=2', ...this.access('--src-')];
    const names = [`docker://${source.repository}@${digest}`, storage.reference(id)];
    await this.skopeo([`--tmpdir=${progress.directory}`, 'copy', ...options, ...names], {
      onSpawn: (pid) => progress.copying(pid, storage),
    });
    const index = storage.index();
    const top = index.entries.find((entry) => entry.id === id)!.layer;
    const layers = index.chain(top);
    // Check that the chain is whole: skopeo 1.9 may build on the incomplete layer of a concurrent pull that was killed.
    if (layers.at(-1)?.id === top && layers[0]?.parent === undefined) return layers;
    if (isRepeat) throw new Error('skopeo left one of its layers incomplete');
    return this.copy(digest, storage, id, true);
  }

  /** Reads the image's configuration. It uses `--raw`, since the conversion to OCI's format loses the health check. */
  private async config(...image: string[]): Promise<ImageConfig> {
    const json = await this.skopeo(['inspect', '--config', '--raw', ...image]);
    const { data } = configSchema.safeParse(JSON.parse(json.toString() || 'null'));
    if (data === undefined) throw new Error('its manifest or configuration is not that of a container image');
    return imageConfig(data);
  }

  /** Writes the files that skopeo needs to reach the registry, and returns its options. */
  private access(prefix: string): string[] {
    const { registry, auth, ca, insecure } = this.source;
    const options = insecure ? ['tls-verify=false'] : [];
    // Pass no auth file without a login: even an empty one keeps skopeo 1.18 from using `docker login` and credential
    // helpers.
    if (auth !== undefined) {
      // The login goes into a file, since every user of the host can read the arguments of a process.
      const auths = { [registry]: { auth } };
      fs.writeFileSync(path.join(this.cwd, 'auth.json'), JSON.stringify({ auths }), { mode: 0o600 });
      options.push('authfile=auth.json');
    }
    if (ca !== undefined) {
      fs.mkdirSync(path.join(this.cwd, 'certs'), { recursive: true });
      fs.writeFileSync(path.join(this.cwd, 'certs/ca.crt'), ca);
      options.push('cert-dir=certs');
    }
    return options.map((option) => prefix + option);
  }

  private skopeo(args: readonly string[], call: ToolCall = {}): Promise<Buffer> {
    return this.progress.watch(this.signal, (signal) =>
      runTool('skopeo', args, { ...call, cwd: this.cwd, signal, timeoutMs: Infinity }),
    );
  }
}

function imageConfig({ config, architecture }: z.output<typeof configSchema>): ImageConfig {
  const { User, Env, Entrypoint, Cmd, WorkingDir, StopSignal, Volumes, Healthcheck } = config ?? {};
  return {
    architecture,
    user: User ?? '',
    env: Env ?? [],
    entrypoint: Entrypoint ?? [],
    cmd: Cmd ?? [],
    workingDir: WorkingDir ?? '',
    stopSignal: StopSignal ?? undefined,
    ...(Volumes && { volumes: Object.keys(Volumes) }),
    ...(Healthcheck && { healthcheck: Healthcheck }),
  };
}
