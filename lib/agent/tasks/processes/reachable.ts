import fs from 'node:fs';
import { directoriesIn, type AgentDirectory } from '../../common/names.js';

/**
 * Lets all users pass through the data directory and each framework's directory, which a strict umask may have closed.
 * `ParentDirectories` controls the directory `tasks` between them.
 */
export function makeSandboxesReachable({ root, tasks }: AgentDirectory): void {
  for (const directory of [root, ...directoriesIn(tasks)]) {
    const mode = fs.statSync(directory, { throwIfNoEntry: false })?.mode;
    if (mode !== undefined && (mode & 0o011) !== 0o011) fs.chmodSync(directory, mode | 0o011);
  }
}
