// This program enters the mount namespaces of running tasks, and restores the mounts that they have lost in /etc.
import fs from 'node:fs';
import path from 'node:path';
import { json } from 'node:stream/consumers';
import { mountOverName } from '../../common/confined/index.js';
import { SETUP_VARIABLE } from '../../tasks/supervisor/exec/command.js';
import { libc } from '../../common/platform/libc.js';
import type { Remount } from './name-remounter.js';

const CLONE_FS = 0x200;

function isSameFile(a: fs.Stats, b: fs.Stats): boolean {
  return a.dev === b.dev && a.ino === b.ino;
}

function remount({ pid, mounts }: Remount, home: number): void {
  // Skip a process that is still being set up, since mounts in its namespace might propagate to the host.
  if (fs.readFileSync(`/proc/${pid}/environ`, 'latin1').includes(`\0${SETUP_VARIABLE}=`)) return;
  const namespace = fs.openSync(`/proc/${pid}/ns/mnt`, 'r');
  const isIn = (kind: string, file: string): boolean =>
    isSameFile(fs.statSync(`/proc/${pid}/ns/${kind}`), fs.statSync(file));
  try {
    // Skip a pid that another process has reused, and a task with its own user namespace, which controls where paths
    // lead.
    const isTask = mounts.every(({ source }) => isIn('net', path.join(path.dirname(source), 'net')));
    if (
      !isTask ||
      !isIn('user', '/proc/self/ns/user') ||
      isSameFile(fs.fstatSync(namespace), fs.fstatSync(home))
    )
      return;
    libc('setns', namespace, 0);
    for (const { source, target } of mounts) {
      const present = fs.lstatSync(target, { throwIfNoEntry: false });
      if (present !== undefined && !isSameFile(present, fs.statSync(source))) mountOverName(source, target);
    }
  } finally {
    fs.closeSync(namespace);
    libc('setns', home, 0);
  }
}

const remounts = (await json(process.stdin)) as Remount[];
const home = fs.openSync('/proc/self/ns/mnt', 'r');
// A thread that shares its root directory with others cannot enter a mount namespace.
libc('unshare', CLONE_FS);
for (const one of remounts) {
  try {
    remount(one, home);
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    // The task has exited.
    if (code === 'ENOENT' || code === 'ESRCH') continue;
    fs.writeSync(2, `process ${one.pid}: ${message}\n`);
    process.exitCode = 1;
  }
}
