// Usage: DIRECTORY MOUNT_POINT COMMAND... Mounts the directory so that no symlink can be followed, and executes the
// command there.
import { enterOwnMountNamespace, mountWithoutLinks } from '../../common/confined/index.js';
import { closeOnExec, libc } from '../../common/platform/libc.js';

const [directory, mountPoint, ...command] = process.argv.slice(2) as [string, string, ...string[]];
try {
  enterOwnMountNamespace();
  mountWithoutLinks(directory, mountPoint);
  process.chdir(mountPoint);
  for (const fd of [0, 1, 2]) closeOnExec(fd, false);
  libc('execvp', command[0], [...command, null]);
} catch (error) {
  process.stderr.write(`${(error as Error).message}\n`);
  process.exitCode = 1;
}
