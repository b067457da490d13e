// The files that Docker adds to every image. Programs test for /.dockerenv, and read their mounts from /etc/mtab.
import fs from 'node:fs';
import path from 'node:path';

type Permissions = Readonly<Record<'mode' | 'uid' | 'gid', number>>;

const USUAL: Permissions = { mode: 0o755, uid: 0, gid: 0 };

export interface DockerFiles {
  /** The mode and owner of the image's /etc, which the writable layer's /etc must repeat. Null if /etc is no directory. */
  readonly etc: Permissions | null;
}

export function planDockerFiles(rootfs: string): DockerFiles {
  const etc = fs.lstatSync(path.join(rootfs, 'etc'), { throwIfNoEntry: false });
  if (etc === undefined) return { etc: USUAL };
  return { etc: etc.isDirectory() ? { mode: etc.mode & 0o7777, uid: etc.uid, gid: etc.gid } : null };
}

/**
 * Writes /.dockerenv and /etc/mtab. `layer` must be empty and not mounted yet, so that no task has put a symlink in it.
 */
export function addDockerFiles(layer: string, { etc }: DockerFiles): void {
  const marker = path.join(layer, '.dockerenv');
  fs.writeFileSync(marker, '');
  setPermissions(marker, USUAL);
  if (etc === null) return;
  const directory = path.join(layer, 'etc');
  fs.mkdirSync(directory);
  fs.symlinkSync('/proc/mounts', path.join(directory, 'mtab'));
  setPermissions(directory, etc);
}

function setPermissions(file: string, { mode, uid, gid }: Permissions): void {
  const fd = fs.openSync(file, fs.constants.O_RDONLY | fs.constants.O_NOFOLLOW);
  try {
    fs.fchownSync(fd, uid, gid);
    fs.fchmodSync(fd, mode);
  } finally {
    fs.closeSync(fd);
  }
}
