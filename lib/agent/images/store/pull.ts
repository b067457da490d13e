import fs from 'node:fs';
import path from 'node:path';
import { z } from 'zod';
import type { ImageHealthcheck } from '../../checks/image-check.js';
import { runTool } from '../tools.js';
import { sha256, type ImageSource } from './source.js';

/** What an image says about its process. */
export interface ImageConfig {
  readonly user: string;
  readonly env: readonly string[];
  readonly entrypoint: readonly string[];
  readonly cmd: readonly string[];
  readonly workingDir: string;
  readonly stopSignal?: string | undefined;
  /** The paths of its VOLUME lines. */
  readonly volumes?: readonly string[] | undefined;
  readonly healthcheck?: ImageHealthcheck | undefined;
}

export interface ImageFacts {
  readonly config: ImageConfig;
  /** Unpacked. */
  readonly bytes: number;
  /** An earlier release recorded neither this nor the stop signal. */
  readonly digest?: string;
}

const MOST_JSON_BYTES = 4 << 20;
const descriptor = z.object({ digest: z.string().regex(/^sha256:[0-9a-f]{64}$/) });
const strings = z.array(z.string()).nullish();
const amount = z.number().optional();
const configSchema = z.object({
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

/** One pull, in an empty directory that only root can read. */
export class Pull {
  private readonly source: ImageSource;
  private readonly cwd: string;
  private readonly signal: AbortSignal;
  /** Its configuration loses the health check when skopeo converts it to OCI's format. */
  private isDockerFormat = false;

  constructor(source: ImageSource, directory: string, signal: AbortSignal) {
    this.source = source;
    this.cwd = directory;
    this.signal = signal;
  }

  /** Asks the registry which manifest the name stands for now. */
  async digest(): Promise<string> {
    const { registry, name, auth, ca } = this.source;
    // In a file, since every user of the host can read the arguments of a process.
    const auths = auth === undefined ? {} : { [registry]: { auth } };
    fs.writeFileSync(path.join(this.cwd, 'auth.json'), JSON.stringify({ auths }), { mode: 0o600 });
    if (ca !== undefined) {
      fs.mkdirSync(path.join(this.cwd, 'certs'));
      fs.writeFileSync(path.join(this.cwd, 'certs/ca.crt'), ca);
    }
    const pinned = name.split('@')[1];
    const manifest = await this.inspect(['--raw'], name);
    this.isDockerFormat = /vnd\.docker\.distribution\.manifest\.v2/.test(manifest.toString());
    return pinned ?? `sha256:${sha256(manifest)}`;
  }

  /** Asks for the configuration alone, for an image whose files are there. */
  async describe(digest: string): Promise<ImageConfig> {
    const options = ['--config', ...(this.isDockerFormat ? ['--raw'] : [])];
    const json = await this.inspect(options, `${this.source.repository}@${digest}`);
    return imageConfig(configSchema.parse(JSON.parse(json.toString())));
  }

  private inspect(options: readonly string[], name: string): Promise<Buffer> {
    const access = ['--authfile=auth.json', ...(this.source.insecure ? ['--tls-verify=false'] : [])];
    if (this.source.ca !== undefined) access.push('--cert-dir=certs');
    return this.run('skopeo', 'inspect', ...options, ...access, `docker://${name}`);
  }

  /** Leaves the image's files in `image/rootfs`. */
  async unpack(digest: string): Promise<ImageFacts> {
    const { repository, insecure } = this.source;
    const options = ['--quiet', '--remove-signatures', '--retry-times=2', '--src-authfile=auth.json'];
    if (this.source.ca !== undefined) options.push('--src-cert-dir=certs');
    const from = [...(insecure ? ['--src-tls-verify=false'] : []), `docker://${repository}@${digest}`];
    await this.run('skopeo', 'copy', ...options, ...from, 'oci:layout:pulled');
    const config = this.isDockerFormat ? await this.describe(digest) : this.config();
    fs.mkdirSync(path.join(this.cwd, 'image'));
    await this.run('umoci', 'raw', 'unpack', '--image', 'layout:pulled', 'image/rootfs');
    const kilobytes = Number.parseInt((await this.run('du', '-sk', 'image')).toString(), 10);
    return { config, bytes: kilobytes * 1024, digest };
  }

  private config(): ImageConfig {
    const blob = ({ digest }: { digest: string }): string => `blobs/${digest.replace(':', '/')}`;
    const index = this.read('index.json', z.object({ manifests: z.tuple([descriptor]) }));
    const manifest = this.read(blob(index.manifests[0]), z.object({ config: descriptor }));
    return imageConfig(this.read(blob(manifest.config), configSchema));
  }

  private read<T>(name: string, schema: z.ZodType<T>): T {
    const file = path.join(this.cwd, 'layout', name);
    if (fs.statSync(file).size > MOST_JSON_BYTES) throw new Error('its configuration is larger than 4 MiB');
    const { data } = schema.safeParse(JSON.parse(fs.readFileSync(file, 'utf8')));
    if (data === undefined) throw new Error('its manifest or configuration is not that of a container image');
    return data;
  }

  private run(tool: string, ...args: string[]): Promise<Buffer> {
    return runTool(tool, args, { cwd: this.cwd, signal: this.signal });
  }
}

function imageConfig({ config }: z.output<typeof configSchema>): ImageConfig {
  const { User, Env, Entrypoint, Cmd, WorkingDir, StopSignal, Volumes, Healthcheck } = config ?? {};
  return {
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
