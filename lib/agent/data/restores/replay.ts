// Adds a database's archived log files to a downloaded backup, for a point-in-time recovery. No task can enter yet.
import fs from 'node:fs';
import path from 'node:path';
import { Chains, fileKey, type ArchiveBatch, type Repository } from '../../../workloads/restic/index.js';
import type { api } from '../../../protocol/wire/index.js';
import { giveRoot, makeRoot, removeEntries, removeTree } from '../../common/confined/index.js';
import { checkListing } from './listing.js';

export interface ReplayOptions {
  readonly replay: api.BackupFilesReplay;
  readonly repository: Repository;
  readonly volume: string;
  readonly wrapper: readonly string[];
}

export async function stageReplay(options: ReplayOptions): Promise<void> {
  const { replay, repository, volume } = options;
  const spool = path.join(volume, replay.directory);
  const owner = fs.lstatSync(spool, { throwIfNoEntry: false });
  if (path.dirname(spool) !== volume || owner?.isDirectory() !== true)
    throw new Error(`the backup has no directory ${replay.directory}; choose an earlier time (CLI: --at)`);
  const batches = replay.last === replay.after ? [] : await repository.listBatches(replay.archive);
  const files = (await Chains.build(batches)).pathTo(replay, replay.last);
  if (files === null)
    throw new Error(
      `the archive no longer has every file from ${replay.after} to ${replay.last}; \`tepui backups show\` gives the times that are left`,
    );
  await removeEntries(spool, () => false);
  makeRoot(path.join(spool, 'recovery'), owner);
  const missing = new Map(files.map((one) => [fileKey(one), path.join(spool, 'recovery', one.name)]));
  const targets = [...missing.values()];
  await fetchFiles(options, batches, missing, path.join(spool, 'batch'));
  const order = {
    id: replay.id,
    targetMs: replay.target_ms ?? null,
    stream: replay.stream,
    files: files.map(({ name }) => name),
  };
  fs.writeFileSync(path.join(spool, 'recovery.json'), JSON.stringify(order), { flag: 'wx' });
  for (const file of [...targets, path.join(spool, 'recovery.json')]) giveRoot(file, owner);
}

/**
 * Downloads the files in `missing`, which maps their keys to their target paths. If a batch is damaged, another that
 * has the file is tried.
 */
async function fetchFiles(
  options: ReplayOptions,
  batches: readonly ArchiveBatch[],
  missing: Map<string, string>,
  scratch: string,
): Promise<void> {
  const untried = new Map(batches.map(({ id, files }) => [id, new Set(files.map(fileKey))]));
  const gain = (keys: Set<string>): number => [...keys].filter((key) => missing.has(key)).length;
  let failure: Error | undefined;
  while (missing.size > 0) {
    const [first] = missing.keys();
    const [best] = [...untried]
      .filter(([, keys]) => keys.has(first!))
      .sort((a, b) => gain(b[1]) - gain(a[1]));
    if (best === undefined)
      throw (
        failure ?? new Error(`the archive has lost the file ${first}; choose an earlier time (CLI: --at)`)
      );
    const [id, keys] = best;
    untried.delete(id);
    try {
      await download(options, id, scratch);
      for (const key of keys) {
        const file = path.join(scratch, key);
        if (!missing.has(key) || !fs.lstatSync(file, { throwIfNoEntry: false })?.isFile()) continue;
        fs.renameSync(file, missing.get(key)!);
        missing.delete(key);
      }
    } catch (error) {
      failure = error as Error;
    }
    await removeTree(scratch);
  }
}

async function download(
  { repository, wrapper }: ReplayOptions,
  id: string,
  directory: string,
): Promise<void> {
  await repository.run(['ls', '--json', '--no-lock', '--', id], {
    read: async (listing) => void (await checkListing(listing)),
  });
  await repository.restore(id, directory, { wrapper });
}
