import fs from 'node:fs';
import { libc } from '../../common/platform/libc.js';

const CLONE_FS = 0x200;
const KINDS = ['ipc', 'mnt'];

/** The descriptors of this process's own namespaces, once it has left them for the first time. */
let home: readonly number[] | undefined;

/**
 * Calls `start` with this thread inside a team's view, so that the child inherits the view. That saves a task the
 * execution of `nsenter`. The process's other threads stay on the host.
 */
export function inView<T>(view: string, start: () => T): T {
  const cwd = fs.openSync('.', 'r');
  const opened = [cwd];
  try {
    for (const kind of KINDS) opened.push(fs.openSync(`${view}/${kind}`, 'r'));
    home ??= KINDS.map((kind) => fs.openSync(`/proc/self/ns/${kind}`, 'r'));
    // A thread that shares its root directory with others cannot enter a mount namespace. New threads share it again.
    libc('unshare', CLONE_FS);
    try {
      for (const fd of opened.slice(1)) libc('setns', fd, 0);
      return start();
    } finally {
      for (const fd of home) libc('setns', fd, 0);
      libc('fchdir', cwd);
    }
  } finally {
    for (const fd of opened) fs.closeSync(fd);
  }
}
