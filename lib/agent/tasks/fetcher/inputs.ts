// Turns the input files of a scheduler's task, or a stored upload, into items that the fetcher puts into the sandbox.
import { createHash } from 'node:crypto';
import fs from 'node:fs';
import { promisify } from 'node:util';
import { TepuiError } from '../../../base/primitives/index.js';
import { announceBulkWork } from '../../../base/tools/index.js';
import { verifiedParts, type Transfer } from '../../../protocol/files/index.js';
import type { StoredInputs, api } from '../../../protocol/wire/index.js';
import { PLAIN_MODE, type Cache, type CacheDownload, type CachedFile } from './cache.js';
import { fetchError, type Item } from './item.js';

export interface TaskInputs {
  readonly work: StoredInputs;
  /** Returns a Transfer that reads from the masters' store on the task's behalf. */
  readonly transfer: (signal: AbortSignal) => Transfer;
}

/** Matches the paths `stdout` and `stderr`, which the task supervisor replaces when it starts the task. */
const OUTPUT_FILES = /^(\.\/)*(stdout|stderr)(\/|$)/;

/** Returns the inputs as items, sorted so that a directory comes before the inputs inside it. */
export function inputItems({ work }: TaskInputs): Item[] {
  return Object.entries(work.inputs)
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([output, file]) => {
      const label = `the input ${JSON.stringify(output)}`;
      if (OUTPUT_FILES.test(output))
        throw fetchError(label, "the sandbox has the task's own output there; choose another path");
      const source = { kind: 'input', file } as const;
      return { label, source, output, executable: file.executable, cache: true, archive: null };
    });
}

/** Opens the cached copy of an input, which the tasks of one team share. */
export async function openInput(
  cache: Cache,
  { work, transfer }: TaskInputs,
  file: api.FileReference,
  signal: AbortSignal,
): Promise<CachedFile> {
  // Key by team: knowing a checksum must not let another team, or a `software://` URI, read the copy.
  const team = createHash('sha256').update(work.team).digest('hex').slice(0, 32);
  for (;;) {
    let isOwnDownload = false;
    const download: CacheDownload = async (fd, shared) => {
      isOwnDownload = true;
      for await (const part of verifiedParts(transfer(shared), file)) {
        announceBulkWork();
        await promisify(fs.writeFile)(fd, part);
      }
      return PLAIN_MODE;
    };
    try {
      return await cache.open(`${team}-${file.sha256}`, download, signal);
    } catch (error) {
      // If the download failed because the other task that began it has ended, try again on behalf of this task.
      const isOrphaned = !isOwnDownload && error instanceof TepuiError && error.code === 'UNKNOWN_TASK';
      if (!isOrphaned) throw error;
    }
  }
}
