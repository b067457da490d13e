import fs from 'node:fs';
import { directoriesIn, type AgentDirectory } from '../../common/names.js';

/** Lets tasks of other users through the directories above their sandboxes, which a strict umask may have closed. `ParentDirectories` decides about `tasks` itself. */
export function makeSandboxesReachable({ root, tasks }: AgentDirectory): void {
  for (const directory of [root, ...directoriesIn(tasks)]) {
    const mode = fs.statSync(directory, { throwIfNoEntry: false })?.mode;
    if (mode !== undefined && (mode & 0o011) !== 0o011) fs.chmodSync(directory, mode | 0o011);
  }
}
