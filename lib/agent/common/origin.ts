import fs from 'node:fs';
import path from 'node:path';
import { TepuiError, orElse } from '../../base/primitives/index.js';
import type { AgentDirectory } from './names.js';

/** Which agent last ran in a data directory, and where that directory was. */
interface Origin {
  readonly name: string;
  readonly meta: string;
  readonly inode: string;
  readonly machineId: string;
}

/**
 * Throws CONFIG if the data directory is a copy. A copy has the original's agent id, and the two agents would displace
 * each other at the masters for ever. An agent may be renamed, or its directory moved, but not both at once.
 */
export function refuseCopiedDataDir({ root, meta }: AgentDirectory, name: string): void {
  const file = path.join(meta, 'origin.json');
  const now: Origin = { name, meta, inode: inodeOf(meta), machineId: textOf('/etc/machine-id').trim() };
  const before = originIn(file);
  if (before !== undefined && isCopy(before, now)) {
    throw new TepuiError(
      'CONFIG',
      `${root} is a copy of the data directory of agent ${before.name} (${path.dirname(before.meta)}). ` +
        `Start a new agent with an empty directory. If the original will never run again, delete ${file}`,
    );
  }
  if (JSON.stringify(before) === JSON.stringify(now)) return;
  try {
    fs.writeFileSync(file, JSON.stringify(now));
  } catch {
    // An agent must start on a full disk too. The next start tries again.
  }
}

function isCopy(before: Origin, now: Origin): boolean {
  const sameHost = before.machineId === now.machineId;
  if (sameHost && before.inode === now.inode) return false;
  return before.name !== now.name || (sameHost && inodeOf(before.meta) === before.inode);
}

function inodeOf(directory: string): string {
  return String(fs.statSync(directory, { bigint: true, throwIfNoEntry: false })?.ino);
}

function originIn(file: string): Origin | undefined {
  return orElse(undefined, () => JSON.parse(textOf(file)) as Origin);
}

function textOf(file: string): string {
  return fs.existsSync(file) ? fs.readFileSync(file, 'utf8') : '';
}
