// A task that a supervisor of 0.1.0 started writes to pipes without names, also after a newer supervisor has adopted it.
import fs from 'node:fs';
import { continueFile } from '../common/confined/index.js';
import { libc } from '../common/platform/libc.js';
import { LOG_SETTINGS } from '../tasks/logs/settings.js';
import { copyPipe } from '../tasks/supervisor/output.js';
import { RotatingFile } from '../tasks/supervisor/rotating-file.js';

const { O_NONBLOCK, O_WRONLY } = fs.constants;
const POLLERR = 8;

/** Resumes copying the output of a task that a supervisor of 0.1.0 started. Only Linux can find its pipes again. */
export function rescueOutput(sandbox: string, pid: number): void {
  const { uid, gid } = fs.statSync(sandbox);
  const rotation = { maxBytes: LOG_SETTINGS.maxFileMb * 2 ** 20, maxFiles: LOG_SETTINGS.maxFiles };
  for (const [i, name] of ['stdout', 'stderr'].entries()) {
    const pipe = `/proc/${pid}/fd/${i + 1}`;
    if (!fs.existsSync(pipe) || !fs.readlinkSync(pipe).startsWith('pipe:') || hasReader(pipe)) continue;
    const fd = continueFile(sandbox, name, { uid, gid });
    copyPipe(pipe, new RotatingFile(sandbox, name, fd, { uid, gid }, rotation));
  }
}

/** Whether some process reads the pipe, as when the task has redirected its output to a pipe of its own. */
function hasReader(pipe: string): boolean {
  const fd = fs.openSync(pipe, O_WRONLY | O_NONBLOCK);
  try {
    // struct pollfd: an int, and a short each for the events asked for and those that occurred.
    const entry = Int32Array.of(fd, 0);
    libc('poll', entry, 1, 0);
    return (new Int16Array(entry.buffer)[3]! & POLLERR) === 0;
  } finally {
    fs.closeSync(fd);
  }
}
