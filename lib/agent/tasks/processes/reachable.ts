import fs from 'node:fs';
import path from 'node:path';
import { directoriesIn, type AgentDirectory } from '../../common/names.js';

/** Lets tasks of other users through the directories above their sandboxes, which a strict umask may have closed. `ParentDirectories` decides about `tasks` itself. */
export function makeSandboxesReachable({ root, tasks }: AgentDirectory): void {
  for (const directory of [root, ...directoriesIn(tasks)]) {
    const mode = fs.statSync(directory, { throwIfNoEntry: false })?.mode;
    if (mode !== undefined && (mode & 0o011) !== 0o011) fs.chmodSync(directory, mode | 0o011);
  }
}

/** Returns the directory above the agent's own that only its owner may enter, such as /root, if there is one. */
export function findClosedParent({ root }: Pick<AgentDirectory, 'root'>): string | undefined {
  for (let directory = root; directory !== path.dirname(directory);) {
    directory = path.dirname(directory);
    // With an access control list, the group's bits are its mask.
    if ((fs.statSync(directory).mode & 0o011) === 0) return directory;
  }
  return undefined;
}
