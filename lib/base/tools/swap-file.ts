/**
 * Replaces a file in one step, so that a reader finds all of the old or all of the new content. A link is followed only in the
 * path of its directory; below a task's directory, use `agent/common/confined`.
 */
import fs from 'node:fs';
import path from 'node:path';

interface SwapOptions {
  readonly mode?: number;
  /** Without it, a power failure may leave the file empty. With it, the file may still have its old content. */
  readonly flush?: boolean;
  /** With `flush`, this makes the new content survive a power failure. */
  readonly flushDirectory?: boolean;
}

interface SyncSwapOptions extends SwapOptions {
  /** Where the content is written first; by default `FILE.new`. Processes that may write at the same time need one each. */
  readonly draft?: string;
  readonly owner?: { readonly uid: number; readonly gid: number } | undefined;
}

export async function swapFile(
  file: string,
  content: string | Uint8Array,
  { mode, flush, flushDirectory }: SwapOptions = {},
): Promise<void> {
  const draft = `${file}.new`;
  // A leftover may be a link, or have another mode.
  await fs.promises.rm(draft, { force: true });
  await fs.promises.writeFile(draft, content, { mode: mode ?? 0o666, flush, flag: 'wx' });
  await fs.promises.rename(draft, file);
  if (flushDirectory === true) await syncDirectory(path.dirname(file));
}

export function swapFileSync(
  file: string,
  content: string | Uint8Array,
  { mode, flush, flushDirectory, draft = `${file}.new`, owner }: SyncSwapOptions = {},
): void {
  fs.rmSync(draft, { force: true });
  fs.writeFileSync(draft, content, { mode: mode ?? 0o666, flush, flag: 'wx' });
  if (owner !== undefined) fs.chownSync(draft, owner.uid, owner.gid);
  fs.renameSync(draft, file);
  if (flushDirectory === true) syncDirectorySync(path.dirname(file));
}

/** Makes the names in a directory survive a power failure. */
export async function syncDirectory(directory: string): Promise<void> {
  const handle = await fs.promises.open(directory, 'r');
  try {
    await handle.sync();
  } finally {
    await handle.close();
  }
}

export function syncDirectorySync(directory: string): void {
  const fd = fs.openSync(directory, 'r');
  try {
    fs.fsyncSync(fd);
  } finally {
    fs.closeSync(fd);
  }
}
