/** Fetches micromamba for a host that has none. It comes as a conda-forge package that holds one program. */
import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { readFile, writeFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { homedir } from 'node:os';
import path from 'node:path';
import { promisify } from 'node:util';
import { extract } from 'tar';
import { TepuiError } from '../../base/primitives/index.js';
import { platformName } from '../../protocol/wire/index.js';

export type MicromambaEnvironment = Readonly<Record<string, string | undefined>>;

const FILE = 'micromamba-2.9.0-0.tar.bz2';
const CHECKSUMS: Readonly<Record<string, string>> = {
  'linux-64': '8761c382127e6363bd9e0a2451aa3ef90d071a79133f736e2f759a3bf13040dd',
  'linux-aarch64': 'e705ffeed90ce0659eb546e4b1e1028c9eaf0bc9cc854867b19ac5ce0ba5852f',
};
const DEFAULT_ALIAS = 'https://conda.anaconda.org';
const DOWNLOAD_MS = 600_000;
const PROXY_VARIABLE = /^(https?|all)_proxy$/i;

const require = createRequire(import.meta.url);

/** Returns the URL below which conda's tools look for channels, from the user's settings. */
async function channelAlias(env: MicromambaEnvironment): Promise<string> {
  const home = env['HOME'] || homedir();
  let alias = env['MAMBA_CHANNEL_ALIAS'] || env['CONDA_CHANNEL_ALIAS'];
  for (const file of [
    env['MAMBARC'],
    env['CONDARC'],
    `${home}/.mambarc`,
    `${home}/.condarc`,
    '/etc/conda/.condarc',
  ])
    if (file)
      alias ||= /^channel_alias:\s*["']?([^\s"']+)/m.exec(await readFile(file, 'utf8').catch(() => ''))?.[1];
  return (alias || DEFAULT_ALIAS).replace(/\/$/, '');
}

/**
 * Downloads a URL, with curl if possible, since Node's `fetch` knows neither the host's proxy nor its certificate
 * authorities.
 */
async function get(url: string, env: MicromambaEnvironment): Promise<Buffer> {
  const flags = ['--fail', '--silent', '--show-error', '--location', '--connect-timeout', '30', '--url', url];
  try {
    const options = { env, encoding: 'buffer', maxBuffer: 64 << 20, timeout: DOWNLOAD_MS } as const;
    return (await promisify(execFile)('curl', flags, options)).stdout;
  } catch (cause) {
    const { code, stderr } = cause as { code: unknown; stderr: Buffer };
    if (code !== 'ENOENT') throw new Error(String(stderr).trim() || 'it took too long', { cause });
  }
  if (Object.keys(env).some((name) => PROXY_VARIABLE.test(name) && env[name]) || new URL(url).username !== '')
    throw new Error('a proxy or a login needs curl, which `apt-get install curl` installs');
  const response = await fetch(url, { signal: AbortSignal.timeout(DOWNLOAD_MS) }).catch((error: Error) => {
    throw error.cause ?? error;
  });
  if (!response.ok) throw new Error(`the server answered ${response.status}`);
  return Buffer.from(await response.arrayBuffer());
}

/** Downloads micromamba into `directory`, and returns the program's path. Throws USAGE. */
export async function fetchMicromamba(directory: string, env: MicromambaEnvironment): Promise<string> {
  const platform = platformName(process);
  const expected = CHECKSUMS[platform];
  if (expected === undefined)
    throw new TepuiError(
      'USAGE',
      'the download needs micromamba, which is not on PATH. Install it, on macOS with `brew install micromamba`, or run this command on a host of the cluster',
    );
  const url = `${await channelAlias(env)}/conda-forge/${platform}/${FILE}`;
  const failure = (why: string): TepuiError =>
    new TepuiError(
      'USAGE',
      `cannot download ${url.replace(/\/\/[^/]*@/, '//')}: ${why}. Set https_proxy, name a mirror in CONDA_CHANNEL_ALIAS, or run \`tepui catalog fetch\` elsewhere and give its files with --archive`,
    );
  const packed = await get(url, env).catch((error: Error) => {
    throw failure(error.message);
  });
  const actual = createHash('sha256').update(packed).digest('hex');
  if (actual !== expected) throw failure(`its SHA-256 checksum is ${actual}, not ${expected}`);
  const file = path.join(directory, 'micromamba.tar');
  await writeFile(file, (require('seek-bzip') as { decode(input: Buffer): Buffer }).decode(packed));
  await extract({ file, cwd: directory }, ['bin/micromamba']);
  return path.join(directory, 'bin/micromamba');
}
