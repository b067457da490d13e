import fs from 'node:fs';
import { syncFileSystem } from '../../../../base/tools/index.js';
import { libcInThread } from '../../../common/platform/libc.js';
import { Serial } from '../serial.js';

const TIMEOUT_MS = 1000;
/** Runs one flush at a time, so that slow disks occupy only one of Node's four file threads. */
const thread = new Serial();
let overdue = 0;

/** Syncs a file system in a thread. If that takes over a second, it uses `syncFileSystem`, which starts a process. */
export async function flushIdleFileSystem(directory: string): Promise<void> {
  if (overdue > 0 || !(await flushesInTime(directory))) await syncFileSystem(directory);
}

function flushesInTime(directory: string): Promise<boolean> {
  return new Promise((resolve, reject) => {
    let isLate = false;
    const timer = setTimeout(() => {
      isLate = true;
      overdue++;
      resolve(false);
    }, TIMEOUT_MS);
    thread
      .run(() => (isLate ? undefined : syncfs(directory)))
      .finally(() => (isLate ? overdue-- : clearTimeout(timer)))
      .then(() => resolve(true), reject);
  });
}

async function syncfs(directory: string): Promise<void> {
  const fd = fs.openSync(directory, 'r');
  try {
    if ((await libcInThread('syncfs', fd)) !== 0)
      throw new Error(`cannot flush ${directory}. Look for errors of its disk in \`dmesg\``);
  } finally {
    fs.closeSync(fd);
  }
}
