// The files that Docker adds to every image. Programs test for /.dockerenv, and read their mounts from /etc/mtab.
import fs from 'node:fs';
import path from 'node:path';

export interface DockerFiles {
  /** Of the image's /etc, since the writable layer's directory hides them. Null if /etc is no directory. */
  readonly etc: { readonly mode: number; readonly uid: number; readonly gid: number } | null;
}

export function planDockerFiles(rootfs: string): DockerFiles {
  const etc = fs.lstatSync(path.join(rootfs, 'etc'), { throwIfNoEntry: false });
  if (etc === undefined) return { etc: { mode: 0o755, uid: 0, gid: 0 } };
  return { etc: etc.isDirectory() ? { mode: etc.mode & 0o7777, uid: etc.uid, gid: etc.gid } : null };
}

/** `layer` must be empty and not mounted yet, so that it has no link of a task. */
export function addDockerFiles(layer: string, { etc }: DockerFiles): void {
  const marker = path.join(layer, '.dockerenv');
  fs.writeFileSync(marker, '');
  fs.chmodSync(marker, 0o755);
  if (etc === null) return;
  const directory = path.join(layer, 'etc');
  fs.mkdirSync(directory);
  fs.symlinkSync('/proc/mounts', path.join(directory, 'mtab'));
  fs.chownSync(directory, etc.uid, etc.gid);
  fs.chmodSync(directory, etc.mode);
}
