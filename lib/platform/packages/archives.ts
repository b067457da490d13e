/** Downloads a package's software, and packs it into the archives that agents fetch. */
import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { chmod, copyFile, mkdir, readdir, rename, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { create } from 'tar';
import { TepuiError } from '../../base/primitives/index.js';
import { softwareChecksum } from '../../protocol/wire/index.js';
import { cacheDirectory, makeScratch, type DownloadTools } from './download-tools.js';
import type { SoftwareArchive } from './installation.js';
import type { MicromambaEnvironment } from './micromamba.js';
import { coordinatesOf, download } from './registries.js';
import type { PackageSoftware } from './schema.js';

export interface ArchiveOptions {
  /** Where archives are kept. The default is in the user's cache directory. */
  readonly directory: string | undefined;
  /** The URL or path at which agents find `directory`. The default is its path on this host. */
  readonly url: string | undefined;
  readonly env: MicromambaEnvironment;
  readonly tools: DownloadTools;
  /** The platform to download for. The default is this host's. */
  readonly platform: string | undefined;
  /** Builds the Java driver for a directory of jars, and returns its path. */
  readonly buildDriver: (jars: string) => Promise<string>;
  readonly report: (text: string) => void;
}

export function softwareId(software: PackageSoftware): string {
  const additions = [software.javaDriver, software.files, software.python, software.prefix].flatMap(
    (one) => JSON.stringify(one) ?? [],
  );
  return createHash('sha256')
    .update(JSON.stringify([coordinatesOf(software), software.exclude].concat(additions)))
    .digest('hex')
    .slice(0, 12);
}

async function checksumOf(file: string): Promise<string> {
  const hash = createHash('sha256');
  for await (const chunk of createReadStream(file)) hash.update(chunk as Buffer);
  return hash.digest('hex');
}

function asUsage(what: string): (cause: unknown) => never {
  return (cause) => {
    throw cause instanceof TepuiError
      ? cause
      : new TepuiError('USAGE', `${what}: ${(cause as Error).message}`, { cause });
  };
}

/** Checks the archive that the user gives with `--archive`: a file, or a URL with its checksum. Throws USAGE. */
export async function givenArchive(software: PackageSoftware, given: string): Promise<SoftwareArchive> {
  const id = softwareId(software);
  if (!/\.(tar(\.(gz|bz2|xz))?|tgz|zip)(#sha256=[0-9a-f]{64})?$/.test(given))
    throw new TepuiError(
      'USAGE',
      '--archive takes a tar or zip file, with nothing but #sha256=CHECKSUM after its name',
    );
  if (/^(https?:\/\/|\/).*#sha256=/.test(given) || softwareChecksum(given) !== undefined)
    return { id, uri: given };
  if (given.includes('://')) throw new TepuiError('USAGE', '--archive: end the URL with #sha256=CHECKSUM');
  return { id, uri: `${path.resolve(given)}#sha256=${await checksumOf(given).catch(asUsage('--archive'))}` };
}

/** Finds a local file with the archive's checksum, at its own path or in `directory`, and returns it as an archive. */
export async function findLocalCopy(
  archive: SoftwareArchive,
  directory: string | undefined,
): Promise<SoftwareArchive | undefined> {
  const [place = '', sha256] = archive.uri.split('#sha256=');
  const files = [place, path.join(directory ?? '', path.basename(place))].filter((one) =>
    path.isAbsolute(one),
  );
  for (const file of files)
    if ((await checksumOf(file).catch(() => null)) === sha256)
      return { ...archive, uri: `${file}#sha256=${sha256}` };
  return undefined;
}

function namePrefix(key: string, software: PackageSoftware, platform: string | undefined): string {
  return `${key}${platform === undefined ? '' : `.${platform}`}-${softwareId(software)}-`;
}

/**
 * Downloads and packs the software, and returns the file's name. The name has the checksum, so no archive in use is
 * overwritten.
 */
async function pack(
  key: string,
  software: PackageSoftware,
  directory: string,
  { tools, platform, buildDriver }: ArchiveOptions,
): Promise<string> {
  const scratch = await makeScratch(directory);
  try {
    await download(key, software, scratch, tools, platform);
    const inside = (name: string): string => path.join(scratch, key, name);
    if (software.javaDriver !== undefined)
      await copyFile(await buildDriver(inside(software.javaDriver)), inside('tepui-driver.jar'));
    for (const [name, text] of Object.entries(software.files ?? {})) {
      await mkdir(path.dirname(inside(name)), { recursive: true });
      await writeFile(inside(name), text);
    }
    const file = path.join(scratch, 'software.tar');
    await create({ file, cwd: scratch, portable: true, mtime: new Date('2020-01-01T00:00:00Z') }, [key]);
    await chmod(file, 0o644);
    const name = `${namePrefix(key, software, platform)}${await checksumOf(file)}.tar`;
    await rename(file, path.join(directory, name));
    return name;
  } finally {
    await rm(scratch, { recursive: true, force: true });
  }
}

/** Returns the archive of the software, and downloads it first unless the directory has it. Throws USAGE. */
export async function resolveArchive(
  key: string,
  software: PackageSoftware,
  options: ArchiveOptions,
): Promise<SoftwareArchive> {
  const { env, url, report } = options;
  const directory = options.directory ?? path.join(cacheDirectory(env), 'software');
  const prefix = namePrefix(key, software, options.platform);
  const id = softwareId(software);
  const find = async (): Promise<string> => {
    await mkdir(directory, { recursive: true });
    const kept = (await readdir(directory))
      .sort()
      .find((name) => name.startsWith(prefix) && name.endsWith('.tar'));
    if (kept !== undefined) return kept;
    report(`downloading ${coordinatesOf(software).join(', ')}`);
    return pack(key, software, directory, options);
  };
  const name = await find().catch(asUsage(`cannot keep software in ${directory}`));
  const checksum = name.slice(prefix.length, -'.tar'.length);
  return { id, uri: `${(url ?? directory).replace(/\/$/, '')}/${name}#sha256=${checksum}` };
}
