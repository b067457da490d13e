// Fills a new volume from an image, once. The files that track this lie beside the volume, out of its tasks' reach.
import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import { syncFileSystem, syncDirectorySync } from '../../../base/tools/index.js';
import {
  TreeReader,
  TreeWriter,
  closeToOthers,
  makeRoot,
  moveEntries,
  removeTree,
  type TreeEntry,
} from '../../common/confined/index.js';

/** The suffix of an empty file that marks a volume as fresh: it has never been seen with content. */
const FRESH = '.fresh';
/**
 * The suffix of a complete, synced copy whose entries are being moved into the volume. The move can resume after a
 * crash.
 */
export const COPIED = '.copied';
/**
 * The copy's top directory. It has the image's owner and mode, so it lies in a directory that only the agent can enter.
 */
const TOP = 'top';

export interface FillOptions {
  readonly maxBytes: number;
  readonly isPrivate: boolean;
  readonly signal: AbortSignal;
}

/** Returns a new path for a temporary directory beside the volume. The next agent process deletes any that is left. */
export function newStagingPath(volume: string): string {
  return `${volume}.import-${randomBytes(4).toString('hex')}`;
}

/** Marks a volume as fresh, so that an image may fill it. Call it before the volume's directory is created. */
export function markFresh(volume: string): void {
  fs.mkdirSync(path.dirname(volume), { recursive: true });
  fs.writeFileSync(volume + FRESH, '');
}

export function isFresh(volume: string): boolean {
  return fs.existsSync(volume + FRESH);
}

export function endFreshness(volume: string): void {
  if (!isFresh(volume)) return;
  fs.unlinkSync(volume + FRESH);
  syncDirectorySync(path.dirname(volume));
}

/** Copies `source`, which no task can change, into a fresh volume. Tasks of a pod may be using the volume already. */
export async function fillVolume(volume: string, source: string, options: FillOptions): Promise<void> {
  const { maxBytes, isPrivate, signal } = options;
  const staging = newStagingPath(volume);
  makeRoot(staging);
  makeRoot(path.join(staging, TOP));
  try {
    const writer = new TreeWriter(path.join(staging, TOP), { keepsPrivileges: () => false, maxBytes });
    await writer.write(untilAborted(new TreeReader(source, { xattrs: false }).entries(), signal));
    if (isPrivate) closeToOthers(path.join(staging, TOP));
    await syncFileSystem(staging, signal);
    fs.renameSync(staging, volume + COPIED);
  } catch (error) {
    await removeTree(staging);
    throw error;
  }
  syncDirectorySync(path.dirname(volume));
  await finishFill(volume);
}

/** Moves a complete copy into its volume, if there is one. The volume has all its files before the first `await`. */
export async function finishFill(volume: string): Promise<void> {
  const top = path.join(volume + COPIED, TOP);
  if (!fs.existsSync(volume + COPIED)) return;
  if (isFresh(volume) && fs.existsSync(top) && fs.existsSync(volume)) {
    moveEntries(top, volume);
    syncDirectorySync(volume);
    // As in Docker, the volume stays fresh if the image's directory was empty, so a later image can still fill it.
    if (hasEntries(volume)) endFreshness(volume);
  }
  const rest = newStagingPath(volume);
  fs.renameSync(volume + COPIED, rest);
  await removeTree(rest);
}

export function hasEntries(directory: string): boolean {
  const entries = fs.opendirSync(directory);
  try {
    return entries.readSync() !== null;
  } finally {
    entries.closeSync();
  }
}

export async function* untilAborted(
  entries: AsyncIterable<TreeEntry>,
  signal: AbortSignal,
): AsyncGenerator<TreeEntry> {
  for await (const entry of entries) {
    signal.throwIfAborted();
    yield entry;
  }
}
