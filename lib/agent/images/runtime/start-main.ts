import fs from 'node:fs';
import { constants } from 'node:os';
import path from 'node:path';
import { enterOwnMountNamespace, mountFrom } from '../../common/confined/index.js';
import { closeOnExec, libc } from '../../common/platform/libc.js';
import { mountWritable } from '../overlay.js';
import { CANNOT_START, NOT_STARTED, readRecord, runtimeRunArgs } from './bundle.js';
import { mountShare } from './shares.js';
import { startFailureFile } from './start-failure.js';

// This program mounts a container's file systems and then becomes its OCI runtime. `start.ts` uses it instead of a
// shell script if there are network shares, or if a task could replace a mount's source: it follows no symlink there.

const MS_NODEV = 4;
const SIG_DFL = 0;

/**
 * Mounts a tmpfs. The runtime is not used for this, since runc 1.1.5 replaces the mode with that of the image's
 * directory.
 */
function mountTmpfs(mountPoint: string, options: string): void {
  fs.mkdirSync(mountPoint);
  libc('mount', 'tmpfs', mountPoint, 'tmpfs', MS_NODEV, Buffer.from(`${options}\0`));
}

async function start(bundle: string): Promise<void> {
  const record = readRecord(bundle)!;
  const { runtime, sources, tmpfs = [], shares = [] } = record;
  process.chdir(bundle);
  enterOwnMountNamespace();
  mountWritable(fs.readlinkSync('lower'));
  sources.forEach((source, i) => mountFrom(source, `binds/${i}`));
  tmpfs.forEach((options, i) => mountTmpfs(`binds/${sources.length + i}`, options));
  for (const [i, share] of shares.entries())
    await mountShare(
      share,
      path.resolve(`binds/${sources.length + tmpfs.length + i}`),
      path.resolve('rootfs'),
    );
  // Node ignores these signals and closes the standard streams on exec. Undo both for the runtime.
  for (const name of ['SIGPIPE', 'SIGXFSZ'] as const) libc('signal', constants.signals[name], SIG_DFL);
  for (const fd of [0, 1, 2]) closeOnExec(fd, false);
  libc('execvp', runtime[0], [...runtimeRunArgs(bundle, record), null]);
}

start(process.argv[2]!).catch((error: unknown) => {
  const { message } = error as Error;
  try {
    fs.writeSync(2, `${CANNOT_START}: ${message}\n`);
    fs.writeFileSync(startFailureFile(process.argv[2]!), message);
  } finally {
    process.exit(NOT_STARTED);
  }
});
