// Makes a restored tree safe, since other hosts can change the repository. No task can enter the tree yet, so its paths
// are stable.
import fs from 'node:fs';
import { runTool } from '../../../base/tools/index.js';
import type { api } from '../../../protocol/wire/index.js';
import { giveRoot } from '../../common/confined/index.js';

const SET_ID = 0o6000;
const MOUNT = 'mount --bind "$0" "$0" && mount -o remount,bind,nodev,nosuid,nosymfollow "$0" && exec "$@"';

/**
 * Returns a command prefix under which the kernel follows no symlink and opens no device below `directory`. It is empty
 * for an agent that cannot mount. `nosymfollow` needs Linux 5.10.
 */
export async function restoreWrapper(directory: string): Promise<string[]> {
  const args = ['--mount', 'sh', '-c', MOUNT, directory];
  return runTool('unshare', [...args, 'true']).then(
    () => ['unshare', ...args],
    () => [],
  );
}

/** Removes devices, and unless `privileged` the set-id bits and capabilities of programs. Resolves with warnings. */
export async function sanitizeTree(
  root: string,
  privileged: boolean,
  signal: AbortSignal,
): Promise<string[]> {
  const warnings = new Set<string>();
  // latin1 keeps the bytes of a name that is not UTF-8.
  for (const pending = [Buffer.from(root)]; pending.length > 0;) {
    const directory = pending.pop()!;
    for await (const entry of await fs.promises.opendir(directory, { encoding: 'latin1', bufferSize: 256 })) {
      signal.throwIfAborted();
      const file = Buffer.concat([directory, Buffer.from(`/${entry.name}`, 'latin1')]);
      if (entry.isDirectory()) pending.push(file);
      else if (entry.isBlockDevice() || entry.isCharacterDevice()) {
        fs.unlinkSync(file);
        warnings.add('left out device files');
      } else if (entry.isFile() && !privileged) {
        const { mode, uid, gid } = fs.lstatSync(file);
        // Any chown removes a file's capabilities.
        fs.lchownSync(file, uid, gid);
        if ((mode & SET_ID) === 0) continue;
        fs.chmodSync(file, mode & ~SET_ID);
        warnings.add('removed set-uid and set-gid bits, which only a privileged caller may restore');
      }
    }
  }
  return [...warnings];
}

/** Sets the owner and mode of the volume's top directory, which restic does not save. */
export function setRootOwnerAndMode(directory: string, root: api.BackupFilesRoot | undefined): void {
  giveRoot(directory, root ?? {});
  // Without root, keep the directory writable by its owner, or the agent could not move it to another parent.
  const needed = process.geteuid?.() === 0 ? 0 : 0o200;
  fs.chmodSync(directory, ((root?.mode ?? 0o755) & 0o7777) | needed);
}
