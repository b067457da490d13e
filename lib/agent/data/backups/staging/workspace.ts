// A workspace is the directory beside a volume that holds a backup's or export's copy. Only the agent can enter it.
import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import { removeTree } from '../../../common/confined/index.js';
import { findMemberPlaces } from '../../copies/store/layout.js';
import { deleteSnapshot } from './btrfs.js';

const SUFFIX = '.backup';
const WORKSPACE = /^(.+?)(\.export-[0-9a-f]+)?\.backup$/;

/**
 * Returns a tag that gives an export its own workspace. A volume's backups have no tag, and take turns in one
 * workspace.
 */
export function newExportTag(): string {
  return `.export-${randomBytes(6).toString('hex')}`;
}

export function workspaceOf(
  volume: string,
  tag: string = '',
): Record<'top' | 'pool' | 'files' | 'snapshot', string> {
  const top = (findMemberPlaces(volume)?.work ?? volume) + tag + SUFFIX;
  return {
    top,
    pool: path.join(top, 'pool'),
    files: path.join(top, 'files'),
    snapshot: path.join(top, 'snapshot'),
  };
}

export function workspacesAmong(directories: readonly string[]): { volume: string; tag: string }[] {
  return directories.flatMap((one) => {
    const [, volume, tag = ''] = WORKSPACE.exec(one) ?? [];
    return volume === undefined ? [] : { volume, tag };
  });
}

export async function removeWorkspace(volume: string, tag: string = ''): Promise<void> {
  const { top, snapshot } = workspaceOf(volume, tag);
  if (fs.existsSync(snapshot)) await deleteSnapshot(snapshot).catch(() => removeTree(snapshot));
  await removeTree(top);
}
