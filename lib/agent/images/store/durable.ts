// Marks image and layer directories as synced to disk. A power failure may have left an unmarked one with empty files.
import { randomUUID } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import { syncFileSystem } from '../../../base/tools/index.js';

export function isSynced(directory: string): boolean {
  return fs.existsSync(path.join(directory, 'synced'));
}

/** Syncs the file system, and then marks the directories as synced. This is slow on a busy disk, so no task waits for it. */
export async function syncAndMark(directories: readonly string[]): Promise<void> {
  // Put a temporary mark first. A directory that is recreated during the sync loses it, and so is not marked as synced.
  const pending = `syncing-${randomUUID()}`;
  const unsynced = directories.filter((directory) => !isSynced(directory));
  if (unsynced.length === 0) return;
  for (const directory of unsynced) fs.writeFileSync(path.join(directory, pending), '');
  await syncFileSystem(path.dirname(unsynced[0]!));
  for (const directory of unsynced.filter((one) => fs.existsSync(path.join(one, pending))))
    fs.renameSync(path.join(directory, pending), path.join(directory, 'synced'));
}

export function removeSyncMarks(directory: string): void {
  for (const name of fs.existsSync(directory) ? fs.readdirSync(directory) : [])
    if (name.startsWith('sync')) fs.unlinkSync(path.join(directory, name));
}
