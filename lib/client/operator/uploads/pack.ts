// Turns a local directory into the archive of an upload.
import fs from 'node:fs';
import path from 'node:path';
import { ARCHIVE_LIMITS, MEGABYTE, TepuiError } from '../../../base/primitives/index.js';
import { packEntries, type ArchiveEntry } from '../../../workloads/spec/archive/index.js';
import {
  OWN_IGNORE_FILE,
  listDirectory,
  type DirectoryEntry,
  type GitIgnored,
} from '../../../protocol/files/index.js';
import { UPLOAD_DIRECTORY, UPLOAD_LIMITS } from '../../../protocol/wire/index.js';

/** Before compression. */
const LIMITS = ARCHIVE_LIMITS.upload;
const LARGEST_SHOWN = 5;
const REMEDY = `List what the command does not need in ${OWN_IGNORE_FILE}, and keep data in an image, a volume or shared storage`;
const SCOPE =
  'Only gangs and specs have this limit: `tepui run --upload` without --gang takes larger directories';

export interface PackedUpload {
  readonly archive: Buffer;
  /** Of the archive before compression, whose result depends on the version of zlib. */
  readonly sha256: string;
  readonly files: number;
  /** Paths by the reason for which they were left out. A directory ends with a slash. */
  readonly skipped: ReadonlyMap<string, readonly string[]>;
  /** An ignore rule has left something out. */
  readonly hasIgnored: boolean;
}

/** Throws USAGE. */
export function packDirectory(given: string, gitIgnored?: GitIgnored): PackedUpload {
  const packed = tryPackDirectory(given, gitIgnored);
  return 'excess' in packed ? refuse(given, `${packed.excess}. ${SCOPE}`) : packed;
}

/** Like `packDirectory`, but for a directory that is too large it returns which limit is exceeded. */
export function tryPackDirectory(
  given: string,
  gitIgnored?: GitIgnored,
): PackedUpload | { readonly excess: string } {
  try {
    if (!fs.statSync(given).isDirectory()) refuse(given, 'it is not a directory');
    return pack(fs.realpathSync(given), gitIgnored);
  } catch (error) {
    if (error instanceof TepuiError && error.code === 'TOO_LARGE') return { excess: error.message };
    if (error instanceof TepuiError && error.code === 'INVALID_ARGUMENT') refuse(given, error.message);
    const { syscall, code, path: file = given } = error as NodeJS.ErrnoException;
    if (syscall === undefined) throw error;
    if (file === given && code === 'ENOENT') refuse(given, 'there is no such directory');
    refuse(given, `cannot read ${file} (${code}). Make it readable, or list it in ${OWN_IGNORE_FILE}`);
  }
}

/** Names the largest files of a directory that is too large, and says how to leave them out. */
export function shrinkingAdvice(entries: readonly DirectoryEntry[]): string {
  const files = entries.filter((one) => one.type === 'File');
  const largest = files.toSorted((a, b) => b.bytes - a.bytes).slice(0, LARGEST_SHOWN);
  const list = largest.map((file) => `${file.name} (${formatSize(file.bytes)})`).join(', ');
  return `The largest files are ${list}. ${REMEDY}`;
}

export function formatSize(bytes: number): string {
  return bytes < MEGABYTE
    ? `${Math.ceil(bytes / 1024)} KiB`
    : `${Math.ceil((10 * bytes) / MEGABYTE) / 10} MiB`;
}

function pack(root: string, gitIgnored: GitIgnored | undefined): PackedUpload {
  // The archive's own top directory counts as an entry.
  const {
    entries: below,
    skipped,
    hasIgnored,
  } = listDirectory(root, {
    ignoring: true,
    gitIgnored,
    mostEntries: LIMITS.entries - 1,
  });
  const found = [{ type: 'Directory', name: '' } as const, ...below];
  const files = found.filter((one) => one.type === 'File');
  const checkSize = (bytes: number, limit: number, when: string): void => {
    if (bytes <= limit) return;
    throw new TepuiError(
      'TOO_LARGE',
      `it has ${formatSize(bytes)} ${when}, and the limit is ${formatSize(limit)}. ${shrinkingAdvice(below)}`,
    );
  };
  checkSize(
    files.reduce((sum, { bytes }) => sum + bytes, 0),
    LIMITS.bytes,
    'before compression',
  );
  const entries = found.map((one): ArchiveEntry => {
    const inArchive = path.join(UPLOAD_DIRECTORY, one.name);
    if (one.type !== 'File') return { ...one, path: inArchive };
    return { ...one, path: inArchive, content: fs.readFileSync(path.join(root, one.name)) };
  });
  const { gzip, sha256 } = packEntries(entries);
  checkSize(gzip.length, UPLOAD_LIMITS.bytes, 'compressed');
  return { archive: gzip, sha256, files: files.length, skipped, hasIgnored };
}

function refuse(given: string, why: string): never {
  throw new TepuiError(
    'USAGE',
    `cannot upload ${JSON.stringify(given)}: ${why.replaceAll(/\p{Cc}/gu, '\u{fffd}')}`,
  );
}
