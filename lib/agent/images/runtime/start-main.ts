import fs from 'node:fs';
import { constants } from 'node:os';
import { closeOnExec, libc } from '../../platform/libc.js';
import { openExactly } from './binds.js';
import { readRecord } from './bundle.js';

/**
 * Mounts a container's file systems in a new mount namespace, and then becomes its OCI runtime. The mounts end with
 * that process, so no crash can leave one on the host.
 */

const CLONE_NEWNS = 0x20000;
const MS = { NODEV: 4, BIND: 0x1000, REC: 0x4000, SLAVE: 0x80000 };
const SIG_DFL = 0;
/** As with `docker run`. */
const NOT_STARTED = 125;

function mountLayers(): void {
  try {
    // Relative paths, since a comma or colon in the data directory's would end an option.
    libc(
      'mount',
      'overlay',
      'rootfs',
      'overlay',
      MS.NODEV,
      Buffer.from('lowerdir=lower,upperdir=upper,workdir=work\0'),
    );
  } catch (cause) {
    const remedy =
      "the agent's data directory must be on a file system that overlayfs can write to, such as ext4";
    throw new Error(`${(cause as Error).message}; ${remedy}`, { cause });
  }
}

/** Mounts the very file that the agent has checked, whatever happens to its path later. */
function pin(source: string, mountPoint: string): void {
  const fd = openExactly(source);
  if (fs.fstatSync(fd).isDirectory()) fs.mkdirSync(mountPoint);
  else fs.writeFileSync(mountPoint, '');
  libc('mount', `/proc/self/fd/${fd}`, mountPoint, null, MS.BIND | MS.REC, null);
  fs.closeSync(fd);
}

function start(bundle: string): void {
  const { id, runtime, runOptions, sources } = readRecord(bundle)!;
  process.chdir(bundle);
  libc('unshare', CLONE_NEWNS);
  libc('mount', null, '/', null, MS.REC | MS.SLAVE, null);
  mountLayers();
  sources.forEach((source, i) => pin(source, `binds/${i}`));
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
