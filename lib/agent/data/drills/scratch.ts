// Fills and deletes the scratch directory of a restore drill, which only the agent can enter.
import fs from 'node:fs';
import path from 'node:path';
import type { api } from '../../../protocol/wire/index.js';
import { makeRoot, openConfined, openToAll, readAt, removeTree } from '../../common/confined/index.js';
import type { ProcessUser } from '../../tasks/supervisor/port.js';
import { RestoreDownload } from '../restores/download.js';
import { unlessAborted } from '../../common/abort.js';

const SANDBOX_LINK = 'sandbox';
const OUTPUT_BYTES = 2_000;

/** Restores each volume's backup into the scratch directory, and resolves with the restored directories. */
export async function fillScratch(
  scratch: string,
  sources: readonly api.DrillCallSource[],
  owner: Partial<ProcessUser>,
  signal: AbortSignal,
): Promise<string[]> {
  const directories: string[] = [];
  for (const [i, { files }] of sources.entries()) {
    const directory = path.join(scratch, String(i));
    if (files === undefined) {
      makeRoot(directory, owner);
      openToAll(directory);
      directories.push(directory);
      continue;
    }
    // Use an empty restic cache, since the agent's usual one would hide damage to the repository's trees and index.
    const resticDir = path.join(scratch, 'restic');
    const download = new RestoreDownload(directory, {
      files,
      resticDir,
      maxBytes: Infinity,
      privileged: false,
    });
    await unlessAborted(download.run(), signal);
    if (signal.aborted) await download.close();
    signal.throwIfAborted();
    download.progress();
    directories.push(download.staging);
  }
  return directories;
}

/**
 * Links to the sandbox, so that `removeScratch` deletes it too, even after a reboot. The command may have copied data
 * there.
 */
export function noteSandbox(scratch: string, sandbox: string): void {
  fs.symlinkSync(sandbox, path.join(scratch, SANDBOX_LINK));
}

export async function removeScratch(scratch: string): Promise<void> {
  const link = path.join(scratch, SANDBOX_LINK);
  if (fs.existsSync(link)) await removeTree(fs.readlinkSync(link));
  await removeTree(scratch);
}

/** Returns the last bytes of the command's standard output, followed by those of its standard error. */
export function readLastOutput(sandbox: string): string {
  const ends = ['stdout', 'stderr'].map((name) => {
    const file = openConfined({ directory: sandbox, volumes: [] }, name);
    if (file === null) return '';
    try {
      const offset = Math.max(0, file.stats.size - OUTPUT_BYTES);
      return file.stats.isFile() ? readAt(file, offset, OUTPUT_BYTES).toString().trimEnd() : '';
    } finally {
      fs.closeSync(file.fd);
    }
  });
  return ends.filter((text) => text !== '').join('\n');
}
