import fs from 'node:fs';
import path from 'node:path';
import { TepuiError } from '../../../base/primitives/index.js';
import { toNanoseconds, type mesos } from '../../../protocol/wire/index.js';
import { entriesOf, openConfined, readAt, type OpenFile, type Sandbox } from '../../common/confined/index.js';
import { isTimesFile } from './times.js';

/** A path in a sandbox. */
export interface SandboxPath {
  readonly sandbox: Sandbox;
  readonly relative: string;
}

const MAX_ENTRIES = 10_000;

/** Lists a directory sorted by name, or describes a single file. The paths start with `shownAs`. Links are not followed. */
export async function listFiles(
  { sandbox, relative }: SandboxPath,
  shownAs: string,
): Promise<mesos.FileInfo[]> {
  const file = mustOpen(sandbox, relative);
  const { fd, stats } = file;
  try {
    if (!stats.isDirectory()) return [fileInfo(shownAs, stats)];
    const infos: mesos.FileInfo[] = [];
    for await (const entry of entriesOf(file)) {
      if (isTimesFile(entry.name)) continue;
      if (infos.length === MAX_ENTRIES)
        throw new TepuiError('TOO_LARGE', `the directory has more than ${MAX_ENTRIES} entries`);
      infos.push(fileInfo(path.join(shownAs, entry.name), entry.stats));
    }
    return infos.sort((a, b) => (a.path < b.path ? -1 : 1));
  } finally {
    fs.closeSync(fd);
  }
}

export function readFile(at: SandboxPath, offset: number, maxBytes: number): { size: number; data: Buffer } {
  const file = openRegular(at);
  try {
    return { size: file.stats.size, data: readAt(file, offset, maxBytes) };
  } finally {
    fs.closeSync(file.fd);
  }
}

export function openRegular({ sandbox, relative }: SandboxPath): OpenFile {
  const file = mustOpen(sandbox, relative);
  if (file.stats.isFile()) return file;
  fs.closeSync(file.fd);
  throw new TepuiError('INVALID_ARGUMENT', `${JSON.stringify(relative)} is a directory, not a file`);
}

/** Like `openConfined`, but throws NO_FILE. Every cause gets the same text, so that it reveals nothing about the host. */
function mustOpen(sandbox: Sandbox, relative: string): OpenFile {
  const file = openConfined(sandbox, relative);
  if (file !== null) return file;
  throw new TepuiError(
    'NO_FILE',
    `cannot read ${JSON.stringify(relative.slice(0, 200))}: it is missing, or agents do not serve it ` +
      '(such as a pipe, a secret file, or a link that leads out of the sandbox and the volumes of a running task)',
  );
}

function fileInfo(shownAs: string, { nlink, size, mtimeMs, mode, uid, gid }: fs.Stats): mesos.FileInfo {
  // Clamp the time, since a task can set one whose nanoseconds do not fit 64 bits.
  const mtime = toNanoseconds(Math.min(Math.max(0, Math.floor(mtimeMs)), 9e12));
  return { path: shownAs, nlink, size: String(size), mtime, mode, uid: String(uid), gid: String(gid) };
}
