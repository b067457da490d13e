import fs from 'node:fs';
import path from 'node:path';

const { O_RDONLY, O_DIRECTORY, O_NOFOLLOW } = fs.constants;

/**
 * Calls `use` with a path for `relative` in the sandbox, and makes the directories before it. The sandbox belongs to a
 * task, so no link on the way is followed. On Linux, the path stays true even if the task renames those directories.
 */
export function atSandboxEntry(sandbox: string, relative: string, use: (entry: string) => void): void {
  const parts = relative.split('/').filter((part) => part !== '' && part !== '.');
  const name = parts.pop();
  if (name === undefined || [...parts, name].includes('..'))
    throw new Error(`container_path ${JSON.stringify(relative)} is not inside the sandbox`);
  const { uid, gid } = fs.statSync(sandbox);
  const open: number[] = [];
  let parent = sandbox;
  try {
    for (const part of parts) {
      const directory = path.join(parent, part);
      const found = fs.lstatSync(directory, { throwIfNoEntry: false });
      if (found === undefined) fs.mkdirSync(directory);
      else if (!found.isDirectory())
        throw new Error(`container_path ${JSON.stringify(relative)}: ${part} is not a directory`);
      const fd = fs.openSync(directory, O_RDONLY | O_DIRECTORY | O_NOFOLLOW);
      open.push(fd);
      if (found === undefined && process.getuid?.() === 0) fs.fchownSync(fd, uid, gid);
      parent = process.platform === 'linux' ? `/proc/self/fd/${fd}` : directory;
    }
    use(path.join(parent, name));
  } finally {
    for (const fd of open) fs.closeSync(fd);
  }
}
