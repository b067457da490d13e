import fs from 'node:fs';
import { constants } from 'node:os';
import { enterOwnMountNamespace, mountFrom } from '../../confined/index.js';
import { closeOnExec, libc } from '../../platform/libc.js';
import { mountWritable } from '../overlay.js';
import { readRecord } from './bundle.js';

/**
 * Mounts a container's file systems in a new mount namespace, and then becomes its OCI runtime. The mounts end with
 * that process, so no crash can leave one on the host.
 */

const MS_NODEV = 4;
const SIG_DFL = 0;
/** As with `docker run`. */
const NOT_STARTED = 125;

/** Not left to the runtime: runc 1.1.5 replaces the mode with that of the image's directory. */
function mountTmpfs(mountPoint: string, options: string): void {
  fs.mkdirSync(mountPoint);
  libc('mount', 'tmpfs', mountPoint, 'tmpfs', MS_NODEV, Buffer.from(`${options}\0`));
}

function start(bundle: string): void {
  const { id, runtime, runOptions, sources, tmpfs = [] } = readRecord(bundle)!;
  process.chdir(bundle);
  enterOwnMountNamespace();
  mountWritable(fs.readlinkSync('lower'));
  sources.forEach((source, i) => mountFrom(source, `binds/${i}`));
  tmpfs.forEach((options, i) => mountTmpfs(`binds/${sources.length + i}`, options));
  // Node ignores these signals and closes these files on exec.
  for (const name of ['SIGPIPE', 'SIGXFSZ'] as const) libc('signal', constants.signals[name], SIG_DFL);
  for (const fd of [0, 1, 2]) closeOnExec(fd, false);
  libc('execvp', runtime[0], [...runtime, 'run', ...runOptions, `--pid-file=${bundle}/pid`, id, null]);
}

try {
  start(process.argv[2]!);
} catch (error) {
  fs.writeSync(2, `Cannot start the container: ${(error as Error).message}\n`);
  process.exit(NOT_STARTED);
}
