// A container's file systems are mounted in a new mount namespace, by the process that then becomes its OCI runtime.
// The mounts end with that process, so no crash can leave one on the host.
import fs from 'node:fs';
import path from 'node:path';
import { shellLine, shellWord } from '../../../base/primitives/index.js';
import type { ProcessCommand } from '../../tasks/supervisor/port.js';
import { libc } from '../../common/platform/libc.js';
import { SYSTEM_PATH, hasSystemTools } from '../../common/platform/system-tools.js';
import { OVERLAY_REMEDY, writableOptions } from '../overlay.js';
import { CANNOT_START, NOT_STARTED, runtimeRunArgs, type BundleRecord } from './bundle.js';
import { nodeCommand, runtimeEnv } from './commands.js';
import { startFailureFile } from './start-failure.js';

/**
 * Makes `mount` use mount(2). From util-linux 2.39 it prefers system calls that allow only 255 bytes for all layers'
 * paths.
 */
const MOUNT_ENV = { LIBMOUNT_FORCE_MOUNT2: 'always' };

/** Prepares a new or reset bundle for its start, and returns the command that starts the container. */
export function prepareStart(bundle: string, record: BundleRecord): ProcessCommand {
  // `mount` follows symlinks, so the script is used only if no task can replace a source with a symlink.
  const { argv, env } =
    record.hasFixedSources === true && record.shares === undefined && hasSystemTools()
      ? prepareMountScript(bundle, record)
      : nodeCommand('./start-main.js', bundle);
  // The command starts with a shell, which enters cgroups far more cheaply than the supervisor's helper does.
  return {
    file: '/bin/sh',
    argv: ['sh', '-c', `exec "$@"${prepareInput(bundle, record)}`, 'sh', ...argv],
    env,
  };
}

/**
 * Returns the shell redirection that gives the runtime its standard input. Only the runtime holds that input open, so
 * it survives restarts of the agent and the supervisor.
 */
function prepareInput(bundle: string, { input }: BundleRecord): string {
  if (input === undefined) return '';
  // runc gives a container a terminal only if runc has one itself. This terminal's other side stays locked, so no input
  // arrives.
  if (input === 'terminal') return ' <>/dev/ptmx';
  const pipe = path.join(bundle, 'stdin');
  if (!fs.existsSync(pipe)) libc('mkfifo', pipe, 0o600);
  return ` <>${shellWord(pipe)}`;
}

function prepareMountScript(bundle: string, record: BundleRecord): Omit<ProcessCommand, 'file'> {
  const { sources, tmpfs = [] } = record;
  const mountPoint = (i: number, isDirectory: boolean): string => {
    const file = path.join(bundle, 'binds', String(i));
    if (isDirectory) fs.mkdirSync(file);
    else fs.writeFileSync(file, '');
    return file;
  };
  const mount = (failure: string, ...words: readonly string[]): string =>
    `mount --no-mtab --no-canonicalize --internal-only ${shellLine(words)} || fail ${shellWord(failure)}`;
  const env = runtimeEnv();
  const lines = [
    `fail() { printf '${CANNOT_START}: %s\\n' "$1" >&2; printf %s "$1" >${shellWord(startFailureFile(bundle))}; exit ${NOT_STARTED}; }`,
    `cd -P ${shellWord(bundle)} || fail 'its bundle is gone'`,
    mount(OVERLAY_REMEDY, '-t', 'overlay', '-o', writableOptions(bundle), 'overlay', 'rootfs'),
    ...sources.map((source, i) =>
      mount(`cannot mount ${source}`, '--rbind', source, mountPoint(i, fs.statSync(source).isDirectory())),
    ),
    ...tmpfs.map((options, i) => {
      const target = mountPoint(sources.length + i, true);
      return mount('cannot mount a tmpfs', '-t', 'tmpfs', '-o', `nodev,${options}`, 'tmpfs', target);
    }),
    `PATH=${shellWord(env['PATH']!)}`,
    `exec ${shellLine(runtimeRunArgs(bundle, record))}`,
  ];
  // The script goes into a file, since an argument holds only 128 KiB.
  const script = path.join(bundle, 'start.sh');
  fs.writeFileSync(script, lines.join('\n'));
  return {
    argv: ['unshare', '--mount', '--propagation=slave', 'sh', script],
    env: { ...env, ...MOUNT_ENV, PATH: SYSTEM_PATH },
  };
}
