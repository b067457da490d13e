import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, readdir, rm, stat } from 'node:fs/promises';
import { homedir } from 'node:os';
import path from 'node:path';
import { TepuiError } from '../../base/primitives/index.js';
import { fetchMicromamba, type MicromambaEnvironment } from './micromamba.js';

type Tool = 'mvn' | 'pip' | 'micromamba';

interface Program {
  readonly file: string;
  readonly args?: readonly string[];
  /** Defaults for the environment. The user's own variables override them. */
  readonly env?: MicromambaEnvironment;
}

const PIP_PACKAGES = ['python=3.12.15', 'pip=26.2.1'];
const CA_BUNDLES = ['/etc/ssl/certs/ca-certificates.crt', '/etc/pki/tls/certs/ca-bundle.crt'];
const LINES_SHOWN = 12;
const SCRATCH_PREFIX = '.download-';
const ABANDONED_MS = 24 * 3_600_000;

export function cacheDirectory(env: MicromambaEnvironment): string {
  return path.resolve(env['XDG_CACHE_HOME'] || path.join(homedir(), '.cache'), 'tepui');
}

/** Makes a temporary directory in `parent`, and deletes those over a day old that interrupted commands have left there. */
export async function makeScratch(parent: string): Promise<string> {
  await mkdir(parent, { recursive: true });
  for (const name of (await readdir(parent)).filter((one) => one.startsWith(SCRATCH_PREFIX))) {
    const left = path.join(parent, name);
    try {
      if ((await stat(left)).mtimeMs < Date.now() - ABANDONED_MS) await rm(left, { recursive: true });
    } catch {
      // The directory is another user's, or its own command has just deleted it.
    }
  }
  return mkdtemp(path.join(parent, SCRATCH_PREFIX));
}

/**
 * Runs the user's own mvn, pip or micromamba, so that the user's settings choose the package registry. A missing micromamba
 * or pip is fetched, and kept until `close`.
 */
export class DownloadTools {
  private readonly env: MicromambaEnvironment;
  private readonly report: (text: string) => void;
  private readonly programs: Partial<Record<Tool, Program>> = {};
  private scratch: string | undefined;

  constructor(env: MicromambaEnvironment, report: (text: string) => void) {
    this.env = env;
    this.report = report;
  }

  /**
   * Runs a tool, or throws USAGE. `coordinates` name the software for the error, and `defaults` fill empty environment
   * variables. Never pass --quiet to micromamba, which then hides its errors too.
   */
  async run(
    tool: Tool,
    args: readonly string[],
    coordinates: readonly string[],
    defaults: MicromambaEnvironment = {},
  ): Promise<void> {
    const program = (this.programs[tool] ??= this.findOnPath(tool) ?? (await this.fetch(tool)));
    const env = { ...program.env, ...this.env };
    for (const [name, value] of Object.entries(defaults)) env[name] ||= value;
    const options = { env, maxBuffer: 64 << 20 };
    await new Promise<void>((resolve, reject) => {
      execFile(program.file, [...(program.args ?? []), ...args], options, (cause, stdout, stderr) => {
        if (cause === null) return resolve();
        const output = (stdout + stderr).trim().split('\n').slice(-LINES_SHOWN).join('\n') || cause.message;
        reject(
          new TepuiError('USAGE', `${tool} could not download ${coordinates.join(', ')}:\n${output}`, {
            cause,
          }),
        );
      });
    });
  }

  async close(): Promise<void> {
    if (this.scratch !== undefined) await rm(this.scratch, { recursive: true, force: true });
  }

  private findOnPath(tool: Tool): Program | undefined {
    const directories = (this.env['PATH'] ?? '/usr/bin:/bin').split(path.delimiter);
    return directories.some((one) => existsSync(path.join(one, tool))) ? { file: tool } : undefined;
  }

  private async fetch(tool: Tool): Promise<Program> {
    if (tool === 'mvn')
      throw new TepuiError(
        'USAGE',
        'the download needs mvn, which is not on PATH. Run `apt-get install maven`, `dnf install maven` or `brew install maven`, or give --archive KEY=FILE',
      );
    this.report(`fetching ${tool}, which is not on PATH`);
    // Avoid /tmp, which may be small or mounted with noexec.
    const scratch = (this.scratch ??= await makeScratch(cacheDirectory(this.env)));
    if (tool === 'micromamba')
      return {
        file: await fetchMicromamba(scratch, this.env),
        env: { MAMBA_ROOT_PREFIX: path.join(scratch, 'mamba') },
      };
    const prefix = path.join(scratch, 'python');
    const flags = ['--yes', '--no-pyc', '--channel', 'conda-forge', '--prefix', prefix];
    await this.run('micromamba', ['create', ...flags, ...PIP_PACKAGES], PIP_PACKAGES);
    // Point this Python at the host's CA bundle, or it would trust only the certificate authorities that came with it.
    const env = { SSL_CERT_FILE: CA_BUNDLES.find((file) => existsSync(file)) };
    return { file: path.join(prefix, 'bin/python'), args: ['-I', '-m', 'pip'], env };
  }
}
