import fs from 'node:fs';
import { MNT_DETACH, libc } from '../platform/libc.js';
import { Directory, O_PATH, pathOfDescriptor, pin, within } from './directory.js';
import { protectsHardLinks } from './read.js';

// Bind mounts that a task cannot redirect with a link. A path that has gained a link since its check is refused. Linux only.

const CLONE_NEWNS = 0x20000;
export const MS = {
  RDONLY: 1,
  NOSUID: 2,
  NODEV: 4,
  REMOUNT: 32,
  BIND: 0x1000,
  REC: 0x4000,
  SLAVE: 0x80000,
} as const;
const MS_NOSYMFOLLOW = 256;

/** Enters a new mount namespace, so that this process's later mounts do not reach the host. */
export function enterOwnMountNamespace(): void {
  libc('unshare', CLONE_NEWNS);
  libc('mount', null, '/', null, MS.REC | MS.SLAVE, null);
}

/** Bind-mounts `source` on `target`. A task may change `target`, but not `source`. Read-only implies nosuid and nodev. */
export function mountInto(source: string, target: string, readOnly: boolean): void {
  pinned(target, (onto) => (readOnly ? bindReadOnly(source, onto) : bind(source, onto)));
}

/** Mounts a file read-only on a name that no task can replace. If the name is a link, the mount covers the link itself. */
export function mountOverName(source: string, target: string): void {
  const fd = fs.openSync(target, O_PATH | fs.constants.O_NOFOLLOW);
  try {
    bindReadOnly(source, pathOfDescriptor(fd));
  } finally {
    fs.closeSync(fd);
  }
}

/** Creates `mountPoint` in a directory of the agent, and bind-mounts `source` there. Throws ELOOP if `source` has a link. */
export function mountFrom(source: string, mountPoint: string): void {
  pinned(source, (from) => {
    if (fs.statSync(from).isDirectory()) fs.mkdirSync(mountPoint);
    else fs.writeFileSync(mountPoint, '');
    bind(from, mountPoint);
  });
}

/** Mounts `root` read-only, without submounts and with `nosymfollow`, for a program that walks it by path. */
export function mountWithoutLinks(root: string, mountPoint: string): void {
  if (!protectsHardLinks()) throw new Error('the sysctl fs.protected_hardlinks is not 1');
  libc('mount', root, mountPoint, null, MS.BIND, null);
  libc(
    'mount',
    null,
    mountPoint,
    null,
    MS.REMOUNT | MS.BIND | MS.RDONLY | MS.NOSUID | MS.NODEV | MS_NOSYMFOLLOW,
    null,
  );
  // Check that `nosymfollow` is set, since older kernels ignore the flag.
  const id = within(Directory.open(mountPoint), (top) => top.mountId());
  const line = fs
    .readFileSync('/proc/self/mountinfo', 'utf8')
    .split('\n')
    .find((one) => one.startsWith(`${id} `));
  if (line?.split(' ')[5]?.includes('nosymfollow') !== true)
    throw new Error('the kernel is older than Linux 5.10');
}

export function bind(source: string, target: string): void {
  libc('mount', source, target, null, MS.BIND | MS.REC, null);
}

/**
 * Makes the source read-only and then binds it, so the mount inherits the flag. Remounting the target would go by its
 * name, which a task could change.
 */
function bindReadOnly(source: string, target: string): void {
  bind(source, source);
  libc('mount', null, source, null, MS.REMOUNT | MS.BIND | MS.RDONLY | MS.NOSUID | MS.NODEV, null);
  bind(source, target);
  libc('umount2', source, MNT_DETACH);
}

function pinned(file: string, use: (path: string) => void): void {
  const fd = pin(file);
  try {
    use(pathOfDescriptor(fd));
  } finally {
    fs.closeSync(fd);
  }
}
